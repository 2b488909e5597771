package dump

import (
	"context"
	"io"
	"strings"
)

// Part is one of the files into which split has divided a dump.
type Part struct {
	Name      string
	SizeBytes int64
}

// IsFirstPart reports a name such as a.sql.aa, x00 or a.gz.001.
func IsFirstPart(name string) bool {
	return strings.HasSuffix(name, "aa") || strings.HasSuffix(name, "00") || strings.HasSuffix(name, "01")
}

// NextPart returns the name that split gives to the part after this one.
func NextPart(name string) string {
	next := []byte(name)
	for i := len(next) - 1; i >= 0; i-- {
		switch next[i] {
		case 'z':
			next[i] = 'a'
		case '9':
			next[i] = '0'
		default:
			next[i]++
			return string(next)
		}
	}
	return ""
}

// CheckParts is [Check] for the parts as one file. They are [Unknown] unless they have one size or end with a line, since
// the dump's end does not show that an earlier part is truncated.
func CheckParts(ctx context.Context, parts []Part, open func(name string) (io.ReadCloser, error)) (End, error) {
	f, bySize := File{Name: parts[0].Name}, true
	for n, p := range parts {
		more := p.SizeBytes - parts[0].SizeBytes // split -n shares out a remainder
		bySize = bySize && more < int64(len(parts)) && (more >= -1 || n == len(parts)-1)
		f.SizeBytes += p.SizeBytes
	}

	all := &joined{left: parts, open: open}
	defer all.close()
	f.Content = all
	end, err := Check(ctx, f)
	if !bySize && (all.withinLine || len(all.left) > 0) {
		end = max(end, Unknown)
	}
	return end, err
}

// joined reads parts one after the other.
type joined struct {
	left []Part
	open func(name string) (io.ReadCloser, error)

	current    io.ReadCloser
	last       byte // that was read of it
	withinLine bool // a part has ended there, and another follows
}

func (j *joined) Read(b []byte) (n int, err error) {
	if j.current == nil {
		if len(j.left) == 0 {
			return 0, io.EOF
		}
		next, err := j.open(j.left[0].Name)
		if err != nil {
			return 0, err
		}
		j.current, j.left, j.last = next, j.left[1:], 0
	}

	if n, err = j.current.Read(b); n > 0 {
		j.last = b[n-1]
	}
	if err == io.EOF {
		j.withinLine = j.withinLine || j.last != '\n' && len(j.left) > 0
		j.close()
		err = nil
	}
	return n, err
}

func (j *joined) close() {
	if j.current != nil {
		_ = j.current.Close() // it was only read
		j.current = nil
	}
}
