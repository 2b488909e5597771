package integration

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
)

const useID = "000102030405060708090a0b0c0d0e0f"

func TestCheck(t *testing.T) {
	one, two := registry.Number{Authority: "330102", Year: 2026, Serial: 1}.String(), registry.Number{Authority: "330102", Year: 2026,
		Serial: 2}.String()
	for _, tt := range []struct {
		name string
		unit bool
		give *nodepb.UseRequest
		want string // in the error; empty = none
	}{
		{"a unit's", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{Numbers: []string{one, two}}}, ""},
		{"everything of it", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{All: true}}, ""},
		{"an officer's", false, &nodepb.UseRequest{Id: useID, Purpose: "x", Recipient: "x", Basis: "x", Selection: &nodepb.Selection{Fonds: "J001"}},
			""},
		{"an officer's without a basis", false, &nodepb.UseRequest{Id: useID, Purpose: "x", Recipient: "x", Selection: &nodepb.Selection{Fonds: "J001"}},
			"no basis"},
		{"an officer's for nobody", false, &nodepb.UseRequest{Id: useID, Purpose: "x", Basis: "x", Selection: &nodepb.Selection{Fonds: "J001"}},
			"no recipient"},
		{"a unit's with a basis", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Basis: "x", Selection: &nodepb.Selection{All: true}},
			"signature is the basis"},
		{"without a purpose", true, &nodepb.UseRequest{Id: useID, Purpose: " ", Selection: &nodepb.Selection{All: true}}, "no purpose"},
		{"without an ID", true, &nodepb.UseRequest{Purpose: "x", Selection: &nodepb.Selection{All: true}}, "32 hex digits"},
		{"nothing", true, &nodepb.UseRequest{Id: useID, Purpose: "x"}, "nothing is selected"},
		{"a record and a case", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{Numbers: []string{one}, Case: "1"}},
			"not by both"},
		{"a case and everything", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{All: true, Case: "1"}}, "say which"},
		{"a record twice", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{Numbers: []string{one, one}}}, "twice"},
		{"no number", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{Numbers: []string{"1"}}},
			"not a registration number"},
		{"files of any record", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{All: true, Files: []string{"a"}}},
			"give the registration numbers"},
		{"too many files", true, &nodepb.UseRequest{Id: useID, Purpose: "x", Selection: &nodepb.Selection{Numbers: []string{one}, Files: make([]string,
			use.MaxFiles+1)}}, "33 files"},
		{"a long purpose", true, &nodepb.UseRequest{Id: useID, Purpose: strings.Repeat("x", use.MaxText+1), Selection: &nodepb.Selection{All: true}},
			"at most 2048"},
		{"a purpose on two lines", true, &nodepb.UseRequest{Id: useID, Purpose: "x\ny", Selection: &nodepb.Selection{All: true}}, "nobody sees"},
	} {
		err := use.Check(tt.give, tt.unit)
		if tt.want == "" && err != nil || tt.want != "" && (!errors.Is(err, use.ErrInvalid) || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: Check = %v; want %q", tt.name, err, tt.want)
		}
	}
}

// A signature is good for one request to one centre, and for no more than that said.
func TestStatementHoldsTheWholeRequest(t *testing.T) {
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	request := func() *nodepb.UseRequest {
		return &nodepb.UseRequest{Id: useID, Purpose: "原件受潮\n", Recipient: "某法院", Selection: &nodepb.Selection{Numbers: []string{"1", "2"},
			Files: []string{"a b"}}}
	}
	r := request()
	const want = "dengbei/use/v1\ncentre 330102\nid " + useID + "\nunit 330102/rsj\nrecipient 某法院\npurpose 原件受潮%0A\nnumber 1\nnumber 2\nfile a b\nfonds \ncase \nall false\n"
	if got := string(use.Statement("330102", "330102/rsj", r)); got != want {
		t.Errorf("Statement = %q; want %q", got, want)
	}
	signature := ed25519.Sign(key, use.Statement("330102", "330102/rsj", r))
	for name, change := range map[string]func(*nodepb.UseRequest){
		"": func(*nodepb.UseRequest) {}, "ID": func(r *nodepb.UseRequest) { r.Id = strings.Repeat("0", 32) },
		"recipient": func(r *nodepb.UseRequest) { r.Recipient = "" },
		"purpose":   func(r *nodepb.UseRequest) { r.Purpose = "" }, "records": func(r *nodepb.UseRequest) { r.Selection.Numbers = []string{"1"} },
		"files": func(r *nodepb.UseRequest) { r.Selection.Files = nil }, "fonds": func(r *nodepb.UseRequest) { r.Selection.Fonds = "J001" },
		"case": func(r *nodepb.UseRequest) { r.Selection.Case = "1" }, "everything": func(r *nodepb.UseRequest) { r.Selection.All = true },
	} {
		r := request()
		change(r)
		r.Signature = signature
		if got := use.SignedBy(public, "330102", "330102/rsj", r); got != (name == "") {
			t.Errorf("with another %s the signature holds: %t", name, got)
		}
	}
	r.Signature = signature
	if use.SignedBy(public, "330100", "330102/rsj", r) || use.SignedBy(public, "330102", "330102/x", r) || use.SignedBy(nil, "330102", "330102/rsj", r) {
		t.Error("the signature holds at another centre, for another unit, or without a key")
	}
}

func TestWanted(t *testing.T) {
	sum, sm3 := digest.Of([]byte("a")), digest.OfSM3([]byte("a"))
	for _, tt := range []struct {
		files []string
		want  bool
	}{{nil, true}, {[]string{"收文/a.txt"}, true}, {[]string{"a.txt"}, false}, {[]string{"x", sum.Hex()}, true}, {[]string{sm3.String()}, true},
		{[]string{sm3.Hex()}, false}} {
		if got := use.Wanted(&nodepb.Selection{Files: tt.files}, "收文/a.txt", sum, sm3); got != tt.want {
			t.Errorf("Wanted(%q) = %t; want %t", tt.files, got, tt.want)
		}
	}
	if got := use.Words(&nodepb.Selection{All: true, Unit: "330102/rsj"}); got != "all records, unit 330102/rsj" {
		t.Errorf("Words = %q", got)
	}
}
