package integration

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// itemsOf returns a line for each item of a record.
func (c *testCentre) itemsOf(t *testing.T, rec *registrypb.Record) (lines []string) {
	t.Helper()
	err := c.Lists.Each(t.Context(), rec, func(_ item.ID, it *item.Item) error {
		line := fmt.Sprintf("%s|%s|%s|%s", it.Title, it.Code, it.Date, it.Retention)
		for _, f := range it.Files {
			line += "|" + f.FullPath()
		}
		if it.Accompanying {
			line = "beside: " + line
		}
		lines = append(lines, line)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func TestItemsAreWhatTheDeliveryDescribes(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	described := func(in string) []string {
		return []string{
			"退休审批表|Z109-WS·2024·Y-0001|2024-03-05|permanent|" + in + "Z109-WS·2024·Y-0001.txt",
			"土地登记申请|Z109-WS·2024·D30-0002|2024-04-01|30|" + in + "Z109-WS·2024·D30-0002/001.txt|" + in + "Z109-WS·2024·D30-0002/002.txt",
			"采购报价|Z109-WS·2024·D10-0003|2024-05-06|10|" + in + "Z109-WS·2024·D10-0003.txt",
		}
	}
	plain := map[string]string{"通知.txt": "一", "附件/名单.txt": "二"}
	tests := []struct {
		name, form string
		files      map[string]string
		want       []string
	}{
		{"a catalogue with its files", "table", servicetest.CataloguedDelivery(), described("")},
		{"the same in a ZIP file", "table+zip", servicetest.Zipped(t, servicetest.CataloguedDelivery()), append(described("移交.zip/"), "beside: 目录|||30|移交.zip/目录.csv")},
		{"a catalogue alone", "catalogue", map[string]string{"目录.csv": servicetest.CataloguedDelivery()["目录.csv"]}, []string{
			"退休审批表|Z109-WS·2024·Y-0001|2024-03-05|permanent", "土地登记申请|Z109-WS·2024·D30-0002|2024-04-01|30", "采购报价|Z109-WS·2024·D10-0003|2024-05-06|10",
		}},
		{"a plain folder", "", plain, []string{"通知|||30|通知.txt", "名单|||30|附件/名单.txt"}},
		{"a plain folder in a ZIP file", "zip", servicetest.Zipped(t, plain), []string{"通知|||30|移交.zip/通知.txt", "名单|||30|移交.zip/附件/名单.txt"}},
		{"system files in a folder", "", map[string]string{"通知.txt": "一", "Thumbs.db": "图", "附件/~$名单.docx": "锁"}, []string{"通知|||30|通知.txt"}},
		{"nothing but a system file", "", map[string]string{"desktop.ini": "图"}, []string{"nothing but a system file|||30|desktop.ini"}},
		{"one file", "", map[string]string{"a.txt": "三"}, []string{"one file|||30|a.txt"}},
	}
	var all []*registrypb.Record
	for _, tt := range tests {
		all = append(all, c.Delivered(t, intake.Record{Title: tt.name, Form: tt.form, Metadata: []intake.Element{{Name: "保管期限", Value: "30年"}}}, tt.files))
	}
	manifests := c.Manifests(t)
	c.ListItems(t)
	if now := c.Manifests(t); now != manifests {
		t.Errorf("%d backups more: the list of a new record is in the record's own snapshot", now-manifests)
	}
	for i, tt := range tests {
		if got := c.itemsOf(t, all[i]); !slices.Equal(got, tt.want) {
			t.Errorf("%s:\n got %q\nwant %q", tt.name, got, tt.want)
		}
	}
}

func TestALostItemListIsMadeAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.WithoutLists(t, intake.Record{Title: "2024年文书档案", Form: "table"}, servicetest.CataloguedDelivery())
	c.ListItems(t)
	c.Transferred(t, rec.GetNumber())
	before := c.itemsOf(t, rec)
	root, err := c.Ledger.State().ItemRootOf(rec.GetSeq())
	if err != nil {
		t.Fatal(err)
	}
	own := c.Sound(t)
	snapshot, err := digest.Parse(root.GetSnapshot())
	if err == nil {
		err = own.Files.Remove(t.Context(), chunkstore.Name{Kind: chunkstore.Snapshot, ID: snapshot})
	}
	if err := errors.Join(err, c.Repos.Close(own.ID, "a snapshot is lost")); err != nil { // as a recovery does that cannot find it
		t.Fatal(err)
	}
	c.Repos.Forget(own.ID)
	if _, err := c.Lists.FindCurrent(t.Context(), rec, 1); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("Find = %v; want ErrLost", err)
	}
	secret := &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: "Z109-WS·2024·D10-0003.txt"}
	if _, err := c.Viewer.RecordPage(c.Caller(t, "wang", identity.Custodian), secret); !errors.Is(err, rpc.ErrLost) {
		t.Errorf("a custodian views a trade secret of the holdings meanwhile: %v; want ErrLost", err)
	}
	c.ListItems(t)
	if after := c.itemsOf(t, rec); !slices.Equal(after, before) {
		t.Errorf("the new list has %q; want %q", after, before)
	}
}

func TestATermThatStartsWithAnEventIsNeverDue(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t))
	files := map[string]string{"目录.csv": "档号,题名,日期,保管期限\nA,合同,2001,合同终止后10年\nB,通知,2001,10年\n", "A.txt": "甲方", "B.txt": "开会"}
	c.Listed("table", files, intake.Element{Name: "保管期限", Value: "10年"})
	files = map[string]string{"目录.csv": "档号,题名\nZ1-WS·2001·D10-0001,卡片\n", "Z1-WS·2001·D10-0001.txt": "设备"}
	c.Listed("table", files, intake.Element{Name: "保管期限", Value: "固定资产报废清理后5年"})
	if got := c.Due(0); !slices.Equal(got, []string{"通知 shares 0"}) {
		t.Errorf("due: %q; want 通知 alone", got)
	}
}

func TestARecordIsReadAgainByTheRulesOfItsRegistration(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.WithoutLists(t, intake.Record{Title: "照片", Form: "table"},
		map[string]string{"目录.csv": "档号,题名\nA-1,通知\n", "照片目录.csv": "照片号,题名\nZP-1,会场\n", "A-1.txt": "一", "ZP-1.txt": "二"})
	bag, err := c.Repos.OpenBag(t.Context(), rec)
	if err != nil {
		t.Fatal(err)
	}
	for _, files := range []int{2, 1} {
		if all, err := itemlist.MemberDigests(t.Context(), rec, bag); err != nil || len(all) != 2*files {
			t.Errorf("%d digests, %v; want those of %d files", len(all), err, files)
		}
		delete(bag.Hidden.Fields, keyring.SealedRules) // as release 0.2 sealed it
	}
}
