// Package superior lets officers of a superior centre be the auditor, the stand-in and share holders of a small archive.
//
// The small archive keeps its appointments in a file and checks each call against them. It reports them to the centres above it, which keep
// the last report: so its auditor reads the copy of its audit log while it is down. Officers of another centre are named "<account>@<code>".
package superior

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/durable"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Config is what the service depends on.
type Config struct {
	Centre    string
	Serial    uint64 // of this enrolment
	Path      string // of the state file
	Log       *slog.Logger
	Incidents *incident.Reporter
	Alarms    *alarm.Board
	Accounts  *account.Store
	Reviews   *review.Store
	Ledger    *ledger.Ledger
	Dial      func(serverID string) (grpc.ClientConnInterface, error)

	// Shares returns the state of each share that an officer of a superior holds, and whether a recovery waits for shares.
	Shares func() (states map[string]string, recovering bool)

	FormerNames func() []*nodepb.FormerName // of this centre's accounts, oldest first
}

// state is the state file. Its messages, slices and map are replaced, never changed.
type state struct {
	Appointed *nodepb.Appointed              `json:"appointed,omitempty"`
	Unread    []*nodepb.StandInDecision      `json:"unread,omitempty"`
	Lower     map[string]*nodepb.StaffReport `json:"lower,omitempty"` // by code
}

// Service is both ends: this centre's appointments, and the reports of those below it. It is safe for concurrent use.
type Service struct {
	c    Config
	file durable.JSONFile[state]

	mu     sync.Mutex // guards state and listed, held while the file is written
	state  state
	listed []*nodepb.Named // the superior's last answer, for their names

	reporting sync.Mutex // guards sent, held while reports are sent
	sent      map[string]sentReport
}

// Open reads the state file. A damaged one appoints nobody, and raises an alarm.
func Open(c Config) (*Service, error) {
	s := &Service{c: c, file: durable.JSONFile[state]{Path: c.Path, Indent: " ", Checksum: true}, sent: map[string]sentReport{}}
	_, err := s.file.Load(&s.state)
	if errors.Is(err, durable.ErrDamaged) {
		c.Incidents.Raise(alarm.Failure, message.New("superior.file_damaged", "path", c.Path), durable.ErrDamaged)
		s.state, err = state{}, nil
	}
	return s, err
}

func (s *Service) current() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// change has f change a copy, which counts once it is on disk.
func (s *Service) change(f func(*state) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.state
	if err := f(&next); err != nil {
		return err
	}
	if err := s.file.Save(next); err != nil {
		return err
	}
	s.state = next
	return nil
}

// superiors returns the members above this centre, the nearest first.
func (s *Service) superiors() (all []*registrypb.Member) {
	state := s.c.Ledger.State()
	for _, d := range slices.Backward(state.Divisions().Path(s.c.Centre)) {
		if m, err := state.Member(d.Code); err == nil && d.Code != s.c.Centre {
			all = append(all, m)
		}
	}
	return all
}

// askTimeout is how long another centre has for a call that changes nothing.
const askTimeout = 5 * time.Second

// Officers returns those of the nearest superior that is a member, who are active and have no limits. Without such a centre there are none.
func (s *Service) Officers(ctx context.Context) ([]*nodepb.Named, error) {
	above := s.superiors()
	if len(above) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reply := &nodepb.SuperiorOfficersReply{}
	if err := s.invoke(ctx, above[0], nodepb.Superiors_Officers_FullMethodName, &nodepb.SuperiorOfficersRequest{}, reply); err != nil {
		return nil, err
	}
	officers := slices.DeleteFunc(reply.GetOfficers(), func(o *nodepb.Named) bool { return centreOf(o.GetId()) != above[0].GetCode() })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listed = slices.Clone(officers)
	return officers, nil
}

// invoke calls another centre, and says in words if that is away.
func (s *Service) invoke(ctx context.Context, at *registrypb.Member, method string, request, reply any) error {
	conn, err := s.c.Dial(registry.MemberID(at))
	if err == nil {
		err = conn.Invoke(ctx, method, request, reply)
	}
	if err != nil && rpc.Reason(err) == "" {
		return fmt.Errorf("%w: %w", message.New("about.centre", "centre", at.GetCode()), rpc.ErrAway)
	}
	return err
}

func centreOf(officer string) string {
	_, code, _ := strings.Cut(officer, "@")
	return code
}

func find(all []*nodepb.Named, id string) *nodepb.Named {
	if i := slices.IndexFunc(all, func(o *nodepb.Named) bool { return o.GetId() == id }); i >= 0 {
		return all[i]
	}
	return nil
}

// Name returns the name of an officer of a centre above or below this one; nothing if it is not known.
func (s *Service) Name(id string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	appointed := []*nodepb.Named{s.state.Appointed.GetAuditor(), s.state.Appointed.GetStandIn()}
	return find(slices.Concat(s.listed, appointed, s.state.Lower[centreOf(id)].GetOfficers()), id).GetName()
}
