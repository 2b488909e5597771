package importplan

import (
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/accession/importfolder"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// An item's key changes with a corrected code or, without a code, with any path. So a row with a new key is compared with the registered
// items that no other row has, and takes the key of one that it turns out to be.

// History is a [Registered] that has the item lists too. Without it, a plan knows items only by their keys.
type History interface {
	// IsEmpty reports that no item was ever imported.
	IsEmpty() bool
	// Alike returns the newest items with a trait that are not blocked, also cancelled and destroyed ones.
	Alike(Trait) ([]Registration, error)
	// List returns the items of a record, or none if they cannot be read.
	List(record string) (*List, error)
	// Doubt returns that between an item and a new row with a key, which line describes without its files.
	Doubt(key Key, line *item.Item, c Registration) (Doubt, error)
	// Continues reports whether a line is sure to be registered as the next version of an item.
	Continues(line *item.Item, c Registration) (bool, error)
}

// Registration is an item in a record.
type Registration struct {
	Key        Key
	Record     string
	Ordinal    int  // from 1
	SameSource bool // it was imported from the plan's folder and catalogues
	Destroyed  bool
}

// List is the item list of a record.
type List struct {
	items   []*itemlist.Versions
	columns map[string]bool // the names of their elements
	seed    RecordSeed
}

// NewList returns that of some items.
func NewList(items []*itemlist.Versions, seed RecordSeed) *List {
	l := &List{items: items, columns: map[string]bool{}, seed: seed}
	for _, v := range items {
		for _, e := range v.First.Metadata {
			l.columns[e.Name] = true
		}
	}
	return l
}

// All returns the items in their order.
func (l *List) All() []*itemlist.Versions { return l.items }

// At returns the item with an ordinal as it was first registered, or nil.
func (l *List) At(ordinal int) *item.Item {
	if v := l.VersionsAt(ordinal); v != nil {
		return v.First
	}
	return nil
}

// VersionsAt returns those of the item with an ordinal, or nil.
func (l *List) VersionsAt(ordinal int) *itemlist.Versions {
	if l == nil || ordinal < 1 || ordinal > len(l.items) {
		return nil
	}
	return l.items[ordinal-1]
}

// Trait is a digest of something that an item keeps when its key changes. Different items may have it too.
type Trait uint64

func traitOf(s sum) Trait { return Trait(binary.BigEndian.Uint64(s[:])) }

// TraitsOf returns those of a registered item: that of its files' sizes, and the more specific ones of its row and of each file.
func TraitsOf(it *item.Item) (sizes Trait, specific []Trait) {
	files := make([]File, len(it.Files))
	for i, f := range it.Files {
		files[i] = File{f.Path, f.SizeBytes}
		specific = append(specific, files[i].trait())
	}
	return sizesTrait(files), append(specific, rowTrait(elementsOf(it)))
}

func (f File) trait() Trait { return traitOf(hashOf("f", f.Path, strconv.FormatInt(f.SizeBytes, 10))) }

func sizesTrait(files []File) Trait {
	var all sum
	for _, f := range files {
		all.add(hashOf("s", strconv.FormatInt(f.SizeBytes, 10), ""))
	}
	return traitOf(all)
}

// PlaceTrait returns that of [PlaceInFonds].
func PlaceTrait(code string) Trait { return traitOf(hashOf("p", PlaceInFonds(code), "")) }

// PlaceInFonds returns what a corrected fonds leaves of a code. It is empty for a code of one part.
func PlaceInFonds(code string) string {
	key := typed.CodeKey(code)
	if at := strings.IndexAny(key, "-·."); at >= 0 {
		return key[at:]
	}
	return ""
}

var rowTraitFields = []string{fieldTitle, fieldYear, fieldVolume, fieldItemNumber, fieldNumber, fieldPageNumber}

func rowTrait(metadata []intake.Element) Trait {
	var all sum
	for _, e := range metadata {
		if slices.Contains(rowTraitFields, e.Name) {
			all.add(hashOf("e", e.Name, e.Value))
		}
	}
	return traitOf(all)
}

func elementsOf(it *item.Item) []intake.Element {
	elements := make([]intake.Element, len(it.Metadata))
	for i, e := range it.Metadata {
		elements[i] = intake.Element(e)
	}
	return elements
}

// past is what a build knows of earlier imports beyond the keys of their items.
type past struct {
	history History            // nil if there are none
	claimed map[Key]bool       // the keys of the rows; made when it is first needed
	partly  map[Key]bool       // taken by a row that differs, so another row may be that item too
	exposed map[int32][]string // by classified row, the records that have one of its files

	revised map[string]map[int]bool // by record, the ordinals with a correction or a scan

	rowsLike map[Trait]int // how many rows have a trait; made when it is first needed
}

func newPast(registered Registered) past {
	if history, ok := registered.(History); ok && !history.IsEmpty() {
		return past{history: history, partly: map[Key]bool{}, exposed: map[int32][]string{}, revised: map[string]map[int]bool{}}
	}
	return past{}
}

// isClaimed reports whether a row has a key.
func (b *builder) isClaimed(key Key) bool {
	if b.claimed == nil {
		b.claimed = map[Key]bool{}
		for n := 1; n < len(b.rows); n++ {
			byPaths := b.rows[n].identity
			b.claimed[byPaths.key(typed.Code(b.rows[n].value(fieldCode)))] = true
			b.claimed[byPaths.key(b.rows[n].itemCode())] = true
		}
	}
	return b.claimed[key] || b.seen[key] && !b.partly[key]
}

// recognise gives a row with a new key the key and the standing of the registered item that it is, if there is one.
func (b *builder) recognise(d *draft) error {
	if b.history == nil || d.key == nil || d.known.Standing != New || b.isClassified(d.row) {
		return nil
	}
	var own Item
	if err := readContent(b.writer, d.id, &own); err != nil {
		return err
	}
	candidates, err := b.candidates(d, own.Files)
	if err != nil {
		return err
	}

	sums := map[string]string{}
	for _, c := range candidates {
		list, err := b.history.List(c.Record)
		if err != nil {
			return err
		}
		was := list.At(c.Ordinal)
		if was == nil || c.Destroyed || d.isOfOtherFonds(list.VersionsAt(c.Ordinal)) && !d.hasOwnFilesIn(c, list) {
			continue
		}
		known, err := b.registered.Lookup(c.Key, was.Code)
		if err != nil {
			return err
		}
		if known.Standing == New || known.Standing == Cleared { // it may be imported again
			continue
		}

		sameRow := !slices.ContainsFunc(d.newFields(list.VersionsAt(c.Ordinal), list), describesContent)
		if same, err := b.isSameItem(d, own.Files, was, sameRow, c.SameSource, sums); err != nil {
			return err
		} else if same {
			d.key, d.known = c.Key[:], known
			b.seen[c.Key], b.partly[c.Key] = true, !sameRow
			return nil
		}
	}
	return b.askIfAlike(d, own.Files, candidates, sums)
}

// describesContent reports a field that a corrected code, a new scan or another folder leaves as it is.
func describesContent(field string) bool {
	return !slices.Contains([]string{fieldCode, fieldFileName, fieldFileSize, fieldPages}, field)
}

// candidates returns the registered items that have a trait of a row, and no row of their own.
func (b *builder) candidates(d *draft, files []File) (found []Registration, _ error) {
	traits, sizes, place := []Trait{rowTrait(d.metadata)}, sizesTrait(files), PlaceTrait(d.fields.Code)
	if n := len(files); n > 0 {
		traits = slices.Compact(append(traits, files[0].trait(), files[n/2].trait(), files[n-1].trait(), sizes))
	}
	if PlaceInFonds(d.fields.Code) != "" {
		traits = append(traits, place)
	}

	for _, trait := range traits {
		alike, err := b.history.Alike(trait)
		if err != nil {
			return nil, err
		}
		for _, c := range alike {
			isCommon := trait == sizes || trait == place // items of any source have it
			if (!isCommon || c.SameSource) && !b.isClaimed(c.Key) && !slices.Contains(found, c) {
				found = append(found, c)
			}
		}
	}
	return found, nil
}

// isSameItem needs two signs. One document may be filed under two codes, and uncompressed scans have the same names and sizes everywhere.
func (b *builder) isSameItem(d *draft, files []File, was *item.Item, sameRow, sameSource bool, sums map[string]string) (bool, error) {
	samePlace := sameSource || slices.ContainsFunc(was.Files, func(old item.File) bool {
		return slices.ContainsFunc(files, func(f File) bool {
			return f.SizeBytes == old.SizeBytes && (strings.HasSuffix("/"+f.Path, "/"+old.Path) || strings.HasSuffix(old.Path, "/"+f.Path))
		})
	})

	switch {
	case (d.fields.Code == "" || d.madeCode() != "") && sameRow && sameSource:
		return true, nil
	case samePlace, sameRow && (d.fields.Code == "" || was.Code == ""):
		return b.hasContentOf(files, was, sums)
	}
	return false, nil
}

// hasContentOf reports whether most files have the sizes of a registered item's, and a sample of those its content.
func (b *builder) hasContentOf(files []File, was *item.Item, sums map[string]string) (bool, error) {
	sizes := map[int64]bool{}
	for _, old := range was.Files {
		sizes[old.SizeBytes] = true
	}
	fitting := slices.DeleteFunc(slices.Clone(files), func(f File) bool { return !sizes[f.SizeBytes] })
	n := len(fitting)
	if n == 0 || 2*n < min(len(files), len(was.Files)) {
		return false, nil
	}

	sample, same := slices.Compact([]File{fitting[0], fitting[n/2], fitting[n-1]}), 0
	for _, f := range sample {
		if has, err := b.isFileOf(f.Path, was, sums); err != nil {
			return false, err
		} else if has {
			same++
		}
	}
	return 2*same >= min(len(sample), len(was.Files)), nil
}

// isFileOf reports whether a registered item has the content of a file.
func (b *builder) isFileOf(path string, was *item.Item, sums map[string]string) (bool, error) {
	sum, err := b.digestOf(path, sums)
	return slices.ContainsFunc(was.Files, func(old item.File) bool { return old.SHA256 == sum }), err
}

// digestOf returns that of a file, or "" if it cannot be read. sums keeps the digests of those that were read.
func (b *builder) digestOf(path string, sums map[string]string) (string, error) {
	if _, read := sums[path]; !read {
		sum, err := b.source.Digest(b.ctx, path)
		if sums[path] = ""; err == nil {
			sums[path] = sum.Hex()
		} else if b.endsBuild(err) {
			return "", err
		}
	}
	return sums[path], nil
}

// endsBuild reports an error for which no single file is to blame.
func (b *builder) endsBuild(err error) bool {
	return err != nil && (errors.Is(err, ErrAway) || b.ctx.Err() != nil)
}

// findExposed notes the records that have a file of a classified row. They may have been imported from a folder further down.
func (b *builder) findExposed(n int32, e *entry) error {
	if b.history == nil || !b.isClassified(&b.rows[n]) {
		return nil
	}

	sums := map[string]string{}
	for path := e.path; path != ""; _, path, _ = strings.Cut(path, "/") {
		alike, err := b.history.Alike(File{path, e.sizeBytes}.trait())
		if err != nil {
			return err
		}
		for _, c := range alike {
			if c.Destroyed || slices.Contains(b.exposed[n], c.Record) {
				continue
			}
			if has, err := b.hasFile(c, e.path, c.SameSource && path == e.path, sums); err != nil {
				return err
			} else if has {
				b.exposed[n] = append(b.exposed[n], c.Record)
			}
		}
	}
	return nil
}

func (b *builder) hasFile(c Registration, path string, samePath bool, sums map[string]string) (bool, error) {
	if samePath {
		return true, nil
	}
	list, err := b.history.List(c.Record)
	if err != nil || list.At(c.Ordinal) == nil {
		return false, err
	}
	return b.isFileOf(path, list.At(c.Ordinal), sums)
}

// classifiedProblems returns one for each record that has the item of a classified row or one of its files, or else one without a record.
func (b *builder) classifiedProblems(d *draft) (problems []*nodepb.ImportProblem) {
	records := b.exposed[int32(d.id)]
	if own := d.known.Record; len(records) == 0 || own != "" && !slices.Contains(records, own) {
		records = append(records, own)
	}
	for _, record := range slices.Sorted(slices.Values(records)) {
		problems = append(problems, &nodepb.ImportProblem{Kind: KindClassified, Record: record})
	}
	return problems
}

// Overlap reports whether the folder of one import is, or lies in, that of another.
func Overlap(a, b *nodepb.ImportSettings) bool {
	return importfolder.Within(a.GetFolder(), b.GetFolder()) || importfolder.Within(b.GetFolder(), a.GetFolder())
}
