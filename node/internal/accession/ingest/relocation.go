package ingest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// prepareAgain is [Pipeline.Prepare] for a submission that is registered already: its registrant has handed in again what this
// centre lost, or a registration was answered after the bytes had gone into another snapshot. If the backup that the registry
// names gives every record back whole, nothing is left to do. Otherwise the bags are made again as they were, and the command
// says where they are from now on.
func (d *Pipeline) prepareAgain(ctx context.Context, own *storage.Repository, a *Accepted, records []*registrypb.Record) ([]storage.Bag, error) {
	if len(records) != len(a.Sub.Records) {
		return nil, fmt.Errorf("%d records are registered, %d described", len(records), len(a.Sub.Records))
	}
	var bags []storage.Bag
	whole := true
	a.sealed = map[int]keyring.Hidden{}
	for i, rec := range records {
		if registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0 { // it would move to a snapshot without its bag
			return nil, storage.NotDestroyed(rec)
		}
		if storage.NotDestroyed(rec) != nil { // nor does it come back with what was handed in beside it
			continue
		}
		bag, err := d.SameBag(a, rec)
		if err != nil {
			return nil, message.New("about.record", "record", fmt.Sprint(i)).Wrap(err)
		}
		if a.sealed[i], err = d.keys.OpenHidden(rec.GetContent().GetSealed()); err != nil {
			return nil, message.New("about.record", "record", fmt.Sprint(i)).Wrap(err)
		}
		bags = append(bags, d.bag(ctx, a, i, bag))
		if whole {
			err := d.repos.Whole(ctx, rec, bag)
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if whole = err == nil; !whole {
				d.log.Warn("a registered record is stored again", "number", rec.GetNumber(), "err", err)
			}
		}
	}
	at := records[0]
	if whole {
		return nil, d.registeredAt(a.ID, records)
	}
	for _, rec := range records {
		if storage.NotDestroyed(rec) == nil && len(registry.DestroyedItems(rec)) > 0 { // the bag would bring them back
			return nil, fmt.Errorf("record %s is not stored again, for some of its files were %w", rec.GetNumber(), registry.ErrItemDestroyed)
		}
	}
	report, err := digest.FromBytes(digest.SHA256, at.GetContent().GetSealedReport())
	if err != nil {
		return nil, err
	}
	switch text, err := d.docs.Get(at.GetRepository(), report); {
	case err == nil:
		if _, err := d.docs.PutBytes(own.ID, text); err != nil {
			return nil, err
		}
		a.Bodies = []digest.Digest{report}
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, digest.ErrMismatch):
		return nil, err
	} // else the report is lost; its digest stays in the leaf
	a.Command = func(m *registrypb.Manifest) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_RelocateSubmission{RelocateSubmission: &registrypb.RelocateSubmission{
			Submission: a.ID.Bytes(), Authority: d.cfg.Centre, LostSnapshot: at.GetSnapshot(), Manifest: m,
		}}}
	}
	return bags, nil
}

// SameBag makes a registered record the bag that it was, and holds it to what the record's leaf commits to.
func (d *Pipeline) SameBag(a *Accepted, rec *registrypb.Record) (intake.BagDigests, error) {
	content := rec.GetContent()
	report, err := digest.FromBytes(digest.SHA256, content.GetReport())
	if err != nil {
		return intake.BagDigests{}, err
	}
	hidden, err := d.keys.OpenHidden(content.GetSealed())
	if err != nil {
		return intake.BagDigests{}, d.checkUnsealable(rec)
	}
	bag, err := d.writeBag(a, int(rec.GetOrdinal()), time.UnixMilli(rec.GetReceivedAtMillis()), report, content.GetOpenSeed(), hidden.Seed)
	if err != nil {
		return bag, err
	}
	hidden.Fields[tlog.FieldManifestSHA256.String()] = bag.ManifestSHA256.Hex()
	hidden.Fields[tlog.FieldManifestSM3.String()] = bag.ManifestSM3.Hex()
	digests, err := hidden.Digests()
	if err == nil && !slices.EqualFunc(digests, content.GetHidden(), bytes.Equal) {
		err = fmt.Errorf("the files are not those that record %s is certified for", rec.GetNumber())
	}
	return bag, err
}

// registeredAt ends the way of a submission whose records are whole where the registry says.
func (d *Pipeline) registeredAt(id digest.Digest, records []*registrypb.Record) error {
	at := records[0]
	m, err := d.ledger.State().Manifest(at.GetRepository(), at.GetManifestSequence())
	if err != nil {
		return err
	}
	document, err := digest.FromBytes(digest.SHA256, m.GetDigest())
	if err != nil {
		return err
	}
	var numbers []string
	for _, r := range records {
		numbers = append(numbers, r.GetNumber())
	}
	if err := d.found(numbers); err != nil {
		return err
	}
	return d.SetState(id, func(s *intake.State) error {
		s.Phase, s.Numbers = intake.Registered, numbers
		s.Snapshot = &intake.Snapshot{Repository: at.GetRepository(), Snapshot: at.GetSnapshot(), Path: snapshotpath.Submission(id), Manifest: document}
		return nil
	})
}

// found notes that records are lost no longer.
func (d *Pipeline) found(numbers []string) error {
	for _, n := range numbers {
		if err := d.losses.Note(n, false); err != nil {
			return err
		}
	}
	return nil
}
