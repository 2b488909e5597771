package office

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	_ "image/gif" // for the sizes of pictures
	_ "image/jpeg"
	_ "image/png"
	"regexp"
	"slices"
	"strings"

	_ "golang.org/x/image/bmp"
	"golang.org/x/net/html"
)

// wordWriter writes HTML and plain text as WordprocessingML. It keeps paragraphs, tables, lists, pictures, emphasis and alignment, and does
// not read style sheets.
type wordWriter struct {
	bytes.Buffer
	archive    *archive
	part       string            // that gets the pictures
	files      map[string][]byte // that a page may refer to, by their base names
	open       bool              // a paragraph
	incomplete bool
}

// look is the formatting that an element inherits.
type look struct {
	align, colour, position                       string
	halfPoints                                    int
	bold, italic, struck, underlined, hidden, pre bool
}

var (
	htmlSpace  = regexp.MustCompile(`[ \t\r\n]+`)
	htmlBlocks = strings.Fields(`p div li dt dd h1 h2 h3 h4 h5 h6 pre hr blockquote center caption section article header footer address
		figure figcaption`)
)

// property returns a value from the style of an element, or else its attribute.
func property(n *html.Node, name string) (value string) {
	for _, a := range n.Attr {
		if a.Key == name && value == "" {
			value = a.Val
		}
		for declaration := range strings.SplitSeq(a.Val, ";") {
			if key, v, _ := strings.Cut(declaration, ":"); a.Key == "style" && strings.EqualFold(strings.TrimSpace(key), name) {
				value = strings.ToLower(strings.TrimSpace(v))
			}
		}
	}
	return value
}

// pixels returns 0 for a length that is not absolute.
func pixels(length string) int {
	whole, _, _ := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(length, "px"), "pt"), ".")
	if strings.HasSuffix(length, "pt") {
		return number(whole) * 4 / 3
	}
	return max(number(whole), 0)
}

func (l look) inside(n *html.Node) look {
	is := func(tags ...string) bool { return slices.Contains(tags, n.Data) }
	heading := slices.Index([]string{"h1", "h2", "h3", "h4", "h5", "h6"}, n.Data)
	decoration, colour := property(n, "text-decoration"), property(n, "color")
	l.bold = l.bold || heading >= 0 || is("b", "strong", "th") || property(n, "font-weight") == "bold"
	l.italic, l.pre = l.italic || is("i", "em"), l.pre || is("pre")
	l.struck = l.struck || is("s", "strike", "del") || strings.Contains(decoration, "line-through")
	l.underlined = l.underlined || is("u", "ins") || strings.Contains(decoration, "underline")
	l.hidden = l.hidden || property(n, "display") == "none"
	l.position = cmp.Or(map[string]string{"sup": "superscript", "sub": "subscript"}[n.Data], l.position)
	if heading >= 0 {
		l.halfPoints = max(44-8*heading, 24)
	}
	l.halfPoints = cmp.Or(min(pixels(property(n, "font-size"))*3/2, 144), l.halfPoints)
	align := cmp.Or(property(n, "text-align"), property(n, "align"), n.Data)
	if is("table") {
		l.align = ""
	} else if slices.Contains([]string{"left", "center", "right"}, align) {
		l.align = align
	}
	if len(colour) == 7 && colour[0] == '#' && !strings.EqualFold(colour, "#ffffff") { // backgrounds are not kept
		l.colour = colour[1:]
	} else if colour == "red" {
		l.colour = "FF0000"
	}
	return l
}

func (w *wordWriter) plain(text string) {
	for line := range strings.Lines(text) {
		w.text(strings.TrimRight(line, "\r\n"), look{})
		w.endParagraph()
	}
}

func (w *wordWriter) page(source string) {
	root, err := html.ParseWithOptions(strings.NewReader(source), html.ParseOptionEnableScripting(false))
	if w.incomplete = w.incomplete || err != nil; err == nil {
		w.node(root, look{})
		w.endParagraph()
	}
}

func (w *wordWriter) endParagraph() {
	if w.open {
		w.WriteString("</w:p>")
	}
	w.open = false
}

