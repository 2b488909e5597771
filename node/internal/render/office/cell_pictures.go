package office

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/beevik/etree"
)

// WPS keeps the pictures of cells in one part. A cell names its picture in the formula DISPIMG, which other programs print as text.
const cellPicturesPart = "xl/cellimages.xml"

var cellPictureID = regexp.MustCompile(`^=?(?:_xlfn\.)?DISPIMG\("([^"]*)"`)

type cellPicture struct {
	id          string
	row, column int
}

// cellPictures returns the parts of those pictures by their IDs.
func (r *reader) cellPictures(a *archive) map[string]string {
	parts, targets := map[string]string{}, a.targets(cellPicturesPart)
	for _, e := range a.parse(cellPicturesPart).FindElements("*/cellImage/pic") {
		parts[attr(child(e, "nvPicPr", "cNvPr"), "name")] = targets[attr(child(e, "blipFill", "blip"), "embed")]
	}
	r.related(a, cellPicturesPart, optional)
	return parts
}

// placePictures lays the pictures of a sheet's cells over them, as an ordinary drawing.
func (s *worksheet) placePictures(a *archive, name string, parts map[string]string) {
	const emuPerPoint, pointsPerWidth = 12700, 5.25
	if len(s.pictures) == 0 {
		return
	}
	var drawing string
	if own := a.ofKind(name, "drawing"); own != nil {
		drawing = own[0]
	} else {
		drawing = a.add("xl/drawings/", ".xml", fmt.Appendf(nil, `<wsDr xmlns="%s/spreadsheetDrawing"/>`, drawingNamespace))
		s.frozen = slices.Insert(s.frozen, max(bytes.LastIndex(s.frozen, []byte("</")), 0),
			fmt.Appendf(nil, `<%sdrawing xmlns:r="%s" r:id="%s"/>`, s.prefix, relationNamespace, a.relate(name, "drawing", drawing))...)
	}
	a.edit(drawing, func(root *etree.Element) {
		for _, p := range s.pictures {
			c, _, err := printableConfig(a.take(parts[p.id]))
			if err != nil || c.Width == 0 || c.Height == 0 {
				s.miss(name + ": DISPIMG")
				continue
			}
			cell := area{p.row, p.row, p.column, p.column}
			if i := slices.IndexFunc(s.merges, func(m area) bool { return m.top == p.row && m.left == p.column }); i >= 0 {
				cell = s.merges[i]
			}
			width := pointsPerWidth * s.columnAt(p.column).width * float64(cell.right-cell.left+1)
			height := cmp.Or(s.heights[p.row], defaultHeight) * float64(cell.bottom-cell.top+1)
			scale := emuPerPoint * min(width/float64(c.Width), height/float64(c.Height))
			size := fmt.Sprintf(`cx="%.0f" cy="%.0f"`, scale*float64(c.Width), scale*float64(c.Height))
			root.AddChild(a.fragment(name, fmt.Sprintf(`<p:oneCellAnchor xmlns:p="%[1]s/spreadsheetDrawing" xmlns:a="%[1]s/main"><p:from>`+
				`<p:col>%d</p:col><p:colOff>0</p:colOff><p:row>%d</p:row><p:rowOff>0</p:rowOff></p:from><p:ext %s/>%s<p:clientData/></p:oneCellAnchor>`,
				drawingNamespace, p.column, p.row, size, pictureElement(a.relate(drawing, "image", parts[p.id]), size))))
		}
	})
}
