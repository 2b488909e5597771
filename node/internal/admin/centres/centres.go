// Package centres shows a province or a city how the centres below it are. A [Watch] asks each of them every minute, adds what the registry
// says, and stores that. The table, the alarm, the metrics and the history all come from it, so none of them waits for another centre.
//
// What it stores is this server's own measurement. After a recovery or a rollback the days that are lost count as not measured.
package centres

import (
	"context"
	"fmt"
	"time"

	"dengbei/node/internal/disaster/readiness"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the Centres service.
type Server struct {
	nodepb.UnimplementedCentresServer
	Centre     string
	Release    string // of this program
	Ledger     *ledger.Ledger
	Watch      *Watch
	Records    *records.Service
	Matters    *matters.Service
	Readiness  *readiness.Service
	OpenAlarms func(now time.Time) []alarm.Alarm
	Staffing   func(code string) string // by the centre's last report
}

// List implements [nodepb.CentresServer]. It reads the registry anew, so a new member has its row at once.
func (s *Server) List(ctx context.Context, _ *nodepb.ListCentresRequest) (*nodepb.ListCentresReply, error) {
	if err := call.RequireOwnCentre(ctx, s.Centre); err != nil {
		return nil, err
	}

	now := time.Now()
	if err := s.Watch.update(nil, now); err != nil {
		return nil, err
	}
	checks, err := s.Matters.CentreChecks()
	if err != nil {
		return nil, err
	}

	reply := &nodepb.ListCentresReply{Centres: s.Watch.Rows(now)}
	for _, row := range reply.GetCentres() {
		row.OverdueNotices, row.Staffing = overdue(checks[row.GetCode()], now), s.Staffing(row.GetCode())
		if err := s.fillUnits(ctx, row, now); err != nil {
			return nil, message.New("about.centre", "centre", row.GetCode()).Wrap(err)
		}
	}
	return reply, nil
}

func (s *Server) fillUnits(ctx context.Context, row *nodepb.LowerCentre, now time.Time) error {
	coverage, err := s.Records.Coverage(ctx, row.GetCode(), now.UnixMilli())
	if err != nil {
		return err
	}
	row.UnitsInScope, row.UnitsRegistered = coverage.GetInScope(), coverage.GetUnits()

	matters, err := s.Ledger.State().Matters(row.GetCode(), nil)
	row.OverdueUnitNotices = overdue(matters, now)
	return err
}

// overdue counts the matters that wait for a reply past the term of their notice.
func overdue(matters [][]*registrypb.Step, now time.Time) (n uint32) {
	for _, steps := range matters {
		if last := steps[len(steps)-1]; last.GetKind() == supervision.Notice && last.GetUntilMillis() < now.UnixMilli() {
			n++
		}
	}
	return n
}

// Alarms implements [nodepb.CentresServer].
func (s *Server) Alarms(ctx context.Context, _ *nodepb.CountAlarmsRequest) (*nodepb.AlarmCount, error) {
	if caller := rpc.CallerOf(ctx).Subject; !s.Ledger.State().Divisions().Supervises(caller.Code, s.Centre) {
		return nil, fmt.Errorf("centre %s is not above %s: %w", caller.Code, s.Centre, rpc.ErrDenied)
	}
	return answerOf(s.Readiness.Assess(ctx), s.OpenAlarms(time.Now()), s.Release), nil
}

// Reply implements [nodepb.CentresServer].
func (s *Server) Reply(ctx context.Context, req *nodepb.AddStepRequest) (*nodepb.Matter, error) {
	return s.Matters.ReplyOfCentre(ctx, req)
}
