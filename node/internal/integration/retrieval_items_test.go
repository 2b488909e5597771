package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// itemStream is both ends of a call of Items.Get.
type itemStream struct {
	nodepb.Items_GetServer
	ctx     context.Context
	replies []*nodepb.GetItemsReply
}

func (s *itemStream) Context() context.Context { return s.ctx }

func (s *itemStream) Send(m *nodepb.GetItemsReply) error {
	s.replies = append(s.replies, m)
	return nil
}

type itemReplies struct {
	nodepb.Items_GetClient
	left []*nodepb.GetItemsReply
}

func (r *itemReplies) Recv() (m *nodepb.GetItemsReply, err error) {
	if len(r.left) == 0 {
		return nil, io.EOF
	}
	m, r.left = r.left[0], r.left[1:]
	return m, nil
}

// savedItems keeps "name=content" of each file.
type savedItems []string

func (*savedItems) Start(*nodepb.ItemsStart) error { return nil }
func (*savedItems) Item(*nodepb.ItemStart) error   { return nil }

func (s *savedItems) File(name string, _ *nodepb.ItemFile, content io.Reader) error {
	text, err := io.ReadAll(content)
	*s = append(*s, name+"="+string(text))
	return err
}

func (c *testCentre) getItems(ctx context.Context, use string, ids ...string) (string, error) {
	stream, saved := &itemStream{ctx: ctx}, &savedItems{}
	if err := c.Items().Get(&nodepb.GetItemsRequest{Use: use, Ids: ids}, stream); err != nil {
		return fmt.Sprint(len(stream.replies), " messages"), err
	}
	err := recipient.ReceiveItems(&itemReplies{left: stream.replies}, saved)
	return strings.Join(*saved, " "), err
}

func TestARequestForItemsGivesOutThoseItemsAlone(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	unit, uses := c.Caller(t, "unit", identity.Registrant), retrieval.UsesServer{Service: c.Retrieval}
	for form, files := range map[string]map[string]string{"table": servicetest.CataloguedDelivery(), "table+zip": servicetest.Zipped(t, servicetest.CataloguedDelivery())} {
		rec := c.Delivered(t, intake.Record{Title: form, Form: form}, files)
		c.ListItems(t)
		first, second, secret := servicetest.ItemID(rec, 1), servicetest.ItemID(rec, 2), servicetest.ItemID(rec, 3)
		if _, err := uses.Request(unit, c.Asks("330000/unit", &nodepb.Selection{Items: []string{servicetest.ItemID(rec, 9)}})); !errors.Is(err, rpc.ErrNotFound) {
			t.Errorf("%s: a request for an item that is not there: %v", form, err)
		}
		use := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Items: []string{second, secret}}))
		for id, want := range map[string]string{first: "", second: use} {
			if x, err := c.Items().Show(unit, &nodepb.ShowItemRequest{Id: id}); err != nil || x.GetUse() != want || x.GetUnitName() != "某单位" {
				t.Errorf("%s: Show(%s) = %v, %v; want request %q", form, id, x, err, want)
			}
		}
		if u, err := uses.Show(unit, &nodepb.ShowUseRequest{Id: use}); err != nil || len(u.GetItems()) != 2 || u.GetItems()[0].GetTitle() != "土地登记申请" {
			t.Errorf("%s: the request shows %v, %v; want the titles of its items", form, u.GetItems(), err)
		}
		custodian := c.Caller(t, "custodian", identity.Custodian)
		for name, try := range map[string]func() (string, error){
			"an item that it does not name":   func() (string, error) { return c.getItems(unit, use, first) },
			"a trade secret, for a custodian": func() (string, error) { return c.getItems(custodian, use, secret) },
			"a registrar, who did not ask":    func() (string, error) { return c.getItems(c.Caller(t, "registrar", identity.Registrar), use, second) },
			"the unit, without any request":   func() (string, error) { return c.getItems(unit, "", second) },
		} {
			if got, err := try(); !errors.Is(err, rpc.ErrDenied) || got != "0 messages" {
				t.Errorf("%s: %s: %s, %v; want ErrDenied", form, name, got, err)
			}
		}
		if err := uses.Restore(&nodepb.RestoreRequest{Use: use}, &servicetest.Received{Ctx: unit}); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("%s: the whole record under a request for items: %v", form, err)
		}
		if got, err := c.getItems(unit, use, second); err != nil || got != "001.txt=宗地图 002.txt=权属证明" {
			t.Errorf("%s: one item: %s, %v", form, got, err)
		}
		if got, err := c.getItems(unit, use); err != nil || got != "001.txt=宗地图 002.txt=权属证明 Z109-WS·2024·D10-0003.txt=单价" {
			t.Errorf("%s: all items of the request: %s, %v", form, got, err)
		}
		if got, err := c.getItems(unit, use, second); err == nil {
			t.Errorf("%s: a third download under an approval of two items: %s", form, got)
		}
		whole := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
		if got, err := c.getItems(unit, whole, first); err != nil || got != "Z109-WS·2024·Y-0001.txt=批准退休" {
			t.Errorf("%s: an item under a request for its record: %s, %v", form, got, err)
		}
		whole = c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
		restored := &servicetest.Received{Ctx: custodian}
		if err := uses.Restore(&nodepb.RestoreRequest{Use: whole}, restored); len(restored.Missing) != 1 ||
			!strings.Contains(restored.Missing[0].String(), secret) ||
			slices.ContainsFunc(restored.Content, func(b bytes.Buffer) bool { return b.String() == "单价" }) {
			t.Errorf("%s: the whole record for a custodian lacks %v, %v; want it to lack the trade secret", form, restored.Missing, err)
		}
		if v := c.ProvedItem(t, unit, first); v.Item.Title != "退休审批表" || v.Item.Files[0].SHA256 != digest.Of([]byte("批准退休")).Hex() {
			t.Errorf("%s: the proof shows %+v", form, v.Item)
		}
	}
}

func TestOthersLearnNothingOfItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "2024年文书档案", Form: "table"}, servicetest.CataloguedDelivery())
	c.ListItems(t)
	officer := func(code string, limits identity.Limits) context.Context {
		subject := identity.Subject{Network: "test", Code: code, Serial: 1, Account: "custodian", Roles: []identity.Role{identity.Custodian}}
		return rpc.WithCaller(t.Context(), identity.Peer{Subject: subject, Verified: true, Limits: limits})
	}
	for name, ctx := range map[string]context.Context{
		"another unit":               c.Caller(t, "other", identity.Registrant),
		"the node's own credential":  c.Caller(t, "node", identity.Centre),
		"a lower centre":             officer("330200", identity.Limits{}),
		"an officer for other units": officer("330000", identity.Limits{Units: []string{"330000/other"}}),
	} {
		var answers []string
		for _, ordinal := range []int{1, 9} { // one is there, and one is not
			id := servicetest.ItemID(rec, ordinal)
			_, shown := c.Items().Show(ctx, &nodepb.ShowItemRequest{Id: id})
			_, proved := c.Items().Proof(ctx, &nodepb.ShowItemRequest{Id: id})
			_, got := c.getItems(ctx, "", id)
			if shown == nil || proved == nil || got == nil {
				t.Errorf("%s, item %d: Show %v, Proof %v, Get %v", name, ordinal, shown, proved, got)
			}
			answers = append(answers, fmt.Sprint(shown, proved, got))
		}
		if answers[0] != answers[1] {
			t.Errorf("%s can tell how many items there are:\n%s\n%s", name, answers[0], answers[1])
		}
	}
	cleared := officer("330000", identity.Limits{PublicOnly: true})
	for ordinal, want := range map[int]error{1: nil, 3: rpc.ErrDenied} {
		if _, err := c.Items().Proof(cleared, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, ordinal)}); !errors.Is(err, want) {
			t.Errorf("clearance for public records, item %d: %v; want %v", ordinal, err, want)
		}
	}
}
