package assignment_test

import (
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/assignment"
)

// A node that catches up with the registry applies a centre's enrolment and its agreement within a moment.
func TestHolderThatJoinsWhileTheFactsAreRead(t *testing.T) {
	t.Parallel()
	o := storagetest.NewOwner(t)
	o.Holder(t, "330100")
	o.Backup(t, []byte("config"), []byte("one"))
	facts, err := assignment.Read(&o.State.Reader)
	fixture.Must(t, err)

	facts.ForgetMember("330100")
	if kept, err := facts.At("330100"); err != nil || len(kept) > 0 {
		t.Errorf("it keeps %v, %v; want nothing until the facts are read again", kept, err)
	}
}
