// Package matters registers the steps of supervision: of units by their authority, and of centres by those above them.
package matters

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node   config.Config
	Keys   *keyring.Keys
	Peers  *rpc.Peers
	Ledger *ledger.Ledger
	Units  *units.Service
}

// Service lists matters and adds steps to them. It is safe for concurrent use.
type Service struct {
	c Config
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

type SupervisionServer struct {
	nodepb.UnimplementedSupervisionServer
	*Service
}

// Names of what is sealed with a step.
const (
	sealedStep       = "step"
	sealedSupervised = "unit"
	sealedBy         = "by"
)

// openMatter returns a matter with so many of its first steps, for the caller and for the rules. It is nil if it is about another unit
// than the caller, or if a higher centre checks another one than the caller's.
func (s *Service) openMatter(ctx context.Context, steps []*registrypb.Step, first int) (m *nodepb.Matter, plain []supervision.Step) {
	caller, last := rpc.CallerOf(ctx).Subject, steps[len(steps)-1]
	m = &nodepb.Matter{Id: hex.EncodeToString(last.GetMatter()), State: last.GetKind(), UntilMillis: last.GetUntilMillis(), Authority: last.GetCentre()}
	m.Next = slices.DeleteFunc(supervision.Next(last.GetKind()), func(kind string) bool { return !mayStep(caller, m.GetAuthority(), kind) })
	for _, step := range steps[:first] {
		var x supervision.Step
		hidden, err := s.c.Keys.OpenHidden(step.GetSealed())
		if err == nil {
			err = json.Unmarshal([]byte(hidden.Fields[sealedStep]), &x)
		}
		if m.Unit = hidden.Fields[sealedSupervised]; caller.Has(identity.Registrant) && call.RegistrantOf(caller) != m.GetUnit() {
			return nil, nil
		}
		if caller.Code != m.GetAuthority() && caller.Code != m.GetUnit() {
			return nil, nil
		}
		if err != nil { // the key was lost: that there is such a matter is all that is left
			x, m.Next = supervision.Step{Kind: step.GetKind()}, nil
		}
		plain, m.Steps = append(plain, x), append(m.Steps, &nodepb.MatterStep{
			Kind: x.Kind, Text: x.Text, UntilMillis: step.GetUntilMillis(), Requirement: x.Requirement, Result: x.Result, Evidence: x.Evidence,
			By: hidden.Fields[sealedBy], AtMillis: step.GetRegisteredAtMillis(),
		})
	}
	return m, plain
}

// mayStep lets a registrar also note a reply that has come on paper.
func mayStep(caller identity.Subject, authority, kind string) bool {
	if caller.Has(identity.Registrar) && caller.Code == authority {
		return true
	}
	return kind == supervision.Reply && (caller.Has(identity.Registrant) || caller.Has(identity.Registrar) || caller.Has(identity.Centre))
}

// List implements [nodepb.SupervisionServer].
func (s SupervisionServer) List(ctx context.Context, req *nodepb.ListMattersRequest) (*nodepb.ListMattersReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	all, err := s.mattersInView(nil)
	reply := &nodepb.ListMattersReply{}
	for _, steps := range slices.Backward(all) {
		if req.GetKind() != "" && req.GetKind() != steps[0].GetKind() || req.GetAfter() != "" && hex.EncodeToString(steps[0].GetMatter()) >= req.GetAfter() {
			continue
		}
		if len(reply.GetMatters()) == call.DefaultPageSize {
			reply.NextAfter = reply.GetMatters()[call.DefaultPageSize-1].GetId()
			break
		}
		if m, _ := s.openMatter(ctx, steps, 1); m != nil {
			reply.Matters = append(reply.Matters, m)
		}
	}
	return reply, err
}

// Show implements [nodepb.SupervisionServer].
func (s SupervisionServer) Show(ctx context.Context, req *nodepb.ShowMatterRequest) (*nodepb.Matter, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	_, m, _, err := s.findMatter(ctx, req.GetId())
	return m, err
}

func (s *Service) findMatter(ctx context.Context, text string) (id []byte, _ *nodepb.Matter, _ []supervision.Step, _ error) {
	if id, err := hex.DecodeString(text); err == nil && len(id) == registry.VerificationIDBytes {
		all, err := s.mattersInView(id)
		if err != nil {
			return nil, nil, nil, err
		}
		for _, steps := range all {
			if m, plain := s.openMatter(ctx, steps, len(steps)); m != nil {
				return id, m, plain, nil
			}
		}
	}
	return nil, nil, nil, fmt.Errorf("matter %.40q: %w", text, rpc.ErrNotFound)
}

var errUnseenSteps = fmt.Errorf("the matter has steps that you have not seen: look at it again: %w", rpc.ErrState)

// Add implements [nodepb.SupervisionServer].
func (s SupervisionServer) Add(ctx context.Context, req *nodepb.AddStepRequest) (*nodepb.Matter, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	return s.addStep(ctx, req, call.AskerOf(rpc.CallerOf(ctx).Subject))
}

func (s *Service) addStep(ctx context.Context, req *nodepb.AddStepRequest, by string) (_ *nodepb.Matter, err error) {
	caller, x := rpc.CallerOf(ctx).Subject, req.GetStep()
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	id, m, before := ledger.NewDatedID(time.Now()), &nodepb.Matter{Unit: req.GetUnit(), Authority: s.c.Node.Centre}, []supervision.Step(nil)
	if req.GetId() != "" {
		if id, m, before, err = s.findMatter(ctx, req.GetId()); err != nil {
			return nil, err
		}
	}
	if int(req.GetSeen()) != len(before) {
		return nil, errUnseenSteps
	}
	step := supervision.Step{Kind: x.GetKind(), Text: x.GetText(), Until: call.TimeOf(x.GetUntilMillis()), Requirement: x.GetRequirement(),
		Result: x.GetResult(), Evidence: x.GetEvidence()}
	if err := supervision.Check(before, step, time.Now()); err != nil {
		return nil, err
	}
	if !mayStep(caller, m.GetAuthority(), step.Kind) {
		return nil, fmt.Errorf("a %s is for the authority: %w", step.Kind, rpc.ErrDenied)
	}
	if m.GetAuthority() != s.c.Node.Centre {
		return s.forwardReply(ctx, m.GetAuthority(), req)
	}
	readers, check := []string{s.c.Node.Centre}, s.checkEvidence
	if isCentre(m.GetUnit()) {
		readers, check = append(readers, m.GetUnit()), s.checkCentre
	}
	if err := check(m.GetUnit(), step); err != nil {
		return nil, err
	}
	plain, err := json.Marshal(step)
	if err != nil {
		return nil, err
	}
	c := &registrypb.Step{Centre: s.c.Node.Centre, Matter: id, Number: req.GetSeen() + 1, Kind: step.Kind, UntilMillis: x.GetUntilMillis()}
	hidden := keyring.Hidden{Fields: map[string]string{sealedStep: string(plain), sealedSupervised: m.GetUnit(), sealedBy: by}}
	if c.Sealed, err = keyring.SealFor(s.c.Ledger.State(), hidden, readers...); err != nil {
		return nil, err
	}
	return s.putStep(ctx, c)
}

func (s *Service) checkEvidence(unit string, step supervision.Step) error {
	state := s.c.Ledger.State()
	if u, err := state.Unit(unit); err != nil || !s.c.Units.IsOwn(u) {
		return fmt.Errorf("unit %.80q is none of this authority's, see `dengbei registrant list`: %w", unit, cmp.Or(err, rpc.ErrNotFound))
	}
	for _, number := range step.Evidence {
		rec, err := state.RecordByNumber(number)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if registry.CurrentUnit(rec) != unit {
			return fmt.Errorf("evidence %s is no record of %s: %w", number, unit, rpc.ErrNotFound)
		}
	}
	return nil
}

// putStep registers a step, unless somebody else's has taken its number.
func (s *Service) putStep(ctx context.Context, c *registrypb.Step) (*nodepb.Matter, error) {
	if _, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutStep{PutStep: c}}); err != nil {
		return nil, err
	}
	all, err := s.c.Ledger.State().Matters(c.GetCentre(), c.GetMatter())
	if err != nil || len(all) == 0 || len(all[0]) < int(c.GetNumber()) {
		return nil, fmt.Errorf("look at matter %x in a moment: %w", c.GetMatter(), cmp.Or(err, rpc.ErrOutcomeUnknown))
	}
	if !bytes.Equal(all[0][c.GetNumber()-1].GetSealed(), c.GetSealed()) {
		return nil, errUnseenSteps
	}
	m, _ := s.openMatter(ctx, all[0], len(all[0]))
	return m, nil
}

