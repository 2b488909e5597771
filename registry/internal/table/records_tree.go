package table

import (
	"errors"
	"slices"

	"dengbei/registry/text/typed"
)

// The entries of 文件目录.XML and 案卷目录.XML.
const (
	itemEntry   = "文件"
	volumeEntry = "案卷"
)

// errNamedEntries ends an [outline] at the first of these.
var errNamedEntries = errors.New("the entries are known by their names")

// outline finds the entries of other lists: the children of the root, as databases export them, or those of a lone element that only holds the list.
type outline struct {
	open       []outlined
	entryDepth int // the root has 0
}

type outlined struct {
	name       string
	children   int
	groups     int // children that have children
	describes  bool
	entryDepth int // if it holds the list
}

func (o *outline) start(name string) error {
	if n := len(o.open); n > 0 {
		parent := &o.open[n-1]
		if n > 1 && (parent.name == itemEntry || parent.name == volumeEntry) {
			return errNamedEntries
		}
		if parent.children++; n > 1 && o.open[n-2].groups == 0 && parent.children <= MaxColumns { // it matters only of a lone one
			element := Names(nil).Element(name)
			parent.describes = parent.describes || element == Code || element == Title
		}
	}
	o.open = append(o.open, outlined{name: name})
	return nil
}

func (o *outline) end([]byte) error {
	depth := len(o.open) - 1
	e := o.open[depth]
	o.open = o.open[:depth]

	if depth == 0 {
		o.entryDepth = e.entryDepth
	} else if parent := &o.open[depth-1]; e.children > 0 {
		parent.groups, parent.entryDepth = parent.groups+1, depth
		if parent.groups == 1 && !e.describes && e.groups > 0 {
			parent.entryDepth = e.entryDepth
		}
	}
	return nil
}

// node is an element of a list of records, or an attribute.
type node struct {
	name, text string
	ordinal    int // in the document

	isGroup    bool // it has children
	isEntry    bool
	hasEntries bool // within it

	fields    []field // the cells within it, without those of its entries
	sizeBytes int     // of these
}

// field is a cell with the name of its column.
type field struct{ name, value string }

func (f field) sizeBytes() int { return 2*cellHeader + len(f.name) + len(f.value) }

// maxEntryBytes bounds the cells of the open elements.
const maxEntryBytes = 16 << 20

// recordTree holds only the open elements of a list. It visits each entry, and each element around entries, at its end.
type recordTree struct {
	entryDepth int // 0 if they are known by their names
	visit      func(n *node, around []node) error

	open      []node
	elements  int
	heldBytes int
}

func (t *recordTree) start(name string) error {
	depth := len(t.open)
	if depth > 0 && !t.open[depth-1].isGroup {
		t.open[depth-1].isGroup, t.open[depth-1].isEntry = true, t.isEntry(depth-1)
	}

	t.elements++
	t.open = append(t.open, node{name: name, ordinal: t.elements})
	return nil
}

// isEntry judges an open element that has children. What lies in an item is a part of it.
func (t *recordTree) isEntry(depth int) bool {
	if t.entryDepth > 0 {
		return depth == t.entryDepth
	}
	name := t.open[depth].name
	return depth > 0 && (name == itemEntry || name == volumeEntry) &&
		!slices.ContainsFunc(t.open[:depth], func(n node) bool { return n.isEntry && (n.name == itemEntry || name == volumeEntry) })
}

func (t *recordTree) end(text []byte) error {
	depth := len(t.open) - 1
	n := &t.open[depth]
	n.text, t.open, t.heldBytes = string(text), t.open[:depth], t.heldBytes-n.sizeBytes

	if depth > 0 && !n.isEntry && !n.hasEntries {
		return t.moveFields(n, &t.open[depth-1])
	}
	if depth > 0 {
		t.open[depth-1].hasEntries = true
	}
	return t.visit(n, t.open)
}

// moveFields makes an element, and those within it, cells of its parent.
func (t *recordTree) moveFields(n, parent *node) error {
	if n.text != "" || !n.isGroup {
		if err := t.hold(parent, field{n.name, n.text}); err != nil {
			return err
		}
	}

	prefix := ""
	if n.isGroup && (n.text != "" || typed.NamesLevel(n.name)) { // the 代码 of a 密级 is a level too
		prefix = n.name
	}
	for _, f := range n.fields {
		if err := t.hold(parent, field{prefix + f.name, f.value}); err != nil {
			return err
		}
	}
	return nil
}

func (t *recordTree) hold(n *node, f field) error {
	n.fields, n.sizeBytes, t.heldBytes = append(n.fields, f), n.sizeBytes+f.sizeBytes(), t.heldBytes+f.sizeBytes()
	switch {
	case t.heldBytes <= maxEntryBytes:
		return nil
	case len(n.fields) > MaxColumns:
		return LimitError{LimitColumns, MaxColumns}
	}
	return errLongCell
}
