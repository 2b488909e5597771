package packing

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// What a disc holds besides the content of its files: blocks that are not full, a line in each of two manifests, names and the tag files.
const (
	discBytes     = 1 << 20
	discFileBytes = 4<<10 + 512
)

// onDisc returns the room that a file takes on a disc, with the folders that it may be the first in.
func onDisc(f *intake.File) int64 {
	return f.SizeBytes + discFileBytes + int64(5*len(f.Path))
}

// fits refuses files that no disc holds, before anything is copied.
func (o *Order) fits(listed []intake.File) error {
	var large []error
	for i := range listed {
		if o.DiscBytes > 0 && onDisc(&listed[i]) > o.DiscBytes-discBytes {
			large = append(large, &intake.RuleError{Rule: intake.RuleBytes, Item: listed[i].Path, Code: "disc_small", What: "is larger than a disc", Way: "take larger discs"})
		}
	}
	return errors.Join(large...)
}

// discName is the folder of one disc, counted from 0.
func discName(i int) string { return fmt.Sprintf("盘%02d", i+1) }

// cut moves the payload of the package, which was inspected, into folders that each fit on a disc, in the order of the paths. Each is a bag by
// itself, so that it can be checked alone, and says which of how many it is (RFC 8493 2.2.2).
func (o *Order) cut(w *workshop, p *plan) ([]form.Package, error) {
	var discs [][]intake.File
	room := int64(0)
	for _, f := range p.payload {
		if room -= onDisc(&f); room < 0 {
			discs, room = append(discs, nil), o.DiscBytes-discBytes-onDisc(&f)
		}
		discs[len(discs)-1] = append(discs[len(discs)-1], f)
	}
	var out []form.Package
	for i, files := range discs {
		made, err := o.disc(w, i, len(discs), files)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", discName(i), err)
		}
		out = append(out, made)
	}
	return out, nil
}

func (o *Order) disc(w *workshop, i, n int, files []intake.File) (form.Package, error) {
	dir := filepath.Join(w.dir, discsName, discName(i))
	made, err := form.Package{Number: strconv.Itoa(i + 1), Content: path.Join(o.name(), discName(i))}, error(nil)
	all := make([]intake.File, 0, len(files))
	parent := ""
	for _, f := range files {
		f.Path = "data/" + f.Path
		to := filepath.Join(dir, filepath.FromSlash(f.Path))
		if filepath.Dir(to) != parent {
			parent = filepath.Dir(to)
			err = os.MkdirAll(parent, 0o755)
		}
		if err == nil {
			err = durable.Rename(filepath.Join(w.dir, packageName, filepath.FromSlash(f.Path)), to)
		}
		if err != nil {
			return made, err
		}
		all = append(all, f)
	}
	for _, t := range intake.TagFiles(files, []intake.Element{
		{Name: "Source-Organization", Value: o.Slip.Unit}, {Name: "External-Description", Value: o.title()}, {Name: "Bagging-Date", Value: intake.BaggingDate(o.Now)},
		{Name: "Bag-Group-Identifier", Value: o.name()}, {Name: "Bag-Count", Value: fmt.Sprintf("%d of %d", i+1, n)}, intake.PayloadOxum(files),
	}) {
		if err := durable.ExportFile(filepath.Join(dir, t.Name), t.Content, 0o644, false); err != nil {
			return made, err
		}
		all = append(all, intake.File{Path: t.Name, SizeBytes: int64(len(t.Content)), SHA256: digest.Of(t.Content), SM3: digest.OfSM3(t.Content)})
	}
	for i := range all {
		made.Bytes += all[i].SizeBytes
	}
	sha, sm := intake.PackageDigests(all)
	made.Digests = []digest.Digest{sha, sm}
	return made, nil
}
