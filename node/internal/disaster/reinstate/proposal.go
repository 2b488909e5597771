package reinstate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// action is the audit log's action for a decision on one proposal.
const action = "reinstate"

const (
	officer settings.Kind = "officer"
	policy  settings.Kind = "policy"
	program settings.Kind = "program" // cannot be accepted: it is open until the program is there, or is declined
)

// proposal is an entry of the configuration file, a program, the auto-approval policy, or an officer with the full name as its value.
type proposal struct {
	settings.Entry
	Role   identity.Role   `json:"role,omitempty"`
	Limits identity.Limits `json:"limits,omitzero"`

	Further account.RoleSet `json:"further_roles,omitempty"`
}

func (p proposal) account() account.Account {
	return account.Account{Name: p.Name, Role: p.Role, Further: p.Further, FullName: p.Value, Limits: p.Limits}
}

func (p proposal) id() string { return string(p.Kind) + ":" + p.Name }

func find(all []proposal, id string) (proposal, bool) {
	if i := slices.IndexFunc(all, func(p proposal) bool { return p.id() == id }); i >= 0 {
		return all[i], true
	}
	return proposal{}, false
}

// FormerAuthority returns the name in which the lost node issued certificates, while that is proposed.
func (s *Service) FormerAuthority() string {
	return setting[string](s.current().Proposals, "authority_name")
}

// setting returns the value of a key of the configuration, or the zero value if there is none.
func setting[T string | int | float64 | *bool | time.Duration | config.Inspection](all []proposal, key string) (value T) {
	p, _ := find(all, string(settings.Setting)+":"+key)
	_ = yaml.Unmarshal([]byte(p.Value), &value) // it comes from a file that was loaded
	return value
}

// FormerOfficers returns the active accounts of the lost node, or none while no key opens its profile.
func (s *Service) FormerOfficers() []account.Account {
	p, _, err := s.newest(false)
	if err != nil {
		return nil
	}
	return p.officers()
}

func (s *Service) officers() (all []proposal) {
	for _, a := range s.c.Accounts.List() {
		if a.Active() {
			all = append(all, proposal{settings.Entry{Kind: officer, Name: a.Name, Value: a.FullName}, a.Role, a.Limits, a.Further})
		}
	}
	return all
}

// configured returns the programs in use, the policy and the entries of the configuration file, without volumes that are unused, drained or given up.
func (s *Service) configured() (all []proposal, _ error) {
	entries, err := s.c.Settings.Entries()
	for _, e := range entries {
		if e.Kind != settings.Volume || s.c.Volumes.InUse(e.Name) {
			all = append(all, proposal{Entry: e})
		}
	}
	return slices.Concat(all, s.programs, s.signedPolicy()), err
}

// lacking returns the proposals that would change something.
func (s *Service) lacking(all, configured []proposal) []proposal {
	return slices.DeleteFunc(slices.Clone(all), func(p proposal) bool {
		if p.Kind == officer {
			a, here := s.c.Accounts.Get(p.Name)
			if !here { // limits stay on the page, since the person's new account lacks them
				return p.Limits.None() && s.hasOtherAccount(p)
			}
			return !a.Active() || !slices.Equal(a.Roles(), p.account().Roles()) || !a.Limits.None() || p.Limits.None()
		}
		if p.Kind == policy && !time.Now().Before(p.policy().ValidUntil) {
			return true
		}
		if p.Kind == program && p.Name == programs.Tesseract && slices.ContainsFunc(s.programs, isPPOCR) {
			return true
		}
		present, here := find(configured, p.id())
		return here && !p.Replaces(present.Entry)
	})
}

func (s *Service) open(configured []proposal) []proposal {
	return s.lacking(s.current().Proposals, configured)
}

