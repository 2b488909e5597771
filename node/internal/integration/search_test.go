package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

func TestItemSearch(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	contents := []string{"公开的预算", "限制的预算", "秘方的预算"}
	sub := fixture.Submission(contents...)
	sub.Records[1].Secrecy = intake.SecrecyRestricted
	sub.Records[2].Metadata = []intake.Element{{Name: "密级", Value: "商业秘密"}}
	id := c.Receive(t, sub, contents...)
	c.Accept(t, id)
	c.Register(t)
	c.ListItems(t)
	c.Indexed(t, c.Search)
	numbers, server := c.State(t, id).Numbers, search.Server{Service: c.Search}

	as := func(code, account string, role identity.Role, limits identity.Limits) context.Context {
		subject := identity.Subject{Network: "test", Code: code, Serial: 1, Account: account, Roles: []identity.Role{role}}
		return rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true, Limits: limits})
	}
	list := func(ctx context.Context, req *nodepb.ListItemsRequest) *nodepb.ListItemsReply {
		t.Helper()
		r, err := server.List(ctx, req)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	unit, other := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "other", identity.Registrant)

	for name, tt := range map[string]struct {
		ctx         context.Context
		items, text uint32
	}{
		"the unit":                  {unit, 3, 3},
		"another unit":              {other, 0, 0},
		"a custodian":               {c.Caller(t, "custodian", identity.Custodian), 3, 2},
		"a supervisor":              {c.Caller(t, "supervisor", identity.Supervisor), 3, 0},
		"limited to public records": {as("330000", "a", identity.Registrar, identity.Limits{PublicOnly: true}), 1, 1},
		"limited to the unit":       {as("330000", "a", identity.Registrar, identity.Limits{Units: []string{"330000/unit"}}), 3, 2},
		"limited to another unit":   {as("330000", "a", identity.Registrar, identity.Limits{Units: []string{"330000/other"}}), 0, 0},
	} {
		byName, byText := list(tt.ctx, &nodepb.ListItemsRequest{Text: "正文"}), list(tt.ctx, &nodepb.ListItemsRequest{Text: "预算"})
		groups, err := server.Browse(tt.ctx, &nodepb.BrowseItemsRequest{})
		browsed := uint32(0)
		for _, g := range groups.GetGroups() {
			browsed += uint32(g.GetItems())
		}
		if err != nil || byName.GetCount() != tt.items || browsed != tt.items || byText.GetCount() != tt.text || len(byText.GetHits()) != int(tt.text) {
			t.Errorf("%s: %d by name, %d browsed, %d by text, %v; want %d, and %d by text", name, byName.GetCount(), browsed, byText.GetCount(), err, tt.items, tt.text)
		}
		sorted := list(tt.ctx, &nodepb.ListItemsRequest{Tree: true, Fonds: new(""), Year: new(uint32(0)), Retention: "-", Order: "title"})
		byRecord, err := server.Browse(tt.ctx, &nodepb.BrowseItemsRequest{Records: numbers})
		must(t, err)
		if len(sorted.GetHits()) != int(tt.items) || !sorted.GetSorted() || len(byRecord.GetGroups()) != int(tt.items) {
			t.Errorf("%s: sorted %v, by record %v; want %d items", name, sorted, byRecord, tt.items)
		}
		level := sorted.GetTree()
		for _, depth := range []string{"fonds", "year", "term"} {
			if len(level) != int(min(tt.items, 1)) || len(level) > 0 && level[0].GetItems() != uint64(tt.items) {
				t.Errorf("%s: the tree has %v by %s; want %d items", name, level, depth, tt.items)
			} else if len(level) > 0 {
				level = level[0].GetGroups()
			}
		}
	}

	t.Run("another unit learns nothing", func(t *testing.T) {
		c.Accepted(t, "not indexed yet")
		c.Register(t)
		nothing := &nodepb.ListItemsReply{Coverage: &nodepb.ItemCoverage{FullText: true}}
		for _, req := range []*nodepb.ListItemsRequest{
			{}, {Tree: true}, {Text: "预算"}, {Unit: "unit"}, {Record: numbers[0]}, {Limits: &nodepb.Limits{Units: []string{"330000/unit"}}},
		} {
			if got := list(other, req); !proto.Equal(got, nothing) {
				t.Errorf("List(%v) = %v; want %v", req, got, nothing)
			}
		}
		c.ListItems(t)
		c.Indexed(t, c.Search)
	})

	t.Run("refusals", func(t *testing.T) {
		for name, tt := range map[string]struct {
			ctx  context.Context
			req  *nodepb.ListItemsRequest
			want error
		}{
			"an officer of a lower centre":     {as("330100", "a", identity.Registrar, identity.Limits{}), &nodepb.ListItemsRequest{}, rpc.ErrDenied},
			"the same, for his neighbour":      {as("330100", "a", identity.Registrar, identity.Limits{}), &nodepb.ListItemsRequest{Centre: "330200"}, rpc.ErrDenied},
			"the node of a lower centre":       {as("330100", "", identity.Centre, identity.Limits{}), &nodepb.ListItemsRequest{}, rpc.ErrDenied},
			"this node's own credential":       {as("330000", "", identity.Centre, identity.Limits{}), &nodepb.ListItemsRequest{}, rpc.ErrDenied},
			"a unit of that name elsewhere":    {as("330100", "unit", identity.Registrant, identity.Limits{}), &nodepb.ListItemsRequest{}, rpc.ErrElsewhere},
			"a unit, for a lower centre":       {unit, &nodepb.ListItemsRequest{Centre: "330100"}, rpc.ErrDenied},
			"a date that does not exist":       {unit, &nodepb.ListItemsRequest{DateFrom: "2023-02-30"}, rpc.ErrInvalid},
			"a retention term that is no term": {unit, &nodepb.ListItemsRequest{Retention: "long"}, rpc.ErrInvalid},
			"too large a page":                 {unit, &nodepb.ListItemsRequest{Limit: 1001}, rpc.ErrInvalid},
		} {
			if _, err := server.List(tt.ctx, tt.req); !errors.Is(err, tt.want) {
				t.Errorf("%s: %v; want %v", name, err, tt.want)
			}
		}
	})

	t.Run("the same after the index is deleted", func(t *testing.T) {
		req := &nodepb.ListItemsRequest{Text: "预算", Limit: 2}
		before := list(unit, req)
		if err := os.RemoveAll(c.Config.Path("items")); err != nil {
			t.Fatal(err)
		}
		c.Indexed(t, c.Search)
		if after := list(unit, req); !proto.Equal(before, after) || after.GetNext() == "" {
			t.Errorf("after: %v; before: %v", after, before)
		}
	})

	t.Run("a failed extraction holds up nothing", func(t *testing.T) {
		c.Accepted(t, "damaged", "slow", "sound")
		c.Register(t)
		c.ListItems(t)
		cfg := c.SearchConfig(&c.Services.Parts)
		cfg.Text = func(_ context.Context, _ string, content io.ReaderAt, size int64, _ []render.Scan, _ render.Part) (render.Extract, error) {
			b, err := io.ReadAll(io.NewSectionReader(content, 0, size))
			return render.Extract{Text: string(b), Partial: true}, errors.Join(err, map[string]error{"damaged": render.ErrDamaged, "slow": render.ErrLimit}[string(b)])
		}
		failing := search.New(cfg)
		c.Indexed(t, failing)
		check := func(pending, without uint64) {
			t.Helper()
			r := list(unit, &nodepb.ListItemsRequest{})
			if got := r.GetCoverage(); r.GetCount() != 7 || got.GetPendingText() != pending || got.GetWithoutText() != without || got.GetPartialText() != 1 {
				t.Fatalf("%d items, %v; want 7, %d pending and %d without all their text, 1 of them with a part", r.GetCount(), got, pending, without)
			}
		}
		check(1, 2)
		for range 2 { // as if the time to try again had come
			pending, err := c.ItemIndex.Pending(t.Context(), time.Now().Add(time.Hour), 10)
			if err != nil || len(pending) != 1 {
				t.Fatalf("pending: %v, %v; want the slow one", pending, err)
			}
			pending[0].RetryAt = time.Now()
			if err := c.ItemIndex.PutText(t.Context(), pending); err != nil {
				t.Fatal(err)
			}
			c.Indexed(t, failing)
		}
		check(0, 3)
		if hits := list(unit, &nodepb.ListItemsRequest{Text: "sound"}).GetHits(); len(hits) != 1 || !strings.Contains(hits[0].GetHighlights()[0].GetText(), "sound") {
			t.Errorf("the sound file is found as %v", hits)
		}
	})
}

