package structure

import (
	"bytes"
	"cmp"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/richardlehane/mscfb"

	"dengbei/registry/internal/email"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/internal/unpack"
	"dengbei/registry/text/typed"
)

// Location is where a document lies within a file. It is zero for the file itself.
type Location struct {
	Member     string // the path through archives
	Attachment string // the name within that e-mail or document
}

// Mark is a secrecy mark in a document. Of its position only what the format can tell is set.
type Mark struct {
	Location
	Text        string // the level with its star and term
	Page        int    // or slide, from 1; 0 if not known
	Line        int    // of a text, or the row of a sheet, from 1
	Part        string // of the document, where there is no page
	Sheet, Cell string
	// More is set in place of Text and position, and counts the marks that are not listed.
	More int
}

// Limits of the search for marks.
const (
	maxLayoutBytes = 64 << 20 // of a text, a message, an XML part or the streams of a document, which are held in memory
	maxMarks       = 1000
)

// enter notes that a member of the current file is examined, and returns the way back.
func (x *examiner) enter(name string) (leave func()) {
	outer := x.at
	if name = unpack.CleanName(name); x.inArchive && outer.Attachment == "" {
		x.at.Member = path.Join(outer.Member, name)
	} else {
		x.at.Attachment = path.Join(outer.Attachment, cmp.Or(name, "?"))
	}
	finder, inArchive := x.finder, x.inArchive
	x.finder, x.inArchive = secrecy.Finder{Done: x.ctx.Done()}, false
	x.depth++
	return func() {
		x.keepMark()
		x.at, x.finder, x.inArchive = outer, finder, inArchive
		x.depth--
	}
}

// keepMark keeps the marks of the current document. The entry behind maxMarks counts all further ones of the file.
func (x *examiner) keepMark() {
	keep := func(m Mark) {
		if len(x.marks) < maxMarks {
			x.marks = append(x.marks, m)
			return
		}
		if len(x.marks) == maxMarks {
			x.marks = append(x.marks, Mark{})
		}
		x.marks[maxMarks].More += max(m.More, 1)
	}
	list := x.finder.Marks()
	for _, m := range list.Marks {
		keep(Mark{Location: x.at, Text: m.Text, Page: m.Page, Line: m.Line, Part: m.Part, Sheet: m.Sheet, Cell: m.Cell})
	}
	if list.More > 0 {
		keep(Mark{Location: x.at, More: list.More})
	}
}

// whole returns a file, or its beginning if it is too large.
func (x *examiner) whole(f File) []byte {
	b := make([]byte, min(f.Size, maxLayoutBytes))
	n, _ := f.Content.ReadAt(b, 0)
	x.textLeft = x.textLeft || int64(n) < f.Size
	return b[:n]
}

var (
	htmlTag = regexp.MustCompile(`(?i)^\s*<[!a-z]|(?m)^<(html|body|div|p|table)[\s>]`)
	// dataTag matches XML that has no declaration.
	dataTag = regexp.MustCompile(`^\s*<\pL[^<>]*>\s*<\pL`)
	pageTag = regexp.MustCompile(`(?i)<(html|body|div|p|table)[\s>]`)
)

// textMarks reads the layout of a text file. mentioned says that its plain text has the character 密, which spares most files a second reading.
func (x *examiner) textMarks(f File, head []byte, mentioned bool) {
	const inBig5 = "\xb1\x4b"
	switch {
	case hasPrefix(head, `{\rtf`):
		x.finder.RTF(x.whole(f))
	case isMail(head):
		x.mail(f)
	case mentioned || bytes.Contains(head, []byte(inBig5)) && table.Sniff(head) == table.Text:
		text, _ := typed.Decode(x.whole(f))
		start := text[:min(len(text), headBytes)]
		if dataTag.Match(start) && !pageTag.Match(start) {
			x.layoutXML(text, secrecy.Position{})
		}
		if htmlTag.Match(start) {
			x.finder.HTML(string(text))
		} else {
			x.finder.Text(string(text))
		}
	}
}