// DueMatters are checks whose term is near, and those in which it is the authority's turn.
func (s *Service) DueMatters(_, horizon time.Time) (items []*nodepb.DueItem, _ error) {
	all, err := s.c.Ledger.State().Matters(s.c.Node.Centre, nil)
	for _, steps := range all {
		last := steps[len(steps)-1]
		if steps[0].GetKind() != supervision.Plan || last.GetKind() == supervision.Closure || last.GetUntilMillis() > horizon.UnixMilli() {
			continue
		}
		hidden, lost := s.c.Keys.OpenHidden(last.GetSealed())
		if lost != nil { // without its key nobody can take a step
			continue
		}
		item := call.Remind(&nodepb.DueItem{Kind: "supervision", Subject: hex.EncodeToString(last.GetMatter()), UntilMillis: last.GetUntilMillis()},
			message.New("due.supervision", "step", last.GetKind()))
		if item.Target = hidden.Fields[sealedSupervised]; item.GetUntilMillis() == 0 {
			item.SinceMillis = last.GetRegisteredAtMillis()
		}
		items = append(items, item)
	}
	return items, err
}

// DueNotices are those that the calling unit, or the caller's centre, has to reply to.
func (s *Service) DueNotices(ctx context.Context) (items []*nodepb.DueItem, _ error) {
	all, err := s.mattersInView(nil)
	ofUnit := rpc.CallerOf(ctx).Subject.Has(identity.Registrant)
	for _, steps := range all {
		if last := steps[len(steps)-1]; last.GetKind() != supervision.Notice || !ofUnit && last.GetCentre() == s.c.Node.Centre {
			continue
		}
		if m, _ := s.openMatter(ctx, steps, 1); m != nil {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "supervision", Subject: m.GetId(), UntilMillis: m.GetUntilMillis()},
				message.New("due.notice")))
		}
	}
	return items, err
}
