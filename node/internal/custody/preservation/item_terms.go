package preservation

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// termEnd is when a retention term ends, in milliseconds. The two that are no instants are later than all others.
type termEnd int64

const (
	never      termEnd = math.MaxInt64
	unknownEnd         = never - 1
)

// givenEnd converts the end of a term that an appraisal gave; 0 stays 0.
func givenEnd(millis int64) termEnd {
	if millis == registry.KeptForEver {
		return never
	}
	return termEnd(millis)
}

func (e termEnd) before(t time.Time) bool { return int64(e) < t.UnixMilli() }

// millis returns the end as the API has it.
func (e termEnd) millis() int64 {
	switch e {
	case never:
		return registry.KeptForEver
	case unknownEnd:
		return 0
	}
	return int64(e)
}

// keptItem is an item with the end of its term.
type keptItem struct {
	*item.Item
	id        item.ID
	end       termEnd
	least     termEnd // no term that it is given may end earlier, even if its own is not known
	destroyed bool
	scanOnly  bool // it was registered without files, and has a new scan

	isShortened bool // two officers have shortened its term, in this version or a later one
}

// storedFile returns the path in its record's payload of the file that holds f.
func storedFile(f item.File) string { return cmp.Or(f.Container, f.Path) }

// keptItems are the items of a record, in the order of their ordinals.
type keptItems []keptItem

// itemsOf reads the items of a record with their terms. A term that the record states for itself, or was given, is the least for each item.
func (s *Service) itemsOf(ctx context.Context, rec *registrypb.Record) (keptItems, error) {
	bag, err := s.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	metadata, err := bag.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	own, deadlines := (&intake.Record{Metadata: metadata}).Terms(), s.units.Deadlines()
	endOf := func(year, years int) termEnd {
		switch {
		case years == intake.Permanent:
			return never
		case years > 0 && year > 0:
			return termEnd(deadlines.Retention(year, years).UnixMilli())
		}
		return unknownEnd
	}
	// The items of a plain folder are its files, which say nothing of themselves.
	folder := bag.Hidden.Fields[keyring.SealedPackage] == ""
	whole, err := s.TermsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	leastIsCode := itemlist.OwnFields(metadata).Retention == typed.Ambiguous && rec.GetImport() == nil
	var items keptItems
	ofOriginal := sync.OnceValues(func() (keptItems, error) { return s.convertedItems(ctx, rec) })
	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		it := c.Item
		it.Metadata = nil // most of a long list's memory
		years := yearsOf(it)
		if c.TermIsCode {
			years = 0
		}
		x := keptItem{Item: it, id: c.ID, end: endOf(it.Year, years), destroyed: c.Destroyed(), scanOnly: len(it.Files) == 0 && len(c.Description.Files) > 0}
		x.isShortened = hasShortenedTerm(it)
		if folder && !hasCorrectedTerm(it) {
			x.end = endOf(whole.Formed, whole.Retention)
		} else if folder && !hasShortenedTerm(it) {
			x.end = max(x.end, endOf(whole.Formed, whole.Retention))
		}
		given := givenEnd(c.AppraisedUntil())
		x.least = max(given, termEnd(deadlines.Retention(cmp.Or(it.Year, registry.Year(rec.GetRegisteredAtMillis())), 0).UnixMilli()))
		if stated := endOf(cmp.Or(own.Formed, it.Year), own.Retention); stated != unknownEnd && !hasShortenedTerm(it) {
			x.least = max(x.least, stated)
		}
		if leastIsCode && given == 0 && !hasShortenedTerm(it) {
			x.end = max(x.end, unknownEnd) // it may stand for a longer term than the item's
		}
		if x.end == unknownEnd && given != 0 {
			x.end = given
		}
		originals, err := ofOriginal()
		x.end = max(x.end, x.least, originals.endFor(c.Of))
		items = append(items, x)
		return err
	})
	if err != nil {
		return items, err
	}
	return items, s.keepAsLater(ctx, rec, items)
}

