package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// maxAnnounced is how many submissions of one registrant may wait for files.
const maxAnnounced = 256

// announce takes in the description of a delivery whose files come later. It has to fit into the room that there is now; no room is kept for it.
func (s *Service) announce(stream *Attended, v *Upload, id digest.Digest, sub *intake.Submission, signature []byte) error {
	take := func(sub *intake.Submission, signature []byte, at time.Time) (*intake.Incoming, error) {
		waiting := s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Announced}, Registrant: v.unit})
		if len(waiting) >= maxAnnounced {
			return nil, fmt.Errorf("%w for %s: %d announced submissions wait for files, hand those in first", intake.ErrFull, v.unit, len(waiting))
		}
		s.makeRoom(v.unit, sub.DiskBytes())
		if err := v.Expect(sub.DiskBytes()); err != nil {
			return nil, err
		}
		return nil, s.quarantine.Announce(stream.Context(), sub, signature, at)
	}
	_, reply, err := s.begin(stream.Context(), id, sub, signature, take)
	if err != nil {
		return err
	}
	if reply == nil {
		s.pipeline.noteError(id, nil)
		s.pipeline.announce()
		view, err := s.view(id)
		if err != nil {
			return err
		}
		reply = &nodepb.SubmitReply{Id: id.Hex(), Submission: view}
	}
	return stream.Send(reply)
}

// maxSenderBytes is how long the bytes are by which a sender is known again.
const maxSenderBytes = 64

// Supply receives a part of an announced submission: from its registrant, or from an officer of the centre to whom a carrier was brought. What
// the files are was signed before, so it does not matter who brings them.
func (s SubmissionsServer) Supply(unattended nodepb.Submissions_SupplyServer) error {
	caller := rpc.CallerOf(unattended.Context()).Subject
	if err := s.here(caller); err != nil {
		return err
	}
	returned := make(chan struct{})
	defer close(returned)
	stream := Attend(unattended, Patience, returned)
	m, err := stream.Recv()
	if err != nil {
		return err
	}
	c := m.GetContinuation()
	if c == nil || len(c.GetSender()) > maxSenderBytes {
		return fmt.Errorf("a part begins with the submission that it is of: %w", rpc.ErrInvalid)
	}
	id, err := call.ParseID(c.GetSubmission())
	if err != nil {
		return err
	}
	view, err := s.view(id)
	if err != nil {
		return err
	}
	if err := mayRead(s.ledger.State().Divisions(), caller, view); err != nil {
		return err
	}
	if err := s.mayHandIn(view.GetRegistrant()); err != nil {
		return err
	}
	v, err := s.admission.Enter(stream.Context(), view.GetRegistrant())
	if err != nil {
		return err
	}
	defer v.Leave()
	if len(c.GetSender()) > 0 {
		if err := v.GoOn(stream, digest.Of(append(id.Bytes(), c.GetSender()...))); err != nil {
			return err
		}
	}
	if s.quarantine.DescriptionBytes(id) > longDescriptionBytes {
		if err := v.take(stream.Context(), v.queue.long); err != nil {
			return err
		}
	}
	reply, err := s.part(stream, v, id, c)
	if err != nil {
		return err
	}
	return stream.Send(reply)
}

