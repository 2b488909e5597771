package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// registrantsService answers about the register of units, and changes the part of it that is this centre's.
type registrantsService struct {
	nodepb.UnimplementedRegistrantsServer
	n *Node
}

// Names of what is sealed with a version of a unit's entry.
const (
	sealedContact = "contact"
	sealedPerson  = "person" // name of a natural person
	sealedReason  = "reason"
	sealedBy      = "by"
)

// personName stands in clear where a natural person's name would.
const personName = "自然人"

// maxUnitText bounds each text that is sealed with an entry, in bytes.
const maxUnitText = 4 << 10

// ownUnit reports whether a unit is this centre's, also when it was entered under a code that this centre's replaced.
func (n *Node) ownUnit(u *registrypb.Unit) bool {
	d, err := registry.CurrentDivision(u.GetAuthority())
	return err == nil && d.Code == n.cfg.Centre
}

// units returns the units of an area by ID, or with no area those of this centre.
func (n *Node) units(area string) ([]*registrypb.Unit, error) {
	codes, err := registry.Area(cmp.Or(area, n.cfg.Centre))
	if err != nil {
		return nil, err
	}
	all, err := n.ledger.state().Units(codes)
	if area == "" {
		all = slices.DeleteFunc(all, func(u *registrypb.Unit) bool { return !n.ownUnit(u) })
	}
	return all, err
}

// entryOf returns what a caller may know of a version of a unit's entry.
func (n *Node) entryOf(caller identity.Subject, u *registrypb.Unit) *nodepb.UnitEntry {
	shown := proto.CloneOf(u)
	shown.Sealed = nil
	_, err := n.ledger.state().Registrant(u.GetId())
	e := &nodepb.UnitEntry{Unit: shown, Registrant: err == nil, Priority: uint32(registry.Scope(u.GetScope()).Priority())}
	if len(u.GetSealed()) == 0 {
		return e
	}
	hidden, err := n.openUnit(caller, u)
	if err != nil {
		e.Undisclosed = true
		return e
	}
	e.Contact, e.Person, e.Reason, e.By = hidden.Fields[sealedContact], hidden.Fields[sealedPerson], hidden.Fields[sealedReason], hidden.Fields[sealedBy]
	return e
}

// openUnit opens what is sealed with an entry, for a caller who may know it.
func (n *Node) openUnit(caller identity.Subject, u *registrypb.Unit) (hiddenValues, error) {
	own := caller.Has(identity.Registrant) && registrantOf(caller) == u.GetId()
	if !own && !n.mayKnow(caller, u.GetAuthority()) {
		return hiddenValues{}, rpc.ErrDenied
	}
	return n.keys.openHidden(u.GetSealed())
}

// List finds units, also by names that they had before.
func (s registrantsService) List(ctx context.Context, req *nodepb.ListUnitsRequest) (*nodepb.ListUnitsReply, error) {
	n, caller := s.n, rpc.CallerOf(ctx).Subject
	if req.GetLimit() > mostListed {
		return nil, fmt.Errorf("at most %d units in one answer, ask for the next page: %w", mostListed, rpc.ErrInvalid)
	}
	if scope := registry.Scope(req.GetScope()); scope != "" && !slices.Contains(registry.Scopes(), scope) {
		return nil, fmt.Errorf("scope %q: want one of %v: %w", scope, registry.Scopes(), rpc.ErrInvalid)
	}
	all, err := n.units(req.GetArea())
	if err != nil {
		return nil, err
	}
	reply, room := &nodepb.ListUnitsReply{}, mostListBytes
	for _, u := range all {
		if u.GetId() <= req.GetAfter() || u.GetUntilMillis() != 0 && !req.GetEnded() || req.GetScope() != "" && u.GetScope() != req.GetScope() ||
			req.GetApplication() != "" && u.GetApplication() != req.GetApplication() {
			continue
		}
		found, err := n.matches(caller, u, req.GetText())
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		if room <= 0 || len(reply.GetUnits()) == int(cmp.Or(req.GetLimit(), usualListed)) {
			reply.NextAfter = reply.GetUnits()[len(reply.GetUnits())-1].GetUnit().GetId()
			break
		}
		e := n.entryOf(caller, u)
		reply.Units, room = append(reply.Units, e), room-proto.Size(e)
	}
	return reply, nil
}

// matches reports whether a text is part of what a unit goes by, or went by.
func (n *Node) matches(caller identity.Subject, u *registrypb.Unit, text string) (bool, error) {
	if text == "" || strings.Contains(u.GetId(), text) {
		return true, nil
	}
	versions, err := n.ledger.state().UnitVersions(u.GetId())
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(append(versions, u), func(v *registrypb.Unit) bool {
		if v.GetName() == "" {
			hidden, err := n.openUnit(caller, v)
			return err == nil && strings.Contains(hidden.Fields[sealedPerson], text)
		}
		return strings.Contains(v.GetName(), text) || strings.Contains(v.GetFonds(), text) || strings.Contains(v.GetCreditCode(), text)
	}), nil
}

