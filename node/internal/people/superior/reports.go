package superior

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
)

const (
	repeatEvery    = 10 * time.Minute // an unchanged report, for a superior that has lost it
	retryEvery     = 15 * time.Second
	maxReportBytes = 64 << 10
	maxFormerNames = 400 // the newest, so that a report fits
)

type sentReport struct {
	report *nodepb.StaffReport
	until  time.Time // it is not sent again before
}

// Job keeps the superiors informed. One that is away is no failure.
func (s *Service) Job() job.Job {
	return job.Job{Name: "staff-report", Every: 3 * time.Second, Run: job.Plain(func(ctx context.Context) error {
		s.Report(ctx)
		return nil
	})}
}

// Report tells each superior what has changed. What does not arrive is sent again later.
func (s *Service) Report(ctx context.Context) {
	s.reporting.Lock()
	defer s.reporting.Unlock()
	for _, m := range s.superiors() {
		id, r, known := registry.MemberID(m), s.report(), &nodepb.Appointed{}
		if last := s.sent[id]; proto.Equal(last.report, r) && time.Now().Before(last.until) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		err := s.invoke(ctx, m, nodepb.Superiors_Report_FullMethodName, r, known)
		cancel()
		if err == nil && r.GetAppointed() == nil && known.GetSerial() > 0 && known.GetSerial() < s.c.Serial {
			err = s.replaceAppointed(nil, known) // with their old serial, so that they are only proposed
		}
		if s.sent[id] = (sentReport{r, time.Now().Add(repeatEvery)}); err != nil {
			s.sent[id] = sentReport{r, time.Now().Add(retryEvery)}
			s.c.Log.Debug("a superior has not got the staff report", "centre", id, "err", err)
		}
	}
}

func (s *Service) report() *nodepb.StaffReport {
	r := &nodepb.StaffReport{Staffing: string(s.c.Accounts.Staffing()), Appointed: s.current().Appointed}
	r.Shares, r.Recovering = s.c.Shares()
	if a := r.GetAppointed(); a.GetSerial() == s.c.Serial && s.inForce() == nil { // the centre has grown into full separation
		r.Appointed = &nodepb.Appointed{Auditors: a.GetAuditors(), StandIns: a.GetStandIns(), Serial: a.GetSerial()}
		if !proto.Equal(a, r.GetAppointed()) {
			_ = s.replaceAppointed(a, r.GetAppointed()) // they are not in force either way, and the next report tries again
		}
	}
	auditor, standIn := s.Auditor(), s.StandIn()
	if auditor == "" && standIn == "" {
		return r
	}
	for _, a := range s.c.Accounts.List() {
		r.Officers = append(r.Officers, &nodepb.Named{Id: a.Name + "@" + s.c.Centre, Name: a.FullName})
	}
	former := s.c.FormerNames()
	r.FormerNames = former[max(0, len(former)-maxFormerNames):]
	for _, x := range s.c.Reviews.List(time.Now()) {
		if standIn != "" && x.Referral.To == standIn && x.Open() && (x.DecidedBy == "" || x.Direct()) {
			r.Reviews++
		}
	}
	r.Alarms = uint32(len(s.securityIncidents().GetAlarms()))
	return r
}

// Server answers the centres below this one.
type Server struct {
	nodepb.UnimplementedSuperiorsServer
	Service *Service
}

func (s *Service) requireBelow(ctx context.Context) error {
	if code := rpc.CallerOf(ctx).Subject.Code; !s.c.Ledger.State().Divisions().Supervises(s.c.Centre, code) {
		return fmt.Errorf("centre %s is not below %s: %w", code, s.c.Centre, rpc.ErrDenied)
	}
	return nil
}

// Officers implements [nodepb.SuperiorsServer]. A verifier is left out, who may be of another institution.
func (s Server) Officers(ctx context.Context, _ *nodepb.SuperiorOfficersRequest) (*nodepb.SuperiorOfficersReply, error) {
	if err := s.Service.requireBelow(ctx); err != nil {
		return nil, err
	}
	c, reply := s.Service.c, &nodepb.SuperiorOfficersReply{}
	for _, a := range c.Accounts.List() {
		if a.Active() && a.Limits.None() && a.Role != identity.Verifier {
			reply.Officers = append(reply.Officers, &nodepb.Named{
				Id: a.Name + "@" + c.Centre, Name: a.FullName, Role: string(a.Role), Roles: access.Names(a.Roles()),
			})
		}
	}
	return reply, nil
}

