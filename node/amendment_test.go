package node

import (
	"errors"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

func TestAmendedRecordNamesItsSuccessor(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	first := c.Accepted(t, "one")
	c.Register(t)
	old := c.RecordsOf(t, first)[0].GetNumber()

	// Of two amendments that were accepted at once the second comes back to its registrant.
	second, fork := c.Amending(t, old, "two"), c.Amending(t, old, "fork")
	c.Register(t)
	now := c.RecordsOf(t, second)[0].GetNumber()
	if s := c.Phase(t, fork, intake.Returned); s.DecidedBy != "registry" || !strings.Contains(ingest.ReasonText(s.Reasons[0]), now) {
		t.Errorf("the second amendment was returned by %s: %v; want the number of the version in force", s.DecidedBy, s.Reasons)
	}
	third := c.Amending(t, now, "three")
	c.Register(t)
	newest := c.RecordsOf(t, third)[0].GetNumber()

	ctx := c.Caller(t, "unit", identity.Registrant)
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
		if err := c.Restore(t, number); err != nil {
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
		id, signature := c.Sign(t, sub)
		if got, err := c.Node.services.Ingest.Admit(ctx, sub, signature); !errors.Is(err, tt.want) || got != id {
			t.Errorf("%s: admit = %v; want %v", tt.name, err, tt.want)
		}
	}
}
