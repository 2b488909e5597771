package document

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Limits of one file with all that it contains. Beyond them its text is partial.
const (
	maxScannedBytes  = 32 * MaxTextBytes // of text: pages beyond what is indexed are still read for their marks
	maxTextTime      = 24 * time.Minute
	maxNesting       = 8
	maxUnpackedBytes = 4 << 30
)

// Extract is the text of a file.
type Extract struct {
	Text    string
	Partial bool // a page, a picture or a member was not read, or the text is cut
	Ranged  bool // the [Part] that was asked for applies to the file

	// The scanned pages; those of them that OCR has not read; and all pages that were not read in full, also illegible ones.
	Scanned, Waiting, Unread int
	ByTesseract              int // the pages that no better engine has read

	// PageEnds has the offset in Text at which each page that was read ends, or one beyond Text. Running text and tables have none.
	PageEnds []int
}

// extractor collects the text of a file and of the files inside it.
type extractor struct {
	*Engine
	began         time.Time
	unpackedBytes int64
	text          strings.Builder
	partial       bool
	failure       error

	usedKnown []bool // which of scans.Known have found their page

	scans   Scans
	result  Extract  // its counts
	names   []string // of the files around the present one
	picture int      // which of a file's pictures is being read, from 1
	stopped bool
	muted   bool // the present page gives no text
}

// Extract returns the text of a file. It fails only if nothing could be read, or if this
// machine is at fault.
func (e *Engine) Extract(f File, scans Scans) (Extract, error) {
	x := extractor{Engine: e, scans: scans, usedKnown: make([]bool, len(scans.Known)), began: time.Now()}
	x.noteFile(f, x.file(f))
	x.result.Partial = x.partial || x.text.Len() > MaxTextBytes || x.result.Unread > 0
	if errors.Is(x.failure, errSetup) || x.text.Len() == 0 {
		return x.result, x.failure
	}
	x.result.Text = trim(x.text.String(), MaxTextBytes)
	return x.result, nil
}

// note records that something was not read. The rest is still worth finding.
func (x *extractor) note(err error) {
	blame(&err)
	x.partial = x.partial || err != nil
	if err != nil && !errors.Is(err, ErrUnsupported) && !errors.Is(x.failure, errSetup) {
		x.failure = err
	}
}

// noteFile is note for a whole file. One that fails counts as an unread page, unless it is of a kind that shows none.
func (x *extractor) noteFile(f File, err error) {
	blame(&err)
	showsNothing := errors.Is(err, ErrUnsupported) && x.picture == 0 && !MayShowPages(f)
	if err != nil && !showsNothing {
		x.result.Unread++
	}
	x.note(err)
}

// MayShowPages reports a picture or a scanned document, whether or not it can be decoded here.
func MayShowPages(f File) bool {
	return f.Kind.IsImage() || IsForeignPhotograph(f.Content) || structure.IsForeignPicture(f.Name)
}

// proceed begins the next page or member, unless a limit is reached.
func (x *extractor) proceed() bool {
	x.cfg.Step(x.cfg.Timeout)
	room := x.text.Len() < MaxTextBytes || x.result.Scanned > 0 && x.text.Len() < maxScannedBytes
	ok := room && !x.stopped && x.unpackedBytes < maxUnpackedBytes && time.Since(x.began) < maxTextTime && !errors.Is(x.failure, errSetup)
	x.partial = x.partial || !ok
	return ok
}

func (x *extractor) write(text string) {
	if text = strings.TrimSpace(text); text != "" && !x.muted {
		x.text.WriteString(text + "\n")
	}
}

func (x *extractor) file(f File) (err error) {
	defer blame(&err)
	switch {
	case f.Kind == Mail:
		return x.mail(f)
	case f.Kind == Plain && IsMarkup(f.Name, f.Content):
		return x.markup(f)
	}
	doc, content, err := x.read(f)
	switch {
	case errors.Is(err, ErrUnsupported) && delivery.IsArchive(f.Content, f.Content.Size()):
		return delivery.WalkArchive(f.Content, f.Content.Size(), x.member)
	case err != nil:
		return err
	case content != nil:
		x.flow(f, content)
	default:
		for _, a := range x.pages(f, doc) {
			x.note(x.member(a.Name, a.Content))
		}
	}
	return nil
}

// inner reads a file inside the present one.
func (x *extractor) inner(name string, content *io.SectionReader) {
	kind, err := Detect(name, content, content.Size())
	if len(x.names) >= maxNesting {
		err = ErrLimit
	}
	f := File{Name: name, Kind: kind, Content: content}
	if x.names = append(x.names, name); err == nil && x.proceed() {
		err = x.file(f)
	}
	x.names = x.names[:len(x.names)-1]
	x.noteFile(f, err)
}

// member unpacks and reads a file of a container. Its name is text too, since no item list has it.
func (x *extractor) member(name string, content io.Reader) error {
	if !x.proceed() {
		return ErrLimit
	}
	x.write(name)
	if stored, ok := content.(*io.SectionReader); ok {
		x.inner(name, stored)
		return nil
	}
	b, err := io.ReadAll(io.LimitReader(content, maxWholeBytes+1))
	if x.unpackedBytes += int64(len(b)); len(b) > maxWholeBytes {
		err = ErrLimit
	}
	if x.note(err); err == nil {
		x.inner(name, inMemory(b))
	} else {
		x.result.Unread++
	}
	return nil
}

