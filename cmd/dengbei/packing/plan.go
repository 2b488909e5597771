package packing

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// plan is a package to be made of a folder: each row of its catalogue is one item (件). Without a catalogue each file or folder directly in it
// is one; in a tree those with one archival code are one, such as a document in two formats.
type plan struct {
	order   *Order
	items   []item            // by name, or in the order of the catalogue
	listed  map[string]placed // by path in the folder; nil without a catalogue
	volumes int               // that the catalogue describes
	payload []intake.File     // with the paths that they have in the folder, in their order
	files   []intake.File     // of the package, with the paths that they have there, in their order; what describes it among them
	origin  map[string]string // path in the package → path in the folder
}

// item is one 件 of the package.
type item struct {
	name    string // of the file or folder, or the code that several have
	title   string
	code    string // 档号; "" if it has none
	files   int
	bytes   int64
	formats []string
	fields  delivery.Fields  // of its row in the catalogue
	others  []intake.Element // of that row, which its metadata repeat
}

// plan lays out what was listed, which is in path order.
func (o *Order) plan(listed []intake.File) *plan {
	p := &plan{order: o}
	for i := range listed {
		name, title, _ := p.split(listed[i].Path)
		n, known := p.find(name)
		if !known {
			p.items = slices.Insert(p.items, n, item{name: name, title: title})
		}
		p.items[n].files++
		p.items[n].bytes += listed[i].SizeBytes
	}
	if o.Layout == Tree {
		p.number()
	}
	return p
}

// split returns the name and the title of the item that a file of the folder belongs to, and the file's path in it.
func (p *plan) split(file string) (name, title, rest string) {
	name, rest, isFolder := strings.Cut(file, "/")
	if isFolder {
		return name, name, rest
	}
	title = strings.TrimSuffix(name, path.Ext(name))
	if p.isCode(title) {
		return title, title, name
	}
	return name, title, name
}

// find returns the index of an item, or where it would stand.
func (p *plan) find(name string) (int, bool) {
	return slices.BinarySearchFunc(p.items, name, func(i item, name string) int { return strings.Compare(i.name, name) })
}

// itemOf returns the item that a file of the folder belongs to, and the file's path in it.
func (p *plan) itemOf(file string) (n int, rest string, ok bool) {
	if p.listed != nil {
		at, ok := p.listed[file]
		return at.item, at.rest, ok
	}
	name, _, rest := p.split(file)
	n, ok = p.find(name)
	return n, rest, ok
}

// place returns where a file of the folder goes; false if nobody has planned for it.
func (p *plan) place(file string) (string, bool) {
	n, rest, ok := p.itemOf(file)
	switch {
	case !ok && p.listed == nil:
		return "", false
	case p.order.Layout == Bag:
		return "data/" + file, true
	case !ok: // the catalogue, and what it does not list
		return path.Join(transfer.OtherFolder, file), true
	}
	return path.Join(p.folder(&p.items[n]), rest), true
}

// describe writes the documents of the package, now that the digests are known, and lists all that is in it.
func (p *plan) describe(w *workshop) error {
	const others = 10 // documents of the package as a whole, at most
	p.origin, p.files = make(map[string]string, len(p.payload)), make([]intake.File, 0, len(p.payload)+len(p.items)+others)
	for _, f := range p.payload {
		from := f.Path
		f.Path, _ = p.place(from)
		p.origin[f.Path] = from
		p.files = append(p.files, f)
	}
	documents := p.bagDocuments
	if p.order.Layout == Tree {
		documents = p.treeDocuments
	}
	for _, d := range documents() {
		if err := w.write(d); err != nil {
			return err
		}
		p.files = append(p.files, intake.File{Path: d.Name, SizeBytes: int64(len(d.Content)), SHA256: digest.Of(d.Content), SM3: digest.OfSM3(d.Content)})
	}
	slices.SortFunc(p.files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
	return nil
}

// bagDocuments are the tag files of a bag. What the slip says stands in bag-info.txt, behind the elements that RFC 8493 names.
func (p *plan) bagDocuments() []intake.TagFile {
	o := p.order
	info := []intake.Element{
		{Name: "Source-Organization", Value: o.Slip.Unit}, {Name: "External-Description", Value: o.title()},
		{Name: "Bagging-Date", Value: intake.BaggingDate(o.Now)}, intake.PayloadOxum(p.payload), {Name: transfer.Count, Value: strconv.Itoa(len(p.items))},
	}
	for _, f := range Fields() {
		if v := *f.value(&o.Slip); v != "" {
			info = append(info, intake.Element{Name: f.Name, Value: v})
		}
	}
	return intake.TagFiles(p.payload, slices.Concat(info, p.termWording(), o.statement, delivery.ColumnElements(o.Columns)))
}

// termWording tells the centre that years such as 1年 were stated so. Releases up to 0.5 made them of a bare number too. Other packages
// do not have the line, and so stay as those releases made them.
func (p *plan) termWording() []intake.Element {
	needs := func(term string) bool {
		number, isYears := strings.CutSuffix(term, "年")
		return isYears && typed.StatedTerm(number) == typed.Ambiguous
	}
	if needs(p.order.Slip.Retention) || slices.ContainsFunc(p.items, func(i item) bool { return needs(i.fields.Retention.String()) }) {
		return []intake.Element{{Name: transfer.TermWording, Value: "照录"}}
	}
	return nil
}
