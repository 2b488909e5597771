package units

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/browserkey"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// BrowsersServer enrols and revokes the browsers of this centre's units.
type BrowsersServer struct {
	nodepb.UnimplementedBrowsersServer
	*Service
}

// browserUnit returns the ID and the short name of the unit that a request is about.
func (s *Service) browserUnit(ctx context.Context, asked string) (id, short string, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return "", "", err
	}
	if id, err = unitMeant(ctx, asked); err != nil {
		return "", "", err
	}
	short, own := strings.CutPrefix(id, s.c.Node.Centre+"/")
	if !own || !identity.ValidAccount(short) {
		return "", "", fmt.Errorf("unit %.80q: want %s/<short name> with a short name of a-z and 0-9: %w", id, s.c.Node.Centre, rpc.ErrInvalid)
	}
	return id, short, nil
}

// CheckBrowserInvitation checks a request for [BrowsersServer.Invite], and changes nothing. Whoever has a code can act as the unit, so an
// officer alone makes one only for a unit that has never had a key, and has no records.
func (s *Service) CheckBrowserInvitation(ctx context.Context, req *nodepb.InviteBrowserRequest) error {
	id, short, err := s.browserUnit(ctx, req.GetUnit())
	if err != nil {
		return err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if _, taken := s.c.Accounts.Get(short); taken {
		return fmt.Errorf("unit %s has the name of an officer, choose another short name: %w", id, account.ErrConflict)
	}
	officer := rpc.CallerOf(ctx).Subject.Officer()
	if !officer && (req.GetAdditional() || req.GetName() != "") {
		return fmt.Errorf("name and additional are for officers, leave them out: %w", rpc.ErrInvalid)
	}
	if _, err := s.c.Ledger.State().Registrant(id); err == nil && officer && !req.GetAdditional() {
		return fmt.Errorf("unit %s has had a key, so a second officer has to approve an additional browser: %w", id, rpc.ErrState)
	}
	u, err := s.c.Ledger.State().Unit(id)
	switch {
	case u.GetUntilMillis() != 0:
		return message.New("about.unit", "name", id).Wrap(registry.ErrUnitEnded)
	case errors.Is(err, registry.ErrNotFound) && req.GetName() != "":
		return nil
	}
	return err
}

// Invite makes an enrolment code.
func (s BrowsersServer) Invite(ctx context.Context, req *nodepb.InviteBrowserRequest) (*nodepb.BrowserInvitation, error) {
	if err := s.CheckBrowserInvitation(ctx, req); err != nil {
		return nil, err
	}
	id, short, err := s.browserUnit(ctx, req.GetUnit())
	if err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	if err := s.c.Asks.Ask(caller.String(), time.Now()); err != nil {
		return nil, err
	}
	if req.GetName() != "" {
		if _, err := s.enter(ctx, &nodepb.AddRegistrantRequest{Id: id, Name: req.GetName()}); err != nil {
			return nil, err
		}
	}
	if err := s.noteIssuer(ctx, id); err != nil {
		return nil, err
	}
	reply := &nodepb.BrowserInvitation{Unit: id, Secret: browserkey.NewCode(short), UntilMillis: s.c.Ledger.Date().Add(browserkey.CodeLife).UnixMilli()}
	_, sum, _ := browserkey.ParseCode(reply.GetSecret())
	alone := caller.Officer() && !req.GetAdditional() && !s.hasRecordsWithoutKey(id)
	code := &registrypb.BrowserCode{Sha256: sum, UntilMillis: reply.GetUntilMillis(), First: alone}
	if err := s.changeBrowsers(ctx, &registrypb.ChangeBrowsers{Registrant: id, Code: code}); err != nil {
		return nil, err
	}
	reply.UntilMillis = s.c.Ledger.Now().Add(browserkey.CodeLife).UnixMilli() // people go by the clock
	return reply, nil
}

func (s *Service) changeBrowsers(ctx context.Context, c *registrypb.ChangeBrowsers) error {
	c.Authority = s.c.Node.Centre
	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ChangeBrowsers{ChangeBrowsers: c}})
	return err
}

