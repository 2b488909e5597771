package itemlist

import (
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
)

// Up to release 0.5, `dengbei pack` wrote 年 behind any number that a packing slip gave as the term. Its packages do not name their
// maker, so they are known by their lines. Another program's package with the same lines only loses a deadline.

const elementTerm = "保管期限"

// MayHideTermCodes reports the description of a package in which years may have been a bare number.
func MayHideTermCodes(metadata []intake.Element) bool {
	return isPackedBag(metadata) || isPackedTree(metadata)
}

func isPackedBag(metadata []intake.Element) bool {
	return isPackedBy(metadata, "Source-Organization") && valueOf(metadata, "Bagging-Date") != ""
}

func isPackedTree(metadata []intake.Element) bool {
	return isPackedBy(metadata, transfer.MadeBy) && strings.Contains(valueOf(metadata, transfer.Range), " 至 ")
}

// isPackedBy reports a package of those releases, which repeat the unit's name in an element.
func isPackedBy(metadata []intake.Element, element string) bool {
	unit := valueOf(metadata, transfer.FromUnit)
	return unit != "" && valueOf(metadata, element) == unit && valueOf(metadata, transfer.Count) != "" &&
		valueOf(metadata, transfer.TermWording) == ""
}

func valueOf(metadata []intake.Element, name string) string {
	if i := slices.IndexFunc(metadata, func(e intake.Element) bool { return e.Name == name }); i >= 0 {
		return metadata[i].Value
	}
	return ""
}

// OwnFields returns what a record's own metadata say. The term of such a bag is that of its slip, and counts as a bare number.
func OwnFields(metadata []intake.Element) delivery.Fields {
	if isPackedBag(metadata) {
		return asBareNumber(metadata)
	}
	return (&delivery.Item{Metadata: metadata}).Fields()
}

// asBareNumber reads metadata without the 年 behind their term.
func asBareNumber(metadata []intake.Element) delivery.Fields {
	bare := slices.Clone(metadata)
	for i, e := range bare {
		if e.Name == elementTerm {
			bare[i].Value = strings.TrimSuffix(e.Value, "年")
		}
	}
	return (&delivery.Item{Metadata: bare}).Fields()
}

// visitPackedCatalogue reads the unit's own catalogue, which `dengbei pack` puts among a transfer package's other files. The package's
// XML may have its codes as years.
func visitPackedCatalogue(ctx context.Context, tree delivery.Tree, visit func(*delivery.Item) error) error {
	inside, container, err := delivery.Inside(ctx, tree, delivery.FormTransfer)
	if err != nil {
		return err
	}
	defer container.Close()
	if len(inside.Files) > 0 {
		tree = inside
	}

	folder := topFolder(tree) + transfer.OtherFolder + "/"
	others := delivery.Tree{Open: func(path string) (io.ReadCloser, error) { return tree.Open(folder + path) }}
	for _, f := range tree.Files {
		if path, ok := strings.CutPrefix(f.Path, folder); ok {
			f.Path = path
			others.Files = append(others.Files, f)
		}
	}
	if len(others.Files) == 0 {
		return nil
	}

	_, err = delivery.Read(ctx, others, delivery.Options{Form: delivery.FormCatalogue, Skim: true, Listed: true, Item: visit})
	return err
}

// topFolder returns the folders around a whole package, as a ZIP file has one, with a final slash.
func topFolder(tree delivery.Tree) string {
	if len(tree.Files) == 0 {
		return ""
	}

	// The files are sorted, so what the first and the last share, all do.
	top, _ := path.Split(tree.Files[0].Path)
	for !strings.HasPrefix(tree.Files[len(tree.Files)-1].Path, top) {
		top, _ = path.Split(strings.TrimSuffix(top, "/"))
	}
	return top
}
