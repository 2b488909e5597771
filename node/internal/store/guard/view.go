package guard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// backupsShown is how far back Show counts backups: twice the usual wait.
const backupsShown = 60 * 24 * time.Hour

// Show implements [nodepb.GuardsServer].
func (s Server) Show(ctx context.Context, req *nodepb.GuardRequest) (*nodepb.GuardsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	centres, errCentres := s.centres(true)
	requests, errRequests := s.c.Storage.Requests()
	orders, errOrders := s.c.Storage.Waiting()
	if err := errors.Join(errCentres, errRequests, errOrders); err != nil {
		return nil, err
	}
	code := req.GetCentre()
	reply := &nodepb.GuardsReply{Centres: about(code, centres), Requests: about(code, requests), Orders: about(code, orders)}
	if code == "" {
		return reply, nil
	}
	if len(reply.GetCentres()) == 0 {
		return nil, message.New("about.centre", "centre", call.Clip(code, 12)).Wrap(rpc.ErrNotFound)
	}
	var err error
	if reply.AuditLogAt, err = auditLogAt(s.c.Ledger.State(), code); err != nil {
		return nil, err
	}
	hour := &nodepb.BackupHour{}
	return reply, s.c.Ledger.State().Undos(code, s.c.Ledger.Now().Add(-backupsShown).UnixMilli(), func(u *registrypb.Undo) {
		if u == nil || u.Record != nil {
			return
		}
		if from := call.TimeOf(u.GetAtMillis()).Truncate(time.Hour).UnixMilli(); from != hour.GetFromMillis() {
			hour = &nodepb.BackupHour{FromMillis: from}
			reply.Backups = append(reply.Backups, hour)
		}
		hour.Backups++
	})
}

// auditLogAt returns the centres that keep a copy of the audit log of a centre's newest server, which may be revoked.
func auditLogAt(state *registry.State, code string) (codes []string, _ error) {
	members, err := state.AllMembers()
	var newest *registrypb.Member
	var active []string
	for _, m := range members {
		if m.GetCode() == code && m.GetSerial() > newest.GetSerial() {
			newest = m
		}
		if registry.Active(m) {
			active = append(active, registry.MemberID(m))
		}
	}
	for _, id := range vouch.Holders(registry.MemberID(newest), active) {
		holder, _, _ := strings.Cut(id, "-")
		codes = append(codes, holder)
	}
	return codes, err
}

// about keeps what is about a centre, or all if code is empty.
func about[T interface{ GetCentre() string }](code string, all []T) []T {
	return slices.DeleteFunc(all, func(x T) bool { return code != "" && x.GetCentre() != code })
}

// centres returns the guards of this centre, of those below it, and of those whose copies it holds. Unless all are wanted, it leaves out
// those that nobody has stopped or asked to turn off.
func (s *Service) centres(all bool) (found []*nodepb.CentreGuard, _ error) {
	state, own := s.c.Ledger.State(), s.c.Node.Centre
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	codes := []string{own}
	for _, m := range members {
		if !slices.Contains(codes, m.GetCode()) && state.CentreOf(m.GetCode()) == m.GetCode() {
			codes = append(codes, m.GetCode())
		}
	}
	for _, code := range codes {
		if g, err := state.Guard(code); err == nil && !all && len(g.GetStops()) == 0 && g.GetOffAskedAtMillis() == 0 {
			continue
		}
		v, errGuard := s.guardOf(code)
		agreements, err := state.Agreements(code, own)
		if err := errors.Join(errGuard, err); err != nil {
			return nil, err
		}
		if code == own || v.GetBelow() || slices.Contains(v.GetStoppedBy(), own) || slices.ContainsFunc(agreements, registry.Approved) {
			found = append(found, v)
		}
	}
	return found, nil
}

func (s *Service) guardOf(code string) (*nodepb.CentreGuard, error) {
	state, own := s.c.Ledger.State(), s.c.Node.Centre
	g, errGuard := state.Guard(code)
	guardians, err := state.Guardians(code, nil, 0)
	_, absent := state.Member(code)
	v := &nodepb.CentreGuard{
		Centre: code, On: registry.Guarded(g), OffAskedAtMillis: g.GetOffAskedAtMillis(), Revoked: errors.Is(absent, registry.ErrNotFound),
		Suspended: s.c.Storage.Suspended(g),
	}
	if len(guardians) > 0 {
		v.Guardian = guardians[0].GetCode()
	}
	former, errFormer := state.AbsentGuardian(code, s.c.Ledger.Clock().UnixMilli())
	if former != nil {
		v.AbsentGuardian = former.Code
	}
	v.Below = v.GetGuardian() == own || code != own && state.Divisions().Supervises(own, code)
	for _, stop := range g.GetStops() {
		v.StoppedBy = append(v.StoppedBy, stop.GetBy())
	}
	return v, errors.Join(errGuard, errFormer, err)
}

