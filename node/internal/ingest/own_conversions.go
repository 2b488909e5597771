package ingest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/recordinfo"
	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// What the centre converts itself takes the way of every submission, under the unit's name. It is known by its batch, which no unit may use,
// and the centre signs it in the unit's place.

// MayConvert refuses while the centre cannot register its own conversions.
func (s *Service) MayConvert() error {
	state := s.ledger.State()
	if own, err := state.MemberByServerID(s.serverID); err == nil && own.GetDrainingSinceMillis() != 0 {
		return message.New("about.centre", "centre", s.cfg.Centre).Wrap(registry.ErrDraining)
	}
	if s.pipeline.isRestricted() {
		return fmt.Errorf("this node is restricted after a rollback: %w", rpc.ErrState)
	}
	return state.AdmitLevel(&registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{Converts: "any"}}})
}

// SubmitConversion puts the conversion of one item into the quarantine: all of it durably, or nothing.
func (s *Service) SubmitConversion(ctx context.Context, sub *intake.Submission, open func(path string) (io.ReadCloser, error)) (digest.Digest, error) {
	id, err := intake.ID(sub)
	if err != nil {
		return id, err
	}
	upload, err := s.admission.Enter(ctx, sub.Registrant)
	if err != nil {
		return id, err
	}
	defer upload.Leave()
	if err := upload.Expect(sub.DiskBytes()); err != nil {
		return id, err
	}
	in, err := s.quarantine.Receive(sub, nil, time.Now().UTC())
	if err != nil {
		return id, err
	}
	for _, f := range sub.Records[0].Files {
		r, err := open(f.Path)
		if err == nil {
			err = errors.Join(in.Put(ctx, 0, f.Path, r), r.Close())
		}
		if err != nil {
			return id, errors.Join(err, in.Abort())
		}
	}
	if err := in.Commit(ctx); err != nil {
		return id, errors.Join(err, in.Abort())
	}
	s.pipeline.announce()
	return id, nil
}

// signConversion has the centre's present key take the place of the registrant's, if a submission is the centre's own conversion.
func (d *Pipeline) signConversion(c *registrypb.RegisterSubmission, batch string) error {
	original, ok := recordinfo.ConvertedItem(batch)
	if !ok {
		return nil
	}
	keys, err := d.keys.Signing()
	if err != nil {
		return err
	}
	c.Converts = original.Record
	c.RegistrantSignature = ed25519.Sign(keys.Receipt, registry.ConversionStatement(c.GetSubmission(), original.Record))
	return nil
}

func isOwnConversion(sub *intake.Submission) bool {
	original, ok := recordinfo.ConvertedItem(sub.Batch)
	return ok && len(sub.Records) == 1 && sub.Records[0].Converts == original.Record
}
