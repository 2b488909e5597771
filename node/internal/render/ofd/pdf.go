package ofd

import (
	"bytes"
	"fmt"
	"image"
	"strconv"

	"dengbei/node/internal/render/fonts"
)

// Converted is a page as a PDF.
type Converted struct {
	PDF         []byte
	Incomplete  bool // something could not be converted, or only roughly
	FontMissing bool // the page has Chinese text without an embedded font, and none is installed
}

// PDF converts a page. decode reads the usual image formats.
func (d *Document) PDF(number int, installed *fonts.Set, decode func([]byte) (image.Image, error)) (Converted, error) {
	p, err := d.page(number)
	if err != nil {
		return Converted{}, err
	}
	const pointsPerMillimetre = 72 / 25.4
	w := &writer{installed: installed, decode: decode, resources: map[string]*bytes.Buffer{}, alphas: map[[2]float64]int{}}
	w.op("cm", pointsPerMillimetre, 0, 0, -pointsPerMillimetre, 0, p.area.h*pointsPerMillimetre)
	w.drawPage(p, 0)
	w.result.PDF = w.finish(p.area.w*pointsPerMillimetre, p.area.h*pointsPerMillimetre)
	return w.result, nil
}

// writer builds a PDF of one page.
type writer struct {
	installed *fonts.Set
	decode    func([]byte) (image.Image, error)

	content   bytes.Buffer
	objects   [][]byte                 // numbered from 1
	resources map[string]*bytes.Buffer // the entries of each resource dictionary
	alphas    map[[2]float64]int
	result    Converted
}

// op writes an operator with its operands.
func (w *writer) op(name string, operands ...float64) {
	for _, v := range operands {
		w.content.Write(strconv.AppendFloat(w.content.AvailableBuffer(), v, 'f', 5, 64))
		w.content.WriteByte(' ')
	}
	w.content.WriteString(name + "\n")
}

// object adds an object and returns its number.
func (w *writer) object(text string) int {
	w.objects = append(w.objects, []byte(text))
	return len(w.objects)
}

func (w *writer) stream(entries string, data []byte) int {
	w.objects = append(w.objects, fmt.Appendf(nil, "<<%s/Length %d>>\nstream\n%s\nendstream", entries, len(data), data))
	return len(w.objects)
}

// declare makes an object available to the content under the name "/R" and its number.
func (w *writer) declare(kind string, number int) int {
	if w.resources[kind] == nil {
		w.resources[kind] = &bytes.Buffer{}
	}
	fmt.Fprintf(w.resources[kind], "/R%d %[1]d 0 R", number)
	return number
}

func (w *writer) use(number int, operator string) {
	fmt.Fprintf(&w.content, "/R%d %s\n", number, operator)
}

func (w *writer) alpha(fill, stroke float64) {
	key := [2]float64{fill, stroke}
	if w.alphas[key] == 0 {
		w.alphas[key] = w.declare("ExtGState", w.object(fmt.Sprintf("<</ca %.3f/CA %.3f>>", fill, stroke)))
	}
	w.use(w.alphas[key], "gs")
}

// multiply lets what lies below show through what is drawn next, like the ink of a seal.
func (w *writer) multiply() { w.use(w.declare("ExtGState", w.object("<</BM/Multiply>>")), "gs") }

func (w *writer) finish(width, height float64) []byte {
	var resources bytes.Buffer
	for kind, entries := range w.resources {
		fmt.Fprintf(&resources, "/%s<<%s>>", kind, entries)
	}
	content := w.stream("", w.content.Bytes())
	page := w.object(fmt.Sprintf("<</Type/Page/Parent %d 0 R/MediaBox[0 0 %.3f %.3f]/Contents %d 0 R/Resources<<%s>>>>",
		content+2, width, height, content, &resources))
	pages := w.object(fmt.Sprintf("<</Type/Pages/Count 1/Kids[%d 0 R]>>", page))
	root := w.object(fmt.Sprintf("<</Type/Catalog/Pages %d 0 R>>", pages))
	out, xref := []byte("%PDF-1.7\n"), fmt.Appendf(nil, "xref\n0 %d\n0000000000 65535 f \n", root+1)
	for i, object := range w.objects {
		xref = fmt.Appendf(xref, "%010d 00000 n \n", len(out))
		out = append(append(fmt.Appendf(out, "%d 0 obj\n", i+1), object...), "\nendobj\n"...)
	}
	return fmt.Appendf(out, "%strailer\n<</Size %d/Root %d 0 R>>\nstartxref\n%d\n%%%%EOF\n", xref, root+1, root, len(out))
}