// accepted returns the proposals that a request accepts, if all of it can be carried out.
func (s *Service) accepted(req *nodepb.DecideProposalsRequest) (all []proposal, _ error) {
	ids, stored := slices.Concat(req.GetAccept(), req.GetDecline()), s.current().Proposals
	if len(ids) == 0 {
		return nil, message.New("proposal.none_named").Wrap(rpc.ErrInvalid)
	}
	for i, id := range ids {
		p, ok := find(stored, id)
		switch missing := s.c.Settings.MissingFile(p.Entry); {
		case !ok || slices.Contains(ids[:i], id):
			return nil, message.New("proposal.unknown", "value", fmt.Sprintf("%.80q", id)).Wrap(rpc.ErrInvalid)
		case i >= len(req.GetAccept()):
		case p.Kind == program:
			return nil, missingProgram(p).Wrap(rpc.ErrState)
		case p.Manual:
			return nil, message.New("proposal.manual", "value", fmt.Sprintf("%q", id)).Wrap(rpc.ErrState)
		case len(p.account().Roles()) > 1 && s.c.Accounts.Staffing() != account.Small:
			return nil, message.New("proposal.several_roles", "value", fmt.Sprintf("%q", id)).Wrap(rpc.ErrState)
		case p.Kind == officer && s.hasOtherAccount(p):
			return nil, message.New("proposal.same_person", "value", fmt.Sprintf("%q", id)).Wrap(rpc.ErrState)
		case missing != "":
			return nil, message.New("proposal.file_missing", "path", missing).Wrap(rpc.ErrState)
		default:
			if _, err := s.c.Ledger.State().Unit(s.c.Node.Centre + "/" + p.Name); err == nil && p.Kind == officer {
				return nil, fmt.Errorf("%s is a unit now: %w", p.Name, account.ErrConflict)
			}
			all = append(all, p)
		}
	}
	return all, nil
}

// hasOtherAccount reports whether the new set-up of a small archive seems to have given a proposed officer an account of another name.
func (s *Service) hasOtherAccount(p proposal) bool {
	return s.c.Accounts.Staffing() == account.Small && slices.ContainsFunc(s.c.Accounts.List(), func(a account.Account) bool {
		return a.FromSetup && !a.Closed && a.Name != p.Name && account.SimilarNames(a.FullName, p.Value)
	})
}

// decide carries out a request. Each step can be repeated, and what has failed stays proposed.
func (s *Service) decide(ctx context.Context, req *nodepb.DecideProposalsRequest) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	accepted, err := s.accepted(req)
	if err != nil {
		return err
	}
	present, err := s.c.Settings.Entries()
	if err != nil {
		return err
	}
	var entries []settings.Entry
	for _, p := range accepted {
		stays := func(e settings.Entry) bool { return e.Kind == p.Kind && e.Name == p.Name && !p.Replaces(e) }
		if p.Kind != officer && p.Kind != policy && !slices.ContainsFunc(present, stays) {
			entries = append(entries, p.Entry)
		}
	}
	if err := s.c.Settings.Put(ctx, entries); err != nil {
		return err
	}
	var failed []error
	for _, p := range accepted {
		var err error
		switch p.Kind {
		case officer:
			err = s.c.Accounts.Reinstate(p.account(), time.Now())
		case policy:
			if len(s.signedPolicy()) == 0 { // one that a registrar has signed meanwhile stays
				err = s.c.SignPolicy(p.policy())
			}
		case settings.Volume:
			_, err = volumes.Server{Service: s.c.Volumes}.Add(ctx, &nodepb.AddVolumeRequest{Name: p.Name})
		}
		if err == nil {
			err = s.close(ctx, p.id(), "ACCEPTED")
		}
		failed = append(failed, err)
	}
	for _, id := range req.GetDecline() {
		failed = append(failed, s.close(ctx, id, "DECLINED"))
	}
	return errors.Join(failed...)
}

func (s *Service) close(ctx context.Context, id, reason string) error {
	e := logbook.Entry{Action: action, Outcome: logbook.Done, Reason: reason, Actor: rpc.CallerOf(ctx).Subject.String(), Object: id}
	return errors.Join(s.c.Audit(e), s.update(func(st *state) {
		st.Proposals = slices.DeleteFunc(slices.Clone(st.Proposals), func(p proposal) bool { return p.id() == id })
	}))
}
