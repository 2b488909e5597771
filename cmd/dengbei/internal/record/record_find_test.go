package record

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

func TestFindIsHonest(t *testing.T) {
	found := []*nodepb.FoundRecord{{Record: &nodepb.Record{Record: &registrypb.Record{Number: "330102-2026-000001-8"}}, Certificate: []byte("c"), Manifest: []byte("m")}}
	cancelled := []*nodepb.FoundRecord{{Record: &nodepb.Record{State: "cancelled", Record: found[0].Record.Record}, Certificate: []byte("c"), Manifest: []byte("m")}}
	standing := func(state, kind string) *nodepb.FindRecordsReply {
		return &nodepb.FindRecordsReply{Found: []*nodepb.FoundRecord{{
			Record: &nodepb.Record{State: state, Record: found[0].Record.Record}, Manifest: []byte("m"), Standing: &nodepb.LaterEvent{Kind: kind, Subject: "X-0001"},
		}}}
	}
	for _, tt := range []struct {
		name       string
		give       *nodepb.FindRecordsReply
		falsity    bool // the answer is no
		unknown    bool // there is none
		text       string
		registered bool
	}{
		{"found", &nodepb.FindRecordsReply{Found: found, Searched: []*nodepb.SearchedCentre{{Centre: "330102", Unread: 7}}}, false, false, "330102-2026-000001-8", true},
		{"cancelled", &nodepb.FindRecordsReply{Found: cancelled}, true, false, "cancelled", false},
		{"cancelled, and in more records", &nodepb.FindRecordsReply{Found: cancelled, More: true}, false, true, "cancelled", false},
		{"destroyed with its item", standing("certified", "destroyed"), true, false, "destroyed with item X-0001", false},
		{"replaced by a scan", standing("certified", "rescanned"), true, false, "new scan of item X-0001", false},
		{"left out of an amendment", standing("superseded", "in_force"), false, false, "X-0001 stays", true},
		{"not there", &nodepb.FindRecordsReply{Searched: []*nodepb.SearchedCentre{{Centre: "330102"}, {Centre: "330105"}}}, true, false, "in the records of 330102, 330105", false},
		{"a list was not read", &nodepb.FindRecordsReply{Searched: []*nodepb.SearchedCentre{{Centre: "330102", Unread: 7}}}, false, true, "7 records of centre 330102", false},
		{"a centre is away", &nodepb.FindRecordsReply{Searched: []*nodepb.SearchedCentre{{Centre: "330102"}, {Centre: "330105", Failure: "no answer"}}}, false, true, "centre 330105: no answer", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := findView{File: "scan.pdf", Digest: strings.Repeat("0", 64)}
			v.take(tt.give)
			err := verdict([]findView{v})
			if v.Registered != tt.registered || errors.Is(err, term.ErrFalse) != tt.falsity || (err != nil) != (tt.falsity || tt.unknown) {
				t.Errorf("registered %t, verdict %v; want registered %t, false %t, unknown %t", v.Registered, err, tt.registered, tt.falsity, tt.unknown)
			}
			var b bytes.Buffer
			if v.text(&b); !strings.Contains(b.String(), tt.text) {
				t.Errorf("text %q; want %q in it", b.String(), tt.text)
			}
			dir := t.TempDir()
			if err := v.writeProof(dir); err != nil {
				t.Fatal(err)
			}
			if b, err := os.ReadFile(filepath.Join(dir, "330102-2026-000001-8", "manifest-sha256.txt")); tt.registered && (err != nil || string(b) != "m") {
				t.Errorf("proof: %q, %v; want the list of files", b, err)
			}
		})
	}
}
