package itemlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// describe gives put the items of a record: those that its delivery describes, or else one for each file. shown is what the proof of
// an item in a container shows, and nil for others.
func describe(ctx context.Context, rec *intake.Record, tree delivery.Tree, put func(it, shown *item.Item) error) error {
	return describeWith(ctx, rec, tree, hashed, put)
}

// Survey gives visit the items that a record will have, without reading the members of a container for their digests.
func Survey(ctx context.Context, rec *intake.Record, origin Origin, open func(path string) (io.ReadCloser, error), visit func(*item.Item)) error {
	listed := func(_ context.Context, inner delivery.Tree) ([]intake.File, error) { return inner.Files, nil }
	return describeWith(ctx, rec, delivery.TreeOf(rec, open), listed, func(it, _ *item.Item) error {
		it.Fonds = origin.fondsOf(it)
		visit(it)
		return nil
	})
}

func describeWith(ctx context.Context, rec *intake.Record, tree delivery.Tree, members func(context.Context, delivery.Tree) ([]intake.File, error),
	put func(it, shown *item.Item) error) (err error) {
	byPath := func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) }
	if !slices.IsSortedFunc(tree.Files, byPath) {
		tree.Files = slices.SortedFunc(slices.Values(tree.Files), byPath)
	}
	inner, end, err := delivery.Inside(ctx, tree, cmp.Or(rec.Form, delivery.FormFolder))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end.Close()) }()
	d := &describer{record: rec, all: defaults(rec), files: tree.Files, put: put}
	if len(inner.Files) > 0 {
		d.container, d.names = tree.Files[0].Path, namesOf(tree.Files[0].Path, inner.Files)
		if d.files, err = members(ctx, inner); err != nil {
			return fmt.Errorf("%s: %w", d.container, err)
		}
	}
	d.taken = make([]bool, len(d.files))
	if rec.Form != "" {
		options := delivery.Options{Form: rec.Form, Columns: delivery.Columns(rec.Metadata), Basic: rec.BasicCatalogue, Skim: true, Listed: true, Item: d.described}
		if _, err := delivery.Read(ctx, tree, options); err != nil {
			return err
		}
	}
	return d.rest()
}

// hashed returns the members of a container with their digests, which no submission states.
func hashed(ctx context.Context, inner delivery.Tree) ([]intake.File, error) {
	files := slices.Clone(inner.Files)
	buf := make([]byte, 256<<10)
	for i := range files {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		r, err := inner.Open(files[i].Path)
		if err != nil {
			return nil, err
		}
		pair := digest.NewPair()
		files[i].SizeBytes, err = io.CopyBuffer(pair, r, buf)
		if err := errors.Join(err, r.Close()); err != nil {
			return nil, fmt.Errorf("%s: %w", files[i].Path, err)
		}
		files[i].SHA256, files[i].SM3 = pair.Sums()
	}
	return files, nil
}

// describer turns what a delivery says into items.
type describer struct {
	record    *intake.Record
	all       delivery.Fields // what the record says of all its items
	container string          // path of the ZIP or TAR file that holds the files; empty if none does
	files     []intake.File   // in the order of their paths
	taken     []bool          // by an item
	items     int
	names     containerNames
	put       func(it, shown *item.Item) error
}

func (d *describer) add(it *item.Item, ownTitle bool) error {
	if d.container == "" {
		return d.put(it, nil)
	}
	return d.put(it, d.names.shown(it, ownTitle))
}

func (d *describer) file(i int) item.File {
	f := &d.files[i]
	return item.File{Path: f.Path, Container: d.container, SizeBytes: f.SizeBytes, SHA256: f.SHA256.Hex(), SM3: f.SM3.Hex()}
}

func (d *describer) find(name string) (int, bool) {
	return slices.BinarySearchFunc(d.files, name, func(f intake.File, name string) int { return strings.Compare(f.Path, name) })
}

// packageType is an element that every encapsulated package has (DA/T 48).
const packageType = "封装包类型"

// described takes an item of the delivery.
func (d *describer) described(from *delivery.Item) error {
	own := from.Fields()
	if own.IsVolume && len(from.Files) == 0 {
		return nil
	}
	it := newItem(own, d.all, from.Metadata)
	names, isPackage := from.Files, slices.ContainsFunc(from.Metadata, func(e intake.Element) bool { return e.Name == packageType })
	if _, ok := d.find(from.Path); ok && isPackage && !slices.Contains(names, from.Path) { // the reader names only the files beside it
		names = slices.Concat([]string{from.Path}, names)
	}
	for _, name := range names {
		i, ok := d.find(name)
		if !ok {
			return fmt.Errorf("%s names %s, which the delivery does not have", from.Path, name)
		}
		f := d.file(i)
		f.Package = isPackage && name == from.Path
		it.Files, d.taken[i] = append(it.Files, f), true
	}
	it.Title = cmp.Or(it.Title, it.Code, titleOf(from.Path))
	d.items++
	return d.add(it, own.Title != "")
}

// rest takes the files that belong to no item. They are the items if the delivery describes none, except for system files.
func (d *describer) rest() error {
	isBag := strings.HasPrefix(d.record.Form, delivery.FormBag)
	isPayload := func(name string) bool { return !isBag || inBagPayload(name) }

	// A record that has nothing but system files was submitted for their sake.
	hasDocument := slices.ContainsFunc(d.files, func(f intake.File) bool { return isPayload(f.Path) && !intake.IsSystemFile(f.Path) })
	omitsSystemFiles := hasDocument && !d.record.EarlierRules

	for i := range d.files {
		name := d.files[i].Path
		isLitter := omitsSystemFiles && intake.IsSystemFile(name)
		accompanying := d.items > 0 || !isPayload(name) || isLitter
		if d.taken[i] || accompanying && d.container == "" { // the record's own manifests have it
			continue
		}
		it := newItem(delivery.Fields{Title: titleOf(name)}, d.all, nil)
		if len(d.files) == 1 && !accompanying { // the record is that file
			it = newItem(delivery.Fields{Title: d.record.Title}, d.all, d.record.Metadata)
		}
		it.Accompanying, it.Files = accompanying, []item.File{d.file(i)}
		if err := d.add(it, false); err != nil {
			return err
		}
	}
	return nil
}

// inBagPayload reports whether a file of a bag, which may lie in a folder of its own, is in the bag's payload.
func inBagPayload(name string) bool {
	_, below, _ := strings.Cut(name, "/")
	return strings.HasPrefix(name, "data/") || strings.HasPrefix(below, "data/")
}

// titleOf returns the name of a file without its folder and its extension.
func titleOf(name string) string {
	base := path.Base(name)
	return cmp.Or(strings.TrimSuffix(base, path.Ext(base)), base)
}