// yearsOf returns the retention term that an item states: years, [intake.Permanent], or 0 if it states none that has an end.
func yearsOf(it *item.Item) int {
	if it.Retention == item.Permanent {
		return intake.Permanent
	}
	years, _ := strconv.Atoi(it.Retention) // 长期 and 短期 need an appraisal
	return max(years, 0)
}

// hasContent reports whether there is something of an item to destroy. A catalogue row without files stays with the catalogue.
func (x *keptItem) hasContent() bool {
	return !x.destroyed && !x.Accompanying && (len(x.Files) > 0 || x.scanOnly)
}

// stayingFiles are the files of a record that stay when some of its items go, each with the latest end of an item in it.
type stayingFiles map[string]termEnd

// staying returns the files that other items than those that go have too, and the containers, which cannot be cut.
func (items keptItems) staying(goes func(*keptItem) bool) stayingFiles {
	files := stayingFiles{}
	for i := range items {
		x := &items[i]
		if !x.hasContent() {
			continue
		}
		stays := !goes(x)
		for _, f := range x.Files {
			if stays || f.Container != "" {
				files[storedFile(f)] = max(files[storedFile(f)], x.end)
			}
		}
	}
	return files
}

// count returns how many of an item's files stay.
func (files stayingFiles) count(x *keptItem) (n int) {
	for _, f := range x.Files {
		if _, stays := files[storedFile(f)]; stays {
			n++
		}
	}
	return n
}

// among returns a test for the items with some ordinals, which are ascending.
func among(ordinals []uint32) func(*keptItem) bool {
	return func(x *keptItem) bool {
		_, ok := slices.BinarySearch(ordinals, uint32(x.id.Ordinal))
		return ok
	}
}

// mayMixTerms reports whether the items of a record can have different terms.
func mayMixTerms(rec *registrypb.Record, hidden keyring.Hidden) bool {
	uniform := []string{delivery.FormFolder, delivery.FormCase, delivery.FormDocument, delivery.FormStream}
	return rec.GetSeries() == "" && rec.GetScanOf() == nil && (mayHaveGivenTerms(rec) || !slices.Contains(uniform, records.PackageForm(hidden)))
}

// mayHaveGivenTerms reports whether an appraisal, a correction or an earlier version may have given a term to one of a record's items.
func mayHaveGivenTerms(rec *registrypb.Record) bool {
	return len(rec.GetItemVerdicts())+len(rec.GetContinues()) > 0 || rec.GetCorrections() != 0
}

// allItemsGotTerms reports whether a record that was registered without a term has no item without one any more. It is false if the items
// cannot be read.
func (s *Service) allItemsGotTerms(ctx context.Context, rec *registrypb.Record) bool {
	if !mayHaveGivenTerms(rec) {
		return false
	}
	items, err := s.itemsOf(ctx, rec)
	lacksTerm := func(x keptItem) bool { return !x.Accompanying && !x.destroyed && x.end == unknownEnd }
	return err == nil && !slices.ContainsFunc(items, lacksTerm)
}

// lastItemEnd returns the end of an item's term that the record's own may fall short of; 0 if there is none. That is a term that an item was
// given or corrected to, or one that it states while another item's is not known and the record was given a term for that reason.
func (s *Service) lastItemEnd(ctx context.Context, rec *registrypb.Record) (termEnd, error) {
	corrected, errCorrected := s.lastCorrectedEnd(ctx, rec)
	converted, err := s.lastConvertedEnd(ctx, rec)
	ofVersions, errVersions := s.lastVersionEnd(ctx, rec)
	last := max(corrected, converted, ofVersions)
	if err = errors.Join(err, errCorrected, errVersions); err != nil || rec.GetKeepUntilMillis() == 0 {
		return last, err
	}
	terms, err := s.TermsOf(ctx, rec)
	if err != nil || terms.Retention != 0 {
		return last, err
	}
	if hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed()); err != nil || !mayMixTerms(rec, hidden) {
		return last, err
	}
	items, err := s.itemsOf(ctx, rec)
	for _, x := range items {
		if !x.Accompanying {
			last = max(last, x.end)
		}
	}
	return last, err
}
