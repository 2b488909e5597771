// Package recipient takes restored files from a node and writes them to a directory or an archive. It believes nothing that it is told: a
// file counts once its bytes have the digests that were certified. A directory takes up what an earlier run left of the same restore,
// gives safe names to files whose own it cannot hold, and can be read back.
package recipient

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/restored"
)

var (
	// ErrAgain is returned when a file arrived otherwise than it was certified, and nothing of it is kept: ask for it again.
	ErrAgain = errors.New("a file did not arrive as it was certified")
	// ErrTarget is returned for a target that has something else in it.
	ErrTarget = errors.New("target in use")
	// ErrNode is returned when a node says what it cannot mean.
	ErrNode = errors.New("the node sent what makes no sense")
)

// Layout is how restored records lie at their recipient.
type Layout string

// The layouts; docs/formats/restored.md describes them.
const (
	Records Layout = "records" // each as its bag
	Files   Layout = "files"   // what was handed in, in folders by number
	Bag     Layout = "bag"     // the same in one bag
)

// Layouts returns all of them.
func Layouts() []Layout { return []Layout{Records, Files, Bag} }

// Names of what is written beside the records.
const (
	listName      = "restored.txt"
	missingName   = "missing.txt"
	destroyedName = "destroyed.txt"
)

const payload = "data/" // in a record's bag

// Item is a file on its way.
type Item struct {
	Number     string // of its record
	Path       string // in the record's bag, slash separated
	SizeBytes  int64
	Offset     int64 // the bytes before it are here
	Mode       fs.FileMode
	ModifiedAt time.Time
	SHA256     digest.Digest // as certified; zero for what describes a bag
	SM3        digest.Digest

	replaced *[]Replacement // a pointer keeps the type comparable
}

// file is an item that has begun.
type file struct {
	Item
	name string // where it should lie below the target
}

// compare returns ErrAgain unless these are the certified digests, or there are none.
func (f *file) compare(sha256, sm3 digest.Digest) error {
	if !f.SHA256.IsZero() && (sha256 != f.SHA256 || sm3 != f.SM3) {
		return fmt.Errorf("%s of record %s: %w", f.Path, f.Number, ErrAgain)
	}
	return nil
}

// placed returns the entry of a file that has these digests and lies at actual.
func (f *file) placed(actual string, sha256, sm3 digest.Digest) entry {
	e := entry{Number: f.Number, Path: f.Path, SizeBytes: f.SizeBytes, SHA256: sha256, SM3: sm3}
	if f.replaced != nil {
		e.Replaced = *f.replaced
	}
	if actual != f.name {
		e.As = actual
	}
	return e
}

// refused returns the entry of a file that the target cannot hold.
func (f *file) refused(why error) entry {
	gap := &Gap{Number: f.Number, Path: f.Path, Why: why.Error(), Reason: "TARGET", Ask: []string{"restore it to another file system"}}
	return entry{Number: f.Number, Path: f.Path, Gap: gap}
}

// place is where files are written, one after the other.
type place interface {
	// begin makes a file, or with an offset goes on with the last one that began.
	begin(f *file) error
	write(b []byte) error
	// commit ends the file, which is whole, and compares it with its digests unless it is held back. It returns the entries that
	// are due, in order, also with an error.
	commit(f *file) ([]entry, error)
	// drop takes back what there is of the file that began.
	drop() error
	// holds reports whether a file of that size is held back, to be compared in a batch.
	holds(sizeBytes int64) bool
	// newest returns the last file that is held back, or nil.
	newest() *file
	// flush compares the files that are held back, and returns their entries as commit does.
	flush() ([]entry, error)
	// note keeps what became of an item, after a commit or for one that is missing.
	note(e entry) error
	// finish writes the files that describe the others, and ends.
	finish(tags []intake.TagFile) error
}

// Recipient receives one restore. It is for one goroutine.
type Recipient struct {
	layout Layout
	alone  string // number of the only record, whose bag is not in a folder of its own
	to     place
	early  *earlyCheck // nil unless files are read back while later ones arrive

	entries int   // that were noted
	last    entry // of these
	at      *file // begun
	have    int64 // bytes of it; without at, of the file behind last
	list    hash.Hash
	files   []intake.File   // for one bag
	rows    []delivery.Item // of the catalogue

	Summary
}

// Summary is what came of a restore.
type Summary struct {
	Files     uint64 // of what was handed in
	SizeBytes uint64
	Gaps      []Gap    // what is missing
	Records   []string // numbers, in the order of their arrival; missing ones too
	Items     int      // rows of the catalogue, if one was asked for

	Renamed []restored.Rename // files under safe names, by their paths below the target

	Destroyed []Gap // files that were destroyed by order, with their items: they are not missing

	Replaced []Replacement // files that are here, and no longer count
}

// reasonItemDestroyed is the public reason for a file that was destroyed by order.
const reasonItemDestroyed = "ITEM_DESTROYED"

