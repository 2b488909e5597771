package table

import (
	"bytes"
	"encoding/binary"
	"strconv"
)

// memoHeaderBytes stand at the beginning of a memo file. It is also the size of a block in dBASE III.
const memoHeaderBytes = 512

// memoFile is the .dbt or .fpt file of a table.
type memoFile struct {
	content    []byte // nil if it is not there
	isFoxPro   bool
	blockBytes int64 // 0 if it has no header
	wasted     int   // bytes that were searched, and are in no cell
}

func newMemoFile(version byte, content []byte) *memoFile {
	m := &memoFile{content: content, isFoxPro: isOneOf(version, foxPro)}
	switch {
	case len(content) < 22:
	case m.isFoxPro:
		m.blockBytes = int64(binary.BigEndian.Uint16(content[6:]))
	case isOneOf(version, dbaseIV) && binary.LittleEndian.Uint16(content[20:]) != 0:
		m.blockBytes = int64(binary.LittleEndian.Uint16(content[20:]))
	default:
		m.blockBytes = memoHeaderBytes
	}
	return m
}

func (m *memoFile) takeWasted() (n int) {
	n, m.wasted = m.wasted, 0
	return n
}

// blockOf reads a memo field, which has the number of a block in four bytes or in digits. 0 is no memo.
func blockOf(field []byte) (block int64, ok bool) {
	digits := bytes.Trim(field, " \x00")
	switch {
	case len(field) == 4 && string(field) != "    ":
		return int64(binary.LittleEndian.Uint32(field)), true
	case len(digits) == 0:
		return 0, true
	}
	n, err := strconv.ParseUint(string(digits), 10, 32)
	return int64(n), err == nil
}

// text returns the memo that a field leads to.
func (m *memoFile) text(field []byte) ([]byte, Cause) {
	block, ok := blockOf(field)
	at := block * m.blockBytes
	switch {
	case ok && block == 0:
		return nil, ""
	case ok && m.content == nil:
		return nil, NoMemoFile
	case !ok || at < memoHeaderBytes || at >= int64(len(m.content)):
		return nil, Broken
	}

	memo, cause := m.memoAt(m.content[at:])
	text := bytes.TrimSpace(bytes.TrimRight(memo, " \x00\x1A"))
	if bytes.IndexByte(text, 0) >= 0 {
		cause = NoText
	}
	if cause != "" {
		text = nil
	}
	m.wasted += len(memo) - len(text)
	return text, cause
}

// memoAt returns the memo at the beginning of rest. With a cause, it returns what it has searched.
func (m *memoFile) memoAt(rest []byte) ([]byte, Cause) {
	const header, typeText = 8, 1
	var length int64
	switch {
	case m.isFoxPro && len(rest) < header:
		return nil, Broken
	case m.isFoxPro:
		if kind := binary.BigEndian.Uint32(rest); kind > 2 {
			return nil, Broken
		} else if kind != typeText {
			return nil, NoText
		}
		length = int64(binary.BigEndian.Uint32(rest[4:]))
	case len(rest) >= header && bytes.HasPrefix(rest, []byte("\xFF\xFF\x08\x00")): // dBASE IV
		length = int64(binary.LittleEndian.Uint32(rest[4:])) - header
	default:
		memo, _, ends := bytes.Cut(rest[:min(len(rest), maxCellBytes+1)], []byte{0x1A})
		if !ends && len(memo) > maxCellBytes {
			return memo, TooLong
		} else if !ends {
			return memo, Broken
		}
		return memo, ""
	}

	switch {
	case length < 0 || length > int64(len(rest)-header):
		return nil, Broken
	case length > maxCellBytes:
		return nil, TooLong
	}
	return rest[header:][:length], ""
}