// Enrol registers a browser's key. Anybody may call it, so a wrong code reaches no log and says nothing about units.
func (s BrowsersServer) Enrol(ctx context.Context, req *nodepb.EnrolBrowserRequest) (*nodepb.UnitBrowsers, error) {
	short, sum, ok := browserkey.ParseCode(req.GetCode())
	id := s.c.Node.Centre + "/" + short
	if !ok {
		return nil, registry.ErrInvitation
	}
	if r, err := s.c.Ledger.State().Registrant(id); err == nil && slices.ContainsFunc(r.GetBrowsers(), func(b *registrypb.Browser) bool {
		return bytes.Equal(b.GetId(), sum) && bytes.Equal(b.GetPublicKey(), req.GetPublicKey())
	}) {
		return &nodepb.UnitBrowsers{Unit: id}, nil // the first reply was lost
	}
	code, err := s.c.Ledger.State().BrowserCode(id)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if !bytes.Equal(code.GetSha256(), sum) || s.c.Ledger.State().CodeEnded(code, s.c.Ledger.Now().UnixMilli()) {
		return nil, registry.ErrInvitation
	}
	if code.GetFirst() && s.hasRecordsWithoutKey(id) { // they came after one officer had made the code
		return nil, registry.ErrInvitation
	}
	if err := s.c.Asks.Ask(id, time.Now()); err != nil {
		return nil, err
	}
	succeeds, err := s.predecessors(id)
	if err != nil {
		return nil, err
	}
	// A predecessor that never had a key has no records to amend.
	succeeds = slices.DeleteFunc(succeeds, func(old string) bool {
		_, err := s.c.Ledger.State().Registrant(old)
		return errors.Is(err, registry.ErrNotFound)
	})
	browser := &registrypb.Browser{Id: sum, PublicKey: req.GetPublicKey(), Name: strings.TrimSpace(req.GetName())}
	if err := s.changeBrowsers(ctx, &registrypb.ChangeBrowsers{Registrant: id, Enrol: browser, Succeeds: succeeds}); err != nil {
		return nil, err
	}
	return &nodepb.UnitBrowsers{Unit: id}, nil
}

// List gives the browsers of a unit.
func (s BrowsersServer) List(ctx context.Context, req *nodepb.ListBrowsersRequest) (*nodepb.UnitBrowsers, error) {
	id, _, err := s.browserUnit(ctx, req.GetUnit())
	if err != nil {
		return nil, err
	}
	return s.browsersOf(id)
}

func (s *Service) browsersOf(id string) (*nodepb.UnitBrowsers, error) {
	u, err := s.c.Ledger.State().Unit(id)
	if err != nil {
		return nil, err
	}
	r, err := s.c.Ledger.State().Registrant(id)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	reply := &nodepb.UnitBrowsers{Unit: id, Name: u.GetName(), HasHadKey: err == nil}
	for _, b := range r.GetBrowsers() {
		reply.Browsers = append(reply.Browsers, &nodepb.UnitBrowser{Id: browserID(b), Name: b.GetName(), EnrolledAtMillis: b.GetEnrolledAtMillis()})
	}
	return reply, nil
}

// browserID is as long as the ID of an officer's session.
func browserID(b *registrypb.Browser) string { return hex.EncodeToString(b.GetId()[:6]) }

// Revoke ends one browser's key.
func (s BrowsersServer) Revoke(ctx context.Context, req *nodepb.RevokeBrowserRequest) (*nodepb.UnitBrowsers, error) {
	id, _, err := s.browserUnit(ctx, req.GetUnit())
	if err != nil {
		return nil, err
	}
	r, err := s.c.Ledger.State().Registrant(id)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(r.GetBrowsers(), func(b *registrypb.Browser) bool { return browserID(b) == req.GetId() })
	if i < 0 {
		return nil, fmt.Errorf("browser %.20q of %s: %w", req.GetId(), id, rpc.ErrNotFound)
	}

	revoke := &registrypb.ChangeBrowsers{Authority: s.c.Node.Centre, Registrant: id, Revoke: r.GetBrowsers()[i].GetId()}
	c := &registrypb.Command{Kind: &registrypb.Command_ChangeBrowsers{ChangeBrowsers: revoke}}
	if err := s.c.Ledger.Restrict(ctx, registry.Restriction{Subject: id, Command: c}); err != nil {
		return nil, err
	}
	return s.browsersOf(id)
}

// AdmitBrowser returns the unit whose browser has signed a session, or [account.ErrSession]. A call that began in time goes on after the
// session has expired, until the browser is revoked.
func (s *Service) AdmitBrowser(session browserkey.Session, a rpc.Arrival, now time.Time) (identity.Peer, error) {
	if left := session.Until.Sub(now); left > browserkey.SessionLife || left <= 0 && !a.Lasting {
		return identity.Peer{}, account.ErrSession
	}
	r, err := s.c.Ledger.State().Registrant(s.c.Node.Centre + "/" + session.ShortName)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return identity.Peer{}, err
	}
	b := registry.SigningBrowser(r, session.Statement(a.From), session.Signature)
	if b == nil {
		return identity.Peer{}, account.ErrSession
	}
	return identity.Peer{Subject: s.c.Cluster.AccountSubject(s.c.ServerID, session.ShortName, identity.Registrant), Verified: true, Session: browserID(b)}, nil
}
