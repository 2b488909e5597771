package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/ingest"
	"dengbei/node/internal/records"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// handIn registers a record of a unit, made known first, as a part of a case.
func (c *testCentre) handIn(t *testing.T, unit, content, caseID, batch string, agencies ...string) digest.Digest {
	t.Helper()
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c.propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{Id: unit, Authority: "330000", Name: "某单位", PublicKey: public, CredentialSha256: digest.Of([]byte(unit)).Bytes()}, Replace: true,
	}}})
	before := c.unit
	defer func() { c.unit = before }()
	c.unit = key
	sub := fixture.Submission(content)
	sub.Registrant, sub.Batch = unit, batch
	if caseID != "" {
		sub.Case, sub.Agencies = caseID, append(slices.Clone(agencies), unit)
		slices.Sort(sub.Agencies)
	}
	id, signature := c.sign(t, sub)
	if _, err := c.Node.ingest.Admit(c.caller(t, unit[len("330000/"):], identity.Registrant), sub, signature); err != nil {
		t.Fatal(err)
	}
	if got := c.receive(t, sub, content); got != id {
		t.Fatalf("received as %s; want %s", got.Hex(), id.Hex())
	}
	c.accept(t, id)
	c.register(t)
	return id
}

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
		c.handIn(t, "330000/"+unit, unit, "", "")
	}
	first := c.handIn(t, "330000/jianshe", "permit", id, "", "330000/ziran", "330000/gongan")
	officer := c.caller(t, "registrar", identity.Registrar)
	ask := func(ctx context.Context) string {
		t.Helper()
		c.catalogued(t)
		r, err := c.Node.recordsService().Case(ctx, &nodepb.CaseRequest{Id: id})
		if err != nil {
			t.Fatal(err)
		}
		return caseLine(r)
	}
	if got, want := ask(officer), "gongan 0 by 1, jianshe 1 by 0, ziran 0 by 1"; got != want {
		t.Errorf("after the first part: %q; want %q", got, want)
	}
	c.handIn(t, "330000/ziran", "survey", id, "", "330000/jianshe")
	// Another office numbers its cases alike.
	c.handIn(t, "330000/stranger", "licence", id, "")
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
		if got := ask(c.caller(t, tt.account, tt.role)); got != tt.want {
			t.Errorf("%s sees %q; want %q", tt.account, got, tt.want)
		}
	}

	t.Run("others learn that there is a case", func(t *testing.T) {
		rec := c.recordsOf(t, first)[0]
		b, err := proto.Marshal(rec)
		if err != nil || bytes.Contains(b, []byte("2026-7")) || bytes.Contains(b, []byte("gongan")) {
			t.Errorf("the registry shows the case, or who takes part, %v", err)
		}
		plain, err := c.keys.Unseal(rec.GetSealedCase())
		if err != nil || len(plain)%records.CasePadding != 0 {
			t.Errorf("%d sealed bytes, %v; want a multiple of %d", len(plain), err, records.CasePadding)
		}
		stranger := identity.Subject{Network: "test", Code: "330282", Serial: 1, Account: "registrar", Roles: []identity.Role{identity.Registrar}}
		p, err := records.OpenCase(c.keys, rec)
		if err != nil || !slices.Contains(p.Agencies, "330000/gongan") || c.records.Names(stranger, p) {
			t.Errorf("%+v, %v; want it hidden from another centre's officer", p, err)
		}
		if err := c.records.MaySearch(stranger, id); !errors.Is(err, rpc.ErrDenied) {
			t.Errorf("another centre's officer searches for it: %v", err)
		}
	})

	t.Run("lists", func(t *testing.T) {
		service := c.Node.recordsService()
		for _, tt := range []struct {
			ctx  context.Context
			want int
		}{{officer, 3}, {c.caller(t, "ziran", identity.Registrant), 1}} {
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
		_, signature := c.sign(t, sub)
		_, err := c.Node.ingest.Admit(c.caller(t, "unit", identity.Registrant), sub, signature)
		if !errors.Is(err, intake.ErrRule) || !strings.Contains(err.Error(), `"330000/nobody" is no registrant of this network; give the ID`) {
			t.Errorf("admit = %v; want it refused with the way out", err)
		}
	})
}

func TestBatch(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	const name = "2026年第一批"
	one, two := c.handIn(t, "330000/unit", "one", "", name), c.handIn(t, "330000/unit", "two", "", name)
	c.handIn(t, "330000/unit", "three", "", "另一批")
	c.handIn(t, "330000/other", "four", "", name)
	c.catalogued(t)
	service, officer := ingest.SubmissionsServer{Service: c.Node.ingest}, c.caller(t, "registrar", identity.Registrar)
	r, err := service.List(officer, &nodepb.ListSubmissionsRequest{Batch: name, Registrant: "330000/unit"})
	if err != nil || len(r.GetSubmissions()) != 2 || r.GetSubmissions()[0].GetId() != one.Hex() || r.GetSubmissions()[1].GetBatch() != name {
		t.Errorf("submissions of the batch = %v, %v; want two", r.GetSubmissions(), err)
	}
	records, err := c.Node.recordsService().List(officer, &nodepb.ListRecordsRequest{Batch: name, Registrant: "330000/unit"})
	if err != nil || len(records.GetRecords()) != 2 {
		t.Errorf("records of the batch = %v, %v; want two", records.GetRecords(), err)
	}
	// After a disaster the registry alone knows.
	if v, err := service.RegisteredView(two); err != nil || v.GetBatch() != name {
		t.Errorf("registeredView = %v, %v; want the batch", v, err)
	}
}
