package account

import (
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/node/identity"
)

func TestEnrolmentLink(t *testing.T) {
	s := newClerk(t, "key").Store
	signIn := func(e Enrolment, first string) error {
		code, err := totp.GenerateCode(e.Seed, noon)
		want(t, "code", err, nil)
		_, _, err = s.SignIn(Attempt{Account: e.Name, Password: first, NewPassword: password, Code: code, From: office}, noon)
		return err
	}
	open := func(what, secret string, at time.Time, wanted error) Enrolment {
		t.Helper()
		e, err := s.OpenLink(secret, at)
		want(t, what, err, wanted)
		return e
	}

	first := NewLinkSecret()
	want(t, "assign", s.AssignFirst(Assignment{Name: "keeper", Role: identity.Custodian, FullName: "王芳"}, first, noon), nil)
	open("an empty secret", "", noon, ErrUnknown)
	open("another secret", NewLinkSecret(), noon, ErrUnknown)
	open("an expired link", first, noon.Add(LinkValid), ErrUnknown)
	e := open("a first officer's link", first, noon, nil)
	if e.NeedsPassword || e.FullName != "王芳" {
		t.Errorf("a first officer's link gives %+v", e)
	}
	want(t, "a first officer signs in with the link alone", signIn(e, first), nil)
	open("a used link", first, noon, ErrUnknown)

	later, once := NewLinkSecret(), NewOneTimePassword()
	deputy := Assignment{Name: "deputy", Role: identity.Registrar, Replace: true}
	want(t, "assign", s.AssignByLink(deputy, first, noon), nil)
	want(t, "assign again", s.AssignByLink(deputy, later, noon), nil)
	open("a replaced link", first, noon, ErrUnknown)
	if e = open("a later link", later, noon, nil); !e.NeedsPassword {
		t.Error("a later link stands in for the password")
	}
	want(t, "a later link alone", signIn(e, later), ErrSignIn)
	want(t, "suspend", s.Suspend("deputy"), nil)
	open("the link of a suspended account", later, noon, ErrUnknown)
	want(t, "unlock", s.Unlock("deputy"), nil)
	want(t, "reset", s.Reset("deputy", once, noon), nil)
	want(t, "a later link with the one-time password", signIn(e, once), nil)

	want(t, "a name of two lines", s.Assignable(Assignment{Name: "x", Role: identity.Registrar, FullName: "a\nb"}), ErrRule)
}

func TestFirstLinkNeverReplacesAnEnrolment(t *testing.T) {
	s, secret, seed := newClerk(t, "key").Store, NewLinkSecret(), newSeed()
	keeper := Assignment{Name: "keeper", Role: identity.Custodian, Replace: true}
	needs := func(what string, at time.Time, wanted bool) {
		t.Helper()
		if got := s.NeedsFirstLink(keeper.Name, at); got != wanted {
			t.Errorf("NeedsFirstLink %s = %t", what, got)
		}
	}

	needs("without an account", noon, true)
	want(t, "small archive", s.SetStaffing(Small), nil)
	want(t, "assign", s.AssignFirst(keeper, secret, noon), nil)
	needs("while the link works", noon, false)
	needs("once it has expired", noon.Add(LinkValid), true)

	code, err := totp.GenerateCode(seed, noon)
	want(t, "code", err, nil)
	want(t, "enrol", s.Enrol(Confirmation{Account: keeper.Name, Secret: secret, NewPassword: password, Seed: seed, Code: code}, noon), nil)
	needs("between enrolment and sign-in", noon.Add(LinkValid), false)
	want(t, "assign again", s.AssignFirst(keeper, NewLinkSecret(), noon), ErrConflict)

	_, _, err = s.SignIn(Attempt{Account: keeper.Name, Password: password, Code: code, From: office}, noon)
	want(t, "sign in", err, nil)
}
