package certificate

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"compress/zlib"
	"encoding/base32"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	qr "github.com/piglig/go-qr"
)

// A certificate file is 3 to 6 KB, and 3 to 12 KB more with a time-stamp. On paper it stands in QR codes that are each small enough for a
// phone to read from a creased sheet.
const (
	codeChars     = 1000 // of the 45 characters that QR packs densely
	maxCodes      = 32
	maxPaperBytes = 64 << 10
)

// OnPaper returns the texts of the QR codes that carry a file on its printed page. Joined in their order they are the gzip of the file in
// base32 (RFC 4648, section 6), without any padding: `base32 -d | gunzip` gives it back without software of ours. An error matching
// [ErrTooLong] says that there would be too many.
func OnPaper(raw []byte) ([]string, error) {
	packed, err := pack(raw, 0)
	if err != nil {
		return nil, err
	}
	// Base32 ends without padding after a multiple of five bytes; a comment in gzip's header fills up.
	if fill := (5 - len(packed)%5) % 5; fill > 0 {
		if packed, err = pack(raw, fill); err != nil {
			return nil, err
		}
	}
	text := base32.StdEncoding.EncodeToString(packed)
	n := (len(text) + codeChars - 1) / codeChars
	if n > maxCodes || len(raw) > maxPaperBytes {
		return nil, fmt.Errorf("certificate of %d bytes: %w", len(raw), ErrTooLong)
	}
	// Each is longer than the one before, which tells their order when the sheet is read.
	codes := make([]string, n)
	spare := len(text) - n*(n-1)/2
	for i := range codes {
		length := spare/n + i
		if i >= n-spare%n {
			length++
		}
		codes[i], text = text[:length], text[length:]
	}
	return codes, nil
}

// pack compresses raw and makes the result fill bytes longer.
func pack(raw []byte, fill int) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	if fill > 0 {
		w.Comment = strings.Repeat(" ", fill-1) // a zero byte ends it
	}
	_, err = w.Write(raw)
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("compress certificate: %w", err)
	}
	return b.Bytes(), nil
}

// FromPaper returns the file that the codes of a printed page carry, if text is what was read from them: one code on each line, in any
// order. For a certificate's PDF it returns the attached file. Anything else is returned as it is.
func FromPaper(text []byte) []byte {
	if raw := attachment(text, 0); raw != nil {
		return raw
	}
	if len(text) > 2*maxCodes*codeChars {
		return text
	}
	codes := strings.Fields(strings.ToUpper(string(text)))
	slices.SortFunc(codes, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	codes = slices.Compact(codes) // read twice
	if raw := unpack(strings.Join(codes, "")); raw != nil {
		return raw
	}
	return text
}

// AttachedChain returns the CA's certificates that a certificate's PDF carries, or nil.
func AttachedChain(pdf []byte) []byte { return attachment(pdf, 1) }

// attachment returns the nth file embedded in a PDF, or nil. It is verified like any other file, so a search for its stream is enough.
func attachment(pdf []byte, n int) []byte {
	if !bytes.HasPrefix(pdf, []byte("%PDF-")) {
		return nil
	}
	at := embeddedFile.FindAllIndex(pdf, n+1)
	if len(at) <= n {
		return nil
	}
	r, err := zlib.NewReader(bytes.NewReader(pdf[at[n][1]:]))
	if err != nil {
		return nil
	}
	return inflated(r)
}

var embeddedFile = regexp.MustCompile(`(?s)/EmbeddedFile\b.*?stream\r?\n`)

func unpack(text string) []byte {
	packed, err := base32.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil
	}
	return inflated(r)
}

func inflated(r io.Reader) []byte {
	raw, err := io.ReadAll(io.LimitReader(r, maxPaperBytes+1))
	if err != nil || len(raw) > maxPaperBytes {
		return nil
	}
	return raw
}

// pageCode is a QR code as an SVG path, one unit for each module.
type pageCode struct {
	Framed int // modules of a side with the white frame of four
	Path   string
}

func draw(text string) (pageCode, error) {
	q, err := qr.EncodeText(text, qr.Medium)
	if err != nil {
		return pageCode{}, fmt.Errorf("QR code: %w", err)
	}
	var path strings.Builder
	for y := range q.Size() {
		for x := 0; x < q.Size(); x++ {
			from := x
			for x < q.Size() && q.Module(x, y) {
				x++
			}
			if x > from {
				fmt.Fprintf(&path, "M%d %dh%dv1h-%dz", from, y, x-from, x-from)
			}
		}
	}
	return pageCode{q.Size() + 8, path.String()}, nil
}