// markSigns are WordArt, and the character 密 as an attribute may have it: in UTF-8, GBK, UTF-16 or as a reference.
var markSigns = []string{"textpath", "密", "\xc3\xdc", "\xc6\x5b", "\x5b\xc6", "&#23494;", "&#x5BC6;", "&#x5bc6;"}

// markedXML is [examiner.readXML], and reads the layout of a document that may have a mark.
func (x *examiner) markedXML(r io.Reader, at secrecy.Position) (hasText bool, err error) {
	var kept bytes.Buffer
	before := x.text.mentions
	hasText, err = x.readXML(io.MultiReader(io.TeeReader(io.LimitReader(r, maxLayoutBytes), &kept), r))
	x.textLeft = x.textLeft || at.Part != "" && hasInlinePicture(kept.Bytes())
	if at.Part != "" && hasOFDLettering(kept.Bytes()) {
		x.noteLettering(at.Page)
	}
	hasSign := func(sign string) bool { return bytes.Contains(kept.Bytes(), []byte(sign)) }
	if x.text.mentions > before || slices.ContainsFunc(markSigns, hasSign) {
		x.textLeft = x.textLeft || kept.Len() == maxLayoutBytes
		x.layoutXML(kept.Bytes(), at)
	}
	return hasText, err
}

func (x *examiner) layoutXML(b []byte, at secrecy.Position) {
	dec, _ := newXMLDecoder(io.NewSectionReader(&patient{bytes.NewReader(b), x.ctx}, 0, int64(len(b))))
	dec.Strict = false
	x.finder.XML(dec, at)
}

func isMail(head []byte) bool {
	return bytes.IndexByte(head[:min(len(head), 128)], ':') > 0 && email.Is(head, ".eml")
}

// mail reads the text of a message and of its attachments. Their soundness is left to a person, like that of the message.
func (x *examiner) mail(f File) {
	m, err := email.Parse(x.whole(f))
	if x.textLeft = x.textLeft || err != nil || m.Incomplete; err != nil {
		return
	}
	x.text.line(m.Text())
	x.finder.Subject(m.Subject)
	x.finder.Text(m.Body)
	for _, a := range m.Attachments {
		x.attached(f, a.Name, a.Content)
	}
}

func (x *examiner) attached(f File, name string, content []byte) {
	if x.depth > maxDepth {
		x.textLeft = true
		return
	}
	size := int64(len(content))
	_, err := x.member(f, unpack.Member{Name: name, SizeBytes: size, Content: io.NewSectionReader(bytes.NewReader(content), 0, size)}, nil)
	x.textLeft = x.textLeft || err != nil
}

// outlookStream is the stream that every Outlook message has.
const outlookStream = "__properties_version1.0"

// compoundMarks reads the layout of a compound file, and of the documents that are embedded in it.
func (x *examiner) compoundMarks(f File) {
	r, err := mscfb.New(io.NewSectionReader(f.Content, 0, f.Size))
	if err != nil {
		return
	}
	var order []string
	storages, room := map[string]map[string][]byte{}, int64(maxLayoutBytes)
	for _, e := range r.File[1:] {
		switch name, storage := strings.ToLower(e.Name), path.Join(e.Path...); name {
		case outlookStream:
			if storage == "" {
				x.mail(f)
				return
			}
		case "worddocument", "0table", "1table", "data", "workbook", "powerpoint document", "package":
			b := make([]byte, max(min(e.Size, room/2), 0))
			n, _ := io.ReadFull(e, b) // the caller reports a stream that is cut off
			if room -= int64(len(b)); storages[storage] == nil {
				storages[storage], order = map[string][]byte{}, append(order, storage)
			}
			storages[storage][name] = b[:n]
		}
	}
	for _, storage := range order {
		if storage == "" {
			x.finder.Office(storages[storage])
		} else { // an embedded document has its own pages
			leave := x.enter(storage)
			x.finder.Office(storages[storage])
			leave()
		}
		x.attached(f, storage, storages[storage]["package"])
	}
	const inUTF16 = "\xc6\x5b" // 密
	if bytes.Contains(storages[""]["workbook"], []byte(inUTF16)) {
		x.workbookMarks(f)
	}
}

func (x *examiner) workbookMarks(f File) { x.finder.Workbook(x.ctx, x.whole(f)) }
