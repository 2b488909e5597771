package delivery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// Absent returns the files that the bag in t lists in fetch.txt and that are not there, as its manifests describe them, in byte order of
// their paths. Such a bag is the catalogue of a delivery whose files lie elsewhere. There are none if t is no bag. One whose length, SHA-256
// or SM3 the bag does not say gives a [*intake.RuleError]; other faults of the bag are for [Read] to find.
func Absent(ctx context.Context, t Tree) ([]intake.File, error) {
	b := &bag{reading: &reading{ctx: ctx, tree: t, files: t.Files, out: &Delivery{}, faults: map[faultKind]int{}, checked: map[string]*Checked{}}}
	fetch, ok := b.find(bagFetch)
	if !ok || !b.has(bagDeclaration) {
		return nil, nil
	}
	if ok, err := b.declaration(); err != nil || !ok {
		return nil, err
	}
	absent, err := b.absent(fetch)
	if err != nil || len(absent) == 0 {
		return nil, err
	}
	for _, manifest := range []struct {
		name string
		set  func(*intake.File, []byte) error
	}{
		{intake.BagManifestSHA256, func(f *intake.File, sum []byte) (err error) {
			f.SHA256, err = digest.FromBytes(digest.SHA256, sum)
			return err
		}},
		{intake.BagManifestSM3, func(f *intake.File, sum []byte) (err error) {
			f.SM3, err = digest.FromBytes(digest.SM3, sum)
			return err
		}},
	} {
		if i, ok := b.find(manifest.name); ok {
			if err := b.describeAbsent(i, absent, manifest.set); err != nil {
				return nil, err
			}
		}
	}
	files := make([]intake.File, 0, len(absent))
	for _, path := range slices.Sorted(maps.Keys(absent)) {
		f := absent[path]
		if f.SHA256.IsZero() || f.SM3.IsZero() {
			return nil, holeError(f.Path, "is not here, and "+intake.BagManifestSHA256+" and "+intake.BagManifestSM3+" do not both list it")
		}
		files = append(files, *f)
	}
	return files, nil
}

func holeError(path, what string) error {
	return &intake.RuleError{Rule: intake.RuleStructure, Item: path, What: what, Way: "make the catalogue with `dengbei pack --catalogue`, or hand the whole package in"}
}

// absent returns what fetch.txt lists and is not there, by path.
func (b *bag) absent(fetch int) (map[string]*intake.File, error) {
	absent := map[string]*intake.File{}
	err := b.lines(fetch, func(_ int, line string) error {
		length, name, ok := fetchLine(line)
		if !ok || b.has(name) {
			return nil
		}
		size, err := strconv.ParseInt(length, 10, 64)
		if err != nil || size < 0 || size > intake.MaxFileBytes {
			return holeError(name, fmt.Sprintf("is not here, and %s does not say how long it is", bagFetch))
		}
		if len(absent) == intake.MaxFiles {
			return holeError(bagFetch, fmt.Sprintf("lists more than %d files", intake.MaxFiles))
		}
		absent[name] = &intake.File{Path: name, SizeBytes: size}
		return nil
	})
	return absent, err
}

// describeAbsent tells set what a manifest says of files that are not there.
func (b *bag) describeAbsent(manifest int, absent map[string]*intake.File, set func(*intake.File, []byte) error) error {
	return b.lines(manifest, func(_ int, line string) error {
		sum, listed, ok := cutManifestLine(line)
		if !ok {
			return nil
		}
		f := absent[escapes.Replace(listed)]
		if f == nil {
			return nil
		}
		if err := set(f, sum); err != nil {
			return holeError(f.Path, "has no good digest in "+b.name(manifest))
		}
		return nil
	})
}

// fetchLine reads a line of fetch.txt; false if it names no file that could be in a bag's payload.
func fetchLine(line string) (length, name string, ok bool) {
	fields := strings.Fields(line)
	if len(fields) < 3 {
		return "", "", false
	}
	_, rest, _ := strings.Cut(strings.TrimSpace(line), fields[0])
	_, name, _ = strings.Cut(rest, fields[1])
	name = escapes.Replace(strings.TrimLeft(name, " \t"))
	return fields[1], name, strings.HasPrefix(name, bagPayload) && intake.CheckPath(name) == nil
}