// part receives what comes, and returns the answer.
func (s *Service) part(stream *Attended, v *Upload, id digest.Digest, c *nodepb.Continuation) (*nodepb.SubmitReply, error) {
	in, err := s.quarantine.Continue(stream.Context(), id, time.Now())
	if errors.Is(err, intake.ErrState) { // another part was the last one
		state, lerr := s.quarantine.Load(id)
		if lerr != nil || state.Phase == intake.Returned || state.Phase == intake.Refused {
			return nil, errors.Join(err, lerr)
		}
		return s.firstAnswer(id, state)
	}
	if err != nil {
		return nil, err
	}
	defer in.Suspend()
	if c.GetCarrier() != nil {
		if err := s.brought(stream.Context(), id, c.GetCarrier()); err != nil {
			return nil, err
		}
	}
	gaps := in.Lacking()
	if c.GetBrief() {
		err = sendRuns(stream, gaps)
	} else {
		from, _ := findGap(gaps, c.GetRecord(), c.GetFile())
		err = sendLacking(stream, gaps[from:])
	}
	if err == nil {
		err = s.takeFiles(stream, v, in, gaps)
	}
	if len(in.Lacking()) > 0 {
		in.Suspend()
		s.pipeline.announce()
		if err != nil {
			return nil, err
		}
		view, err := s.view(id)
		return &nodepb.SubmitReply{Id: id.Hex(), Submission: view}, err
	}
	// What is here whole is worth a receipt, whether its sender is still there or asks again.
	if cerr := in.Commit(s.admission.open); cerr != nil {
		if s.admission.open.Err() != nil {
			cerr = stopping(cerr)
		}
		return nil, cerr
	}
	reply, rerr := s.received(id)
	return reply, errors.Join(err, rerr)
}

// brought keeps what an officer's machine has seen of a carrier.
func (s *Service) brought(ctx context.Context, id digest.Digest, c *nodepb.BroughtCarrier) error {
	const mostCarriers, mostLabelBytes = 1000, 100
	if !rpc.CallerOf(ctx).Subject.Officer() {
		return fmt.Errorf("a carrier is examined by an officer of the centre; leave it out: %w", rpc.ErrDenied)
	}
	return s.quarantine.SetState(id, func(state *intake.State) error {
		if slices.ContainsFunc(state.Carriers, func(o intake.Carrier) bool { return o.Label == c.GetLabel() && (!o.Useless || c.GetUseless()) }) {
			return nil // after a break, when what has come would count as extra
		}
		if c.GetLabel() == "" || len(c.GetLabel()) > mostLabelBytes || min(c.GetReadBytes(), c.GetReadMillis()) < 0 || len(state.Carriers) == mostCarriers {
			return fmt.Errorf("carrier %.100q: want a label of 1 to %d bytes, no negative figure, and at most %d carriers: %w", c.GetLabel(),
				mostLabelBytes, mostCarriers, rpc.ErrInvalid)
		}
		state.Carriers = append(state.Carriers, intake.Carrier{Label: c.GetLabel(), Extra: int64(c.GetExtra()), Unreadable: int64(c.GetUnreadable()),
			ReadBytes: c.GetReadBytes(), ReadMillis: c.GetReadMillis(), Useless: c.GetUseless()})
		return nil
	})
}

// lackingPageBytes is about how much of a list one message carries.
const lackingPageBytes = 256 << 10

// lackingFiles returns as many gaps as one message carries, and the others.
func lackingFiles(gaps []intake.Gap) (page []*nodepb.LackingFile, rest []intake.Gap) {
	for i, room := 0, lackingPageBytes; i < len(gaps); i++ {
		if room <= 0 {
			return page, gaps[i:]
		}
		g := &gaps[i]
		page = append(page, &nodepb.LackingFile{Record: uint32(g.Record), File: uint32(g.File), Path: g.Declared.Path,
			SizeBytes: uint64(g.Declared.SizeBytes), Sha256: g.Declared.SHA256.Bytes(), Offset: uint64(g.HereBytes)})
		room -= len(g.Declared.Path) + 64
	}
	return page, nil
}

func sendLacking(stream *Attended, gaps []intake.Gap) error {
	for more := true; more; more = len(gaps) > 0 {
		reply := &nodepb.Lacking{}
		reply.Files, gaps = lackingFiles(gaps)
		reply.More = len(gaps) > 0
		if err := stream.Send(&nodepb.SubmitReply{Lacking: reply}); err != nil {
			return err
		}
	}
	return nil
}

// runsInReply is how many runs of lacking files one message carries.
const runsInReply = 20_000

