package itemlist

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Current is an item as it is now. It checks no rights: a rendition may be withheld, or not opened, although its item is neither.
type Current struct {
	*Entry // with its corrections, and the files that it was registered with

	// Description is for whoever gets the item without its history. It has the appraised term and the present files, and nothing
	// that these have made untrue.
	Description *item.Item

	// TermIsCode says that the years which it was registered with may be a code. The description does not have them.
	TermIsCode bool

	Renditions Renditions

	// Unread says why a new scan is not among the renditions. It may replace the others, so no reader gets those meanwhile.
	Unread error

	// Merge says how well staff's scans fit the files that the source has given since. No reader gets an item that is undecided.
	Merge pagemerge.Outcome

	scans    itemScans // also those of earlier versions that it does without
	siblings itemScans // of the item that this is a rendition of
}

// Replaced reports whether new scans have taken the place of all files that this was registered with, or of any that it was converted
// from. The error says why that is not known.
func (c *Current) Replaced() (bool, error) {
	_, asRendition := c.siblings.replacedIn(c.Entry)
	return c.Renditions[0].Replaced || asRendition, errors.Join(c.Unread, c.siblings.unread)
}

// ReplacedFiles returns those of its registered files that the item no longer consists of.
func (c *Current) ReplacedFiles() []item.File {
	if asRendition, _ := c.siblings.replacedIn(c.Entry); len(asRendition) > 0 {
		return asRendition
	}
	return c.Renditions[0].ReplacedFiles()
}

// HasReplaced is [Current.Replaced] for any of the files.
func (c *Current) HasReplaced() (bool, error) {
	all, unread := c.Replaced()
	return all || len(c.ReplacedFiles()) > 0, unread
}

// IsRemoval reports the scan that has only removed a page. Its file is no page.
func (c *Current) IsRemoval() bool {
	return c.Of != nil && c.Of.Scan && ReadScanRow(c.Item.Metadata).Mode == ScanRemovesPage
}

// Replacement returns the ID of the newest scan that may have replaced files, if [Current.HasReplaced] reports any.
func (c *Current) Replacement() (scan item.ID) {
	scans := c.Renditions.Scans()
	if !c.Renditions[0].HasReplaced() && c.Of != nil { // only those after its own files count
		scans = c.siblings.read
		scans = scans[1+slices.IndexFunc(scans, func(r Rendition) bool { return r.Record.GetSeq() == c.Of.files }):]
	}
	for _, r := range scans {
		if r.TakesAway() {
			scan = r.ID
		}
	}
	if scan.Ordinal == 0 && c.Of != nil { // a later version of the item has come with other files
		newest := c.Of.Newest()
		return item.ID{Record: newest.Record.GetNumber(), Ordinal: newest.Ordinal}
	}
	return scan
}

// InForce reports whether the item belongs to the holdings.
func (c *Current) InForce() bool {
	return !c.Item.Accompanying && registry.ItemInForce(c.Record, c.ID.Ordinal)
}

// Destroyed reports whether it was destroyed without the rest of its record.
func (c *Current) Destroyed() bool { return registry.ItemDestroyedAt(c.Record, c.ID.Ordinal) != 0 }

// Disposed is [Current.Destroyed] for the item in all its versions, so also for one whose own files are still stored.
func (c *Current) Disposed() bool { return c.disposed }

// Unlisted is Unread for staff's work on the item, which goes on without a scan that is blocked.
func (c *Current) Unlisted() error { return unlessBlocked(c.Unread) }

func unlessBlocked(err error) error {
	if errors.Is(err, registry.ErrBlocked) {
		return nil
	}
	return err
}

// Before returns the item without the renditions that were registered from a position of the log on.
func (c *Current) Before(seq uint64) *Current {
	earlier := slices.DeleteFunc(slices.Clone(c.scans.read), func(r Rendition) bool { return r.Record.GetSeq() >= seq })
	before := newCurrent(c.Entry, itemScans{read: earlier, unread: c.Unread}, c.TermIsCode)
	before.siblings = c.siblings
	return before
}

