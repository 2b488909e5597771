package records

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// NoteFirstStep remembers a record whose cancellation, or the end of whose hold, is about to be prepared. The registry has no index of those.
func (s *Service) NoteFirstStep(seq uint64) { s.firstSteps.Store(seq, true) }

// FirstStepsJob finds those that were prepared before the node started.
func (s *Service) FirstStepsJob() job.Job {
	var unread []uint64
	pause := 25 * time.Millisecond // until the leader is known, which mostly takes a moment
	return job.Job{
		Name: "first-steps", Retry: job.Backoff{First: time.Minute}, Failure: job.Log(slog.LevelInfo, "prepared cancellations are not all listed yet"),
		Run: func(ctx context.Context) (_ time.Duration, err error) {
			if len(unread) == 0 {
				if s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) != nil { // a missing quorum has its own alarm
					pause = min(2*pause, 10*time.Second)
					return pause, nil
				}
				if unread, err = s.holdable(); err != nil {
					return 0, err
				}
			}

			page := unread[:min(len(unread), 1000)]
			for rec, err := range ledger.RecordsAt(ctx, s.c.Ledger.State(), page) {
				if err != nil {
					return 0, err
				}
				if len(s.secondSteps(rec, time.Now())) > 0 {
					s.NoteFirstStep(rec.GetSeq())
				}
			}

			if unread = unread[len(page):]; len(unread) == 0 {
				unread = nil
				return 0, nil
			}
			return 50 * time.Millisecond, nil // most of the time is left to other work
		},
	}
}

// holdable returns the positions of the records that this centre may hold: its own, and those of the divisions below it or merged into it.
func (s *Service) holdable() ([]uint64, error) {
	state, centre := s.c.Ledger.State(), s.c.Node.Centre
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}

	divisions := state.Divisions()
	var authorities []string
	for _, m := range members {
		code := m.GetCode()
		current, err := divisions.Current(code)
		if divisions.Reads(centre, code) || divisions.Supervises(centre, code) || err == nil && current.Code == centre {
			authorities = append(authorities, code)
		}
	}
	slices.Sort(authorities)
	return ledger.Positions(state, 0, slices.Compact(authorities)...)
}

// DueSecondSteps are cancellations and ends of holds that wait for another registrar.
func (s *Service) DueSecondSteps(now, _ time.Time) (items []*nodepb.DueItem, _ error) {
	var noted []uint64
	for seq := range s.firstSteps.Range {
		noted = append(noted, seq.(uint64))
	}
	for _, seq := range slices.Sorted(slices.Values(noted)) {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return items, err
		}
		items = append(items, s.secondSteps(rec, now)...)
	}
	return items, nil
}

func (s *Service) secondSteps(rec *registrypb.Record, now time.Time) (items []*nodepb.DueItem) {
	state, centre := s.c.Ledger.State(), s.c.Node.Centre
	if c := rec.GetCancellation(); state.StillPrepared(c, now.UnixMilli()) && rec.GetEnded() == nil && !registry.Blocked(rec) && state.Keeps(centre, rec) {
		item := &nodepb.DueItem{Kind: "cancellation", Subject: rec.GetNumber(), Title: s.titleOf(rec), SinceMillis: c.GetPreparedAtMillis()}
		hidden, _ := s.c.Keys.OpenHidden(c.GetSealed()) // Cancel says what to do about one that cannot be read
		items = append(items, call.Remind(item, message.New("due.cancellation", "name", hidden.Fields[keyring.HiddenPreparedBy])))
	}
	for _, h := range rec.GetHolds() {
		if h.GetLifting() != nil && h.GetLiftedAtMillis() == 0 && state.CentreOf(h.GetCentre()) == centre {
			item := &nodepb.DueItem{Kind: "lift", Subject: rec.GetNumber(), Title: s.titleOf(rec), SinceMillis: h.GetHeldAtMillis()}
			hidden, _ := s.c.Keys.OpenHidden(h.GetLifting().GetSealed())
			items = append(items, call.Remind(item, message.New("due.lift", "name", hidden.Fields[ledger.EventBy])))
		}
	}
	return items
}

// titleOf is empty for a record that is blocked, or that this centre cannot read.
func (s *Service) titleOf(rec *registrypb.Record) (title string) {
	if hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed()); err == nil && !registry.Blocked(rec) {
		title, _, _ = hidden.Title()
	}
	return title
}

// certificateNews is how long after its registration a unit is told of a certificate.
const certificateNews = 7 * 24 * time.Hour

// DueCertificates tells the calling unit of its new certificates, up to a page of them. Versions of a series come daily, and are no news.
func (s *Service) DueCertificates(ctx context.Context, now time.Time) (items []*nodepb.DueItem, _ error) {
	unit := call.RegistrantOf(rpc.CallerOf(ctx).Subject)
	rows, _, err := s.c.Catalogue.List(ctx, catalogue.Filter{Registrant: unit, Ended: catalogue.InForce, Since: now.Add(-certificateNews).UnixMilli()})
	for _, row := range rows {
		rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
		switch {
		case err != nil:
			return nil, err
		case rec.GetStatementSignature() == "" || !s.c.Ledger.State().Published(row.Seq) || rec.GetSeries() != "" || registry.Blocked(rec):
		case items == nil:
			item := &nodepb.DueItem{Kind: "certificate", Subject: unit, Target: row.Number, Title: s.titleOf(rec), Count: 1, SinceMillis: row.RegisteredAt}
			items = append(items, call.Remind(item, message.New("due.certificate")))
		default:
			call.CountAnother(items[0])
		}
	}
	return items, err
}