// Due lists what waits for a decision here.
func (s *Service) Due(_, _ time.Time) (items []*nodepb.DueItem, _ error) {
	requests, errRequests := s.c.Storage.Requests()
	for _, r := range requests {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "countersign", Subject: r.GetCentre(), Target: r.GetId(), SinceMillis: r.GetAskedAtMillis()},
			message.New("deletion.asked", "centre", r.GetCentre())))
	}
	centres, err := s.centres(false)
	for _, v := range centres {
		if v.GetOffAskedAtMillis() != 0 && v.GetGuardian() == s.c.Node.Centre {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "guard", Subject: v.GetCentre(), SinceMillis: v.GetOffAskedAtMillis()},
				message.New("deletion.off_asked", "centre", v.GetCentre())))
		}
	}
	return items, errors.Join(errRequests, err)
}

// Alarms returns the requests and stops that concern this centre, other than those of purges.
func (s *Service) Alarms() (all []error, _ error) {
	requests, errRequests := s.c.Storage.Requests()
	asking := map[string]bool{}
	for _, r := range requests {
		hasOwnAlarm := r.GetPurge() && !r.GetAgain()
		if !hasOwnAlarm && !asking[r.GetCentre()] {
			all, asking[r.GetCentre()] = append(all, message.New("deletion.asked", "centre", r.GetCentre())), true
		}
	}
	centres, err := s.centres(false)
	for _, v := range centres {
		if v.GetOffAskedAtMillis() != 0 {
			all = append(all, message.New("deletion.off_asked", "centre", v.GetCentre()))
		}
		for _, by := range v.GetStoppedBy() {
			all = append(all, message.New("deletion.stopped", "holder", by, "centre", v.GetCentre()))
		}
	}

	suspended, errSuspended := s.suspensionAlarms()
	return append(all, suspended...), errors.Join(errRequests, err, errSuspended)
}

// suspensionAlarms names the recovered centres whose orders wait here since their revocation. A later purge waits behind those orders.
func (s *Service) suspensionAlarms() (all []error, _ error) {
	waiting, err := s.c.Storage.Waiting()
	named := map[string]bool{}
	for _, w := range waiting {
		if !w.GetStopped() || named[w.GetCentre()] {
			continue
		}
		named[w.GetCentre()] = true

		v, err := s.guardOf(w.GetCentre())
		if err != nil {
			return nil, err
		}
		if v.GetSuspended() && !v.GetRevoked() {
			all = append(all, message.New("deletion.suspended", "centre", v.GetCentre(), "holder", cmp.Or(v.GetGuardian(), s.c.Node.Centre)))
		}
	}
	return all, err
}

// PurgeAlarms returns one alarm for each centre whose purges wait here, and for this centre's own. They follow from the registry, so an
// owner cannot pass a guardian over by not asking it.
func (s *Service) PurgeAlarms() (all []error, _ error) {
	state, own := s.c.Ledger.State(), s.c.Node.Centre
	purges, err := s.approved.Get(state, registry.PurgesRevision, "", func() ([]*registrypb.Purge, error) {
		all, err := state.Purges()
		return slices.DeleteFunc(all, func(p *registrypb.Purge) bool {
			return p.GetApproval() == nil || p.GetUnblocking() != nil || p.GetPurgedAtMillis() != 0
		}), err
	})
	told := map[string]bool{}
	for _, p := range purges {
		centre := state.CentreOf(p.GetBlock().GetAuthority())
		if g, err := state.Guard(centre); err != nil {
			return nil, err
		} else if told[centre] || !registry.Guarded(g) {
			continue
		}
		objection := s.c.Storage.Objection(centre, p.GetBlock().GetId())
		if objection == nil && centre == own {
			objection = s.c.Storage.CheckGuardian()
		}
		if objection != nil {
			if told[centre] = centre == own; told[centre] {
				all = append(all, objection)
			}
			continue
		}
		guardians, err := state.Guardians(centre, p, s.c.Ledger.Clock().UnixMilli())
		if err != nil {
			return nil, err
		}
		var codes []string
		for _, m := range guardians {
			codes = append(codes, m.GetCode())
		}
		if told[centre] = centre == own && len(codes) > 0 || slices.Contains(codes, own); told[centre] {
			all = append(all, message.New("deletion.purge_waits", "centre", centre, "centres", strings.Join(codes, " or ")))
		}
	}
	return all, err
}
