package node

import (
	"errors"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/ingest"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// amending hands in one record that takes the place of a registered one, and accepts it.
func (c *testCentre) amending(t *testing.T, number, content string) digest.Digest {
	t.Helper()
	sub := fixture.Submission(content)
	sub.Records[0].Amends = number
	id := c.receive(t, sub, content)
	c.accept(t, id)
	return id
}

func TestAmendedRecordNamesItsSuccessor(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	first := c.accepted(t, "one")
	c.register(t)
	old := c.recordsOf(t, first)[0].GetNumber()

	// Of two amendments that were accepted at once the second comes back to its registrant.
	second, fork := c.amending(t, old, "two"), c.amending(t, old, "fork")
	c.register(t)
	now := c.recordsOf(t, second)[0].GetNumber()
	if s := c.phase(t, fork, intake.Returned); s.DecidedBy != "registry" || !strings.Contains(ingest.ReasonText(s.Reasons[0]), now) {
		t.Errorf("the second amendment was returned by %s: %v; want the number of the version in force", s.DecidedBy, s.Reasons)
	}
	third := c.amending(t, now, "three")
	c.register(t)
	newest := c.recordsOf(t, third)[0].GetNumber()

	ctx := c.caller(t, "unit", identity.Registrant)
	for _, number := range []string{old, now, newest} {
		v, err := c.Node.recordsService().Show(ctx, &nodepb.ShowRecordRequest{Number: number})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, x := range v.GetVersions() {
			got = append(got, x.GetNumber()+" "+x.GetState())
		}
		if want := []string{old + " superseded", now + " superseded", newest + " registered"}; strings.Join(got, ", ") != strings.Join(want, ", ") {
			t.Errorf("versions of %s = %v; want %v", number, got, want)
		}
		if err := c.restore(t, number); err != nil {
			t.Errorf("restore %s: %v; want every version readable", number, err)
		}
	}

	// What cannot be amended is refused before a byte is taken; what was registered comes again.
	for _, tt := range []struct {
		name, number, content string
		want                  error
	}{
		{"a superseded record", old, "four", registry.ErrSuperseded},
		{"a number that nobody has", registry.Number{Authority: "330000", Year: 2020, Serial: 1}.String(), "four", registry.ErrUnknownRecord},
		{"no number", "1", "four", registry.ErrNumber},
		{"the registered amendment", old, "two", nil},
	} {
		sub := fixture.Submission(tt.content)
		sub.Records[0].Amends = tt.number
		id, signature := c.sign(t, sub)
		if got, err := c.Node.ingest.Admit(ctx, sub, signature); !errors.Is(err, tt.want) || got != id {
			t.Errorf("%s: admit = %v; want %v", tt.name, err, tt.want)
		}
	}
}