func (w *wordWriter) run(content string, l look) {
	if !w.open {
		fmt.Fprintf(w, `<w:p><w:pPr><w:jc w:val="%s"/></w:pPr>`, cmp.Or(l.align, "left"))
	}
	w.open = true
	fmt.Fprintf(w, `<w:r><w:rPr><w:b w:val="%t"/><w:i w:val="%t"/><w:strike w:val="%t"/><w:vanish w:val="%t"/><w:color w:val="%s"/>`,
		l.bold, l.italic, l.struck, l.hidden, html.EscapeString(cmp.Or(l.colour, "auto")))
	if l.halfPoints > 0 {
		fmt.Fprintf(w, `<w:sz w:val="%d"/>`, l.halfPoints)
	}
	if l.underlined {
		w.WriteString(`<w:u w:val="single"/>`)
	}
	fmt.Fprintf(w, `<w:vertAlign w:val="%s"/></w:rPr>%s</w:r>`, cmp.Or(l.position, "baseline"), content)
}

func (w *wordWriter) text(text string, l look) {
	const begin = `<w:t xml:space="preserve">`
	breaks := strings.NewReplacer("&#x9;", "</w:t><w:tab/>"+begin, "&#xA;", "</w:t><w:br/>"+begin)
	w.run(begin+breaks.Replace(escaped(text))+"</w:t>", l)
}

// escaped returns text for XML, without the control characters that XML forbids.
func escaped(text string) string {
	var b strings.Builder
	pieces := strings.FieldsFunc(text, func(c rune) bool { return c < ' ' && c != '\t' && c != '\n' })
	_ = xml.EscapeText(&b, []byte(strings.Join(pieces, ""))) // a builder takes everything
	return b.String()
}

// node writes a tree, whose depth the parser has bounded.
func (w *wordWriter) node(n *html.Node, l look) {
	if n.Type == html.TextNode {
		text := n.Data
		if !l.pre {
			if text = htmlSpace.ReplaceAllString(text, " "); !w.open {
				text = strings.TrimLeft(text, " ")
			}
		}
		if text != "" {
			w.text(text, l)
		}
		return
	}
	if n.Type != html.ElementNode && n.Type != html.DocumentNode {
		return
	}
	if l = l.inside(n); slices.Contains(htmlBlocks, n.Data) {
		w.endParagraph()
		defer w.endParagraph()
	}
	switch n.Data {
	case "head", "title", "script", "style", "xml":
		return
	case "svg", "object", "embed", "iframe", "video", "select", "math":
		w.incomplete = true
	case "br":
		w.text("\n", l)
	case "img", "v:imagedata":
		w.picture(n, l)
	case "input":
		w.input(n, l)
	case "table":
		w.table(n, l)
		return
	}
	item := max(number(property(n, "start")), 1)
	for c := range n.ChildNodes() {
		if c.Type == html.ElementNode && c.Data == "li" { // its mark joins its first text
			mark := &html.Node{Type: html.TextNode, Data: "• "}
			if n.Data == "ol" {
				mark.Data, item = fmt.Sprint(item, ". "), item+1
			}
			c.InsertBefore(mark, c.FirstChild)
		}
		w.node(c, l)
	}
}

func (w *wordWriter) input(n *html.Node, l look) {
	switch strings.ToLower(property(n, "type")) {
	case "hidden", "password":
	case "checkbox", "radio":
		if slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == "checked" }) {
			w.text("[√]", l)
		} else {
			w.text("[ ]", l)
		}
	default:
		w.text(property(n, "value"), l)
	}
}