// Gap is a file, or a record, that was not given out.
type Gap struct {
	Number string   `json:"number"`
	Path   string   `json:"path,omitempty"` // empty = the record, or what was left of it
	Why    string   `json:"why"`
	Reason string   `json:"reason"`
	Ask    []string `json:"ask"` // who may have it, and what to do
}

func newRecipient(to place, layout Layout, alone string) *Recipient {
	return &Recipient{layout: layout, alone: alone, to: to, list: sha256.New()}
}

// Behind returns what came last, and how many bytes of the next file are here.
func (r *Recipient) Behind() (number, path string, offset int64) {
	if f := r.to.newest(); f != nil {
		return f.Number, f.Path, r.have
	}
	return r.last.Number, r.last.Path, r.have
}

// name returns where a file lies below the target.
func (r *Recipient) name(it *Item) (string, error) {
	if _, err := registry.ParseNumber(it.Number); err != nil {
		return "", fmt.Errorf("%w: record %.40q", ErrNode, it.Number)
	}
	inside, isPayload := strings.CutPrefix(it.Path, payload)
	if err := intake.CheckPath(inside); err != nil { // the limits are those of a payload's paths
		return "", fmt.Errorf("%w: an unsafe file: %w", ErrNode, err)
	}
	switch {
	case it.SizeBytes < 0 || it.SizeBytes > intake.MaxFileBytes || it.Offset < 0 || it.Offset > it.SizeBytes:
		return "", fmt.Errorf("%w: %q with %d bytes from %d on", ErrNode, it.Path, it.SizeBytes, it.Offset)
	case isPayload && (it.SHA256.Algorithm() != digest.SHA256 || it.SM3.Algorithm() != digest.SM3):
		return "", fmt.Errorf("%w: %q without the digests that were certified", ErrNode, it.Path)
	case !isPayload && r.layout != Records:
		return "", fmt.Errorf("%w: %q, which was not handed in", ErrNode, it.Path)
	}
	switch {
	case r.layout == Files:
		return it.Number + "/" + inside, nil
	case r.layout == Bag:
		return payload + it.Number + "/" + inside, nil
	case it.Number == r.alone:
		return it.Path, nil
	}
	return it.Number + "/" + it.Path, nil
}

// Next begins a file, or goes on with one.
func (r *Recipient) Next(it Item) error {
	name, err := r.name(&it)
	if err != nil {
		return err
	}
	if r.at != nil && (r.at.Number != it.Number || r.at.Path != it.Path || r.at.SizeBytes != it.SizeBytes) {
		return fmt.Errorf("%w: %q before all of %q was there", ErrNode, it.Path, r.at.Path)
	}
	if it.Offset != 0 && it.Offset != r.have {
		return fmt.Errorf("%w: %q from byte %d on, here are %d", ErrNode, it.Path, it.Offset, r.have)
	}
	if it.Offset == 0 && r.have > 0 {
		if err := r.Forget(); err != nil {
			return err
		}
	}
	if !r.to.holds(it.SizeBytes) { // files stay in order, and a large one can only be resumed if the journal has all before it
		if err := r.noteAll(r.to.flush()); err != nil {
			return err
		}
	}
	f := &file{it, name}
	if err := r.to.begin(f); err != nil {
		return err
	}
	r.at = f
	return r.whole()
}

// Write adds to the file that began last.
func (r *Recipient) Write(b []byte) (int, error) {
	if r.at == nil {
		return 0, fmt.Errorf("%w: bytes of no file", ErrNode)
	}
	if int64(len(b)) > r.at.SizeBytes-r.have {
		return 0, fmt.Errorf("%w: more bytes of %q than the %d announced", ErrNode, r.at.Path, r.at.SizeBytes)
	}
	if err := r.to.write(b); err != nil {
		return 0, err
	}
	r.have += int64(len(b))
	return len(b), r.whole()
}

// whole ends the file under way if all of it is there.
func (r *Recipient) whole() error {
	f := r.at
	if r.have < f.SizeBytes {
		return nil
	}
	r.at, r.have = nil, 0
	return r.noteAll(r.to.commit(f))
}

// noteAll notes entries, and then returns the error that came with them.
func (r *Recipient) noteAll(entries []entry, after error) error {
	for _, e := range entries {
		if err := r.note(e, true); err != nil {
			return errors.Join(err, r.early.discard())
		}
	}
	return after
}

// where returns the path below the target that a file should have, and the one that it has.
func (r *Recipient) where(e entry) (wanted, actual string, err error) {
	wanted, err = r.name(&Item{Number: e.Number, Path: e.Path, SizeBytes: e.SizeBytes, SHA256: e.SHA256, SM3: e.SM3})
	return wanted, cmp.Or(e.As, wanted), err
}

func isNumber(s string) bool {
	_, err := registry.ParseNumber(s)
	return err == nil
}

// Forget takes back what there is of a file that has begun.
func (r *Recipient) Forget() error {
	if r.at == nil && r.have == 0 {
		return nil
	}
	r.at, r.have = nil, 0
	return r.to.drop()
}

