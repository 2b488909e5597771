package preservation

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/suspect"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/cadence"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// seriesFault is what somebody has to act on in a series.
type seriesFault struct {
	record *registrypb.Record // the oldest open suspect version, or the newest of a series that has stopped
	count  int
	what   *message.Message
}

// eachSeriesFault calls f for each of this centre's series that has open suspect versions, and for each that is overdue.
func (s *Service) eachSeriesFault(f func(seriesFault)) error {
	state := s.ledger.State()
	all, failed := state.Repositories(s.cfg.Centre)
	seen := map[uint64]bool{} // a series may have several repositories
	for _, r := range all {
		series, err := state.Series(r.GetSeries().GetUnit(), r.GetSeries().GetName())
		if errors.Is(err, registry.ErrNotFound) || err == nil && seen[series.GetNewestSeq()] {
			continue
		}
		var newest *registrypb.Record
		if err == nil {
			seen[series.GetNewestSeq()] = true
			newest, err = state.RecordBySeq(series.GetNewestSeq())
		}
		found, unjudged := s.records.FindingsOf(newest)
		if failed = errors.Join(failed, err, unjudged); len(found.Open) > 0 {
			f(seriesFault{found.Open[0].Record, len(found.Open), describeSuspect(found.Open[0])})
		}

		overdue, err := found.Overdue(state, newest, s.ledger.Date())
		if failed = errors.Join(failed, err); overdue {
			f(seriesFault{newest, 1, describeOverdue(newest, found.Cadence)})
		}
	}
	return failed
}

func describeSuspect(v suspect.Version) *message.Message {
	record, series := v.Record.GetNumber(), v.Record.GetSeries()
	switch v.Reason {
	case suspect.Empty:
		return message.New("version.empty", "record", record, "name", series)
	case suspect.Collapsed:
		return message.New("version.collapsed", "record", record, "name", series)
	case suspect.Incomplete:
		return message.New("version.incomplete", "record", record, "name", series)
	case suspect.OtherKind:
		return message.New("version.other_kind", "record", record, "name", series)
	case suspect.Rewritten:
		return message.New("version.rewritten", "record", record, "name", series)
	default:
		return message.New("version.reload_failed", "record", record, "name", series)
	}
}

func describeOverdue(newest *registrypb.Record, c cadence.Cadence) *message.Message {
	return message.New("version.overdue", "name", newest.GetSeries(), "record", newest.GetNumber(),
		"days", strconv.Itoa(c.Days()), "date", c.Last.In(beijing.Zone).Format(time.DateOnly))
}

// SuspectAlarms names the oldest open suspect version of each series, and each series that has stopped.
func (s *Service) SuspectAlarms() (alarms []error, err error) {
	err = s.eachSeriesFault(func(f seriesFault) { alarms = append(alarms, f.what) })
	return alarms, err
}

// DueSuspects is [Service.SuspectAlarms] for the to-do list of an officer or a unit.
func (s *Service) DueSuspects(ctx context.Context) (items []*nodepb.DueItem, err error) {
	err = s.eachSeriesFault(func(f seriesFault) {
		// It fails for a record that the caller may not see.
		if rec, err := s.records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: f.record.GetNumber()}); err == nil {
			item := &nodepb.DueItem{Kind: "version", Subject: rec.GetNumber(), Count: uint32(f.count), SinceMillis: rec.GetRegisteredAtMillis()}
			items = append(items, call.Remind(item, f.what.Wrap(message.New("due.version"))))
		}
	})
	return items, err
}

// SuspectsServer answers the calls of the SuspectVersions service.
type SuspectsServer struct {
	nodepb.UnimplementedSuspectVersionsServer
	*Service
}

// Confirm implements [nodepb.SuspectVersionsServer].
func (s SuspectsServer) Confirm(ctx context.Context, req *nodepb.MarkVersionRequest) (*nodepb.Record, error) {
	return s.markVersion(ctx, req, life.VersionConfirmed)
}

// FailReload implements [nodepb.SuspectVersionsServer].
func (s SuspectsServer) FailReload(ctx context.Context, req *nodepb.MarkVersionRequest) (*nodepb.Record, error) {
	return s.markVersion(ctx, req, life.ReloadFailed)
}

// markVersion registers an event of a version, unless that is its newest mark already.
func (s *Service) markVersion(ctx context.Context, req *nodepb.MarkVersionRequest, kind life.Event) (*nodepb.Record, error) {
	v, by, why, err := s.toHold(ctx, &nodepb.HoldRecordRequest{Number: req.GetNumber(), Reason: req.GetReason()})
	rec := v.Record
	if err != nil {
		return nil, err
	}
	if rec.GetSeries() == "" || !s.ledger.State().Keeps(s.cfg.Centre, rec) || registry.Blocked(rec) {
		return nil, fmt.Errorf("%w: %w", message.New("version.none", "record", rec.GetNumber()), rpc.ErrState)
	}
	last, err := suspect.Mark(s.ledger.State(), rec)
	found, unjudged := s.records.FindingsOf(rec)
	overdue, unknown := found.Overdue(s.ledger.State(), rec, s.ledger.Date())
	if err := errors.Join(err, unjudged, unknown, storage.NotDestroyed(rec)); err != nil {
		return nil, err
	}

	endsSeries := overdue && kind == life.VersionConfirmed
	if last.GetKind() != string(kind) || endsSeries {
		if kind == life.VersionConfirmed && found.Reasons[rec.GetVersion()] == "" && !endsSeries {
			return nil, fmt.Errorf("%w: %w", message.New("version.not_suspect", "record", rec.GetNumber()), rpc.ErrState)
		}
		event := ledger.AboutRecord(rec)
		if err := s.outbox.Fill(event, kind, map[string]string{ledger.EventBy: by, ledger.EventNote: why}); err != nil {
			return nil, err
		}
		event.AtMillis = max(event.GetAtMillis(), last.GetAtMillis()+1) // the clock may have been set back
		if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: event}}); err != nil {
			return nil, err
		}
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	if _, _, err := s.records.Suspects().Judge(rec.GetRegistrant(), rec.GetSeries()); err != nil {
		return nil, err
	}
	return records.RecordsServer{Service: s.records}.Show(ctx, &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
}