// FindCurrent returns items of a record by their ordinals, in that order, or an error matching [rpc.ErrNotFound].
func (l *Lists) FindCurrent(ctx context.Context, rec *registrypb.Record, ordinals ...int) (all []*Current, _ error) {
	found, err := l.find(ctx, rec, ordinals...)
	if err != nil {
		return nil, err
	}
	currentOf, err := l.withScans(ctx, rec, ordinals...)
	if err != nil {
		return nil, err
	}

	for _, e := range found {
		c, err := currentOf(e)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// FindCorrected returns the items that the record's own corrections have changed. It reads no other, so a long record costs no more.
func (l *Lists) FindCorrected(ctx context.Context, rec *registrypb.Record) ([]*Current, error) {
	history, err := l.History(rec.GetSeq())
	if err != nil {
		return nil, err
	}
	return l.FindCurrent(ctx, rec, slices.Sorted(maps.Keys(history.Corrected))...)
}

// EachCurrent is [Lists.Each] for the items as they are now. Their entries give no proofs.
func (l *Lists) EachCurrent(ctx context.Context, rec *registrypb.Record, visit func(*Current) error) error {
	currentOf, err := l.withScans(ctx, rec)
	if err != nil {
		return err
	}
	return l.each(ctx, rec, func(e *Entry) error {
		c, err := currentOf(e)
		if err != nil {
			return err
		}
		return visit(c)
	})
}

// withScans reads the scans that concern some entries of a record, or all.
func (l *Lists) withScans(ctx context.Context, rec *registrypb.Record, ordinals ...int) (func(*Entry) (*Current, error), error) {
	o, errOriginal := l.Original(rec)
	own, err := l.scans(ctx, rec, ordinals...)
	siblings := map[uint64]map[int]itemScans{}
	for _, part := range o.Parts() {
		found, errPart := l.scans(ctx, part.Record, part.Ordinals()...)
		siblings[part.Record.GetSeq()], err = found, errors.Join(err, errPart)
	}

	termIsCode := l.termChecker(ctx, rec)
	convertedFrom := sync.OnceValue(func() []string { return l.ConvertedFrom(ctx, rec) })
	return func(e *Entry) (*Current, error) {
		isCode, err := termIsCode(e)
		if err != nil {
			return nil, err
		}

		c := newCurrent(e, own[e.ID.Ordinal], isCode)
		if e.Of == nil {
			return c, nil
		}

		newest := e.Of.Newest()
		seq := newest.Record.GetSeq()
		if _, read := siblings[seq]; !read {
			if siblings[seq], err = l.scans(ctx, newest.Record); err != nil {
				return nil, err
			}
		}
		c.siblings = siblings[seq][newest.Ordinal]
		if o.Converted != 0 && len(c.siblings.read) > 0 {
			c.siblings.converted = convertedFrom()
		}
		return c, nil
	}, errors.Join(errOriginal, err)
}

func newCurrent(e *Entry, scans itemScans, termIsCode bool) *Current {
	c := &Current{Entry: e, TermIsCode: termIsCode, Unread: scans.unread, scans: scans}
	c.Renditions, c.Merge = arrange(e, scans.read)
	c.Description = c.describe()
	return c
}

func (c *Current) describe() *item.Item {
	it := *c.Item
	if c.TermIsCode {
		describeTermCode(&it)
	}
	c.describeTerm(&it)
	if HasCorrectedTerm(c.Item) { // that overrules the appraisal of an earlier archive
		it.Metadata = slices.DeleteFunc(slices.Clone(it.Metadata), func(e item.Element) bool { return e.Name == AppraisedElement })
	}
	if len(c.Renditions.Scans()) == 0 {
		return &it
	}

	it.Files = nil
	for _, r := range c.Renditions.Present() {
		it.Files = append(it.Files, r.Item.Files...)
	}
	if c.Renditions.IsRearranged() {
		it.Files = c.Renditions.Files()
	}

	var aboutFiles []string
	if c.Renditions[0].HasReplaced() {
		aboutFiles = fileElements()
	}
	if c.Renditions[0].Replaced {
		aboutFiles = append(aboutFiles, sharingElements()...)
	}
	it.Metadata = slices.DeleteFunc(slices.Clone(it.Metadata), func(e item.Element) bool {
		return e == item.Element{Name: item.DigitisationElement, Value: item.NotDigitised} || slices.Contains(aboutFiles, e.Name)
	})
	return &it
}

func fileElements() []string {
	return []string{"计算机文件名", "计算机文件大小", "格式信息"}
}

func sharingElements() []string {
	return []string{item.SharedPagesElement, ReplacedPagesElement, LeavesElement, PageCheckElement}
}

// WithoutSharedFile returns a copy of an item's metadata without the elements that describe a shared file and its pages there.
func WithoutSharedFile(metadata []item.Element) []item.Element {
	names := slices.Concat(fileElements(), sharingElements())
	return slices.DeleteFunc(slices.Clone(metadata), func(e item.Element) bool { return slices.Contains(names, e.Name) })
}

// IsAsCertified reports, without reading its list, that nothing has changed the description or the files of any item of a record.
func (l *Lists) IsAsCertified(rec *registrypb.Record) (bool, error) {
	o, err := l.Original(rec)
	changed := rec.GetCorrections() != 0 || rec.GetKeepUntilMillis() != 0 || len(rec.GetScans())+len(rec.GetItemVerdicts()) > 0
	hasVersions := rec.GetLinked() || registry.AwaitsLinks(rec) || len(rec.GetLaterRecords()) > 0
	return !changed && !hasVersions && o.Record == nil, err
}