// Show returns a unit with every version of its entry.
func (s registrantsService) Show(ctx context.Context, req *nodepb.ShowUnitRequest) (*nodepb.UnitEntry, error) {
	caller := rpc.CallerOf(ctx).Subject
	id := req.GetId()
	if caller.Has(identity.Registrant) {
		if own := registrantOf(caller); id != "" && id != own {
			return nil, fmt.Errorf("unit %q: %w", id, rpc.ErrNotFound)
		} else {
			id = own
		}
	}
	return s.show(caller, id)
}

func (s registrantsService) show(caller identity.Subject, id string) (*nodepb.UnitEntry, error) {
	state := s.n.ledger.state()
	u, err := state.Unit(id)
	if err != nil {
		return nil, err
	}
	versions, err := state.UnitVersions(id)
	if err != nil {
		return nil, err
	}
	e := s.n.entryOf(caller, u)
	for _, v := range versions {
		e.Versions = append(e.Versions, s.n.entryOf(caller, v))
	}
	return e, nil
}

// draft is the next version of a unit's entry in the making.
type draft struct {
	unit   *registrypb.Unit
	hidden hiddenValues
}

// draft begins the next version of the entry of a unit of this centre.
func (s registrantsService) draft(ctx context.Context, id, change, reason string) (*draft, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	known, err := n.ledger.state().Unit(id)
	if errors.Is(err, registry.ErrNotFound) {
		known, err = &registrypb.Unit{Id: id}, nil // the leader says what can become of it
	}
	if err != nil {
		return nil, err
	}
	d := &draft{unit: proto.CloneOf(known), hidden: hiddenValues{Fields: map[string]string{}}}
	if len(known.GetSealed()) > 0 {
		opened, err := n.keys.openHidden(known.GetSealed())
		if err != nil && known.GetAuthority() == n.cfg.Centre { // else it was sealed to the centre whose place this one took
			return nil, fmt.Errorf("unit %s: the contact in its entry cannot be read here, recover this centre's keys first: %w: %w", id, rpc.ErrState, err)
		}
		if err == nil {
			d.hidden = opened
		}
	}
	_, short, _ := strings.Cut(id, "/")
	if err := n.accountSubject(n.serverID, short, identity.Registrant).Validate(); err != nil { // or it could never have a credential
		return nil, fmt.Errorf("unit %q: %w: %w", id, rpc.ErrInvalid, err)
	}
	d.unit.Version, d.unit.Change, d.unit.Authority, d.unit.RegisteredAtMillis = known.GetVersion()+1, change, n.cfg.Centre, 0
	d.hidden.Fields[sealedReason] = strings.TrimSpace(reason)
	return d, nil
}

// put registers a draft, sealed to this centre and those above it.
func (s registrantsService) put(ctx context.Context, d *draft) (*nodepb.UnitEntry, error) {
	caller := rpc.CallerOf(ctx).Subject
	d.hidden.Fields[sealedBy] = accountOf(caller)
	for name, text := range d.hidden.Fields {
		if len(text) > maxUnitText {
			return nil, fmt.Errorf("%s of %d bytes, at most %d: %w", name, len(text), maxUnitText, rpc.ErrInvalid)
		}
	}
	var err error
	if d.unit.Sealed, err = s.n.sealHidden(d.hidden); err != nil {
		return nil, err
	}
	_, err = s.n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: d.unit}}})
	if err != nil {
		return nil, err
	}
	return s.show(caller, d.unit.GetId())
}

// Change makes the next version of the entry of a unit of this centre.
func (s registrantsService) Change(ctx context.Context, req *nodepb.ChangeUnitRequest) (*nodepb.UnitEntry, error) {
	d, err := s.draft(ctx, req.GetId(), req.GetChange(), req.GetReason())
	if err != nil {
		return nil, err
	}
	on, u := cmp.Or(req.GetOnMillis(), time.Now().UnixMilli()), d.unit
	switch req.GetChange() {
	case registry.UnitEntered:
		u.FromMillis, u.NamedFromMillis, u.UntilMillis, u.Successors, u.Application = on, on, 0, nil, ""
		if u.GetScope() == "" || req.GetScope() == "" {
			u.Scope = string(registry.GovUnit)
		}
		if req.Person != nil {
			u.Scope = string(registry.Voluntary)
		}
	case registry.UnitRenamed:
		if req.Name == nil && req.Person == nil {
			return nil, fmt.Errorf("unit %s: give its new name: %w", req.GetId(), rpc.ErrInvalid)
		}
		u.NamedFromMillis = on
	case registry.UnitEnded:
		u.UntilMillis, u.Successors = on, req.GetSuccessors()
	case registry.UnitCorrected:
	default:
		return nil, fmt.Errorf("change %q: want entered, corrected, renamed or ended: %w", req.GetChange(), rpc.ErrInvalid)
	}
	for _, f := range []struct {
		given *string
		field *string
	}{{req.Name, &u.Name}, {req.Fonds, &u.Fonds}, {req.CreditCode, &u.CreditCode}, {req.Scope, &u.Scope}} {
		if f.given != nil {
			*f.field = strings.TrimSpace(*f.given)
		}
	}
	if req.EveryDays != nil {
		u.EveryDays = req.GetEveryDays()
	}
	if req.Contact != nil {
		d.hidden.Fields[sealedContact] = strings.TrimSpace(req.GetContact())
	}
	if req.Person != nil {
		u.Name, d.hidden.Fields[sealedPerson] = "", strings.TrimSpace(req.GetPerson())
	}
	return s.put(ctx, d)
}

