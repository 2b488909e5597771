package reinstate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// profile is sealed behind its Ed25519 signature: anybody can seal something to this centre.
type profile struct {
	Proposals []proposal        `json:"proposals"`
	Run       json.RawMessage   `json:"conversion,omitempty"`
	Imports   []json.RawMessage `json:"imports,omitempty"`
	People    []person          `json:"people,omitempty"`
	Volumes   []volumes.Known   `json:"volumes,omitempty"` // for this enrolment, after a rollback

	Decisions map[datadir.Store]json.RawMessage `json:"decisions,omitempty"`

	RestrictedUntil time.Time `json:"restricted_until,omitzero"` // the end of the last successor's restrictions

	Replacements []account.Replacement `json:"replacements,omitempty"` // those that are open
}

// officers returns the accounts that were active.
func (p profile) officers() (all []account.Account) {
	for _, x := range p.Proposals {
		if x.Kind == officer {
			all = append(all, x.account())
		}
	}
	return all
}

func signedText(text []byte) []byte { return append([]byte("dengbei/profile/v1\n"), text...) }

// Changed registers the profile before a call that may have changed it is answered, so that an officer who is removed just before a loss
// is not proposed after it. Without a quorum it leaves that to the job.
func (s *Service) Changed(method string) {
	service, _, _ := strings.Cut(access.Short(method), "/")
	services := []string{"Accounts", "Staffing", "Settings", "Statements", "Volumes", "Backups", "Reinstatement", "Imports", "ImportChecks", "FullText",
		"Transport", "Successors", "LaterDecisions"}
	if !slices.Contains(services, service) && method != nodepb.Network_AutoApprove_FullMethodName {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if err := s.publish(ctx); err != nil {
		s.c.Log.Warn("a recovery would not know of this change yet", "method", method, "err", err)
	}
}

// mayPublish is false while a profile would be of no use, or would hide a better one.
func (s *Service) mayPublish() bool {
	state := s.c.Ledger.State()
	if _, err := state.Escrow(s.c.Node.Centre, 0); err != nil && len(s.c.Volumes.Known()) == 0 || s.c.Restricted() {
		return false
	}
	earlier, err := s.earlier()
	return err == nil && (len(earlier) == 0 || !s.current().RecoveredAt.IsZero())
}

func (s *Service) publish(ctx context.Context) error {
	select {
	case s.publishing <- struct{}{}:
		defer func() { <-s.publishing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !s.mayPublish() {
		return s.recallVolumes()
	}
	if s.published == nil { // after a start, or a proposal whose outcome is unknown
		if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return err
		}
		s.last, s.published, _ = s.newest(true) // an unreadable one is replaced
	}
	if err := s.recallVolumes(); err != nil {
		return err
	}
	s.last.Volumes = s.c.Volumes.Known()

	// A configuration file with a mistake must not keep a removed officer in the profile.
	inForce, unread := s.configured()
	if unread != nil {
		inForce = slices.DeleteFunc(slices.Clone(s.last.Proposals), func(p proposal) bool { return p.Kind == officer })
	}
	all := s.open(inForce) // undecided proposals survive a second loss
	for _, p := range append(inForce, s.officers()...) {
		if _, proposed := find(all, p.id()); !proposed {
			all = append(all, p)
		}
	}
	run, active, err := s.c.Conversion.ExportRun()
	if err != nil {
		return err
	}
	if s.last.Proposals = all; !bytes.Equal(run, s.last.Run) && (!active || time.Since(s.runAt) > time.Minute) {
		s.last.Run, s.runAt = run, time.Now()
	}
	if s.last.Imports, err = s.c.Imports.Export(); err != nil {
		return err
	}
	s.last.People, s.last.RestrictedUntil = s.people(), s.c.Accounts.RestrictedUntil("")
	s.last.Replacements = s.c.Accounts.OpenReplacements(time.Now())
	var unexported error
	s.last.Decisions, unexported = s.exportDecisions(s.last.Decisions)
	text, err := json.Marshal(s.last)
	if err == nil && !bytes.Equal(text, s.published) {
		if s.published, err = text, s.register(ctx, text); err != nil {
			s.published = nil
		}
	}
	return errors.Join(unread, unexported, err)
}

// register also seals to this centre's recovered keys: until the next split, only those are in escrow.
func (s *Service) register(ctx context.Context, text []byte) error {
	code, serial, errID := registry.ParseServerID(s.c.ServerID)
	keys, errKeys := s.c.Keys.Signing()
	if err := errors.Join(errID, errKeys); err != nil {
		return err
	}
	sealed, err := s.c.Keys.SealForRecovery(s.c.Ledger.State(), append(ed25519.Sign(keys.Receipt, signedText(text)), text...))
	if err != nil {
		return err
	}
	p := &registrypb.Profile{Code: code, Serial: serial, Sealed: sealed}
	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutProfile{PutProfile: p}})
	return err
}

// newest opens the profile of this enrolment, or else the last of an earlier one. It never falls back to an older profile, which may have
// officers that were removed since.
func (s *Service) newest(own bool) (p profile, text []byte, _ error) {
	all, err := s.c.Ledger.State().Profiles(s.c.Node.Centre)
	for _, x := range slices.Backward(all) {
		if id := registry.ServerID(x.GetCode(), x.GetSerial()); (id == s.c.ServerID) == own {
			return s.unseal(x)
		}
	}
	return p, nil, cmp.Or(err, registry.ErrNotFound)
}

func (s *Service) unseal(x *registrypb.Profile) (p profile, text []byte, _ error) {
	m, errMember := s.c.Ledger.State().MemberByServerID(registry.ServerID(x.GetCode(), x.GetSerial()))
	plain, err := s.c.Keys.Unseal(x.GetSealed())
	if err := errors.Join(errMember, err); err != nil {
		return p, nil, err
	}

	n := min(len(plain), ed25519.SignatureSize)
	signedBy := func(key []byte) bool {
		return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, signedText(plain[n:]), plain[:n])
	}
	if !signedBy(m.GetReceiptKey()) && !slices.ContainsFunc(m.GetFormerReceiptKeys(), signedBy) {
		return p, nil, registry.ErrSignature
	}

	err = json.Unmarshal(plain[n:], &p)
	return p, plain[n:], err
}

// importProfile makes proposals of the lost node's profile, once.
func (s *Service) importProfile(lost *registrypb.Member) error {
	if s.current().ProfileFound {
		return nil
	}
	p, unread := s.formerProfile()
	if unread != nil {
		s.c.Log.Warn("the settings and officers of the lost node are not known", "err", unread)
	} else if err := s.restrict(p); err != nil {
		return err
	}
	if err := s.c.Conversion.ImportRun(p.Run); err != nil {
		return err
	}
	if err := s.c.Imports.Reinstate(p.Imports); err != nil {
		return err
	}
	if err := s.restorePlace(p, lost); err != nil {
		s.c.Log.Warn("the location of the lost node was not restored, and is proposed instead", "err", err)
	}
	inForce, _ := s.configured() // at worst more is proposed than needed
	return s.update(func(st *state) {
		st.RecoveredAt, st.ProfileFound, st.Proposals = time.Now(), unread == nil, s.lacking(p.Proposals, inForce)
	})
}
