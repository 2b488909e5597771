package table

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"slices"
	"strings"

	"dengbei/registry/typed"
)

// The entries of 文件目录.XML and 案卷目录.XML.
const (
	itemEntry   = "文件"
	volumeEntry = "案卷"
)

// node is an element of a list of records in XML, or an attribute.
type node struct {
	name, text string
	children   []*node // its attributes first
	isEntry    bool
	hasEntries bool // within it
}

// nodeBytes is what a node takes beside its text.
const nodeBytes = 96

// field is a cell with the name of its column.
type field struct{ name, value string }

// recordSheet is the entries of one name.
type recordSheet struct {
	name    string
	entries []recordEntry
}

type recordEntry struct {
	*node
	around []field // what the elements around it say of it
}

// records reads XML that has an element for each entry, and one in that for each cell. Each kind of entry gives a sheet.
func (b *builder) records(text []byte) error {
	left := *b.budget // the tree is not kept, but has to fit beside the cells
	root, err := b.parseNodes(text)
	if err != nil {
		return err
	}
	treeBytes := left - *b.budget
	defer func() { *b.budget += treeBytes }()

	if !root.findNamedEntries(false) && !root.takeChildren() {
		return ErrNotTable
	}
	list := &recordList{byName: map[string]*recordSheet{}}
	list.collect(root, nil)
	for _, s := range list.sheets {
		if err := b.recordSheet(s, list.remarks); err != nil {
			return err
		}
		list.remarks = slices.DeleteFunc(list.remarks, func(remark string) bool { return !strings.Contains(remark, "密") }) // a mark holds for all
	}
	return nil
}

