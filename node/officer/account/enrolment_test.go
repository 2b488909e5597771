package account

import (
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/node/identity"
)

func TestSimilarNames(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		want bool
	}{
		{"张敏", "张敏", true}, {"张敏", "张敏2", true}, {"张敏３", "张 敏②", true}, {"张敏", "张敏（审计）", true}, {"张敏.", "张敏B", true},
		{"Li Ming", "liming_2", true}, {"张敏", "张敏华", false}, {"王一", "王二", false}, {"Li Ming", "Li Min", false}, {"", "", false},
	} {
		if got := SimilarNames(tt.a, tt.b); got != tt.want {
			t.Errorf("SimilarNames(%q, %q) = %t", tt.a, tt.b, got)
		}
	}
}

// confirm sends a link's form with a new seed.
func (c *clerk) confirm(t *testing.T, name, secret, proof string) error {
	seed := newSeed()
	code, err := totp.GenerateCode(seed, noon)
	want(t, "code", err, nil)
	return c.Enrol(Confirmation{Account: name, Secret: secret, Proof: proof, NewPassword: "Land-register-2003", Seed: seed, Code: code}, noon)
}

func TestWhoeverHasSeenTheSeedGetsNoPassword(t *testing.T) {
	c, secret, outside := newClerk(t, ""), NewLinkSecret(), External{Issuer: "i", Subject: "s"}
	want(t, "staffing", c.SetStaffing(Small), nil)
	want(t, "a password for a seed that the operator gave out", c.OfferReset("clerk", Password, secret, noon), ErrRule)
	want(t, "an outside identity for it", c.SetExternal("clerk", outside), ErrConflict)
	want(t, "a new phone", c.OfferReset("clerk", Phone, secret, noon), nil)
	want(t, "with another's name", c.confirm(t, "other", secret, password), ErrUnknown)
	want(t, "with her password", c.confirm(t, "clerk", secret, password), nil)
	want(t, "the old phone", c.signIn(password, "", noon.Add(time.Minute)), ErrSignIn)
	want(t, "an outside identity for her own seed", c.SetExternal("clerk", outside), nil)
	want(t, "a password for it", c.OfferReset("clerk", Password, secret, noon), nil)
	want(t, "full separation", c.SetStaffing(Separate), nil)
	_, err := c.OpenLink(secret, noon)
	want(t, "the link under it", err, ErrUnknown)
}

func TestUnlockingGivesNoMoreGuesses(t *testing.T) {
	c, secret := newClerk(t, ""), NewLinkSecret()
	want(t, "staffing", c.SetStaffing(Small), nil)
	for i := 1; i <= maxWrongProofs; i++ {
		want(t, "request", c.OfferReset("clerk", Phone, secret, noon), nil)
		want(t, "a wrong password", c.confirm(t, "clerk", secret, "guess"), ErrSignIn)
		if i == policy.LockAfter {
			want(t, "the right one, when locked", c.confirm(t, "clerk", secret, password), ErrLocked)
			want(t, "unlock", c.Unlock("clerk"), nil)
		}
	}
	want(t, "unlock", c.Unlock("clerk"), nil)
	want(t, "the last link", c.confirm(t, "clerk", secret, password), ErrUnknown)
	want(t, "another request", c.OfferReset("clerk", Phone, secret, noon), ErrRule)
	want(t, "her own factors", c.signIn(password, "", noon.Add(time.Minute)), nil)
	want(t, "a request after that", c.OfferReset("clerk", Phone, secret, noon), nil)
}

func TestACodeIsForOneRequesterAndOneLink(t *testing.T) {
	c, secret := newClerk(t, ""), NewLinkSecret()
	want(t, "staffing", c.SetStaffing(Small), nil)
	_, err := c.Assign(Assignment{Name: "keeper", Role: identity.Custodian}, noon)
	want(t, "assign", err, nil)
	next := Assignment{Name: "next", Role: identity.Registrar, Replace: true}
	clerkKnows, err := c.NewApprovalCode("keeper", "next")
	want(t, "code", err, nil)
	want(t, "an invitation by its approver", c.Invite("clerk", next, secret, noon), ErrRule)
	keeperKnows, err := c.NewApprovalCode("clerk", "next")
	want(t, "code", err, nil)
	want(t, "invite", c.Invite("clerk", next, secret, noon), nil)
	want(t, "a second link for one code", c.Invite("clerk", next, NewLinkSecret(), noon), ErrRule)
	want(t, "the code that the requester knows", c.confirm(t, "next", secret, clerkKnows), ErrSignIn)
	want(t, "the approver's code", c.confirm(t, "next", secret, keeperKnows), nil)
}
