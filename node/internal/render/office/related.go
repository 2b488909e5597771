package office

import (
	"regexp"

	"github.com/beevik/etree"
	"golang.org/x/net/html"

	"dengbei/registry/inspection/delivery"
)

var (
	vmlText = regexp.MustCompile(`(?s)<v:textbox\b[^>]*[^/]>.*?</v:textbox>`)
	anyTag  = regexp.MustCompile(`<[^>]*>`)
)

// related reads the pictures, drawings, charts, diagrams and objects of a part of Office Open XML.
func (r *reader) related(a *archive, from string, p presence) {
	for _, to := range a.relations(from) {
		if !a.isNew(to.target) {
			continue
		}
		switch to.kind {
		case "image", "hdphoto", "audio":
			a.exempt[a.Find(to.target)], r.Pictures = true, true
		case "drawing", "chartUserShapes", "diagramData":
			r.other(func() { r.drawingPart(a, to.target, p) })
		case "diagramDrawing": // a copy of the data
			r.drawingPart(a, to.target, optional)
		case "chart":
			r.chart(a, to.target, p)
		case "vmlDrawing": // the captions of controls; often not well-formed
			source, _ := delivery.Text(a.take(to.target))
			for _, box := range vmlText.FindAllString(source, -1) {
				r.other(func() { r.add(html.UnescapeString(anyTag.ReplaceAllString(box, "")), optional) })
			}
		case "oleObject", "package":
			r.embeddedFile(to.target, a.take(to.target))
		}
	}
}

func (r *reader) drawingPart(a *archive, name string, p presence) {
	a.reads(name, "t")
	a.edit(name, func(root *etree.Element) { r.drawing(root, p) })
	r.flush()
	r.related(a, name, p)
}

// chart reads the texts and the stored values of a chart. Only its title is sure to be printed.
func (r *reader) chart(a *archive, name string, p presence) {
	r.charts, r.Pictures = true, true
	a.reads(name, "t v trendline/name pivotSource/name oddHeader oddFooter")
	root := a.parse(name).Root()
	if title := child(root, "chart", "title", "tx", "rich"); title != nil {
		r.drawing(title, p)
	}
	if r.flush(); root != nil {
		r.other(func() {
			r.drawing(root, optional)
			for _, v := range root.FindElements(".//v") {
				r.add(v.Text(), optional)
			}
		})
	}
	for _, to := range a.relations(name) {
		if to.kind == "package" || to.kind == "oleObject" { // the workbook that the values are from
			a.exemptAll(to.target)
		}
	}
	r.related(a, name, p)
}