// encapsulated reads the documents inside an encapsulated package (DA/T 48), and reports whether f has any.
func (x *extractor) encapsulated(f File) (found bool) {
	tree := delivery.Tree{
		Files: []intake.File{{Path: path.Base(f.Name), SizeBytes: f.Content.Size()}},
		Open:  func(string) (io.ReadCloser, error) { return io.NopCloser(fromStart(f.Content)), nil },
	}
	x.note(delivery.Documents(context.Background(), tree, func(d delivery.Embedded) error {
		found = true
		content, err := d.Open()
		if err != nil {
			return err
		}
		defer content.Close()
		return x.member(path.Base(d.Path), content)
	}))
	return found
}

func readMail(f File) (*delivery.Mail, error) {
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return nil, err
	}
	return delivery.ParseMail(b)
}

func (x *extractor) mail(f File) error {
	m, err := readMail(f)
	if err != nil {
		return err
	}
	x.write(m.Text())
	x.partial = x.partial || m.Incomplete
	for _, a := range m.Attachments {
		if !isIcon(a.Content) {
			x.inner(a.Name, inMemory(a.Content))
		}
	}
	return nil
}

func (x *extractor) flow(f File, content *flow) {
	x.write(content.text)
	for _, s := range content.sheets {
		for _, row := range s.rows {
			if cells := slices.DeleteFunc(row, func(cell string) bool { return cell == "" }); len(cells) > 0 && x.text.Len() <= MaxTextBytes {
				x.text.WriteString(strings.Join(cells, "\t") + "\t\n") // the tab keeps a number from running on into the next row
			}
		}
	}
	x.partial = x.partial || content.notes.Truncated || content.notes.Incomplete
	if content.frozen != nil {
		f = *content.frozen
	}
	defer func(outer int) { x.picture = outer }(x.picture)
	for picture, err := range pastedPictures(f) {
		x.picture++
		if err != nil || !x.proceed() {
			x.result.Unread++
			return
		}
		if picture.Content.Size() == 0 {
			x.result.Unread++
		}
		x.inner("", picture.Content)
	}
}

// pages reads and closes a document, and returns its attachments.
func (x *extractor) pages(f File, doc document) []File {
	defer doc.close()
	first, end, part := 0, doc.pages(), x.scans.Part
	if len(x.names) == 0 && part.Pages > 0 && part.Pages == end {
		first, end, x.result.Ranged = part.Own.First-1, part.Own.Last, true
	}

	var bodies []pageText
	pages := x.survey(f, doc, first, end)
	for page := first; page < end && x.proceed(); page++ {
		before, unread := x.text.Len(), x.result.Unread
		x.muted = x.result.Ranged && part.closes(page+1)
		body, err := x.page(pages, page)
		if x.note(err); err != nil {
			x.result.Unread = unread + 1
		}
		if x.muted {
			body, x.muted, x.partial = "", false, true
		}
		bodies = append(bodies, pageText{body, strings.TrimSpace(x.text.String()[before:]) != strings.TrimSpace(joinLines(body))})
		if len(x.names) == 0 {
			x.result.PageEnds = append(x.result.PageEnds, x.text.Len())
		}
	}
	x.result.Unread += end - first - len(bodies)
	if x.write(acrossPages(bodies)); x.result.Ranged {
		return nil
	}

	attachments, err := attachmentsOf(doc)
	x.note(err)
	return attachments
}

// page writes all that a page says, and returns its running text.
func (x *extractor) page(pages survey, page int) (body string, err error) {
	defer blame(&err)
	shown, err := pages.account(page)
	text := strings.NewReplacer("\x02", "-\n", "\uFFFE", "-\n").Replace(shown.text) // PDFium's marks for a hyphen at the end of a line
	x.write(joinLines(text))
	if err != nil {
		return text, err
	}
	if pdf, ok := pages.document.(*pdfDocument); ok {
		annotations, err := pdf.annotations(page)
		x.write(annotations)
		x.note(err)
	}
	if !shown.needsOCR() {
		return text, nil
	}

	read, err := x.scan(pages.document, page, shown)
	x.write(joinLines(strings.Join(linesBeyond(text, read.Lines), "\n")))
	x.writeApart(linesBeyond(text, read.Variants))
	if body = strings.Join(read.Lines, "\n"); len(body) < 3*len(text)/2 {
		body = text
	}
	return body, err
}

// writeApart writes lines that are no running text.
func (x *extractor) writeApart(lines []string) {
	if len(lines) > 0 {
		x.write(item.TextBoundary)
		x.write(strings.Join(lines, "\t"+item.TextBoundary+"\t"))
		x.write(item.TextBoundary)
	}
}

// linesBeyond leaves out the lines that a text has, which OCR has only read again.
func linesBeyond(text string, lines []string) []string {
	withoutSpace := func(s string) string { return strings.Join(strings.Fields(s), "") }
	text = withoutSpace(text)
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.Contains(text, withoutSpace(line)) })
}

// joinLines removes the line breaks that fall within Chinese running text, where they may split a word or a name.
func joinLines(text string) string {
	const fullLine = 16 // characters; a shorter line is a heading or ends a paragraph
	var out strings.Builder
	previous := ""
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \r\n")
		last, _ := utf8.DecodeLastRuneInString(previous)
		first, _ := utf8.DecodeRuneInString(line)
		if out.Len() > 0 && (utf8.RuneCountInString(previous) < fullLine || !unicode.Is(unicode.Han, last) || !unicode.Is(unicode.Han, first)) {
			out.WriteByte('\n')
		}
		out.WriteString(line)
		previous = line
	}
	return out.String()
}
