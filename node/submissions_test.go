package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

func TestListSubmissions(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	service, officer := ingest.SubmissionsServer{Service: c.Node.services.Ingest}, c.Caller(t, "registrar", identity.Registrar)
	list := func(q *nodepb.ListSubmissionsRequest) *nodepb.ListSubmissionsReply {
		t.Helper()
		r, err := service.List(officer, q)
		if err != nil {
			t.Fatal(err)
		}
		if size := proto.Size(r); size > rpc.MaxMessageBytes {
			t.Errorf("%d submissions have %d bytes; one message holds %d", len(r.GetSubmissions()), size, rpc.MaxMessageBytes)
		}
		return r
	}
	pages := func(limit uint32, between func()) (ids []string) {
		t.Helper()
		for q := (&nodepb.ListSubmissionsRequest{Limit: limit}); ; between() {
			r := list(q)
			for _, s := range r.GetSubmissions() {
				ids = append(ids, s.GetId())
			}
			if q.After = r.GetNextAfter(); q.After == "" {
				return ids
			}
		}
	}

	var all []string
	for i := range 5 { // with more to say than fits in one message
		id := c.Received(t, fmt.Sprint(i))
		all = append(all, id.Hex())
		if err := c.services.Pipeline.TurnBack(id, "officer", intake.Reason{Text: strings.Repeat("x", 1<<20)}); err != nil {
			t.Fatal(err)
		}
	}
	if got := pages(0, func() {}); !slices.Equal(got, all) {
		t.Errorf("pages list %q; want each once, oldest first: %q", got, all)
	}
	late := 5
	got := pages(2, func() {
		if late == 5 {
			all = append(all, c.Accepted(t, fmt.Sprint(late)).Hex())
			late++
		}
	})
	if !slices.Equal(got, all) {
		t.Errorf("pages list %q while another arrives; want %q", got, all)
	}
	c.Register(t)
	backups, err := c.Node.backupsService().List(officer, &nodepb.ListBackupsRequest{})
	if err != nil || len(backups.GetRepositories()) != 1 || backups.GetRepositories()[0].GetSnapshots() != 1 {
		t.Errorf("backups are %v, %v; want a repository that counts one snapshot", backups, err)
	}

	for _, tt := range []struct {
		give *nodepb.ListSubmissionsRequest
		want []string
	}{
		{&nodepb.ListSubmissionsRequest{State: "registered"}, all[5:]},
		{&nodepb.ListSubmissionsRequest{State: "accepted"}, nil},
		{&nodepb.ListSubmissionsRequest{IdPrefix: all[3][:12]}, all[3:4]},
		{&nodepb.ListSubmissionsRequest{Registrant: "330000/other"}, nil},
	} {
		var got []string
		for _, s := range list(tt.give).GetSubmissions() {
			got = append(got, s.GetId())
			if len(s.GetPaths()) > 0 {
				t.Errorf("a list has the paths %q", s.GetPaths())
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("List(%v) = %q; want %q", tt.give, got, tt.want)
		}
	}
	for _, q := range []*nodepb.ListSubmissionsRequest{{Limit: call.MaxPageSize + 1}, {State: "certified"}, {After: all[0]}, {After: "2026-12-17T08:00:00Z/ab"}} {
		if _, err := service.List(officer, q); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("List(%v): %v; want ErrInvalid", q, err)
		}
	}
}
