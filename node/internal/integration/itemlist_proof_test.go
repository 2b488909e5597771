package integration

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
)

func TestProofsLeaveTheContainersNameOut(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	ctx := c.Caller(t, "custodian", identity.Custodian)
	const name = "某甲某乙处分决定"
	type files = map[string]string
	for what, tt := range map[string]struct {
		form  string
		files files
		want  string // title and path in the first proof
		warns bool
	}{
		"members":             {"zip", files{"1某甲.txt": "一", "2某乙.txt": "二"}, "1某甲 1某甲.txt", false},
		"the record's title":  {"zip", files{"某甲.txt": "一"}, "某甲 某甲.txt", false},
		"another top folder":  {"zip", files{"某甲和某乙/1/a.txt": "一", "某甲和某乙/2/a.txt": "二"}, "a 1/a.txt", false},
		"an inner folder":     {"zip", files{"PDF/" + name + "/a.txt": "一", "说明.txt": "二"}, "a PDF/a.txt", false},
		"a catalogue's cells": {"table+zip", files{name + "/目录.csv": "题名,文件名,备注\n决定,D:\\" + name + "\\a.txt,见" + name + "\n", name + "/a.txt": "一"}, "决定 a.txt", false},
		"a member's own name": {"zip", files{name + ".txt": "一", "附件.txt": "二"}, name + " " + name + ".txt", true},
	} {
		rec := c.Delivered(t, intake.Record{Title: name, Form: tt.form}, files{name + " (1).zip": servicetest.Zipped(t, tt.files)["移交.zip"]})
		c.ListItems(t)
		req := &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 1)}
		reply, err := c.Items().Proof(ctx, req)
		if err != nil || bytes.Contains(reply.GetProof(), []byte("某乙")) != tt.warns || reply.GetNamesContainer() != tt.warns {
			t.Errorf("%s: %v, warns %t: %s", what, err, reply.GetNamesContainer(), reply.GetProof())
		}
		if it := c.ProvedItem(t, ctx, req.GetId()).Item; it.Title+" "+it.Files[0].FullPath() != tt.want {
			t.Errorf("%s: the proof shows %+v; want %s", what, it, tt.want)
		}
		found, err := c.Lists.FindCurrent(ctx, rec, 1)
		if err != nil {
			t.Fatal(err)
		}
		if f := found[0].Item.Files[0]; f.Container != name+" (1).zip" || tt.files[f.Path] != "一" {
			t.Errorf("%s: the list has %+v", what, f)
		}
	}
}

func TestOrderNamesOnlyTheFilesThatAreGone(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := c.Listed("table", servicetest.MixedDelivery())
	ctx, req := c.Caller(t, "custodian", identity.Custodian), &nodepb.ItemOrderRequest{Number: rec.GetNumber()}
	if _, err := c.Items().Order(ctx, req); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Order before a destruction = %v; want ErrState", err)
	}
	c.Destroy(servicetest.ItemID(rec, 2))
	c.Destroy(servicetest.ItemID(rec, 3))
	reply, err := c.Items().Order(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	var order certificate.Order
	// 值班/100%.txt and 通知.txt, but not 附件.txt, which the first item has too.
	if err := json.Unmarshal(bytes.Split(reply.GetOrder(), []byte("\n"))[1], &order); err != nil || len(order.Destructions) != 2 ||
		!slices.Equal(order.Lines, [][2]int{{1, 1}, {6, 6}}) {
		t.Errorf("%v: %s", err, reply.GetOrder())
	}
}
