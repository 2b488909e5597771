package carryover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// scanSource is a record of scans for earlier items.
type scanSource struct {
	record   *registrypb.Record   // behind its block
	scans    []itemlist.Rendition // none if it is lost or gone
	withheld search.Withheld

	wanted map[int]itemlist.Rendition // by the ordinal of the new item
	left   bool                       // some scan of it cannot be copied
}

// copyScans registers the present scans of earlier items for those of a record, oldest first. It returns the records of those that
// cannot be copied.
func (s *Service) copyScans(ctx context.Context, rec *registrypb.Record, awaited works) (left []*registrypb.Record, _ error) {
	sources, err := s.wantedScans(ctx, rec, awaited)
	if err != nil {
		return nil, err
	}
	if err := s.dropCopied(ctx, rec, sources); err != nil {
		return nil, err
	}

	if len(sources) > 0 && !s.c.Scans.TakesCopies(rec) {
		return nil, errWaits
	}

	for _, seq := range slices.Sorted(maps.Keys(sources)) {
		source := sources[seq]
		if err := s.copyFrom(ctx, source, rec); errors.Is(err, rpc.ErrLost) {
			source.left = true
		} else if err != nil {
			return nil, err
		}
		if source.left {
			left = append(left, source.record)
		}
	}
	return left, nil
}

// wantedScans leaves out those that are replaced, and those whose files the item has come with.
func (s *Service) wantedScans(ctx context.Context, rec *registrypb.Record, awaited works) (map[uint64]*scanSource, error) {
	files := map[int][]item.File{}
	if err := s.c.Lists.EachDescribed(ctx, rec, func(ordinal int, first, _ *item.Item) { files[ordinal] = first.Files }); err != nil {
		return nil, err
	}

	sources := map[uint64]*scanSource{}
	for ordinal, w := range awaited {
		var present []scanPlace
		replaced := false
		for _, place := range slices.Backward(w.Scans) {
			source, err := s.sourceAt(ctx, sources, place.Seq)
			if err != nil {
				return nil, err
			}
			if place.Ordinal > len(source.scans) {
				continue
			}

			scan := source.scans[place.Ordinal-1]
			if present = append(present, place); scan.Replaces {
				replaced = !hasAll(files[ordinal], scan.Item.Files) || !hasAll(scan.Item.Files, files[ordinal])
				break
			}
		}

		for _, place := range present {
			source := sources[place.Seq]
			if scan := source.scans[place.Ordinal-1]; source.withheld.Has(place.Ordinal) {
				source.left = true
			} else if replaced || !hasAll(files[ordinal], scan.Item.Files) {
				source.wanted[ordinal] = scan
			}
		}
	}
	return sources, nil
}

func hasAll(files, some []item.File) bool {
	sums := map[string]bool{}
	for _, f := range files {
		sums[f.SHA256] = true
	}
	return !slices.ContainsFunc(some, func(f item.File) bool { return !sums[f.SHA256] })
}

// sourceAt reads a record of scans once.
func (s *Service) sourceAt(ctx context.Context, sources map[uint64]*scanSource, seq uint64) (*scanSource, error) {
	if known := sources[seq]; known != nil {
		return known, nil
	}
	rec, err := s.c.Ledger.State().BehindBlock(seq)
	if err != nil {
		return nil, err
	}
	source := &scanSource{record: rec, wanted: map[int]itemlist.Rendition{}}
	if sources[seq] = source; storage.NotDestroyed(rec) != nil {
		return source, nil
	}

	if err := s.mayRead(seq); err != nil {
		return nil, err
	}
	if source.withheld, err = s.c.Search.Marked(ctx, rec); err != nil {
		return nil, err
	}
	if source.scans, err = s.c.Lists.ScansIn(ctx, rec); errors.Is(err, rpc.ErrLost) {
		source.scans, source.left, err = nil, true, nil
	}
	return source, err
}

// mayRead returns [errWaits] for a record of scans that is blocked for any other reason than to await its items.
func (s *Service) mayRead(seq uint64) error {
	rec, err := s.c.Ledger.State().RecordBySeq(seq)
	if err != nil || !registry.Blocked(rec) {
		return err
	}
	if spared, err := s.Spares(rec); err != nil || spared {
		return err
	}
	return errWaits
}

func copyReason(source *scanSource) string {
	return fmt.Sprintf("沿用原登记的扫描件 (carried over from) %s", source.record.GetNumber())
}

// dropCopied leaves out what an earlier attempt has registered.
func (s *Service) dropCopied(ctx context.Context, rec *registrypb.Record, sources map[uint64]*scanSource) error {
	byReason := map[string]*scanSource{}
	for _, source := range sources {
		byReason[copyReason(source)] = source
	}

	for _, seq := range rec.GetScans() {
		copies, err := s.c.Ledger.State().BehindBlock(seq)
		if err != nil {
			return err
		}
		if storage.NotDestroyed(copies) != nil { // its files are excluded, so another copy waits for officers
			continue
		}
		all, err := s.c.Lists.ScansIn(ctx, copies)
		if err != nil {
			return err
		}
		for i, ordinal := range copies.GetScanOf().GetOrdinals() {
			if i < len(all) && byReason[all[i].Reason] != nil {
				delete(byReason[all[i].Reason].wanted, int(ordinal))
			}
		}
	}
	return nil
}

func (s *Service) copyFrom(ctx context.Context, source *scanSource, rec *registrypb.Record) error {
	if len(source.wanted) == 0 {
		return nil
	}
	payload, err := s.c.Lists.OpenPayload(ctx, source.record)
	if err != nil {
		return err
	}
	defer payload.Close()

	b := rescan.Batch{
		Record: rec.GetNumber(), Reason: copyReason(source), CopyOf: source.record.GetNumber(), By: identity.Subject{Account: "system", Code: s.c.Centre},
		Open: func(path string) (io.ReadCloser, error) { return payload.Open(item.File{Path: path}) },
	}
	for _, ordinal := range slices.Sorted(maps.Keys(source.wanted)) {
		scan, err := copyOf(source.wanted[ordinal], ordinal)
		if err != nil {
			return err
		}
		b.Scans = append(b.Scans, scan)
	}

	outcomes, err := s.c.Scans.Register(ctx, b, identity.Subject{})
	if slices.Contains(outcomes, rescan.AtDesk) { // later scans must not pass it
		return errWaits
	}
	source.left = source.left || slices.Contains(outcomes, rescan.Refused)
	return err
}

func copyOf(r itemlist.Rendition, ordinal int) (rescan.Scan, error) {
	scan := rescan.Scan{Ordinal: ordinal, Replaces: r.Replaces}
	for _, f := range r.Item.Files {
		sha256, err1 := digest.Parse(f.SHA256)
		sm3, err2 := digest.Parse(digest.SM3.String() + ":" + f.SM3)
		if err := errors.Join(err1, err2); err != nil {
			return scan, fmt.Errorf("scan %s: %w", r.ID, err)
		}
		scan.Files = append(scan.Files, intake.File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: sha256, SM3: sm3})
	}
	return scan, nil
}
