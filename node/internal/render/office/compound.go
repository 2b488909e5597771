package office

import (
	"bytes"
	"cmp"
	"io"
	"strings"
	"unicode/utf16"

	"github.com/richardlehane/mscfb"
	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/charmap"

	"dengbei/registry/inspection/delivery"
)

// unknownRecord is a record type that neither XLS nor PPT defines, so readers skip it.
const unknownRecord = 0x7FFF

// data is little-endian binary data. What lies beyond its end reads as empty or zero.
type data []byte

func (d data) from(at int) data     { return d[min(max(at, 0), len(d)):] }
func (d data) slice(at, n int) data { return d.from(at)[:min(max(n, 0), len(d.from(at)))] }
func (d data) u16(at int) int       { return d.u8(at) | d.u8(at+1)<<8 }
func (d data) u32(at int) int       { return d.u16(at) | d.u16(at+2)<<16 }
func (d data) put16(at, n int)      { copy(d.from(at), []byte{byte(n), byte(n >> 8)}) }

func (d data) u8(at int) int {
	if at < 0 || at >= len(d) {
		return 0
	}
	return int(d[at])
}

// units returns the UTF-16 of characters that are 1 or 2 bytes wide.
func (d data) units(width int) []uint16 {
	units := make([]uint16, len(d)/width)
	for i := range units {
		if units[i] = uint16(d.u16(2 * i)); width == 1 {
			units[i] = uint16(charmap.Windows1252.DecodeByte(d[i]))
		}
	}
	return units
}

func (d data) text(width int) string { return string(utf16.Decode(d.units(width))) }

func (d data) ReadAt(b []byte, at int64) (int, error) { return bytes.NewReader(d).ReadAt(b, at) }

func (d data) WriteAt(b []byte, at int64) (int, error) { return copy(d.from(int(at)), b), nil }

// compound reads the binary formats. Freezing them keeps the length of every stream, and so all offsets.
func (r *reader) compound(content data) error {
	opened, err := delivery.OpenStreams(content, int64(len(content)))
	if err != nil {
		return err
	}
	if opened["encryptedpackage"] != nil { // only a workbook with Excel's default key gets here
		plain, err := excelize.Decrypt(content, &excelize.Options{Password: "VelvetSweatshop"})
		if err != nil {
			return err
		}
		return r.zipped(plain)
	}
	streams := map[string]data{}
	for _, name := range []string{"worddocument", "0table", "1table", "workbook", "book", "powerpoint document"} {
		if s := opened[name]; s != nil {
			streams[name] = make(data, s.N)
			if _, err := io.ReadFull(s, streams[name]); err != nil {
				return err
			}
		}
	}
	// The record headers of EMF and WMF pictures (MS-ODRAW 2.2.24 and 2.2.25), which also display embedded objects.
	r.Text.Unread = bytes.Contains(content, []byte("\x40\x3D\x1A\xF0")) || bytes.Contains(content, []byte("\x60\x21\x1B\xF0"))
	switch {
	case streams["worddocument"] != nil:
		err = r.wordStreams(streams)
	case streams["powerpoint document"] != nil:
		r.ppt(streams["powerpoint document"])
	case streams["workbook"] != nil:
		err = r.workbook(content, func() hiddenCells { return r.xls(streams["workbook"]) })
	default:
		err = r.workbook(content, func() hiddenCells { return r.xls(streams["book"]) })
	}
	file, openErr := mscfb.New(content)
	if err := cmp.Or(err, openErr); err != nil {
		return err
	}
	for _, f := range file.File {
		if s := streams[strings.ToLower(f.Name)]; len(f.Path) == 0 && len(s) > 0 {
			if _, err := f.Write(s); err != nil {
				return err
			}
		}
	}
	return r.otherStreams(file)
}

func (r *reader) wordStreams(streams map[string]data) error {
	doc := streams["worddocument"]
	return r.doc(doc, streams[[]string{"0table", "1table"}[doc.u16(10)>>9&1]])
}
