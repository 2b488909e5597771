// Package units keeps the registrants of a centre: their entries, agreements and browsers, and the deadlines for what they must submit.
package units

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node       config.Config
	ServerID   string
	Keys       *keyring.Keys
	Accounts   *account.Store
	Ledger     *ledger.Ledger
	Catalogue  *catalogue.Catalogue
	Asks       *call.Limiter // bounds the requests of one account, which stay in the registry for ever
	Quarantine *intake.Quarantine
	Cluster    *cluster.Service
	Info       *recordinfo.Reader

	// PresentAccount returns the account that an officer has here, if she had another on an earlier server.
	PresentAccount func(id string, atMillis int64) (string, error)
}

// Service enters and describes units. It is safe for concurrent use.
type Service struct {
	c Config
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// RegistrantsServer answers about the register of units, and changes the part of it that is this centre's.
type RegistrantsServer struct {
	nodepb.UnimplementedRegistrantsServer
	*Service
}

// Names of what is sealed with a version of a unit's entry.
const (
	sealedContact = "contact"
	sealedReason  = "reason"
	sealedBy      = "by"
)

// personName stands in clear where a natural person's name would.
const personName = "自然人"

// maxUnitText bounds each text that is sealed with an entry, in bytes.
const maxUnitText = 4 << 10

// IsOwn reports whether a unit is this centre's, also when it was entered under a code that this centre's replaced.
func (s *Service) IsOwn(u *registrypb.Unit) bool {
	d, err := s.c.Ledger.State().Divisions().Current(u.GetAuthority())
	return u.GetAuthority() == s.c.Node.Centre || err == nil && d.Code == s.c.Node.Centre
}

// Units returns the units of an area by ID, or with no area those of this centre.
func (s *Service) Units(area string) ([]*registrypb.Unit, error) {
	codes, err := s.c.Ledger.State().Divisions().Area(cmp.Or(area, s.c.Node.Centre))
	if err != nil {
		return nil, err
	}
	all, err := s.c.Ledger.State().Units(codes)
	if area == "" {
		all = slices.DeleteFunc(all, func(u *registrypb.Unit) bool { return !s.IsOwn(u) })
	}
	return all, err
}

// entryOf returns what a caller may know of a version of a unit's entry.
func (s *Service) entryOf(caller identity.Subject, u *registrypb.Unit) *nodepb.UnitEntry {
	shown := proto.CloneOf(u)
	shown.Sealed = nil
	r, err := s.c.Ledger.State().Registrant(u.GetId())
	e := &nodepb.UnitEntry{Unit: shown, Registrant: err == nil, Priority: uint32(registry.Scope(u.GetScope()).Priority())}
	e.Lapsed = r.GetCredentialUntilMillis() != 0 && r.GetCredentialUntilMillis() <= time.Now().UnixMilli() && len(r.GetBrowsers()) == 0
	if len(u.GetSealed()) == 0 {
		return e
	}
	hidden, err := s.openUnit(caller, u)
	if err != nil {
		e.Undisclosed = true
		return e
	}
	e.Contact, e.Person, e.Reason, e.By = hidden.Fields[sealedContact], hidden.Fields[keyring.SealedPerson], hidden.Fields[sealedReason], hidden.Fields[sealedBy]
	return e
}

// openUnit opens what is sealed with an entry, for a caller who may know it.
func (s *Service) openUnit(caller identity.Subject, u *registrypb.Unit) (keyring.Hidden, error) {
	own := caller.Has(identity.Registrant) && call.RegistrantOf(caller) == u.GetId()
	if !own && !recordinfo.MayKnow(s.c.Ledger.State().Divisions(), caller, s.c.Node.Centre, u.GetAuthority()) {
		return keyring.Hidden{}, rpc.ErrDenied
	}
	return s.c.Keys.OpenHidden(u.GetSealed())
}

// List finds units, also by names that they had before.
func (s RegistrantsServer) List(ctx context.Context, req *nodepb.ListUnitsRequest) (*nodepb.ListUnitsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if req.GetLimit() > call.MaxPageSize {
		return nil, fmt.Errorf("at most %d units in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	if scope := registry.Scope(req.GetScope()); scope != "" && !slices.Contains(registry.Scopes(), scope) {
		return nil, fmt.Errorf("scope %q: want one of %v: %w", scope, registry.Scopes(), rpc.ErrInvalid)
	}
	all, err := s.Units(req.GetArea())
	if err != nil {
		return nil, err
	}
	reply, room := &nodepb.ListUnitsReply{}, call.MaxPageBytes
	for _, u := range all {
		if u.GetId() <= req.GetAfter() || u.GetUntilMillis() != 0 && !req.GetEnded() || req.GetScope() != "" && u.GetScope() != req.GetScope() ||
			req.GetApplication() != "" && u.GetApplication() != req.GetApplication() {
			continue
		}
		found, err := s.matches(caller, u, req.GetText())
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}
		if room <= 0 || len(reply.GetUnits()) == int(cmp.Or(req.GetLimit(), call.DefaultPageSize)) {
			reply.NextAfter = reply.GetUnits()[len(reply.GetUnits())-1].GetUnit().GetId()
			break
		}
		e := s.entryOf(caller, u)
		reply.Units, room = append(reply.Units, e), room-proto.Size(e)
	}
	return reply, nil
}

// matches reports whether a text is part of what a unit goes by, or went by.
func (s *Service) matches(caller identity.Subject, u *registrypb.Unit, text string) (bool, error) {
	if text == "" || strings.Contains(u.GetId(), text) {
		return true, nil
	}
	versions, err := s.c.Ledger.State().UnitVersions(u.GetId())
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(append(versions, u), func(v *registrypb.Unit) bool {
		if v.GetName() == "" {
			hidden, err := s.openUnit(caller, v)
			return err == nil && strings.Contains(hidden.Fields[keyring.SealedPerson], text)
		}
		return strings.Contains(v.GetName(), text) || strings.Contains(v.GetFonds(), text) || strings.Contains(v.GetCreditCode(), text)
	}), nil
}

// Show returns a unit with every version of its entry.
func (s RegistrantsServer) Show(ctx context.Context, req *nodepb.ShowUnitRequest) (*nodepb.UnitEntry, error) {
	caller := rpc.CallerOf(ctx).Subject
	id := req.GetId()
	if caller.Has(identity.Registrant) {
		if own := call.RegistrantOf(caller); id != "" && id != own {
			return nil, fmt.Errorf("unit %q: %w", id, rpc.ErrNotFound)
		} else {
			id = own
		}
	}
	return s.showUnit(caller, id)
}

func (s *Service) showUnit(caller identity.Subject, id string) (*nodepb.UnitEntry, error) {
	state := s.c.Ledger.State()
	u, err := state.Unit(id)
	if err != nil {
		return nil, err
	}
	versions, err := state.UnitVersions(id)
	if err != nil {
		return nil, err
	}
	e := s.entryOf(caller, u)
	for _, v := range versions {
		e.Versions = append(e.Versions, s.entryOf(caller, v))
	}
	return e, nil
}

// draft is the next version of a unit's entry in the making.
type draft struct {
	unit   *registrypb.Unit
	hidden keyring.Hidden
}

// draft begins the next version of the entry of a unit of this centre.
func (s *Service) draft(ctx context.Context, id, change, reason string) (*draft, error) {
	return s.draftOver(ctx, id, change, reason, false)
}

// draftOver is [Service.draft]. With newContact the entry may be sealed to a lost key, since the officer replaces what that hides.
func (s *Service) draftOver(ctx context.Context, id, change, reason string, newContact bool) (*draft, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	known, err := s.c.Ledger.State().Unit(id)
	if errors.Is(err, registry.ErrNotFound) {
		known, err = &registrypb.Unit{Id: id}, nil // the leader says what can become of it
	}
	if err != nil {
		return nil, err
	}
	d := &draft{unit: proto.CloneOf(known), hidden: keyring.Hidden{Fields: map[string]string{}}}
	if len(known.GetSealed()) > 0 {
		opened, err := s.c.Keys.OpenHidden(known.GetSealed())
		if err != nil && !newContact && known.GetAuthority() == s.c.Node.Centre { // else it was sealed to the centre whose place this one took
			return nil, fmt.Errorf("%w: %w: %w", message.New("unit.contact_sealed", "name", id), rpc.ErrState, err)
		}
		if err == nil {
			d.hidden = opened
		}
	}
	_, short, _ := strings.Cut(id, "/")
	if err := s.c.Cluster.AccountSubject(s.c.ServerID, short, identity.Registrant).Validate(); err != nil { // or it could never have a credential
		return nil, fmt.Errorf("unit %q: %w: %w", id, rpc.ErrInvalid, err)
	}
	d.unit.Version, d.unit.Change, d.unit.Authority, d.unit.RegisteredAtMillis = known.GetVersion()+1, change, s.c.Node.Centre, 0
	d.hidden.Fields[sealedReason] = strings.TrimSpace(reason)
	return d, nil
}

// putUnit registers a draft, sealed to this centre and those above it.
func (s *Service) putUnit(ctx context.Context, d *draft) (*nodepb.UnitEntry, error) {
	c, err := s.unitCommand(ctx, d)
	if err != nil {
		return nil, err
	}
	if _, err = s.c.Ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	return s.showUnit(rpc.CallerOf(ctx).Subject, d.unit.GetId())
}

func (s *Service) unitCommand(ctx context.Context, d *draft) (*registrypb.Command, error) {
	d.hidden.Fields[sealedBy] = call.AccountOf(rpc.CallerOf(ctx).Subject)
	for name, text := range d.hidden.Fields {
		if len(text) > maxUnitText {
			return nil, fmt.Errorf("%s of %d bytes, at most %d: %w", name, len(text), maxUnitText, rpc.ErrInvalid)
		}
	}
	var err error
	if d.unit.Sealed, err = s.c.Keys.SealHidden(s.c.Ledger.State(), d.hidden); err != nil {
		return nil, err
	}
	return &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: d.unit}}}, nil
}

