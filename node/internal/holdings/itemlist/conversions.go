package itemlist

import (
	"context"
	"io"
	"regexp"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/registry/registrypb"
)

// ConversionElement says how the centre has converted one file.
const ConversionElement = "转换记录"

var originalDigest = regexp.MustCompile(`原件 SHA-256 ([0-9a-f]{64})(?:；[^；]*)?$`)

// ConvertedFrom returns the SHA-256 digests of the files that the centre has made a conversion from, or none if they cannot be read.
// Only the record's own description names them, since each of several results is an item without metadata.
func (l *Lists) ConvertedFrom(ctx context.Context, conversion *registrypb.Record) (sums []string) {
	bag, err := l.repos.OpenReadableBag(ctx, conversion)
	if err != nil {
		return nil
	}
	contents, err := bag.Contents(ctx, func(node *repository.Node) io.Reader { return restore.OpenNode(ctx, bag.Check.Repo, node) })
	if err != nil {
		return nil
	}

	for _, e := range contents.Record.Metadata {
		if e.Name != ConversionElement {
			continue
		}
		if m := originalDigest.FindStringSubmatch(e.Value); m != nil {
			sums = append(sums, m[1])
		}
	}
	return sums
}

// outdates reports whether a conversion of some of its files may show one that the item no longer consists of. Without their digests it may
// show any.
func (r Rendition) outdates(sums []string) bool {
	if !r.HasReplaced() {
		return false
	}

	present := map[string]int{}
	for _, f := range r.part().Item.Files {
		present[f.SHA256]++
	}
	for _, sum := range sums {
		if present[sum]--; present[sum] < 0 {
			return true
		}
	}
	return len(sums) == 0
}

// Outdates reports whether the centre's conversion of a rendition may show a replaced file.
func (l *Lists) Outdates(ctx context.Context, r Rendition, conversion *registrypb.Record) bool {
	return r.HasReplaced() && r.outdates(l.ConvertedFrom(ctx, conversion))
}