// sendRuns says what is lacking to somebody who has the description.
func sendRuns(stream *Attended, gaps []intake.Gap) error {
	reply := &nodepb.Lacking{TakesZstd: true, TakesBatches: true}
	for _, g := range gaps {
		record, file := uint32(g.Record), uint32(g.File)
		if n := len(reply.GetRuns()); n > 0 && reply.Runs[n-3] == record && reply.Runs[n-2]+reply.Runs[n-1] == file {
			reply.Runs[n-1]++
		} else {
			reply.Runs = append(reply.Runs, record, file, 1)
		}
		if g.HereBytes > 0 {
			reply.Files = append(reply.Files, &nodepb.LackingFile{Record: record, File: file, Offset: uint64(g.HereBytes)})
		}
		if len(reply.GetRuns()) == 3*runsInReply || len(reply.GetFiles()) == runsInReply {
			reply.More = true
			if err := stream.Send(&nodepb.SubmitReply{Lacking: reply}); err != nil {
				return err
			}
			reply = &nodepb.Lacking{TakesZstd: true, TakesBatches: true}
		}
	}
	return stream.Send(&nodepb.SubmitReply{Lacking: reply})
}

// findGap returns the place of a file among gaps, or where it would stand.
func findGap(gaps []intake.Gap, record, file uint32) (int, bool) {
	return slices.BinarySearchFunc(gaps, [2]uint32{record, file}, func(g intake.Gap, f [2]uint32) int {
		return cmp.Or(cmp.Compare(g.Record, int(f[0])), cmp.Compare(g.File, int(f[1])))
	})
}

// takeFiles receives some of the files that are lacking, until the sender has no more.
func (s *Service) takeFiles(stream *Attended, v *Upload, in *intake.Incoming, gaps []intake.Gap) error {
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		f := m.GetFile()
		i, ok := findGap(gaps, f.GetRecord(), f.GetFile())
		if f == nil || !ok {
			return fmt.Errorf("file %d of record %d is not lacking: %w", f.GetFile(), f.GetRecord(), rpc.ErrInvalid)
		}
		g := &gaps[i]
		coming := g.Declared.SizeBytes - g.HereBytes + intake.BlockBytes
		s.makeRoom(v.unit, coming)
		if err := v.Expect(coming); err != nil {
			return err
		}
		if err := receiveFile(stream, v, in, g.Record, g.File, g.Declared.Path, f); err != nil {
			return err
		}
		v.Arrived(intake.BlockBytes)
	}
}

// returnedAt returns when an announced submission goes back to its registrant if nothing comes.
func (s *Service) returnedAt(id digest.Digest) time.Time {
	return s.quarantine.Lack(id).At.Add(s.cfg.KeepAnnounced)
}

// TidyAnnounced confirms what became whole before the node could say so, and gives back what waited too long.
func (s *Service) TidyAnnounced(ctx context.Context, now time.Time) {
	for _, sub := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Announced}}) {
		lack := s.quarantine.Lack(sub.ID)
		var err error
		switch {
		case lack.Files == 0:
			err = s.confirmAnnounced(ctx, sub.ID)
		case s.returnedAt(sub.ID).Before(now):
			err = s.pipeline.TurnBack(sub.ID, "system", intake.Reason{Item: string(intake.RuleCount), Record: -1,
				Text: fmt.Sprintf("%d of %d files have not come, and nothing has for %s", lack.Files, sub.Files, s.cfg.KeepAnnounced),
				Way:  "announce it again when the files are there, or hand it in whole"})
			if err == nil {
				err = s.quarantine.Free(sub.ID) // half a delivery is of no use to anybody
			}
		}
		if err != nil && ctx.Err() == nil { // perhaps a part arrives just now
			s.log.Warn("an announced submission waits on", "submission", sub.ID.Hex(), "err", err)
		}
	}
}

func (s *Service) confirmAnnounced(ctx context.Context, id digest.Digest) error {
	in, err := s.quarantine.Continue(ctx, id, time.Now())
	if errors.Is(err, intake.ErrState) {
		return nil // somebody else was quicker
	}
	if err != nil {
		return err
	}
	defer in.Suspend()
	if err := in.Commit(ctx); err != nil {
		return err
	}
	_, err = s.received(id)
	return err
}
