package logbook

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// pieceBytes is about how much [Read] gives at once.
const pieceBytes = 256 << 10

// Read gives f the lines in dir behind the first after entries, up to the one with the number last, as they lie on the disk and in pieces of
// at most a few hundred KiB. Where a file is damaged, so is what f gets.
func Read(dir string, after, last uint64, f func(lines []byte) error) error {
	all, err := segments(dir)
	if err != nil {
		return fmt.Errorf("read logbook: %w", err)
	}
	for i, first := range all {
		if first > last {
			break
		}
		if i+1 < len(all) && all[i+1] <= after+1 {
			continue
		}
		if err := readSegment(filepath.Join(dir, segmentName(first)), after, last, f); err != nil {
			return fmt.Errorf("read logbook: %w", err)
		}
	}
	return nil
}

func readSegment(path string, after, last uint64, f func([]byte) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if _, err := file.Seek(skipTo(file, info.Size(), after), io.SeekStart); err != nil {
		return err
	}
	var piece []byte
	next, skip := Lines(file), after > 0
	for {
		line, err := next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if skip || leadingNumber(line) > last { // parsing every line would take most of a search's time
			e, bad := Parse(line)
			if skip = skip && (bad != nil || e.Number <= after); skip {
				continue
			}
			if bad == nil && e.Number > last {
				break
			}
		}
		if piece = append(append(piece, line...), '\n'); len(piece) >= pieceBytes {
			if err := f(piece); err != nil {
				return err
			}
			piece = piece[:0]
		}
	}
	if len(piece) == 0 {
		return nil
	}
	return f(piece)
}

// leadingNumber returns the number with which a line begins, or the largest one if it begins otherwise.
func leadingNumber(line []byte) uint64 {
	digits, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"n":`)), []byte(","))
	if n, err := strconv.ParseUint(string(digits), 10, 64); err == nil {
		return n
	}
	return math.MaxUint64
}

// probeBytes is read for one step of [skipTo].
const probeBytes = 4 << 10

// skipTo returns where an entry up to the number after begins, near the last of them, or 0. Other centres ask for the newest entries all
// the time, so a segment is searched by halves. What cannot be read or parsed only makes the result smaller.
func skipTo(file io.ReaderAt, sizeBytes int64, after uint64) (low int64) {
	buf := make([]byte, probeBytes)
	for high := sizeBytes; after > 0 && high-low > 4*probeBytes; {
		middle := low + (high-low)/2
		n, _ := file.ReadAt(buf, middle)
		before, rest, _ := bytes.Cut(buf[:n], []byte{'\n'})
		line, _, whole := bytes.Cut(rest, []byte{'\n'})
		if e, err := Parse(line); whole && err == nil && e.Number <= after {
			low = middle + int64(len(before)) + 1
		} else {
			high = middle
		}
	}
	return low
}

// Lines returns a function that gives the next line of r without its line feed, and io.EOF behind the last; a line is good until the next
// call. What is no text comes in pieces that are no entries. A last line without line feed is left out: it is being written.
func Lines(r io.Reader) func() ([]byte, error) {
	in := bufio.NewReaderSize(r, 2*maxLineBytes)
	return func() ([]byte, error) {
		line, err := in.ReadSlice('\n')
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			return line, nil
		case err != nil:
			return nil, err
		}
		return line[:len(line)-1], nil
	}
}

// Last returns the end of a logbook in dir, nothing if there is none.
func Last(dir string) (Position, error) {
	all, err := segments(dir)
	for i := len(all) - 1; i >= 0 && err == nil; i-- {
		data, bad := os.ReadFile(filepath.Join(dir, segmentName(all[i])))
		if err = bad; err != nil {
			break
		}
		if end, _ := lastOf(data, Position{}, false); end.Entries > 0 {
			return end, nil
		}
	}
	if err != nil {
		return Position{}, fmt.Errorf("end of logbook: %w", err)
	}
	return Position{}, nil
}

// Before returns how many entries stand for certain before an instant: all but those of the file in which it lies, and later ones.
func Before(dir string, at time.Time) (uint64, error) {
	all, err := segments(dir)
	if err != nil {
		return 0, fmt.Errorf("search logbook: %w", err)
	}
	for i := len(all) - 1; i > 0; i-- {
		file, err := os.Open(filepath.Join(dir, segmentName(all[i])))
		if err != nil {
			return 0, fmt.Errorf("search logbook: %w", err)
		}
		line, err := Lines(file)()
		e, bad := Parse(line)
		if cerr := file.Close(); cerr != nil {
			return 0, fmt.Errorf("search logbook: %w", cerr)
		}
		if err == nil && bad == nil && e.Time().Before(at) {
			return all[i] - 1, nil
		}
	}
	return 0, nil
}
