package office

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"

	"dengbei/registry/inspection/delivery"
)

// odfFields are the fields that display their content (OpenDocument 1.3 part 3, section 7).
var odfFields = strings.Fields(`date time author-name author-initials chapter file-name template-name variable-set variable-get variable-input
	user-field-get user-field-input sequence expression text-input initial-creator creation-date creation-time description user-defined
	print-time print-date printed-by title subject keywords editing-cycles editing-duration modification-time modification-date creator
	paragraph-count word-count character-count table-count image-count object-count database-display database-name database-row-number
	conditional-text hidden-text reference-ref bookmark-ref note-ref sequence-ref table-formula dde-connection placeholder`)

// odfValues are the elements whose text is a description, a name, a part of a format or a picture.
var odfValues = strings.Fields(`title desc creator date date-string creator-initials sender-initials text embedded-text currency-symbol
	fill-character binary-data config-item note-citation number date-time-decl footer-decl header-decl index-title-template index-entry-span
	note-continuation-notice-forward note-continuation-notice-backward option item script`)

// maxCells bounds what repeated rows and columns expand to.
const maxCells = 4 << 20

// odfReader reads OpenDocument.
type odfReader struct {
	*reader
	archive     *archive
	part        string          // that is being read
	hidden      map[string]bool // styles
	spreadsheet bool
	expanded    int // cells
}

func (r *reader) openDocument(a *archive) {
	o := &odfReader{reader: r, archive: a, hidden: map[string]bool{}}
	o.edit("styles.xml", func(root *etree.Element) {
		o.offPage(func() { o.walk(root, optional, false) })
		// With a single page style, the header of the first page is known.
		if pages := root.FindElements("master-styles/master-page"); len(pages) == 1 && strings.HasSuffix(string(a.read("mimetype")), ".text") {
			for _, tag := range []string{"header", "footer"} {
				if e := cmp.Or(child(pages[0], tag+"-first"), child(pages[0], tag)); e != nil && attr(e, "display") != "false" {
					o.other(func() { o.walk(e, once, false) })
				}
			}
		}
	})
	o.edit("content.xml", func(root *etree.Element) { o.walk(root, once, false) })
}

func (o *odfReader) edit(name string, change func(root *etree.Element)) {
	if f := o.archive.Find(name); f != nil {
		o.part, o.archive.texts[f] = name, anyElement
		o.archive.edit(name, change)
	}
}

// linked reads the picture or the object that an element refers to.
func (o *odfReader) linked(e *etree.Element, href string) {
	a := o.archive
	name := a.Locate(o.part, href)
	switch f := a.Find(name); e.Tag {
	case "image", "fill-image", "background-image", "list-level-style-image", "sound":
		a.exempt[f], o.Pictures = true, true
	case "object-ole":
		if f != nil {
			o.embeddedFile(name, a.take(name))
		}
	case "object":
		o.embedded(name, func(inner *reader) error {
			object := &odfReader{reader: inner, archive: a, hidden: map[string]bool{}}
			object.edit(name+"/styles.xml", func(root *etree.Element) { object.walk(root, optional, false) })
			object.edit(name+"/content.xml", func(root *etree.Element) {
				if inner.charts = root.FindElement("body/chart") != nil; root.Tag != "math" { // its picture shows all of a formula
					object.walk(root, once, false)
				}
			})
			return nil
		})
	}
}

// isLogical reports whether a cell's paragraph has a value that LibreOffice may print as 0 or 1.
func isLogical(p *etree.Element) bool { return p != nil && (p.Text() == "TRUE" || p.Text() == "FALSE") }

func dropAttributes(e *etree.Element, names ...string) {
	e.Attr = slices.DeleteFunc(e.Attr, func(a etree.Attr) bool { return slices.Contains(names, a.Key) })
}

func (o *odfReader) walk(e *etree.Element, p presence, inText bool) {
	display := attr(e, "display")
	if o.hidden[attr(e, "style-name")] || display == "none" || display == "condition" || isTrue(attr(e, "is-hidden")) {
		p = optional
	} else if inText && (slices.Contains(odfFields, e.Tag) || strings.HasPrefix(e.Tag, "sender-")) {
		if attr(e, "reference-format") == "page" {
			o.label()
			p = optional
		}
		if e.Tag, e.Attr = "span", nil; p == optional && len(e.Text()) > 2 && strings.Trim(e.Text(), "0?/:.-") == "" {
			e.SetText("") // what Calc stores in a header in place of a value
		}
	}
	o.startsAt(number(attr(e, "start-value") + attr(e, "page-number") + attr(e, "first-page-number")))
	o.add(attr(e, "num-prefix")+"\n"+attr(e, "num-suffix"), optional)
	if href := attr(e, "href"); href != "" && o.part != "" {
		o.linked(e, href)
	}
	switch e.Tag {
	case "span", "a", "meta", "meta-field", "bookmark", "bookmark-start", "bookmark-end", "soft-page-break":
	case "s":
		o.write(" ", p)
	case "date-style", "time-style": // the order as it was saved, and not that of the converter's locale
		dropAttributes(e, "automatic-order", "format-source")
	case "style":
		if o.purpose == Widen && attr(e, "family") == "table-cell" {
			setFormat(ensure(e, e.Space+":table-cell-properties"), "wrap-option", "wrap")
		}
		o.hidden[attr(e, "name")] = attr(child(e, "text-properties"), "display") == "none" || attr(child(e, "table-properties"), "display") == "false"
	case "annotation":
		if read := func() { o.children(e, optional, false) }; o.slide > 0 {
			o.note(cmp.Or(child(e, "creator"), e).Text(), read)
		} else {
			o.comment(p, read)
		}
		return
	case "page":
		o.slide++
	case "notes":
		if o.slide > 0 { // not those of a master page
			o.note(slideNotesTitle, func() { o.children(e, optional, false) })
			return
		}
		p, inText = optional, false
	case "tracked-changes", "covered-table-cell", "content-validations":
		p, inText = optional, false
	case "page-number", "page-count":
		o.pageNumber()
		return
	case "h", "list-item", "numbered-paragraph", "note", "note-citation", "number":
		if inText = e.Tag == "h"; e.Space == "text" {
			o.label()
		}
	case "date-time-decl", "footer-decl", "header-decl":
		o.add(e.Text(), optional)
		if source := e.SelectAttr("source"); source != nil {
			source.Value = "fixed"
		}
	case "table-header-rows", "table-header-columns":
		o.Text.Repeats = true
	case "spreadsheet":
		o.spreadsheet = true
		o.pageNumber() // of the default page style
		remove(child(e, "data-pilot-tables"))
	case "table":
		if o.spreadsheet {
			dropAttributes(e, "print-ranges", "print")
			o.add(attr(e, "name"), optional)
			if o.sheet(e, p, new(visibleColumns)); o.purpose == Widen {
				o.widen(e)
			}
			return
		}
	case "table-cell":
		if dropAttributes(e, "formula", "number-matrix-columns-spanned", "number-matrix-rows-spanned"); !o.spreadsheet || isLogical(child(e, "p")) {
			dropAttributes(e, "value-type", "value", "date-value", "time-value", "boolean-value")
		}
	default:
		o.flush()
		defer o.flush()
		inText = e.Tag == "p" || inText && e.Space == "text" || e.Tag == "content-control"
	}
	o.children(e, p, inText)
}