// Report implements [nodepb.SuperiorsServer]. What a recovered centre no longer knows is kept from its earlier report.
func (s Server) Report(ctx context.Context, r *nodepb.StaffReport) (*nodepb.Appointed, error) {
	if err := s.Service.requireBelow(ctx); err != nil {
		return nil, err
	}
	if proto.Size(r) > maxReportBytes || r.GetStaffing() != string(account.Small) && r.GetStaffing() != string(account.Separate) {
		return nil, fmt.Errorf("staff report of %d bytes with the staffing %.20q: %w", proto.Size(r), r.GetStaffing(), rpc.ErrInvalid)
	}
	caller := rpc.CallerOf(ctx).Subject
	old := s.Service.current().Lower[caller.Code]
	if r.Serial = caller.Serial; r.GetAppointed() == nil && old.GetAppointed().GetSerial() < caller.Serial {
		r.Appointed = old.GetAppointed()
	}
	if len(r.GetOfficers()) == 0 && r.GetAppointed().GetSerial() < caller.Serial {
		r.Officers, r.FormerNames = old.GetOfficers(), namesBefore(caller.Serial, old)
	}
	if len(r.GetShares()) == 0 && r.GetRecovering() {
		r.Shares = old.GetShares()
	}
	if proto.Equal(r, old) {
		return r.GetAppointed(), nil
	}
	return r.GetAppointed(), s.Service.change(func(st *state) error {
		lower := map[string]*nodepb.StaffReport{}
		maps.Copy(lower, st.Lower)
		lower[caller.Code], st.Lower = r, lower
		return nil
	})
}

// namesBefore returns the former names that a centre's last report gives for a later one. Its auditor reads the lost node's log by them.
func namesBefore(serial uint64, old *nodepb.StaffReport) []*nodepb.FormerName {
	names := slices.Clone(old.GetFormerNames())
	// Without an appointment of its own, the old report's officers were carried over from a still earlier node.
	if old.GetSerial() < serial && old.GetAppointed().GetSerial() == old.GetSerial() {
		for _, o := range old.GetOfficers() {
			names = append(names, &nodepb.FormerName{Id: o.GetId(), Name: o.GetName(), Serial: old.GetSerial(), Last: true})
		}
	}
	return names
}

// FormerNames returns those of a lower centre's accounts, by its last report.
func (s *Service) FormerNames(code string) []*nodepb.FormerName {
	return s.current().Lower[code].GetFormerNames()
}

// Staffing returns a lower centre's by its last report; nothing if it has sent none.
func (s *Service) Staffing(code string) string { return s.current().Lower[code].GetStaffing() }

// supervised reports whether a centre is still below this one, and was neither removed nor merged. One that is lost still is.
func (s *Service) supervised(code string) bool {
	state := s.c.Ledger.State()
	if !state.Divisions().Supervises(s.c.Centre, code) || state.CentreOf(code) != code {
		return false
	}
	if _, err := state.Member(code); err == nil {
		return true
	}
	removed, err := state.Removed(code)
	return err == nil && !removed
}

// Duties returns what an officer of this centre does for those below it. Each may present a share to one that is being recovered.
func (s *Service) Duties(caller identity.Peer) (all []*nodepb.Duty) {
	if !caller.Subject.Officer() || caller.Subject.Code != s.c.Centre || !caller.Limits.None() {
		return nil
	}
	id, lower := call.AccountOf(caller.Subject), s.current().Lower
	for _, code := range slices.Sorted(maps.Keys(lower)) {
		r, a := lower[code], lower[code].GetAppointed()
		d := &nodepb.Duty{
			Centre: code, Auditor: a.GetAuditor().GetId() == id, StandIn: a.GetStandIn().GetId() == id && a.GetSerial() == r.GetSerial(),
			Share: r.GetShares()[id], Recovering: r.GetRecovering(),
		}
		if d.GetAuditor() {
			d.Alarms = r.GetAlarms()
		}
		if d.GetStandIn() {
			d.Reviews = r.GetReviews()
		}
		if (d.GetAuditor() || d.GetStandIn() || d.GetShare() != "" || d.GetRecovering()) && s.supervised(code) {
			all = append(all, d)
		}
	}
	return all
}

// Audits reports whether an officer of this centre may read the audit log of a node. A recovered centre has to appoint her again for its new one.
func (s *Service) Audits(officer identity.Subject, serverID string) bool {
	code, serial, err := registry.ParseServerID(serverID)
	a := s.current().Lower[code].GetAppointed()
	return err == nil && officer.Code == s.c.Centre && a.GetAuditor().GetId() == call.AccountOf(officer) && serial <= a.GetSerial() && s.supervised(code)
}

// Audited returns the server IDs of the members whose auditor is an officer of this centre.
func (s *Service) Audited() (ids []string) {
	for code, r := range s.current().Lower {
		if a := r.GetAppointed(); centreOf(a.GetAuditor().GetId()) == s.c.Centre {
			if m, err := s.c.Ledger.State().Member(code); err == nil && m.GetSerial() == a.GetSerial() {
				ids = append(ids, registry.MemberID(m))
			}
		}
	}
	return ids
}
