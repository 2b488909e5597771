package matters

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

// A check of a lower centre is a matter of the higher one, whose steps are also sealed to the lower. Only the higher centre may register steps,
// so the lower one sends it its replies.

// isCentre tells the code of a centre from the ID of a unit.
func isCentre(subject string) bool { return !strings.Contains(subject, "/") }

// mattersInView returns the matters of this centre and of those above it whose IDs begin with prefix, oldest first.
func (s *Service) mattersInView(prefix []byte) (all [][]*registrypb.Step, _ error) {
	state := s.c.Ledger.State()
	codes := []string{s.c.Node.Centre}
	for _, d := range state.Divisions().Path(s.c.Node.Centre) {
		if d.Code != s.c.Node.Centre {
			codes = append(codes, d.Code)
		}
	}
	for _, code := range codes {
		matters, err := state.Matters(code, prefix)
		if err != nil {
			return nil, err
		}
		all = append(all, matters...)
	}
	slices.SortFunc(all, func(a, b []*registrypb.Step) int { return bytes.Compare(a[0].GetMatter(), b[0].GetMatter()) })
	return all, nil
}

// CentreChecks returns, by the code of the checked centre, the checks of centres that this one has opened or is the subject of. Each is its steps.
func (s *Service) CentreChecks() (map[string][][]*registrypb.Step, error) {
	all, err := s.mattersInView(nil)
	out := map[string][][]*registrypb.Step{}
	for _, steps := range all {
		hidden, sealed := s.c.Keys.OpenHidden(steps[0].GetSealed())
		code := hidden.Fields[sealedSupervised]
		if sealed == nil && isCentre(code) && (code == s.c.Node.Centre || steps[0].GetCentre() == s.c.Node.Centre) {
			out[code] = append(out[code], steps)
		}
	}
	return out, err
}

// checkCentre is checkEvidence for a step of a check of a lower centre.
func (s *Service) checkCentre(code string, step supervision.Step) error {
	state := s.c.Ledger.State()
	if step.Kind == supervision.Assessment {
		return fmt.Errorf("assessments are of units; a centre writes its own evidence with `dengbei supervision dossier`: %w", rpc.ErrInvalid)
	}
	if step.Kind == supervision.Plan { // a check that has begun can be closed after the centre has left or moved
		_, err := state.Member(code)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if err != nil || !state.Divisions().Supervises(s.c.Node.Centre, code) {
			return fmt.Errorf("%.80q is neither a unit nor a centre below this one, see `dengbei supervision centres`: %w", code, rpc.ErrNotFound)
		}
	}
	for _, number := range step.Evidence {
		rec, err := state.RecordByNumber(number)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if rec.GetAuthority() != code {
			return fmt.Errorf("evidence %s is no record of %s: %w", number, code, rpc.ErrNotFound)
		}
	}
	return nil
}

// forwardReply sends an officer's reply to the centre that checks this one.
func (s *Service) forwardReply(ctx context.Context, authority string, req *nodepb.AddStepRequest) (*nodepb.Matter, error) {
	m, err := s.c.Ledger.State().Member(authority)
	if err != nil {
		return nil, err
	}
	conn, err := s.c.Peers.Conn(registry.MemberID(m))
	if err != nil {
		return nil, err
	}
	req = proto.CloneOf(req)
	req.Step.By = rpc.CallerOf(ctx).Subject.Account
	if _, err := nodepb.NewCentresClient(conn).Reply(ctx, req); err != nil {
		return nil, fmt.Errorf("reply to centre %s: %w", authority, err)
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	_, matter, _, err := s.findMatter(ctx, req.GetId())
	return matter, err
}

// maxAccountBytes bounds the name that a lower centre gives for its officer.
const maxAccountBytes = 64

// ReplyOfCentre registers the reply of the calling centre to a check of it.
func (s *Service) ReplyOfCentre(ctx context.Context, req *nodepb.AddStepRequest) (*nodepb.Matter, error) {
	code, officer := rpc.CallerOf(ctx).Subject.Code, req.GetStep().GetBy()
	if officer == "" || len(officer) > maxAccountBytes || strings.ContainsAny(officer, "@/") {
		return nil, fmt.Errorf("%.80q is no account: %w", officer, rpc.ErrInvalid)
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	_, m, _, err := s.findMatter(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if m.GetUnit() != code || m.GetAuthority() != s.c.Node.Centre {
		return nil, fmt.Errorf("matter %.40q: %w", req.GetId(), rpc.ErrNotFound)
	}
	return s.addStep(ctx, req, officer+"@"+code)
}
