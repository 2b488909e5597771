package reinstate

import (
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

const (
	maxReceipts = 5000 // in one reply
	// remindFor ends the reminder of lost receipts: files that are submitted again in another form get another ID.
	remindFor = 90 * 24 * time.Hour
)

// view returns what the caller may see.
func (s *Service) view(ctx context.Context) (*nodepb.ReinstatementReply, error) {
	st, caller := s.current(), rpc.CallerOf(ctx).Subject
	v := &nodepb.ReinstatementReply{Recovered: !st.RecoveredAt.IsZero(), ProfileFound: st.ProfileFound}
	for _, e := range st.Receipts {
		if len(v.GetReceipts()) < maxReceipts && (!caller.Has(identity.Registrant) || e.Actor == call.RegistrantOf(caller)) && s.missing(e) {
			v.Receipts = append(v.Receipts, &nodepb.LostEntry{Number: e.Number, AtMillis: call.MillisOf(e.Time()), Actor: e.Actor, Action: e.Action, Object: e.Object})
		}
	}
	if caller.Has(identity.Registrant) {
		return v, nil
	}
	if v.GetRecovered() {
		v.Gone = datadir.GoneAfterRecovery()
	}
	for _, l := range st.Logs {
		v.AuditLogs = append(v.AuditLogs, &nodepb.EarlierAuditLog{ServerId: l.ServerID, Entries: l.Entries, Registered: l.Registered})
	}
	if len(st.Proposals) == 0 || !slices.ContainsFunc(caller.Roles, identity.Role.Administers) {
		return v, nil
	}
	configured, err := s.configured()
	for _, p := range s.open(configured) {
		words := slices.Concat([]string{p.Value}, p.Limits.Centres, p.Limits.Units, p.Limits.Fonds)
		if p.Limits.PublicOnly {
			words = append(words, intake.SecrecyPublic)
		}
		v.Proposals = append(v.Proposals, &nodepb.RecoveredProposal{
			Id: p.id(), Kind: string(p.Kind), Name: p.Name, Value: strings.TrimSpace(strings.Join(words, " ")), Role: string(p.Role), Manual: p.Manual,
			MissingFile: s.c.Settings.MissingFile(p.Entry), FurtherRoles: access.Names(p.account().Roles()[1:]),
		})
	}
	return v, err
}

// Due reminds the caller of open proposals and of lost receipts.
func (s *Service) Due(ctx context.Context) (items []*nodepb.DueItem, _ error) {
	v, err := s.view(ctx)
	since := s.current().RecoveredAt
	add := func(kind string, count int, text *message.Message) {
		if count > 0 {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: kind, Subject: s.c.Node.Centre, Count: uint32(count), SinceMillis: since.UnixMilli()}, text))
		}
	}
	add("proposal", len(v.GetProposals()), message.New("due.proposal"))
	if time.Since(since) < remindFor {
		add("receipt", len(v.GetReceipts()), message.New("due.receipt"))
	}
	return items, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Reinstatement_Decide_FullMethodName: call.CheckOf(func(_ context.Context, req *nodepb.DecideProposalsRequest) error {
		_, err := s.accepted(req)
		return err
	})}
}

// Server answers the calls of the Reinstatement service.
type Server struct {
	nodepb.UnimplementedReinstatementServer
	*Service
}

// Show implements [nodepb.ReinstatementServer].
func (s Server) Show(ctx context.Context, _ *nodepb.ShowReinstatementRequest) (*nodepb.ReinstatementReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	return s.view(ctx)
}

// Decide implements [nodepb.ReinstatementServer].
func (s Server) Decide(ctx context.Context, req *nodepb.DecideProposalsRequest) (*nodepb.ReinstatementReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	if err := s.decide(ctx, req); err != nil {
		return nil, err
	}
	return s.view(ctx)
}
