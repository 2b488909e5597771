package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/series"
	"dengbei/node/internal/holdings/suspect"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// SeriesServer receives the versions of series, and answers about them.
type SeriesServer struct {
	series.Server
	service *Service
}

// SeriesServer returns the handlers of the Series service, given those that only read.
func (s *Service) SeriesServer(queries series.Server) SeriesServer { return SeriesServer{queries, s} }

// Submit receives one version as its changes. It is admitted and acknowledged like any other delivery.
func (h SeriesServer) Submit(unattended nodepb.Series_SubmitServer) error {
	return h.service.receive(unattended, h.service.receiveVersion)
}

func (s *Service) receiveVersion(stream *Attended, v *Upload, id digest.Digest, sub *intake.Submission, signature []byte) error {
	if sub.Series == "" || v.later {
		return fmt.Errorf("a version names its series, and its chunks follow at once: %w", rpc.ErrInvalid)
	}
	in, reply, err := s.begin(stream.Context(), id, sub, signature, s.quarantine.Resume)
	if err != nil {
		return err
	}
	if reply != nil {
		return stream.Send(reply)
	}
	defer func() {
		if in.Suspend() {
			s.tidyUnfinished()
		}
	}()
	base, err := s.repos.SeriesBase(stream.Context(), cmp.Or(sub.Class, storage.DefaultClass), seriesOf(sub))
	if err != nil { // a centre that is being recovered receives too
		s.log.Warn("a version is received whole: the repository of its series cannot be read", "submission", id.Hex(), "err", err)
	}
	err = s.pipeline.quarantine.Receive(s.admission.open, series.Reception{
		ID: id, Stream: stream, Record: &sub.Records[0], Incoming: in, Base: base, Arrived: v.Arrived,
		LongList: func() error {
			if slices.Contains(v.taken, v.queue.long) {
				return nil
			}
			return v.take(stream.Context(), v.queue.long)
		},
		Expect: func(sizeBytes int64) error {
			s.makeRoom(v.unit, sizeBytes)
			return v.Expect(sizeBytes)
		},
	})
	switch {
	case errors.Is(err, intake.ErrRule), errors.Is(err, intake.ErrFull):
		return errors.Join(err, in.Abort())
	case err != nil && s.admission.open.Err() != nil:
		return stopping(err)
	case err != nil:
		return err
	}
	if reply, err = s.received(id); err != nil {
		return err
	}
	return stream.Send(reply)
}

func seriesOf(sub *intake.Submission) *registrypb.SeriesID {
	return &registrypb.SeriesID{Unit: sub.Registrant, Name: sub.Series}
}

// registerVersion takes a version into a snapshot of its own, in the repository of its series. Trouble with that repository holds up
// nothing else.
func (d *Pipeline) registerVersion(ctx context.Context, class string, a Accepted) error {
	own, err := d.repos.Series(ctx, class, seriesOf(a.Sub))
	if err != nil {
		d.setBack(a.ID, err)
		return ctx.Err()
	}
	return d.repos.Write(own, func(w *storage.Writer) error { return d.backUp(ctx, w, own, []Accepted{a}) })
}

// bag returns a record's bag for a snapshot.
func (d *Pipeline) bag(ctx context.Context, a *Accepted, ordinal int, digests intake.BagDigests) storage.Bag {
	id, rec := a.ID, &a.Sub.Records[ordinal]
	b := storage.Bag{Submission: id, Path: snapshotpath.Bag(id, ordinal), Dir: d.quarantine.RecordDir(id, ordinal), Digests: digests}
	if d.quarantine.HasChanges(id) {
		b.Roots = func() ([]archive.Root, error) { return d.quarantine.Roots(ctx, id, rec, b.Path) }
	}
	return b
}

// OpenFile opens a payload file of a submission in the quarantine, or returns an error matching [intake.ErrNotFound].
func (s *Service) OpenFile(id digest.Digest, record int, path string) (series.File, error) {
	return s.pipeline.quarantine.Open(id, record, path)
}

// sealProfile adds to the hidden fields of a version what it is compared with its neighbours by.
func (d *Pipeline) sealProfile(ctx context.Context, a *Accepted, hidden keyring.Hidden) error {
	if a.Sub.Series == "" {
		return nil
	}

	profile, err := d.profileOf(ctx, a.ID, a.Sub)
	if err == nil {
		profile.Seal(hidden)
	}
	return err
}

func (d *Pipeline) profileOf(ctx context.Context, id digest.Digest, sub *intake.Submission) (*suspect.Profile, error) {
	open := func(path string) (suspect.File, error) { return d.quarantine.Open(id, 0, path) }
	return suspect.Measure(ctx, sub.Records[0].Files, open)
}
