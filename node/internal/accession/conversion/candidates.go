package conversion

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/render"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// format is one at risk, with what converts it.
type format struct {
	id, name string
	tool     render.Tool // "" if the policy has none
}

// source is a file in a format at risk.
type source struct {
	item.File
	format format
	// ofVolume marks a file with pages of other items. Its conversion would be a record of this item alone, and would show theirs.
	ofVolume bool
}

// candidate is an item with files in formats at risk.
type candidate struct {
	id        item.ID
	item      *item.Item
	files     []source
	converted bool
	mayChange bool // its record has scans, so an earlier conversion may be of other files
}

// convertible returns the files that the policy has a converter for.
func (c *candidate) convertible() []source {
	return slices.DeleteFunc(slices.Clone(c.files), func(f source) bool { return f.format.tool == "" })
}

// convertible reports whether an item of a record may be converted now.
func convertible(rec *registrypb.Record, id item.ID) bool {
	return registry.Convertible(rec) && registry.ItemInForce(rec, id.Ordinal)
}

// recordsAtRisk returns, in order, the positions of this centre's records that may have files in formats at risk.
func (s *Service) recordsAtRisk(ctx context.Context) ([]uint64, error) {
	const page, maxUnlisted = 1000, 1 << 30
	// Those whose formats are not entered yet come first: one that is entered meanwhile is then found below.
	seqs, err := s.c.Catalogue.Unlisted(ctx, time.Now().Add(2*filelist.ListPause), maxUnlisted)
	if err != nil {
		return nil, err
	}
	formats, _, err := s.c.Catalogue.Formats(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range formats {
		filter := catalogue.Filter{Authorities: []string{s.c.Node.Centre}, FileFormat: f.ID, Limit: page}
		for more := s.policy.atRisk(f.ID); more; {
			rows, _, err := s.c.Catalogue.List(ctx, filter)
			if err != nil {
				return nil, err
			}
			for _, row := range rows {
				seqs, filter.BeforeSeq = append(seqs, row.Seq), row.Seq
			}
			more = len(rows) == page && filter.BeforeSeq > 0
		}
	}
	slices.Sort(seqs)
	return slices.Compact(seqs), nil
}

// formatsAtRisk returns those of a record's files by path, as its inspection recognised them.
func (s *Service) formatsAtRisk(ctx context.Context, rec *registrypb.Record) (map[string]format, error) {
	text, err := s.c.Repositories.InspectionReport(ctx, rec)
	if err != nil {
		return nil, err
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil, err
	}
	formats := map[string]format{}
	for _, f := range report.Files {
		if intake.IsSystemFile(f.Path) { // a lock file has the extension of its document, and would fail the item
			continue
		}
		if id := cmp.Or(f.ID, filelist.UnknownFormat); f.Record == int(rec.GetOrdinal()) && f.Size > 0 && s.policy.atRisk(id) {
			formats[f.Path] = format{id, strings.TrimSpace(f.Name + " " + f.Version), s.policy.tool(f.Path, id)}
		}
	}
	return formats, nil
}

// candidates returns the items of a record that are at risk, in order.
func (s *Service) candidates(ctx context.Context, rec *registrypb.Record) ([]*candidate, error) {
	if !registry.Convertible(rec) {
		return nil, nil
	}
	formats, err := s.formatsAtRisk(ctx, rec)
	if err != nil || len(formats) == 0 {
		return nil, err
	}
	var all []*candidate
	mayChange := s.c.Lists.MayHaveReplacedFiles(rec)
	sharers := map[string][]*item.Item{} // by the path of a file
	err = s.c.Lists.EachCurrent(ctx, rec, func(now *itemlist.Current) (err error) {
		it := now.Item
		c := &candidate{id: now.ID, item: itemlist.Described(now.Description), mayChange: mayChange}
		replaced := now.ReplacedFiles()
		hasPart := slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == item.SharedPagesElement })
		hasReplaced := slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == itemlist.ReplacedPagesElement })
		for _, f := range it.Files {
			format, atRisk := formats[f.FullPath()]
			if atRisk {
				sharers[f.FullPath()] = append(sharers[f.FullPath()], c.item)
			}
			if atRisk && !slices.Contains(replaced, f) {
				c.files = append(c.files, source{f, format, hasPart})
			}
		}

		if len(c.files) > 0 && now.InForce() && !now.IsRemoval() && !hasReplaced {
			c.item.Title, err = now.ProvedTitle()
			all = append(all, c)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	conversions, err := s.c.Records.ConversionsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		for i, f := range c.files { // a file that belongs to several items is as restricted as the strictest
			c.files[i].ofVolume = f.ofVolume && len(sharers[f.FullPath()]) > 1
			for _, other := range sharers[f.FullPath()] {
				c.item.TradeSecret, c.item.Restricted = c.item.TradeSecret || other.TradeSecret, c.item.Restricted || other.Restricted
			}
		}
		if len(conversions) > 0 {
			if c.converted, err = s.converted(ctx, c); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// converted reports whether the present files of an item have a conversion in force that is not known to differ from them.
func (s *Service) converted(ctx context.Context, c *candidate) (bool, error) {
	rows, err := s.c.Records.ItemConversions(ctx, c.id)
	for _, row := range rows {
		differs, err := recordinfo.ConversionDiffers(s.c.Ledger.State(), row.Seq)
		if err != nil {
			return false, err
		}
		if !differs && (!c.mayChange || !s.isOfOtherFiles(ctx, row.Seq, c)) {
			return true, nil
		}
	}
	return false, err
}

// isOfOtherFiles reports whether a conversion is known to be of other files than an item has now.
func (s *Service) isOfOtherFiles(ctx context.Context, conversion uint64, c *candidate) bool {
	rec, err := s.c.Ledger.State().RecordBySeq(conversion)
	if err != nil {
		return false
	}
	found, err := s.c.Lists.FindCurrent(ctx, rec, 1)
	if err != nil { // as before it is listed
		return false
	}

	sums := s.c.Lists.ConvertedFrom(ctx, rec)
	isLacking := func(f source) bool { return !slices.Contains(sums, f.SHA256) }
	replaced, _ := found[0].Replaced()
	return len(sums) > 0 && (replaced || slices.ContainsFunc(c.convertible(), isLacking))
}
