package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// caseLine prints a case: each agency with the number of its records, and who names it.
func caseLine(r *nodepb.CaseReply) string {
	var cases []string
	for _, x := range r.GetCases() {
		var agencies []string
		for _, a := range x.GetAgencies() {
			agencies = append(agencies, fmt.Sprintf("%s %d by %d", strings.TrimPrefix(a.GetRegistrant(), "330000/"), len(a.GetParts()), len(a.GetNamedBy())))
		}
		cases = append(cases, strings.Join(agencies, ", "))
	}
	return strings.Join(cases, "; ")
}

func TestJointCase(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	const id = "浙办2026-7"
	for _, unit := range []string{"jianshe", "ziran", "gongan", "stranger"} { // before they are named
		c.HandIn(t, "330000/"+unit, unit, "", "")
	}
	first := c.HandIn(t, "330000/jianshe", "permit", id, "", "330000/ziran", "330000/gongan")
	officer := c.Caller(t, "registrar", identity.Registrar)
	ask := func(ctx context.Context) string {
		t.Helper()
		c.Catalogued(t)
		r, err := c.RecordsServer().Case(ctx, &nodepb.CaseRequest{Id: id})
		if err != nil {
			t.Fatal(err)
		}
		return caseLine(r)
	}
	if got, want := ask(officer), "gongan 0 by 1, jianshe 1 by 0, ziran 0 by 1"; got != want {
		t.Errorf("after the first part: %q; want %q", got, want)
	}
	c.HandIn(t, "330000/ziran", "survey", id, "", "330000/jianshe")
	// Another office numbers its cases alike.
	c.HandIn(t, "330000/stranger", "licence", id, "")
	for _, tt := range []struct {
		account string
		role    identity.Role
		want    string
	}{
		{"registrar", identity.Registrar, "gongan 0 by 1, jianshe 1 by 1, ziran 1 by 1; stranger 1 by 0"},
		{"jianshe", identity.Registrant, "gongan 0 by 1, jianshe 1 by 1, ziran 1 by 1"},
		{"gongan", identity.Registrant, "gongan 0 by 1, jianshe 1 by 0, ziran 0 by 1"}, // which the second part does not name
		{"stranger", identity.Registrant, "stranger 1 by 0"},
		{"nobody", identity.Registrant, ""},
	} {
		if got := ask(c.Caller(t, tt.account, tt.role)); got != tt.want {
			t.Errorf("%s sees %q; want %q", tt.account, got, tt.want)
		}
	}

	t.Run("others learn that there is a case", func(t *testing.T) {
		rec := c.RecordsOf(t, first)[0]
		b, err := proto.Marshal(rec)
		if err != nil || bytes.Contains(b, []byte("2026-7")) || bytes.Contains(b, []byte("gongan")) {
			t.Errorf("the registry shows the case, or who takes part, %v", err)
		}
		plain, err := c.Keys.Unseal(rec.GetSealedCase())
		if err != nil || len(plain)%recordinfo.CasePadding != 0 {
			t.Errorf("%d sealed bytes, %v; want a multiple of %d", len(plain), err, recordinfo.CasePadding)
		}
		stranger := identity.Subject{Network: "test", Code: "330282", Serial: 1, Account: "registrar", Roles: []identity.Role{identity.Registrar}}
		p, err := recordinfo.OpenCase(c.Keys, rec)
		if err != nil || !slices.Contains(p.Agencies, "330000/gongan") || c.Records.Names(stranger, p) {
			t.Errorf("%+v, %v; want it hidden from another centre's officer", p, err)
		}
		if err := c.Records.MaySearch(stranger, id); !errors.Is(err, rpc.ErrDenied) {
			t.Errorf("another centre's officer searches for it: %v", err)
		}
	})

	t.Run("lists", func(t *testing.T) {
		service := c.RecordsServer()
		for _, tt := range []struct {
			ctx  context.Context
			want int
		}{{officer, 3}, {c.Caller(t, "ziran", identity.Registrant), 1}} {
			if r, err := service.List(tt.ctx, &nodepb.ListRecordsRequest{Case: id}); err != nil || len(r.GetRecords()) != tt.want {
				t.Errorf("%d records, %v; want %d", len(r.GetRecords()), err, tt.want)
			}
		}
		if _, err := service.Case(officer, &nodepb.CaseRequest{}); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("no ID: %v; want ErrInvalid", err)
		}
	})

	t.Run("an agency that nobody knows", func(t *testing.T) {
		sub := fixture.Submission("x")
		sub.Case, sub.Agencies = id, []string{"330000/nobody", "330000/unit"}
		_, signature := c.Sign(t, sub)
		_, err := c.Ingest.Admit(c.Caller(t, "unit", identity.Registrant), sub, signature)
		if !errors.Is(err, intake.ErrRule) || !strings.Contains(err.Error(), `"330000/nobody" is no registrant of this network; give the ID`) {
			t.Errorf("admit = %v; want it refused with the way out", err)
		}
	})
}

func TestBatch(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	const name = "2026年第一批"
	one, two := c.HandIn(t, "330000/unit", "one", "", name), c.HandIn(t, "330000/unit", "two", "", name)
	c.HandIn(t, "330000/unit", "three", "", "另一批")
	c.HandIn(t, "330000/other", "four", "", name)
	c.Catalogued(t)
	service, officer := ingest.SubmissionsServer{Service: c.Ingest}, c.Caller(t, "registrar", identity.Registrar)
	r, err := service.List(officer, &nodepb.ListSubmissionsRequest{Batch: name, Registrant: "330000/unit"})
	if err != nil || len(r.GetSubmissions()) != 2 || r.GetSubmissions()[0].GetId() != one.Hex() || r.GetSubmissions()[1].GetBatch() != name {
		t.Errorf("submissions of the batch = %v, %v; want two", r.GetSubmissions(), err)
	}
	records, err := c.RecordsServer().List(officer, &nodepb.ListRecordsRequest{Batch: name, Registrant: "330000/unit"})
	if err != nil || len(records.GetRecords()) != 2 {
		t.Errorf("records of the batch = %v, %v; want two", records.GetRecords(), err)
	}
	// After a disaster the registry alone knows.
	if v, err := service.RegisteredView(two); err != nil || v.GetBatch() != name {
		t.Errorf("registeredView = %v, %v; want the batch", v, err)
	}
}