func TestItemIsShownAsLostBeforeTheRegistryKnows(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	rec := c.RegisteredRecords(t, "预算")[0]
	c.ListItems(t)
	c.Indexed(t, c.Search)

	for _, lost := range []bool{true, false} {
		c.Losses.Mark(rec, lost)
		found, err := search.Server{Service: c.Search}.List(c.Caller(t, "unit", identity.Registrant), &nodepb.ListItemsRequest{})
		must(t, err)
		wantEqual(t, "lost in a search", found.GetHits()[0].GetItem().GetLost(), lost)
		wantEqual(t, "lost on its page", c.ShownItem(t, servicetest.ItemID(rec, 1)).GetLost(), lost)
	}
}

func TestItemsAreFoundByCatalogueAndText(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, map[string]string{
		"目录.csv": "档号,题名,文件名,日期,保管期限\n" +
			"J012-WS·2023-Y-0001,关于欧阳明任职的通知,1.txt,2023-03-15,永久\nJ012-WS·2023-D30-0002,防汛简报,2.txt,2023-07-01,30年\n",
		"1.txt": "任命为预算科科长。", "2.txt": "钱塘江水位超警戒。",
	})
	c.ListItems(t)
	s, unit := search.Server{Service: c.Search}, c.Caller(t, "unit", identity.Registrant)
	first := map[*nodepb.ListItemsRequest]*nodepb.ListItemsReply{}
	searches := map[*nodepb.ListItemsRequest][]int{ // the ordinals of the items found
		{Text: "阳明"}: {1}, {Text: "钱塘江"}: {2}, {Text: "ｗｓ·２０２３"}: {1, 2}, {Text: "没有"}: nil,
		{Retention: "永久"}: {1}, {Retention: "长期"}: nil, {Order: "date", Descending: true}: {2, 1}, {DateFrom: "2023-04"}: {2},
	}
	for range 2 { // the second time after the index was deleted
		c.Indexed(t, c.Search)
		for req, ordinals := range searches {
			r, err := s.List(unit, req)
			must(t, err)
			same := func(hit *nodepb.ItemHit, ordinal int) bool {
				return hit.GetItem().GetId() == servicetest.ItemID(rec, ordinal)
			}
			if !slices.EqualFunc(r.GetHits(), ordinals, same) || int(r.GetCount()) != len(ordinals) ||
				first[req] != nil && !proto.Equal(r, first[req]) {
				t.Errorf("List(%v) = %v; want the items %v, as at first", req, r, ordinals)
			}
			first[req] = r
		}
		must(t, os.RemoveAll(c.Config.Path("items")))
	}

	// An unrelated centre is refused in the same words, whatever exists.
	for _, centre := range []string{"", "330102"} {
		refusals := map[string]bool{}
		for _, req := range []*nodepb.ListItemsRequest{{Text: "阳明"}, {Text: "没有"}, {Record: rec.GetNumber()}} {
			req.Centre = centre
			_, err := s.List(officerOf(t, "330200"), req)
			wantSaid(t, err, "has no right to search")
			refusals[fmt.Sprint(err)] = true
		}
		if len(refusals) > 1 {
			t.Errorf("the refusals differ: %v", refusals)
		}
	}
}
