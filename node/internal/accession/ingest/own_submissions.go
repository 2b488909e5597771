package ingest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// What the centre converts, scans or imports itself takes the way of every submission, under a unit's name. It is known by its batch, which no
// unit may use, and the centre signs it in the unit's place.

// MaySubmitOwn refuses while the centre cannot register its own conversions, scans and imports.
func (s *Service) MaySubmitOwn() error {
	if own, err := s.ledger.State().MemberByServerID(s.serverID); err == nil && own.GetDrainingSinceMillis() != 0 {
		return message.New("about.centre", "centre", s.cfg.Centre).Wrap(registry.ErrDraining)
	}
	if s.pipeline.isRestricted() {
		return fmt.Errorf("this node is restricted after a rollback: %w", rpc.ErrState)
	}
	return nil
}

// SubmitDerived puts a conversion, or new scans, into the quarantine: all of it durably, or nothing.
func (s *Service) SubmitDerived(ctx context.Context, sub *intake.Submission, open func(path string) (io.ReadCloser, error)) (digest.Digest, error) {
	id, err := intake.ID(sub)
	if err != nil {
		return id, err
	}
	if err := s.receiveOwn(ctx, sub, open); err != nil {
		return id, err
	}
	s.pipeline.announce()
	return id, nil
}

// receiveOwn puts a submission of one record into the quarantine. Its bytes do not count as urgent work.
func (s *Service) receiveOwn(ctx context.Context, sub *intake.Submission, open func(path string) (io.ReadCloser, error)) error {
	upload, err := s.admission.Enter(ctx, sub.Registrant)
	if err != nil {
		return err
	}
	defer upload.Leave()
	if err := upload.Expect(sub.DiskBytes()); err != nil {
		return err
	}
	in, err := s.quarantine.Receive(sub, nil, time.Now().UTC())
	if err != nil {
		return err
	}
	for _, f := range sub.Records[0].Files {
		r, err := open(f.Path)
		if err == nil {
			err = errors.Join(in.Put(ctx, 0, f.Path, r), r.Close())
		}
		if err != nil {
			return errors.Join(err, in.Abort())
		}
		upload.stored(f.SizeBytes + intake.BlockBytes)
	}
	if err := in.Commit(ctx); err != nil {
		return errors.Join(err, in.Abort())
	}
	return nil
}

// signOwn has the centre's present key take the place of the registrant's, if the centre has made a submission itself.
func (d *Pipeline) signOwn(c *registrypb.RegisterSubmission, batch string) error {
	source, err := recordinfo.SourceOf(d.ledger.State(), batch)
	if err != nil {
		return err
	}

	var statement []byte
	if source != nil {
		c.Converts, statement = source.Item.Record, registry.ConversionStatement(c.GetSubmission(), source.Item.Record)
		c.OfAmended = source.Record.GetEnded() != nil
	} else if _, x := recordinfo.ImportOf(batch); x != nil {
		c.Import, statement = x, registry.ImportStatement(c.GetSubmission(), x)
	} else if number := c.GetRemainderOf(); number != "" {
		statement = registry.RemainderStatement(c.GetSubmission(), number)
	} else if x := c.GetScanOf(); x != nil {
		statement = registry.ScanStatement(c.GetSubmission(), x)
	} else {
		return nil
	}
	keys, err := d.keys.Signing()
	if err != nil {
		return err
	}
	c.RegistrantSignature = ed25519.Sign(keys.Receipt, statement)
	return nil
}

// notScanOfBlocked returns an error matching [registry.ErrBlocked] for new scans that are not registered, while their items are blocked.
func (d *Pipeline) notScanOfBlocked(id digest.Digest) error {
	s, _ := d.quarantine.Summary(id)
	if !recordinfo.IsScan(s.Batch) || s.Phase == intake.Registered || s.Phase == intake.Refused {
		return nil
	}
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	x, err := recordinfo.ScanOf(d.ledger.State(), sub)
	if x == nil {
		return err
	}

	original, err := d.ledger.State().RecordBySeq(x.GetSeq())
	if registry.Blocked(original) {
		return message.New("about.record", "record", original.GetNumber()).Wrap(registry.ErrBlocked)
	}
	return err
}

// notScanOfEnded refuses new scans of an item that has left the holdings, or of which nobody is sure that a later version is the same.
func (d *Pipeline) notScanOfEnded(sub *intake.Submission) error {
	x, err := recordinfo.ScanOf(d.ledger.State(), sub)
	if x == nil {
		return err
	}

	lineage := d.ledger.State().Lineage()
	for _, v := range lineage.Scanned(registry.Version{Record: &registrypb.Record{ScanOf: x}}) {
		if !lineage.TakesScan(v) && lineage.Err() == nil {
			return message.New("scan.not_held", "item", item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}.String()).Wrap(rpc.ErrState)
		}
	}
	return lineage.Err()
}

func isOwn(sub *intake.Submission) bool {
	return recordinfo.IsOwnConversion(sub) || recordinfo.IsImport(sub.Batch) || recordinfo.IsScan(sub.Batch) || recordinfo.IsRemainder(sub.Batch)
}