// unitMeant returns the unit that an officer names, or that calls itself.
func unitMeant(ctx context.Context, id string) (string, error) {
	caller := rpc.CallerOf(ctx).Subject
	if !caller.Has(identity.Registrant) {
		return id, nil
	}
	own := registrantOf(caller)
	if id != "" && id != own {
		return "", fmt.Errorf("%s speaks for itself, not for %s: %w", own, id, rpc.ErrDenied)
	}
	return own, nil
}

// Apply enters the application of a voluntary unit.
func (s registrantsService) Apply(ctx context.Context, req *nodepb.ApplicationRequest) (*nodepb.UnitEntry, error) {
	id, err := unitMeant(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	d, err := s.draft(ctx, id, registry.UnitApplied, req.GetReason())
	if err != nil {
		return nil, err
	}
	d.unit.Application = registry.ApplicationOpen
	return s.put(ctx, d)
}

// Decide is the authority's word about an application.
func (s registrantsService) Decide(ctx context.Context, req *nodepb.ApplicationRequest) (*nodepb.UnitEntry, error) {
	change, application := registry.UnitApproved, registry.ApplicationApproved
	if !req.GetApprove() {
		change, application = registry.UnitRefused, registry.ApplicationRefused
		if strings.TrimSpace(req.GetReason()) == "" {
			return nil, fmt.Errorf("application of %s refused without a reason: say what is missing, for the unit may apply again: %w", req.GetId(), rpc.ErrInvalid)
		}
	}
	d, err := s.draft(ctx, req.GetId(), change, req.GetReason())
	if err != nil {
		return nil, err
	}
	d.unit.Application = application
	return s.put(ctx, d)
}

// enter has the unit in the register whose credential is asked for, and returns its entry.
func (s registrantsService) enter(ctx context.Context, req *nodepb.AddRegistrantRequest) (*registrypb.Unit, error) {
	state := s.n.ledger.state()
	u, err := state.Unit(req.GetId())
	switch {
	case err != nil && !errors.Is(err, registry.ErrNotFound):
		return nil, err
	case u.GetUntilMillis() != 0:
		return nil, fmt.Errorf("unit %s: %w", u.GetId(), registry.ErrUnitEnded)
	case u.GetVersion() > 0 && req.GetName() != "" && req.GetName() != u.GetName():
		return nil, fmt.Errorf("unit %s is %q in the register, not %q: rename it with `dengbei registrant rename`, or leave the name out: %w",
			u.GetId(), u.GetName(), req.GetName(), rpc.ErrInvalid)
	case u.GetVersion() > 0:
		return u, nil
	}
	change := &nodepb.ChangeUnitRequest{Id: req.GetId(), Change: registry.UnitEntered, Fonds: &req.Fonds, CreditCode: &req.CreditCode, Contact: &req.Contact, OnMillis: req.GetOnMillis()}
	if req.GetScope() != "" {
		change.Scope = &req.Scope
	}
	if req.GetPerson() != "" {
		change.Person = &req.Person
	} else {
		change.Name = &req.Name
	}
	e, err := s.Change(ctx, change)
	return e.GetUnit(), err
}

// predecessors lists the units that a unit succeeds, as the register has it.
func (n *Node) predecessors(id string) ([]string, error) {
	all, err := n.units("")
	var out []string
	for _, u := range all {
		if slices.Contains(u.GetSuccessors(), id) {
			out = append(out, u.GetId())
		}
	}
	return out, err
}

// nameOf returns the name that a registrant's records are registered under now. That of a natural person stands in no certificate but
// sealed, like every other.
func (k *keys) nameOf(state *registry.State, r *registrypb.Registrant) (string, error) {
	u, err := state.Unit(r.GetId())
	if err != nil || u.GetName() != "" {
		return r.GetName(), err
	}
	hidden, err := k.openHidden(u.GetSealed())
	if err != nil {
		return "", fmt.Errorf("name of registrant %s: %w", r.GetId(), err)
	}
	return hidden.Fields[sealedPerson], nil
}