func (o *odfReader) children(e *etree.Element, p presence, inText bool) {
	for _, c := range e.Child {
		if text, ok := c.(*etree.CharData); ok && inText {
			o.write(text.Data, p)
		} else if ok && hasText(text.Data) && !slices.Contains(odfValues, e.Tag) {
			o.miss(o.part + ": " + e.Tag)
		} else if element, ok := c.(*etree.Element); ok {
			o.walk(element, p, inText)
		}
	}
}

// maxColumns is the width of a sheet.
const maxColumns = 1 << 14

// visibleColumns has, for each declared column, how many are visible up to it. Each row may end with a cell that repeats to the last column,
// so they are not counted one by one.
type visibleColumns []int

func (v *visibleColumns) add(columns int, hidden bool) {
	for range min(columns, maxColumns-len(*v)) {
		count := v.before(len(*v))
		if !hidden {
			count++
		}
		*v = append(*v, count)
	}
}

// before counts those to the left of a column. One that is not declared is visible.
func (v *visibleColumns) before(column int) int {
	declared := min(column, len(*v))
	if declared == 0 {
		return column
	}
	return (*v)[declared-1] + column - declared
}

// sheet reads the rows and columns of a sheet or of a group of them.
func (o *odfReader) sheet(group *etree.Element, p presence, visible *visibleColumns) {
	for _, e := range group.ChildElements() {
		// The rows that a filter or a collapsed group hides are printed.
		if e.Tag == "table-row-group" || e.Tag == "table-row" && (attr(e, "visibility") == "filter" || group.Tag == "table-row-group") {
			dropAttributes(e, "visibility", "display")
		}
		hidden := p == optional || e.SelectAttrValue("visibility", "visible") != "visible"
		switch {
		case e.Tag == "table-column":
			visible.add(repeats(e, "columns"), hidden)
		case e.Tag == "table-row":
			column := 0
			for _, cell := range e.ChildElements() {
				times, end := 0, column+min(repeats(cell, "columns"), maxColumns-column)
				if !hidden {
					times = (visible.before(end) - visible.before(column)) * repeats(e, "rows")
				}
				o.cell(cell, times)
				column = end
			}
		case strings.HasPrefix(e.Tag, "table-"):
			o.Text.Repeats = o.Text.Repeats || strings.HasPrefix(e.Tag, "table-header-")
			o.sheet(e, p, visible)
		default:
			o.other(func() { o.walk(e, p, false) })
		}
	}
}

func repeats(e *etree.Element, what string) int {
	return max(number(attr(e, "number-"+what+"-repeated")), 1)
}

// cell reads a cell that is visible so many times.
func (o *odfReader) cell(e *etree.Element, times int) {
	shown := child(e, "p")
	o.Unstored = o.Unstored || times > 0 && shown == nil && attr(e, "formula") != "" && attr(e, "value-type") == ""
	if len(e.Child) == 0 {
		times = min(times, 1)
	} else if o.expanded += times; o.expanded > maxCells {
		o.archive.check("content.xml", delivery.ErrDocumentTooLarge)
		return
	}
	p := once
	if shown != nil && e.Tag == "table-cell" {
		dropAttributes(e, "string-value")
		// A number that is stored with all its decimals may be printed with fewer.
		value, _ := strconv.ParseFloat(attr(e, "value"), 64) // 0 in a text cell
		n, err := strconv.ParseFloat(shown.Text(), 64)
		if err == nil && n != math.Trunc(n) && math.Abs(n-value) < 1e-14 && !strings.HasSuffix(shown.Text(), "0") {
			o.Text.Numbers, p = append(o.Text.Numbers, slices.Repeat([]float64{n}, times)...), optional
		}
	}
	for range times {
		o.walk(e, p, false)
	}
	if times == 0 { // only for its comment and its pictures
		for _, c := range e.ChildElements() {
			if o.HasText = o.HasText || hasText(c.Text()); c.Tag != "p" {
				o.walk(c, optional, false)
			}
		}
	}
}