// Change makes the next version of the entry of a unit of this centre.
func (s RegistrantsServer) Change(ctx context.Context, req *nodepb.ChangeUnitRequest) (*nodepb.UnitEntry, error) {
	d, err := s.draftChange(ctx, req)
	if err != nil {
		return nil, err
	}
	if s.isEntered(req, d) {
		return s.showUnit(rpc.CallerOf(ctx).Subject, req.GetId())
	}
	return s.putUnit(ctx, d)
}

func (s *Service) draftChange(ctx context.Context, req *nodepb.ChangeUnitRequest) (*draft, error) {
	d, err := s.draftOver(ctx, req.GetId(), req.GetChange(), req.GetReason(), strings.TrimSpace(req.GetContact()) != "")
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
			return nil, fmt.Errorf("%w: give its new name: %w", message.New("about.unit", "name", req.GetId()), rpc.ErrInvalid)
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
		u.Name, d.hidden.Fields[keyring.SealedPerson] = "", strings.TrimSpace(req.GetPerson())
	}
	return d, nil
}

// unitMeant returns the unit that an officer names, or that calls itself.
func unitMeant(ctx context.Context, id string) (string, error) {
	caller := rpc.CallerOf(ctx).Subject
	if !caller.Has(identity.Registrant) {
		return id, nil
	}
	own := call.RegistrantOf(caller)
	if id != "" && id != own {
		return "", fmt.Errorf("%s speaks for itself, not for %s: %w", own, id, rpc.ErrDenied)
	}
	return own, nil
}

