package dump

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"regexp"
)

// Some systems export no dump, but copy a database file or write JSON. These show when they have broken off too.

var jsonName = regexp.MustCompile(`(?i)\.(?:geo)?json(?:\.\w+)?$`)

// isCutDataFile reads such a file as far as it has to. Of any other it reads nothing.
func isCutDataFile(name string, in *bufio.Reader) (bool, error) {
	head, _ := in.Peek(headBytes) // an error comes again
	if sizeBytes := sqliteSize(head); sizeBytes > 0 {
		_, err := io.CopyN(io.Discard, in, sizeBytes)
		if err == io.EOF {
			return true, nil
		}
		return false, err
	}

	if text := bytes.TrimLeft(head, "\ufeff \t\r\n"); jsonName.MatchString(name) && hasPrefix(text, "[", "{") {
		return endsWithinJSON(in)
	}
	return false, nil
}

// sqliteSize returns the size that the header of an SQLite database states, or 0. It holds only if the two counters of changes agree.
func sqliteSize(head []byte) (sizeBytes int64) {
	const headerBytes, largestPage = 100, 1 << 16
	if len(head) < headerBytes || !hasPrefix(head, "SQLite format 3\x00") || !bytes.Equal(head[24:28], head[92:96]) {
		return 0
	}

	pageBytes := int64(binary.BigEndian.Uint16(head[16:]))
	if pageBytes == 1 {
		pageBytes = largestPage
	}
	return pageBytes * int64(binary.BigEndian.Uint32(head[28:]))
}

// endsWithinJSON only counts brackets, because a decoder would hold a value of any size in memory.
func endsWithinJSON(in *bufio.Reader) (bool, error) {
	depth, inString, escaped := 0, false, false
	for {
		b, err := in.ReadByte()
		if err == io.EOF {
			return depth > 0, nil
		}
		if err != nil {
			return false, err
		}

		switch {
		case escaped:
			escaped = false
		case inString:
			escaped, inString = b == '\\', b != '"'
		case b == '"':
			inString = true
		case b == '[', b == '{':
			depth++
		case b == ']', b == '}':
			depth--
		}
	}
}
