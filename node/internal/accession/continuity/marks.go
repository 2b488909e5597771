package continuity

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// mark is a digest by which an item is recognised.
type mark struct {
	Kind likeness `json:"kind"`
	Sum  uint64   `json:"sum,string"`
}

// likeness is what two items with one mark have in common, the most certain first. A purge stores the numbers.
type likeness int

const (
	sameInAll likeness = iota + 1
	sameKey            // only between imports, and for an agent's cases: a unit may number its items anew
	sameTitleAndFiles
	sameCodeAndFiles
	sameCodeAndTitle
	correctedKey
	samePath // only of files without a description

	// These are guesses.
	sameContent
	sameCodeAndPaths
	sameCode
	samePlace // in the fonds, only within one source
)

func (l likeness) isGuess() bool { return l >= sameContent }

// marker makes the marks of the items of one record.
type marker struct {
	source string // of an import; else empty
}

func markOf(kind likeness, parts ...string) mark {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return mark{kind, binary.BigEndian.Uint64(sum[:])}
}

func (m marker) of(it *item.Item) []mark {
	if it.Accompanying {
		return nil
	}

	code := typed.CodeKey(it.Code)
	if it.Code == "" {
		code = strings.Join([]string{m.source, it.Fonds, fmt.Sprint(it.Year), it.Volume, it.DocumentNumber, it.Date}, "\x00")
	}
	content, paths := filesOf(it)

	described := len(it.Metadata) > 0 // a file's name alone is too weak a title
	all := []mark{markOf(sameInAll, code, it.Title, content, paths)}
	if described {
		all = append(all, markOf(sameCodeAndTitle, code, it.Title))
	}
	if it.Code != "" {
		all = append(all, markOf(sameCode, code))
	}
	if len(it.Files) > 0 {
		all = append(all, markOf(sameTitleAndFiles, it.Title, content), markOf(sameCodeAndPaths, typed.CodeKey(it.Code), paths))
	}
	if len(it.Files) > 0 && !described {
		all = append(all, markOf(samePath, paths))
	}
	if digests := ownDigests(it); digests != "" {
		all = append(all, markOf(sameCodeAndFiles, code, content), markOf(sameContent, digests))
	}
	if unpacked, _ := filesOf(asUnpacked(it)); unpacked != content { // the next version may come as plain files
		all = append(all, markOf(sameTitleAndFiles, it.Title, unpacked), markOf(sameCodeAndFiles, code, unpacked))
	}
	if key := caseKeyOf(it); key != "" {
		all = append(all, markOf(sameKey, key))
	}
	if m.source != "" {
		key, _ := importplan.Identify(it)
		tag := uint64(exclusion.TagOf(key))
		all = append(all, mark{sameKey, tag}, mark{correctedKey, tag})
	}
	if place := importplan.PlaceInFonds(it.Code); m.source != "" && place != "" {
		all = append(all, markOf(samePlace, m.source, place))
	}
	return all
}

// ofLine returns the marks by which a line looks for its item. A case has only its key, since two cases may be alike in all else.
func (m marker) ofLine(line *item.Item) []mark {
	if key := caseKeyOf(line); key != "" && m.source == "" {
		return []mark{markOf(sameKey, key)}
	}
	return m.of(line)
}

func caseKeyOf(it *item.Item) string { return itemlist.JoinedValue(it.Metadata, intake.CaseKeyElement) }

// ofRegistered returns the marks of an item whose source may or may not have followed its corrections and take-overs.
func (m marker) ofRegistered(first, now *item.Item, sourceFiles []item.File) []mark {
	all := slices.DeleteFunc(m.of(first), func(x mark) bool { return x.Kind == correctedKey })

	takenOver := *now
	takenOver.Files = sourceFiles
	for _, x := range slices.Concat(m.of(now), m.of(&takenOver)) {
		if x.Kind != sameKey && !slices.Contains(all, x) {
			all = append(all, x)
		}
	}
	return all
}

// IsSurely reports whether a line of an import has a likeness with an imported item that is no guess.
func IsSurely(line *item.Item, v *itemlist.Versions, sameSource bool) bool {
	own, other := marker{"own"}, marker{"other"}
	if sameSource {
		other = own
	}
	marks := other.ofRegistered(v.First, v.Now, v.SourceFiles)
	return slices.ContainsFunc(own.of(line), func(x mark) bool { return !x.Kind.isGuess() && slices.Contains(marks, x) })
}

// ownDigests returns those of an item's files, with the pages that it has of a shared one. An empty file is like every other.
func ownDigests(it *item.Item) string {
	var sums []string
	for _, f := range it.Files {
		if f.SizeBytes > 0 {
			sums = append(sums, f.SHA256)
		}
	}
	if len(sums) == 0 {
		return ""
	}
	slices.Sort(sums)
	return strings.Join(append(sums, itemlist.JoinedValue(it.Metadata, item.SharedPagesElement)), "\n")
}

// filesOf returns texts for the content and the paths of an item's files. Members of a container count by name and size, as in
// the marks that purges have stored.
func filesOf(it *item.Item) (content, paths string) {
	var sums, names []string
	for _, f := range it.Files {
		if f.Container != "" {
			f.SHA256 = fmt.Sprint(path.Base(f.Path), " ", f.SizeBytes)
		}
		sums, names = append(sums, f.SHA256), append(names, f.Path)
	}
	for _, e := range it.Metadata {
		if e.Name == item.SharedPagesElement {
			sums = append(sums, e.Value)
		}
	}

	slices.Sort(sums)
	slices.Sort(names)
	return strings.Join(sums, "\n"), strings.Join(names, "\n")
}

// asUnpacked returns an item as if its files had come without their container.
func asUnpacked(it *item.Item) *item.Item {
	unpacked := *it
	unpacked.Files = slices.Clone(it.Files)
	for i, f := range it.Files {
		if f.SHA256 != "" {
			unpacked.Files[i].Container = ""
		}
	}
	return &unpacked
}

// dropShared leaves each item of a record the marks that tell it from the others. Items that are the same in all keep that mark, and are
// paired in their order.
func dropShared(all [][]mark) {
	count := map[mark]int{}
	for _, m := range slices.Concat(all...) {
		count[m]++
	}
	for i := range all {
		all[i] = slices.DeleteFunc(all[i], func(m mark) bool { return count[m] > 1 && m.Kind != sameInAll })
	}
}
