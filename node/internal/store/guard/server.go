package guard

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// shortestID keeps a thief from making another request whose ID begins like the one that an officer has checked.
const shortestID = 32

// Server answers the calls of the Guards service.
type Server struct {
	nodepb.UnimplementedGuardsServer
	*Service
}

// step registers the caller's decision.
func (s Server) step(ctx context.Context, c *registrypb.GuardStep) (*nodepb.GuardsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	c.Centre, c.Officer = cmp.Or(c.GetCentre(), s.c.Node.Centre), call.AccountOf(rpc.CallerOf(ctx).Subject)
	if err := s.take(ctx, c); err != nil {
		return nil, err
	}
	return s.Show(ctx, nil)
}

// TurnOn implements [nodepb.GuardsServer].
func (s Server) TurnOn(ctx context.Context, req *nodepb.GuardRequest) (*nodepb.GuardsReply, error) {
	return s.step(ctx, &registrypb.GuardStep{Kind: registrypb.GuardStep_ON, Centre: req.GetCentre()})
}

// TurnOff implements [nodepb.GuardsServer].
func (s Server) TurnOff(ctx context.Context, req *nodepb.GuardRequest) (*nodepb.GuardsReply, error) {
	// Without a guardian the step would take effect at once.
	if own := s.c.Node.Centre; cmp.Or(req.GetCentre(), own) == own {
		if err := s.c.Storage.CheckGuardian(); err != nil {
			return nil, err
		}
	}
	return s.step(ctx, &registrypb.GuardStep{Kind: registrypb.GuardStep_OFF, Centre: req.GetCentre()})
}

// Stop implements [nodepb.GuardsServer].
func (s Server) Stop(ctx context.Context, req *nodepb.GuardRequest) (*nodepb.GuardsReply, error) {
	return s.step(ctx, &registrypb.GuardStep{Kind: registrypb.GuardStep_STOP, Centre: req.GetCentre()})
}

// Resume implements [nodepb.GuardsServer].
func (s Server) Resume(ctx context.Context, req *nodepb.GuardRequest) (*nodepb.GuardsReply, error) {
	v, err := s.guardOf(req.GetCentre())
	if err != nil {
		return nil, err
	}

	// The registry lets a holder end only a stop of its own. After a crash between the two steps, that stop is there to be resumed.
	if s.resumesAsHolder(v) && !slices.Contains(v.GetStoppedBy(), s.c.Node.Centre) {
		if _, err := s.Stop(ctx, req); err != nil {
			return nil, err
		}
	}
	return s.step(ctx, &registrypb.GuardStep{Kind: registrypb.GuardStep_RESUME, Centre: req.GetCentre()})
}

// resumesAsHolder reports whether another centre's orders are suspended, and it has no guardian that could resume them.
func (s *Service) resumesAsHolder(v *nodepb.CentreGuard) bool {
	return v.GetSuspended() && v.GetGuardian() == "" && v.GetCentre() != s.c.Node.Centre
}

// Decide implements [nodepb.GuardsServer].
func (s Server) Decide(ctx context.Context, req *nodepb.DecideDeletionRequest) (*nodepb.GuardsReply, error) {
	all, err := s.c.Storage.Requests()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(r *nodepb.DeletionRequest) bool { return strings.HasPrefix(r.GetId(), req.GetId()) })
	if i < 0 || len(req.GetId()) < shortestID {
		return nil, fmt.Errorf("request %.64q: see `dengbei disposal guard show`: %w", req.GetId(), rpc.ErrNotFound)
	}
	c := &registrypb.GuardStep{Kind: registrypb.GuardStep_REFUSE, Centre: all[i].GetCentre(), Id: all[i].GetOrder()}
	if req.GetAgree() {
		if err := s.notSecondOfficer(all[i], call.AccountOf(rpc.CallerOf(ctx).Subject)); err != nil {
			return nil, err
		}
		c.Kind = registrypb.GuardStep_AGREE
		if c.Scope, err = hex.DecodeString(all[i].GetId()); err != nil {
			return nil, err
		}
	}
	return s.step(ctx, c)
}

// notSecondOfficer refuses whoever has approved a deletion as the stand-in. Only a superior has one, and it can open the approval.
func (s *Service) notSecondOfficer(r *nodepb.DeletionRequest, officer string) error {
	d, err := s.c.Ledger.State().Disposal(r.GetCentre(), r.GetOrder())
	sealed, atMillis := d.GetApproval().GetSealed(), d.GetApprovedAtMillis()
	if r.GetPurge() {
		var p *registrypb.Purge
		p, err = s.c.Ledger.State().Purge(r.GetPurged())
		sealed, atMillis = p.GetApproval().GetSealed(), p.GetApprovedAtMillis()
	}
	if err != nil {
		return err
	}

	hidden, _ := s.c.Keys.OpenHidden(sealed)
	approver, err := s.c.PresentAccount(hidden.Fields[keyring.HiddenDecidedBy], atMillis)
	if approver == officer {
		return message.New("deletion.second_officer").Wrap(rpc.ErrState)
	}
	return err
}

// Revert implements [nodepb.GuardsServer].
func (s Server) Revert(ctx context.Context, req *nodepb.RevertCentreRequest) (*nodepb.GuardsReply, error) {
	if err := s.checkRevert(ctx, req); err != nil {
		return nil, err
	}
	c := &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, Centre: req.GetCentre(), SinceMillis: sinceOf(req), NotesBreakIn: true}
	return s.step(ctx, c)
}

// sinceOf returns 0 for what is no time.
func sinceOf(req *nodepb.RevertCentreRequest) int64 {
	for _, layout := range []string{time.DateTime, "2006-01-02 15:04"} {
		if at, err := time.ParseInLocation(layout, strings.Replace(req.GetSince(), "T", " ", 1), beijing.Zone); err == nil {
			return at.UnixMilli()
		}
	}
	return 0
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Guards_Resume_FullMethodName: call.CheckOf(s.checkResume), nodepb.Guards_Revert_FullMethodName: call.CheckOf(s.checkRevert),
	}
}

func (s *Service) checkResume(_ context.Context, req *nodepb.GuardRequest) error {
	v, err := s.guardOf(req.GetCentre())
	if err == nil && !v.GetBelow() && !s.resumesAsHolder(v) && !slices.Contains(v.GetStoppedBy(), s.c.Node.Centre) {
		return message.New("deletion.only_above", "centre", req.GetCentre()).Wrap(rpc.ErrState)
	}
	return err
}

func (s *Service) checkRevert(ctx context.Context, req *nodepb.RevertCentreRequest) error {
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	v, errView := s.guardOf(req.GetCentre())
	g, err := s.c.Ledger.State().Guard(req.GetCentre())
	switch since := sinceOf(req); {
	case errView != nil || err != nil:
		return errors.Join(errView, err)
	case !v.GetBelow():
		return message.New("deletion.only_above", "centre", req.GetCentre()).Wrap(rpc.ErrState)
	case !v.GetRevoked():
		return message.New("deletion.not_revoked", "centre", req.GetCentre()).Wrap(rpc.ErrState)
	case !registry.Guarded(g) || since < slices.Max(g.GetChangedAtMillis()) || since > s.c.Ledger.Now().UnixMilli():
		return message.New("deletion.bad_time").Wrap(rpc.ErrInvalid)
	}
	return nil
}
