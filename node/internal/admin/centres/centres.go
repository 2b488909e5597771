// Package centres shows a province or a city how the centres below it stand. All but their alarms, recoverability and staffing is read from
// the registry, so a centre that is offline still has a row.
package centres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/node/internal/disaster/readiness"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

// alarmsTimeout is how long the table waits for all centres together.
const alarmsTimeout = 3 * time.Second

// Server answers the calls of the Centres service.
type Server struct {
	nodepb.UnimplementedCentresServer
	Centre     string
	Keys       *keyring.Keys
	Ledger     *ledger.Ledger
	Peers      *rpc.Peers
	Records    *records.Service
	Matters    *matters.Service
	Offsite    *offsite.Service
	Readiness  *readiness.Service
	OpenAlarms func(now time.Time) []alarm.Alarm
	Staffing   func(code string) string // by the centre's last report
}

// List implements [nodepb.CentresServer].
func (s *Server) List(ctx context.Context, _ *nodepb.ListCentresRequest) (*nodepb.ListCentresReply, error) {
	if err := call.RequireOwnCentre(ctx, s.Centre); err != nil {
		return nil, err
	}
	state, now := s.Ledger.State(), time.Now()
	members, err := state.Members()
	if err != nil {
		return nil, err
	}
	members = slices.DeleteFunc(members, func(m *registrypb.Member) bool { return !state.Divisions().Supervises(s.Centre, m.GetCode()) })
	slices.SortFunc(members, func(a, b *registrypb.Member) int { return strings.Compare(a.GetCode(), b.GetCode()) })
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	checks, err := s.Matters.CentreChecks()
	if err != nil {
		return nil, err
	}
	reply, alarms := &nodepb.ListCentresReply{}, s.askAlarms(ctx, members)
	for i, m := range members {
		row := &nodepb.LowerCentre{Code: m.GetCode(), Name: state.Divisions().Name(m.GetCode()), Alarms: alarms[i], OverdueNotices: overdue(checks[m.GetCode()], now)}
		row.Staffing = s.Staffing(m.GetCode())
		if err := s.fill(ctx, row, facts, now); err != nil {
			return nil, message.New("about.centre", "centre", m.GetCode()).Wrap(err)
		}
		reply.Centres = append(reply.Centres, row)
	}
	return reply, nil
}

func (s *Server) fill(ctx context.Context, row *nodepb.LowerCentre, facts *assignment.Facts, now time.Time) error {
	state := s.Ledger.State()
	coverage, err := s.Records.Coverage(ctx, row.GetCode(), now.UnixMilli())
	if err != nil {
		return err
	}
	row.UnitsInScope, row.UnitsRegistered = coverage.GetInScope(), coverage.GetUnits()
	matters, err := state.Matters(row.GetCode(), nil)
	if err != nil {
		return err
	}
	row.OverdueUnitNotices = overdue(matters, now)
	if row.DrillAtMillis, row.DrillResult, err = recovery.LastDrill(state, s.Keys, row.GetCode()); err != nil {
		return err
	}
	return s.fillCopies(row, facts)
}

func (s *Server) fillCopies(row *nodepb.LowerCentre, facts *assignment.Facts) error {
	repositories, err := s.Ledger.State().Repositories(row.GetCode())
	if err != nil {
		return err
	}
	for _, r := range repositories {
		c, err := s.Offsite.Confirmed(facts, r)
		if err != nil {
			return err
		}
		if c.Copies == 0 {
			continue
		}
		if row.Repositories++; c.BelowClass {
			row.BelowClass++
		}
		if row.GetCopies() == 0 || int(c.Wanted)-int(c.Copies) > int(row.GetCopiesWanted())-int(row.GetCopies()) {
			row.Copies, row.CopiesWanted = c.Copies, c.Wanted
		}
	}
	return nil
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

// askAlarms returns the count of each member, or nil for one that does not answer.
func (s *Server) askAlarms(ctx context.Context, members []*registrypb.Member) []*nodepb.AlarmCount {
	ctx, cancel := context.WithTimeout(ctx, alarmsTimeout)
	defer cancel()
	counts := make([]*nodepb.AlarmCount, len(members))
	var g errgroup.Group
	for i, m := range members {
		g.Go(func() error {
			conn, err := s.Peers.Conn(registry.MemberID(m))
			if err == nil {
				counts[i], err = nodepb.NewCentresClient(conn).Alarms(ctx, &nodepb.CountAlarmsRequest{})
			}
			return err
		})
	}
	_ = g.Wait() // the row says that it is unknown
	return counts
}

// Alarms implements [nodepb.CentresServer].
func (s *Server) Alarms(ctx context.Context, _ *nodepb.CountAlarmsRequest) (*nodepb.AlarmCount, error) {
	if caller := rpc.CallerOf(ctx).Subject; !s.Ledger.State().Divisions().Supervises(caller.Code, s.Centre) {
		return nil, fmt.Errorf("centre %s is not above %s: %w", caller.Code, s.Centre, rpc.ErrDenied)
	}
	count := &nodepb.AlarmCount{Recoverability: s.Readiness.Assess(ctx)}
	for _, a := range s.OpenAlarms(time.Now()) {
		if count.Open++; a.Kind.Severity() == alarm.Critical {
			count.Critical++
		}
	}
	return count, nil
}

// Reply implements [nodepb.CentresServer].
func (s *Server) Reply(ctx context.Context, req *nodepb.AddStepRequest) (*nodepb.Matter, error) {
	return s.Matters.ReplyOfCentre(ctx, req)
}
