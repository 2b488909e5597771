package series

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// maxSeries bounds the series of one unit, each of which has a repository.
const maxSeries = 1000

// Admit refuses a version of a unit's series that could not be registered.
func Admit(state *registry.State, unit, name string) error {
	if err := intake.CheckSeries(name); err != nil {
		return err
	}
	if _, err := state.Series(unit, name); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	all, err := state.SeriesOf(unit)
	if len(all) >= maxSeries {
		return &intake.RuleError{Rule: intake.RuleCount, Item: "series", What: fmt.Sprintf("%s has %d series already", unit, len(all)),
			Way: "submit the version under the name of its earlier ones, or without a series"}
	}
	return err
}

// Server answers the calls of the Series service that only read.
type Server struct {
	nodepb.UnimplementedSeriesServer
	Ledger     *ledger.Ledger
	Info       *recordinfo.Reader
	Quarantine *intake.Quarantine

	// Describe returns the records of the first rows, as many as have about so many bytes.
	Describe func(ctx context.Context, rows []catalogue.Row, sizeBytes int) ([]*nodepb.Record, error)
}

// Latest implements [nodepb.SeriesServer].
func (s Server) Latest(ctx context.Context, req *nodepb.LatestVersionRequest) (*nodepb.LatestVersionReply, error) {
	state, unit := s.Ledger.State(), call.RegistrantOf(rpc.CallerOf(ctx).Subject)
	if err := Admit(state, unit, req.GetName()); err != nil {
		return nil, err
	}
	// Those that wait come first: one of them may be registered meanwhile.
	var latest digest.Digest
	var receivedAt int64
	for _, w := range s.Quarantine.List(intake.Filter{Registrant: unit, Phases: recordinfo.WaitingPhases()}) {
		if w.Series == req.GetName() {
			latest, receivedAt = w.ID, w.ReceivedAt.UnixMilli()
		}
	}
	rec, err := s.newest(unit, req.GetName())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if err == nil && rec.GetReceivedAtMillis() > receivedAt {
		if latest, err = digest.FromBytes(digest.SHA256, rec.GetSubmission()); err != nil {
			return nil, err
		}
		if len(rec.GetDisposal()) > 0 || registry.Blocked(rec) { // its content is gone, so the same content is a new version
			return &nodepb.LatestVersionReply{Submission: latest.Hex(), Follows: latest.Hex()}, nil
		}
	}
	reply := &nodepb.LatestVersionReply{}
	if latest.IsZero() {
		return reply, nil
	}
	reply.Submission = latest.Hex()
	// Without the description, which a recovered centre lacks, the same content becomes one version more.
	_ = s.Quarantine.Recall(ctx, latest, func(sub *intake.Submission) error {
		if !sub.Follows.IsZero() {
			reply.Follows = sub.Follows.Hex()
		}
		return nil
	})
	return reply, nil
}

func (s Server) newest(unit, name string) (*registrypb.Record, error) {
	series, err := s.Ledger.State().Series(unit, name)
	if err != nil {
		return nil, err
	}
	return s.Ledger.State().RecordBySeq(series.GetNewestSeq())
}

// visible keeps officers to their centre, those below it and the limits of their account.
func (s Server) visible(ctx context.Context, rec *registrypb.Record) bool {
	code := rpc.CallerOf(ctx).Subject.Code
	return s.Ledger.State().Divisions().Reads(code, rec.GetAuthority()) && s.Info.RecordWithin(ctx, rec) &&
		recordinfo.MayKnowOf(ctx, rec)
}

// unitsOf returns the registrants whose series a request may ask about. For a unit they are itself and those whose records it was assigned.
func (s Server) unitsOf(ctx context.Context, named string) ([]string, error) {
	caller := rpc.CallerOf(ctx).Subject
	if !caller.Has(identity.Registrant) {
		return []string{named}, nil
	}
	origins, err := s.Ledger.State().Origins(call.RegistrantOf(caller))
	if slices.Contains(origins, named) {
		return []string{named}, err
	}
	return append([]string{call.RegistrantOf(caller)}, origins...), err
}

