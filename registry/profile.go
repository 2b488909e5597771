package registry

import (
	"bytes"

	"dengbei/registry/registrypb"
)

// recoveryLevel is the level of profiles and of refunded restores.
const recoveryLevel = 5

func (t *tx) putProfile(c *registrypb.Profile) Result {
	if len(c.GetSealed()) == 0 {
		return refuse(RejectMalformed, "profile of %.80q", c.GetCode())
	}
	if _, refused := t.enrolled(c.GetCode(), c.GetSerial()); refused.Reject != RejectNone {
		return refused
	}
	k, value := key(keyProfile, c.GetCode(), c.GetSerial()), marshal(c)
	before, _ := t.get(k)
	if bytes.Equal(before, value) {
		return Result{Existing: true}
	}
	t.keepProfile(c.GetCode(), before)
	t.set(k, value)
	return Result{}
}

// Profiles returns the newest profile of each enrolment of a centre, oldest enrolment first.
func (r *Reader) Profiles(code string) ([]*registrypb.Profile, error) {
	return list(r, "profiles of "+code, key(keyProfile, code), func() *registrypb.Profile { return &registrypb.Profile{} }, nil)
}
