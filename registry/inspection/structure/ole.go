package structure

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"

	"github.com/richardlehane/mscfb"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/unpack"
)

const oleMagic = "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1"

// ole reads every stream of a compound file, as older office programs write them. Their records are decoded only for secrecy marks.
func (x *examiner) ole(f File) []Remark {
	if err := unpack.CheckCompound(f.Content, f.Size, nil); errors.Is(err, unpack.ErrLimit) {
		return []Remark{unopened("its content cannot be opened safely")}
	} else if err != nil {
		x.unsearched = true
		return []Remark{damaged(err.Error())}
	}
	r, err := mscfb.New(io.NewSectionReader(f.Content, 0, f.Size))
	if err != nil {
		x.unsearched = true
		return []Remark{damaged("compound file: " + clip.Remark(err.Error()))}
	}
	var found memberRemarks
	var cut []Remark
	for _, e := range r.File[1:] { // the first is the root
		name := strings.ToLower(e.Name) // MS-CFB 2.6.4: names have no case
		switch name {
		case "encryptedpackage": // MS-OFFCRYPTO 2.3.4.4
			return x.encryptedPackage(f, r, e.Name)
		case "_vba_project":
			found.add(e.Name, []Remark{{Code: Active, Params: map[string]string{"kind": "VBA"}}})
		case "_signatures", "_xmlsignatures":
			found.add(e.Name, []Remark{unread(SignatureUnread, "signatures of office documents are not checked")})
		}
		head := make([]byte, min(e.Size, headBytes))
		n, err := io.ReadFull(e, head)
		switch head = head[:n]; {
		case (name == "workbook" || name == "book") && hasDefaultKey(filePass(bytes.NewReader(head))):
			found.add(e.Name, []Remark{{Code: Restricted, Params: map[string]string{"part": "Excel"}}})
		case isLockedStream(name, head):
			return encrypted(e.Name)
		}
		if err == nil {
			var read int64
			if read, err = copyUntilDone(x.ctx, &starSearch{to: x.text}, io.MultiReader(bytes.NewReader(head), e)); err == nil && read < e.Size {
				err = io.ErrUnexpectedEOF
			}
		}
		if err != nil && cut == nil {
			cut, x.unsearched = []Remark{damaged("compound file: " + clip.Remark(e.Name) + ": " + clip.Remark(err.Error()))}, true
		}
	}
	x.compoundMarks(f)
	if cut != nil {
		return append(cut, found.all...)
	}
	return append(found.all, undecoded("the records of a compound file"))
}

// isLockedStream knows the signs of a password at the beginning of a stream.
func isLockedStream(name string, head []byte) bool {
	switch name {
	case "workbook", "book":
		return hasFilePass(bytes.NewReader(head))
	case "worddocument": // MS-DOC 2.5.2, fEncrypted
		return len(head) >= 12 && binary.LittleEndian.Uint16(head[10:])&0x0100 != 0
	case "current user": // MS-PPT 2.3.2, headerToken
		return len(head) >= 16 && binary.LittleEndian.Uint32(head[12:]) == 0xF3D1C4DF
	}
	return name == "\tdrmcontent" || name == "drmcontent" // MS-OFFCRYPTO 2.2.10
}

func hasFilePass(r io.Reader) bool { return filePass(r) != nil }

// filePass returns the record that says how a workbook is encrypted (MS-XLS 2.4.117), which stands among the first, or nil.
func filePass(r io.Reader) []byte {
	const filePass, first = 0x2F, 32
	for range first {
		var h [4]byte
		if _, err := io.ReadFull(r, h[:]); err != nil {
			return nil
		}
		record := make([]byte, binary.LittleEndian.Uint16(h[2:]))
		n, _ := io.ReadFull(r, record)
		if binary.LittleEndian.Uint16(h[:]) == filePass {
			return record[:n]
		}
	}
	return nil
}

// starSearch passes on the UTF-16 text around each star of a stream. That finds printed secrecy marks without decoding records.
type starSearch struct {
	to     *textSink
	before []byte
}

func (s *starSearch) Write(b []byte) (int, error) {
	const around = 32 // bytes
	from, all := max(len(s.before)-1, 0), append(s.before, b...)
	for _, star := range []string{"\x05\x26", "\x06\x26"} {
		for at := from; ; at += 2 {
			i := bytes.Index(all[min(at, len(all)):], []byte(star))
			if i < 0 {
				break
			}
			at += i
			text, _ := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder().Bytes(all[max(at-around, at%2):min(at+around, len(all))])
			s.to.line(string(text))
		}
	}
	s.before = append(all[:0], all[max(len(all)-around, 0):]...)
	return len(b), nil
}