func (b *builder) parseNodes(text []byte) (*node, error) {
	d := xml.NewDecoder(bytes.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // it is UTF-8 by now
	open := []*node{{}}
	var texts [maxDepth + 1][]byte // of the open elements

	for b.ctx.Err() == nil {
		t, err := d.Token()
		if err == io.EOF && len(open[0].children) == 1 {
			return open[0].children[0], nil
		} else if err != nil {
			return nil, damaged(err)
		}

		depth, size := len(open)-1, 0
		switch t := t.(type) {
		case xml.StartElement:
			if depth == maxDepth {
				return nil, LimitError{LimitDepth, maxDepth}
			}
			n := &node{name: t.Name.Local}
			for _, a := range t.Attr {
				if a.Name.Space == "" && a.Name.Local != "xmlns" {
					n.children = append(n.children, &node{name: a.Name.Local, text: strings.TrimSpace(a.Value)})
				}
			}
			open[depth].children = append(open[depth].children, n)
			open, texts[depth+1], size = append(open, n), texts[depth+1][:0], nodeBytes*(1+len(n.children))
		case xml.CharData:
			if len(texts[depth]) > 0 || len(bytes.TrimSpace(t)) > 0 {
				texts[depth] = append(texts[depth], t...)
			}
		case xml.EndElement:
			open[depth].text, open = string(bytes.TrimSpace(texts[depth])), open[:depth]
		}
		if err := b.budget.Spend(size); err != nil {
			return nil, err
		}
	}
	return nil, b.ctx.Err()
}

// findNamedEntries marks the volumes and the items below n, and reports whether there are any. What lies in an item is a part of it.
func (n *node) findNamedEntries(inVolume bool) bool {
	for _, c := range n.children {
		c.isEntry = len(c.children) > 0 && (c.name == itemEntry || c.name == volumeEntry && !inVolume)
		if c.isEntry && c.name == itemEntry {
			n.hasEntries = true
		} else if c.findNamedEntries(inVolume || c.isEntry) || c.isEntry {
			n.hasEntries = true
		}
	}
	return n.hasEntries
}

// takeChildren marks the children of n as entries, as databases export them, or those of a lone element that only holds the list.
func (n *node) takeChildren() bool {
	hasChildren := func(c *node) bool { return len(c.children) > 0 }
	groups := slices.DeleteFunc(slices.Clone(n.children), func(c *node) bool { return !hasChildren(c) })
	if n.hasEntries = len(groups) > 0; len(groups) == 1 && !groups[0].describes() && groups[0].takeChildren() {
		return true
	}

	for _, c := range groups {
		c.isEntry = true
	}
	return n.hasEntries
}

func (n *node) describes() bool {
	return slices.ContainsFunc(n.children, func(c *node) bool {
		element := Names(nil).Element(c.name)
		return element == Code || element == Title
	})
}

// fields appends the cells within n, without those of the entries in it.
func (n *node) fields(all []field, prefix string) []field {
	for _, c := range n.children {
		if c.isEntry || c.hasEntries {
			continue
		}
		if c.text != "" || len(c.children) == 0 {
			all = append(all, field{prefix + c.name, c.text})
		}

		within := prefix
		if len(c.children) > 0 && (c.text != "" || typed.NamesLevel(c.name)) { // the 代码 of a 密级 is a level too
			within = prefix + c.name
		}
		all = c.fields(all, within)
	}
	return all
}

// recordList is the entries of a document.
type recordList struct {
	sheets  []*recordSheet
	byName  map[string]*recordSheet
	remarks []string // cells that are part of no entry
}

// inherited are the elements that hold for all entries within the element that has them.
var inherited = []string{Fonds, Year, Retention, VolumeCode, "目录号", "案卷号"}

func (l *recordList) collect(n *node, around []field) {
	if n.isEntry {
		s := l.byName[n.name]
		if s == nil {
			s = &recordSheet{name: n.name}
			l.sheets, l.byName[n.name] = append(l.sheets, s), s
		}
		s.entries = append(s.entries, recordEntry{n, around})
	}
	if !n.hasEntries {
		return
	}

	var own []field
	for _, f := range n.fields(nil, "") {
		switch element := Names(nil).Element(f.name); {
		case f.value == "":
		case n.isEntry && element == Code:
			own = append(own, field{VolumeCode, f.value})
		case typed.NamesLevel(f.name), slices.Contains(inherited, element) && (!n.isEntry || element != Year && element != Retention):
			own = append(own, f) // an item takes the year and the term of its volume from that row
		case !n.isEntry && len(l.remarks) <= MaxColumns:
			l.remarks = append(l.remarks, f.name+"="+f.value)
		}
	}
	around = append(own, around...)
	around = around[:min(len(around), MaxColumns+1)] // a row with so many is refused
	for _, c := range n.children {
		l.collect(c, around)
	}
}

// recordSheet writes the remarks, if there are any, the names of the columns, and a row for each entry.
func (b *builder) recordSheet(s *recordSheet, remarks []string) error {
	if err := b.beginSheet(s.name, false); err != nil {
		return err
	}
	if err := b.setRow(0, remarks); err != nil {
		return err
	}

	top, columns := min(len(remarks), 1), map[string]int{}
	for i, e := range s.entries {
		for _, f := range e.cells() {
			if _, ok := columns[f.name]; !ok {
				columns[f.name] = len(columns)
				if err := b.set(top, columns[f.name], f.name); err != nil {
					return err
				}
			}
			if err := b.set(top+1+i, columns[f.name], f.value); err != nil {
				return err
			}
		}
	}
	return nil
}

// cells returns one field for each name. Several values stand on lines of their own, but a second secrecy level gets a second column.
func (e recordEntry) cells() (cells []field) {
	own := e.fields(nil, "")
	place, values, seen := map[string]int{}, map[string][]string{}, map[field]bool{}
	for i, f := range slices.Concat(own, e.around) {
		if seen[f] {
			continue
		}
		seen[f] = true
		for len(values[f.name]) > 0 && f.value != "" && len(f.name) < maxHeadingBytes && typed.NamesLevel(f.name) {
			f.name = "另一" + cmp.Or(Names(nil).Element(f.name), f.name)
		}

		if _, ok := place[f.name]; !ok {
			place[f.name], cells = len(cells), append(cells, field{name: f.name})
		}
		if f.value != "" && (i < len(own) || len(values[f.name]) == 0) {
			values[f.name] = append(values[f.name], f.value)
		}
	}

	for i := range cells {
		cells[i].value = strings.Join(values[cells[i].name], "\n")
	}
	return cells
}
