package successor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// ByRescue stands for whoever decides on an objection on the stopped node.
const ByRescue = "rescue"

// Object implements [nodepb.SuccessorsServer].
func (s *Service) Object(ctx context.Context, req *nodepb.ObjectToSuccessorRequest) (*nodepb.ObjectToSuccessorReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}

	next, err := s.followUp()
	if err != nil {
		return nil, err
	}
	return &nodepb.ObjectToSuccessorReply{}, s.c.Accounts.Object(rpc.CallerOf(ctx).Subject.Account, req.GetSuccessor(), next, time.Now())
}

// ListObjections implements [nodepb.SuccessorsServer]. Only the centre of an objection keeps it, so no other can show one that is decided.
func (s *Service) ListObjections(ctx context.Context, req *nodepb.ListObjectionsRequest) (*nodepb.ListObjectionsReply, error) {
	if rpc.CallerOf(ctx).Subject.Has(identity.Centre) {
		return &nodepb.ListObjectionsReply{Objections: s.ownObjections()}, nil
	}
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	members, err := s.c.Ledger.State().Members()
	if err != nil {
		return nil, err
	}

	answers, failures := make([]*nodepb.ListObjectionsReply, len(members)), make([]error, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if m.GetCode() == s.c.Centre {
			continue
		}
		asking.Go(func() {
			failures[i] = s.ask(ctx, m.GetCode(), func(ctx context.Context, there nodepb.SuccessorsClient) (err error) {
				answers[i], err = there.ListObjections(ctx, req)
				return err
			})
		})
	}
	asking.Wait()

	reply := &nodepb.ListObjectionsReply{}
	for i, m := range members {
		if failures[i] != nil {
			reply.Unanswered = append(reply.Unanswered, m.GetCode())
		}
		for _, r := range answers[i].GetObjections() {
			r.Centre = m.GetCode()
			reply.Objections = append(reply.Objections, r)
		}
	}
	return reply, nil
}

func (s *Service) ownObjections() (all []*nodepb.OfficerReplacement) {
	fullName := func(name string) string {
		a, _ := s.c.Accounts.Get(name)
		return a.FullName
	}
	for _, r := range s.c.Accounts.Replacements() {
		if r.Contested() {
			v := view(r)
			v.ByName, v.ReplacedName, v.SuccessorName = fullName(r.By), fullName(r.Replaced), fullName(r.Successor)
			all = append(all, v)
		}
	}
	return all
}

// Undo implements [nodepb.SuccessorsServer].
func (s *Service) Undo(ctx context.Context, req *nodepb.UndoSuccessorRequest) (*nodepb.UndoSuccessorReply, error) {
	return &nodepb.UndoSuccessorReply{}, s.decide(ctx, req, true)
}

// Confirm implements [nodepb.SuccessorsServer].
func (s *Service) Confirm(ctx context.Context, req *nodepb.UndoSuccessorRequest) (*nodepb.UndoSuccessorReply, error) {
	return &nodepb.UndoSuccessorReply{}, s.decide(ctx, req, false)
}

// decide passes the decision of an officer here on, or takes that of another centre.
func (s *Service) decide(ctx context.Context, req *nodepb.UndoSuccessorRequest, uphold bool) error {
	caller := rpc.CallerOf(ctx).Subject
	if req.GetCentre() == "" || req.GetCentre() == caller.Code {
		return message.New("successor.own_centre").Wrap(rpc.ErrDenied)
	}
	if !caller.Has(identity.Centre) {
		return s.passOn(ctx, req, uphold)
	}

	if req.GetCentre() != s.c.Centre || !identity.ValidAccount(req.GetOfficer()) {
		return fmt.Errorf("a decision of %.64q about centre %.12q: %w", req.GetOfficer(), req.GetCentre(), rpc.ErrInvalid)
	}
	next, err := s.followUp()
	if err != nil {
		return err
	}

	by := req.GetOfficer() + "@" + caller.Code
	if !uphold {
		return s.c.Accounts.ConfirmReplacement(req.GetSuccessor(), by, next)
	}

	// That would end the restrictions, and close nothing if the successor has taken another name.
	recovered := func(r account.Replacement) bool { return r.Successor == req.GetSuccessor() && r.Recovered }
	if slices.ContainsFunc(s.c.Accounts.Replacements(), recovered) {
		return message.New("successor.recovered_since").Wrap(rpc.ErrState)
	}
	return s.c.Accounts.UndoReplacement(req.GetSuccessor(), by, next)
}

func (s *Service) passOn(ctx context.Context, req *nodepb.UndoSuccessorRequest, uphold bool) error {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return err
	}

	decision := &nodepb.UndoSuccessorRequest{Centre: req.GetCentre(), Successor: req.GetSuccessor(), Officer: rpc.CallerOf(ctx).Subject.Account}
	return s.ask(ctx, req.GetCentre(), func(ctx context.Context, there nodepb.SuccessorsClient) (err error) {
		if uphold {
			_, err = there.Undo(ctx, decision)
		} else {
			_, err = there.Confirm(ctx, decision)
		}
		return err
	})
}