// Missing notes what is not given out.
func (r *Recipient) Missing(g Gap) error {
	if _, err := registry.ParseNumber(g.Number); err != nil {
		return fmt.Errorf("%w: record %.40q", ErrNode, g.Number)
	}
	if err := r.Forget(); err != nil {
		return err
	}
	if err := r.noteAll(r.to.flush()); err != nil {
		return err
	}
	return r.note(entry{Number: g.Number, Path: g.Path, Gap: &g}, true)
}

// note counts an entry, and keeps it unless it was kept before.
func (r *Recipient) note(e entry, keep bool) error {
	if keep {
		if err := r.to.note(e); err != nil {
			return err
		}
	}
	r.last, r.entries = e, r.entries+1
	if len(r.Records) == 0 || r.Records[len(r.Records)-1] != e.Number {
		r.Records = append(r.Records, e.Number)
	}
	inside, isPayload := strings.CutPrefix(e.Path, payload)
	if e.As != "" {
		wanted, _, err := r.where(e)
		if err != nil {
			return err
		}
		r.Renamed = append(r.Renamed, restored.Rename{Path: e.As, Registered: wanted})
	}
	switch {
	case e.Gap != nil && e.Gap.Reason == reasonItemDestroyed:
		r.Destroyed = append(r.Destroyed, *e.Gap)
	case e.Gap != nil:
		r.Gaps = append(r.Gaps, *e.Gap)
	case isPayload:
		r.Files++
		r.Replaced = append(r.Replaced, e.Replaced...)
		r.SizeBytes += uint64(e.SizeBytes)
		fmt.Fprint(r.list, e.line())
		if r.layout == Bag {
			path := cmp.Or(strings.TrimPrefix(e.As, payload), e.Number+"/"+inside) // a new bag lists its files as they lie
			r.files = append(r.files, intake.File{Path: path, SizeBytes: e.SizeBytes, SHA256: e.SHA256, SM3: e.SM3})
		}
	}
	return nil
}

// List returns the SHA-256 of the list of files that are here.
func (r *Recipient) List() digest.Digest { return digest.FromHash(digest.SHA256, r.list) }

// Finish ends a restore of which everything has come, or is known to be missing. at is the day that stands in a bag.
func (r *Recipient) Finish(at time.Time) error {
	if r.at != nil || r.have > 0 {
		return fmt.Errorf("%w: the end in the middle of a file", ErrNode)
	}
	if err := r.noteAll(r.to.flush()); err != nil {
		return err
	}
	var tags []intake.TagFile
	if len(r.Gaps) > 0 {
		tags = append(tags, listGaps(missingName, r.Gaps))
	}
	if len(r.Destroyed) > 0 {
		tags = append(tags, listGaps(destroyedName, r.Destroyed))
	}
	if len(r.Replaced) > 0 {
		tags = append(tags, listReplaced(r.Replaced))
	}
	if len(r.rows) > 0 {
		tags = append(tags, r.catalogue())
	}
	mappings := r.mappings()
	for _, name := range slices.Sorted(maps.Keys(mappings)) {
		tags = append(tags, intake.TagFile{Name: name, Content: restored.FormatMapping(mappings[name])})
	}
	if r.layout == Bag {
		slices.SortFunc(r.files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
		tags = intake.TagFiles(r.files, []intake.Element{{Name: "Bagging-Date", Value: intake.BaggingDate(at)}, intake.PayloadOxum(r.files)}, tags...)
	}
	return r.to.finish(tags)
}

// listGaps returns a file with a line for each gap.
func listGaps(name string, gaps []Gap) intake.TagFile {
	var text []byte
	for _, g := range gaps {
		said := strings.Join(append([]string{g.Why}, g.Ask...), "; ")
		text = fmt.Appendf(text, "%s/%s: %s\n", g.Number, inBag.Replace(strings.TrimPrefix(g.Path, payload)), inBag.Replace(said))
	}
	return intake.TagFile{Name: name, Content: text}
}

// entry is what became of an item.
type entry struct {
	Number    string        `json:"number"`
	Path      string        `json:"path,omitempty"`
	As        string        `json:"as,omitempty"` // where it lies below the target, if under a safe name
	SizeBytes int64         `json:"size_bytes,omitempty"`
	SHA256    digest.Digest `json:"sha256"`
	SM3       digest.Digest `json:"sm3"`
	Gap       *Gap          `json:"gap,omitempty"` // it is missing
	Replaced  []Replacement `json:"replaced,omitempty"`
}

// inBag writes a path as manifests of bags have it.
var inBag = strings.NewReplacer("%", "%25", "\n", "%0A", "\r", "%0D")

// line is the entry's line in the list of files.
func (e entry) line() string {
	return e.SHA256.Hex() + "  " + e.SM3.Hex() + "  " + e.Number + "/" + inBag.Replace(strings.TrimPrefix(e.Path, payload)) + "\n"
}