// Apply enters the application of a voluntary unit.
func (s RegistrantsServer) Apply(ctx context.Context, req *nodepb.ApplicationRequest) (*nodepb.UnitEntry, error) {
	id, err := unitMeant(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	d, err := s.draft(ctx, id, registry.UnitApplied, req.GetReason())
	if err != nil {
		return nil, err
	}
	d.unit.Application = registry.ApplicationOpen
	return s.putUnit(ctx, d)
}

// Decide is the authority's word about an application.
func (s RegistrantsServer) Decide(ctx context.Context, req *nodepb.ApplicationRequest) (*nodepb.UnitEntry, error) {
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
	return s.putUnit(ctx, d)
}

// enter has the unit in the register whose credential is asked for, and returns its entry.
func (s *Service) enter(ctx context.Context, req *nodepb.AddRegistrantRequest) (*registrypb.Unit, error) {
	u, change, err := s.entryFor(req)
	if err != nil || change == nil {
		return u, err
	}
	e, err := RegistrantsServer{Service: s}.Change(ctx, change)
	return e.GetUnit(), err
}

// entryFor returns the entry of a registrant's unit, or the change that makes one.
func (s *Service) entryFor(req *nodepb.AddRegistrantRequest) (*registrypb.Unit, *nodepb.ChangeUnitRequest, error) {
	state := s.c.Ledger.State()
	u, err := state.Unit(req.GetId())
	switch {
	case err != nil && !errors.Is(err, registry.ErrNotFound):
		return nil, nil, err
	case u.GetUntilMillis() != 0:
		return nil, nil, message.New("about.unit", "name", u.GetId()).Wrap(registry.ErrUnitEnded)
	case u.GetVersion() > 0 && req.GetName() != "" && req.GetName() != u.GetName():
		return nil, nil, fmt.Errorf("unit %s is %q in the register, not %q: rename it with `dengbei registrant rename`, or leave the name out: %w",
			u.GetId(), u.GetName(), req.GetName(), rpc.ErrInvalid)
	case u.GetVersion() > 0:
		return u, nil, nil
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
	return nil, change, nil
}

// predecessors lists the units that a unit succeeds, as the register has it.
func (s *Service) predecessors(id string) ([]string, error) {
	all, err := s.Units("")
	var out []string
	for _, u := range all {
		if slices.Contains(u.GetSuccessors(), id) {
			out = append(out, u.GetId())
		}
	}
	return out, err
}

// AddRegistrant registers a unit of this centre's jurisdiction and has its credential issued.
func (s RegistrationServer) AddRegistrant(ctx context.Context, req *nodepb.AddRegistrantRequest) (*nodepb.AddRegistrantReply, error) {
	short, key, err := s.credentialOf(ctx, req)
	if err != nil {
		return nil, err
	}

	reply, err := s.addRegistrant(ctx, req, short, key)
	if req.GetReplace() && (ledger.Unavailable(err) || errors.Is(err, rpc.ErrAway)) {
		return nil, s.revokeReplaced(ctx, req, err)
	}
	return reply, err
}

func (s *Service) addRegistrant(ctx context.Context, req *nodepb.AddRegistrantRequest, short string, key [sha256.Size]byte) (*nodepb.AddRegistrantReply, error) {
	if req.GetReplace() { // its approval outlasts the lack of a quorum, but not a failure at the CA
		if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return nil, err
		}
	}

	unit, err := s.enter(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.noteIssuer(ctx, req.GetId()); err != nil {
		return nil, err
	}
	succeeds, err := s.predecessors(req.GetId())
	if err != nil {
		return nil, err
	}
	issued, err := s.c.Cluster.Issue(ctx, req.GetCsr(), short, identity.Registrant)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(issued.GetCertificate()) // its end can be registered: the unit's entry has needed the same level of the log
	if err != nil {
		return nil, fmt.Errorf("credential of %s: %w", req.GetId(), err)
	}
	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{
			Id: req.GetId(), Authority: s.c.Node.Centre, Name: cmp.Or(unit.GetName(), personName), Fonds: unit.GetFonds(), PublicKey: req.GetPublicKey(), CredentialSha256: key[:],
			Succeeds: append(succeeds, req.GetSucceeds()...), CredentialUntilMillis: certificate.NotAfter.UnixMilli(),
		},
		Replace: req.GetReplace(),
	}}})
	if err != nil {
		return nil, err
	}
	return &nodepb.AddRegistrantReply{Certificate: issued.GetCertificate(), CaCertificate: issued.GetCaCertificate()}, nil
}