func (w *wordWriter) table(n *html.Node, l look) {
	const maxColumns, border = 63, ` w:val="single" w:sz="4"/>`
	var rows [][]*html.Node
	for group := range n.ChildNodes() {
		if group.Data == "caption" {
			w.node(group, l)
		}
		for row := range group.ChildNodes() {
			if row.Data == "tr" && row.Type == html.ElementNode {
				rows = append(rows, slices.DeleteFunc(slices.Collect(row.ChildNodes()), func(c *html.Node) bool { return c.Type != html.ElementNode }))
			}
		}
	}
	w.endParagraph()
	start, columns := w.Len(), 0
	type span struct{ columns, lastRow int }
	above := map[int]span{} // by column
	for i, cells := range rows {
		if len(cells) == 0 {
			continue
		}
		w.WriteString("<w:tr>")
		column := 0
		for s := above[0]; len(cells) > 0 || s.columns > 0 && s.lastRow >= i; s = above[column] {
			if s.columns > 0 && s.lastRow >= i {
				fmt.Fprintf(w, `<w:tc><w:tcPr><w:gridSpan w:val="%d"/><w:vMerge/></w:tcPr><w:p/></w:tc>`, s.columns)
			} else {
				s = span{min(max(number(property(cells[0], "colspan")), 1), maxColumns), i + number(property(cells[0], "rowspan")) - 1}
				w.cell(cells[0], s.columns, s.lastRow > i, l.inside(cells[0].Parent))
				above[column], cells = s, cells[1:]
			}
			column += s.columns
		}
		w.WriteString("</w:tr>")
		columns = max(columns, column)
	}
	if columns == 0 {
		return
	}
	content := string(w.Bytes()[start:])
	w.Truncate(start)
	w.WriteString(`<w:tbl><w:tblPr><w:tblW w:w="5000" w:type="pct"/>`)
	if property(n, "border") != "0" {
		w.WriteString("<w:tblBorders><w:top" + border + "<w:left" + border + "<w:bottom" + border + "<w:right" + border +
			"<w:insideH" + border + "<w:insideV" + border + "</w:tblBorders>")
	}
	grid := strings.Repeat(fmt.Sprintf(`<w:gridCol w:w="%d"/>`, 8000/columns), columns)
	w.WriteString("</w:tblPr><w:tblGrid>" + grid + "</w:tblGrid>" + content + "</w:tbl><w:p/>")
}

func (w *wordWriter) cell(n *html.Node, columns int, tall bool, l look) {
	if fmt.Fprintf(w, `<w:tc><w:tcPr><w:gridSpan w:val="%d"/>`, columns); tall {
		w.WriteString(`<w:vMerge w:val="restart"/>`)
	}
	w.WriteString("</w:tcPr>")
	empty := w.Len()
	if w.node(n, l); w.Len() == empty {
		w.text("", l)
	}
	w.endParagraph()
	w.WriteString("</w:tc>")
}

// picture writes one that the page holds. One on the network is no part of the file.
func (w *wordWriter) picture(n *html.Node, l look) {
	const emuPerPixel, maxWidth, maxHeight = 9525, 550, 800
	source := property(n, "src")
	content := w.files[baseName(source)]
	if _, digits, ok := strings.Cut(source, ";base64,"); ok {
		content, _ = base64.StdEncoding.AppendDecode(nil, []byte(strings.Join(strings.Fields(digits), ""))) // the decoder below reports damage
	} else if content == nil && !strings.HasPrefix(source, "data:") && !strings.HasPrefix(source, "cid:") {
		return
	}
	c, format, err := printableConfig(content)
	if err != nil || c.Width == 0 || c.Height == 0 {
		w.incomplete = true
		return
	}
	width := min(cmp.Or(pixels(property(n, "width")), c.Width), maxWidth, max(maxHeight*c.Width/c.Height, 1)) * emuPerPixel
	id := w.archive.relate(w.part, "image", w.archive.add("word/media/", "."+format, content))
	size := fmt.Sprintf(`cx="%d" cy="%d"`, width, width*c.Height/c.Width)
	w.run(fmt.Sprintf(`<w:drawing xmlns:wp="%[1]s/wordprocessingDrawing" xmlns:a="%[1]s/main" xmlns:p="%[1]s/picture">`+
		`<wp:inline><wp:extent %[2]s/><wp:docPr id="%[3]d" name=""/><a:graphic>`+
		`<a:graphicData uri="%[1]s/picture">%[4]s</a:graphicData></a:graphic></wp:inline></w:drawing>`,
		drawingNamespace, size, len(w.archive.added), pictureElement(id, size)), l)
}

// pictureElement returns a picture of DrawingML with the prefixes p and a.
func pictureElement(relation, size string) string {
	return fmt.Sprintf(`<p:pic><p:nvPicPr><p:cNvPr id="0" name=""/><p:cNvPicPr/></p:nvPicPr><p:blipFill><a:blip xmlns:r="%s" r:embed="%s"/>`+
		`<a:stretch><a:fillRect/></a:stretch></p:blipFill><p:spPr><a:xfrm><a:off x="0" y="0"/><a:ext %s/></a:xfrm><a:prstGeom prst="rect"/>`+
		`</p:spPr></p:pic>`, relationNamespace, relation, size)
}
