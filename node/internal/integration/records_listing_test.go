package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

func TestListRecords(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	service := c.RecordsServer()
	officer, unit := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "other", identity.Registrant)
	list := func(ctx context.Context, q *nodepb.ListRecordsRequest) (seqs string, next uint64) {
		t.Helper()
		r, err := service.List(ctx, q)
		if err != nil {
			t.Fatal(err)
		}
		var out []string
		for _, x := range r.GetRecords() {
			out = append(out, fmt.Sprint(x.GetRecord().GetSeq()))
		}
		return strings.Join(out, " "), r.GetNextBeforeSeq()
	}
	want := func(q *nodepb.ListRecordsRequest, want string) {
		t.Helper()
		if got, _ := list(officer, q); got != want {
			t.Errorf("List(%v) = %s; want %s", q, got, want)
		}
	}

	c.Accepted(t, "0", "1", "2")
	c.Register(t)
	if err := c.Checkpoint.NewPublisher().Publish(t.Context()); err != nil { // which puts the policy at position 3
		t.Fatal(err)
	}
	c.Accepted(t, "4", "5")
	c.Register(t)
	c.Catalogued(t)
	first, next := list(officer, &nodepb.ListRecordsRequest{Limit: 2})
	c.Accepted(t, "6")
	c.Register(t)
	c.Catalogued(t)
	second, next := list(officer, &nodepb.ListRecordsRequest{Limit: 2, BeforeSeq: next})
	third, end := list(officer, &nodepb.ListRecordsRequest{Limit: 2, BeforeSeq: next})
	if got := strings.Join([]string{first, second, third}, ", "); got != "5 4, 2 1, 0" || end != 0 {
		t.Errorf("pages while records arrive: %s, then before %d; want 5 4, 2 1, 0 and the end", got, end)
	}
	if _, end := list(officer, &nodepb.ListRecordsRequest{Limit: 6}); end != 0 {
		t.Errorf("after the first record comes a page before %d; want none", end)
	}

	if rows, _, err := c.Catalogue.List(t.Context(), catalogue.Filter{}); err != nil {
		t.Error(err)
	} else if page, err := c.Records.RecordPage(officer, rows, 1500); err != nil || len(page) == 0 || len(page) == len(rows) {
		t.Errorf("a page of 1,500 bytes has %d of %d records, %v; want some", len(page), len(rows), err)
	}

	want(&nodepb.ListRecordsRequest{State: "certified"}, "2 1 0")
	want(&nodepb.ListRecordsRequest{State: "registered"}, "6 5 4")
	want(&nodepb.ListRecordsRequest{Area: "330000"}, "6 5 4 2 1 0")
	want(&nodepb.ListRecordsRequest{Area: "330100"}, "")
	want(&nodepb.ListRecordsRequest{Class: "standard", Text: "record", Limit: 1}, "6")
	if got, _ := list(unit, &nodepb.ListRecordsRequest{Registrant: "330000/unit"}); got != "" {
		t.Errorf("another registrant lists %s; want nothing", got)
	}
	for _, tt := range []struct {
		give *nodepb.ListRecordsRequest
		want error
	}{
		{&nodepb.ListRecordsRequest{Limit: call.MaxPageSize + 1}, rpc.ErrInvalid},
		{&nodepb.ListRecordsRequest{State: "lost"}, rpc.ErrInvalid},
		{&nodepb.ListRecordsRequest{Area: "330000", Authority: "330000"}, rpc.ErrInvalid},
		{&nodepb.ListRecordsRequest{Area: "999999"}, registry.ErrUnknownCode},
	} {
		if _, err := service.List(officer, tt.give); !errors.Is(err, tt.want) {
			t.Errorf("List(%v): %v; want %v", tt.give, err, tt.want)
		}
	}
}

func TestTitleWithoutKeysIsTheOpenOne(t *testing.T) {
	if title, files, size := recordinfo.TitleOf(nil, &registrypb.Record{Content: &registrypb.NewRecord{Title: "open", Sealed: []byte("sealed")}}); title != "open" || files != 0 || size != 0 {
		t.Errorf("titleOf without keys = %q, %d, %d; want the open title alone", title, files, size)
	}
}