// credentialOf returns the account name and the key's digest of a registrant's new credential, unless it may not have them.
func (s *Service) credentialOf(ctx context.Context, req *nodepb.AddRegistrantRequest) (short string, key [sha256.Size]byte, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return "", key, err
	}
	code, short, ok := strings.Cut(req.GetId(), "/")
	if !ok || code != s.c.Node.Centre {
		return "", key, fmt.Errorf("registrant %q: want %s/<short name>, the registrants of another centre are added there: %w", req.GetId(), s.c.Node.Centre, rpc.ErrInvalid)
	}
	if err := s.c.Ledger.AwaitFounded(ctx); err != nil {
		return "", key, err
	}
	key, err = identity.RequestKeySHA256(req.GetCsr())
	if err != nil {
		return "", key, fmt.Errorf("registrant %s: %w: %w", req.GetId(), rpc.ErrInvalid, err)
	}
	if slices.ContainsFunc(s.c.Accounts.List(), func(a account.Account) bool { return a.Name == short || a.Key == hex.EncodeToString(key[:]) }) {
		return "", key, fmt.Errorf("registrant %s has the name or the key of an officer, and who decides hands nothing in: %w", req.GetId(), account.ErrConflict)
	}
	return short, key, nil
}

// NameArchive enters this centre's archive as a unit, or corrects its name. It gets no key: a registrar enrols its first browser.
func (s *Service) NameArchive(ctx context.Context, name string) error {
	req := &nodepb.ChangeUnitRequest{Id: s.c.Node.Centre + "/" + recordinfo.ArchiveUnit, Change: registry.UnitRenamed, Name: &name}
	switch s.c.Info.ArchiveName() {
	case name:
		return nil
	case "":
		req.Change = registry.UnitEntered
	}
	_, err := RegistrantsServer{Service: s}.Change(ctx, req)
	return err
}

// EnterArchive enters this centre's archive as a unit, named after the division, unless it is there. ctx is that of an officer's call.
func (s *Service) EnterArchive(ctx context.Context) error {
	state := s.c.Ledger.State()
	if _, err := state.Unit(registry.ArchiveUnit(s.c.Node.Centre)); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	here, err := state.Divisions().Of(s.c.Node.Centre)
	if err != nil {
		return err
	}
	return s.NameArchive(ctx, here.Name+"档案馆")
}

// RegistrationServer answers the call of the Network service that adds a registrant.
type RegistrationServer struct{ *Service }