func pageSize(limit uint32) (int, error) {
	if limit > call.MaxPageSize {
		return 0, fmt.Errorf("at most %d in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	return int(cmp.Or(limit, call.DefaultPageSize)), nil
}

// page describes the first of rows, and returns the last that it has described if more follow.
func (s Server) page(ctx context.Context, rows []catalogue.Row, limit int) (page []*nodepb.Record, last *registrypb.Record, err error) {
	page, err = s.Describe(ctx, rows[:min(len(rows), limit)], call.MaxPageBytes)
	if err == nil && len(page) < len(rows) {
		last = page[len(page)-1].GetRecord()
	}
	return page, last, err
}

// place orders series as the registry does: no ID has a blank, or anything below it.
func place(unit, name string) string { return unit + " " + name }

// List implements [nodepb.SeriesServer].
func (s Server) List(ctx context.Context, req *nodepb.ListSeriesRequest) (*nodepb.ListSeriesReply, error) {
	limit, err := pageSize(req.GetLimit())
	if err != nil {
		return nil, err
	}
	state := s.Ledger.State()
	units, err := s.unitsOf(ctx, req.GetRegistrant())
	if err != nil {
		return nil, err
	}
	var all []*registrypb.Series
	for _, unit := range slices.Compact(slices.Sorted(slices.Values(units))) {
		more, err := state.SeriesOf(unit)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	var rows []catalogue.Row
	for i := 0; i < len(all) && len(rows) <= limit; i++ {
		if id := all[i].GetId(); place(id.GetUnit(), id.GetName()) <= req.GetAfter() {
			continue
		}
		rec, err := state.RecordBySeq(all[i].GetNewestSeq())
		if err != nil {
			return nil, err
		}
		if s.visible(ctx, rec) {
			rows = append(rows, catalogue.Row{Seq: rec.GetSeq()})
		}
	}
	newest, last, err := s.page(ctx, rows, limit)
	reply := &nodepb.ListSeriesReply{Newest: newest}
	if last != nil {
		reply.NextAfter = place(last.GetRegistrant(), last.GetSeries())
	}
	return reply, err
}

// Versions implements [nodepb.SeriesServer].
func (s Server) Versions(ctx context.Context, req *nodepb.ListVersionsRequest) (*nodepb.ListVersionsReply, error) {
	limit, err := pageSize(req.GetLimit())
	if err != nil {
		return nil, err
	}
	units, err := s.unitsOf(ctx, req.GetRegistrant())
	if err != nil {
		return nil, err
	}
	hasIt := func(unit string) bool { _, err := s.newest(unit, req.GetName()); return err == nil }
	state, unit := s.Ledger.State(), units[max(0, slices.IndexFunc(units, hasIt))]
	if unit == "" {
		return nil, fmt.Errorf("series %.80q: name its registrant: %w", req.GetName(), rpc.ErrInvalid)
	}
	series, err := state.Series(unit, req.GetName())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	top := series.GetVersions()
	if req.GetBefore() > 0 {
		top = min(top, req.GetBefore()-1)
	}
	var rows []catalogue.Row
	for top > 0 && len(rows) <= limit {
		n := min(top, uint64(limit)+1)
		top -= n
		versions, err := state.Versions(unit, req.GetName(), top, int(n))
		if err != nil {
			return nil, err
		}
		for _, rec := range slices.Backward(versions) {
			if s.visible(ctx, rec) {
				rows = append(rows, catalogue.Row{Seq: rec.GetSeq()})
			}
		}
	}
	if len(rows) == 0 && req.GetBefore() == 0 {
		return nil, fmt.Errorf("series %.80q of %.80q: %w", req.GetName(), unit, rpc.ErrNotFound)
	}
	versions, last, err := s.page(ctx, rows, limit)
	return &nodepb.ListVersionsReply{Versions: versions, NextBefore: last.GetVersion()}, err
}
