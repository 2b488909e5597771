package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// leavingStream writes a restore to a folder. Its first connection breaks behind the first row of the catalogue.
type leavingStream struct {
	nodepb.Uses_RestoreServer
	ctx    context.Context
	to     *recipient.Folder
	req    *nodepb.RestoreRequest
	broken bool
}

var errLineBroke = errors.New("the line broke")

func (s *leavingStream) Context() context.Context { return s.ctx }

func (s *leavingStream) Send(m *nodepb.RestoreReply) error {
	if start := m.GetStart(); start != nil && !s.broken {
		s.req.Restore = start.GetRestore()
		if err := s.to.Began(start.GetRestore()); err != nil {
			return err
		}
	}
	if err := s.to.Take(m); err != nil || s.broken || m.GetRow() == nil {
		return err
	}
	s.broken = true
	return errLineBroke
}

func takeOut(t *testing.T, c *servicetest.Centre, what *nodepb.Selection, dir string) recipient.Summary {
	t.Helper()
	must(t, errorOf(c.Catalogue.CatchUp(t.Context(), c.Ledger.State())))
	to, err := recipient.OpenFolder(dir, "holdings", recipient.Files, "")
	must(t, err)

	s := &leavingStream{ctx: c.Caller(t, "custodian", identity.Custodian), to: to, req: &nodepb.RestoreRequest{Selection: what, Catalogue: true}}
	server := retrieval.UsesServer{Service: c.Retrieval}
	if err := server.Restore(s.req, s); !errors.Is(err, errLineBroke) {
		t.Fatalf("first connection: %v", err)
	}
	number, last, _ := to.Behind()
	s.req.Behind = &nodepb.RestorePlace{Number: number, Path: last}
	must(t, server.Restore(s.req, s), to.Finish(time.Now()), to.ReadBack(t.Context(), func(int) {}), to.Settle())
	return to.Summary
}

// presentHoldings returns a line for each item in force: its fields, with elements its metadata too, and its present files.
func presentHoldings(t *testing.T, c *servicetest.Centre, elements bool) (lines []string) {
	t.Helper()
	fixture.Until(t, "every record has its item list", func() bool { n, err := c.Lists.Unlisted(); return err == nil && n == 0 })
	records, err := c.Ledger.State().Records(0, 100)
	must(t, err)

	for _, rec := range records {
		must(t, c.Lists.EachCurrent(t.Context(), rec, func(now *itemlist.Current) error {
			id, it := now.ID, now.Item
			if it.Accompanying || rec.GetScanOf() != nil || !registry.ItemInForce(rec, id.Ordinal) {
				return nil
			}
			line := fmt.Sprintln(it.Title, it.Code, it.Author, it.DocumentNumber, it.Date, it.Year, it.Fonds, it.Volume, it.Retention, it.Opening, it.Restricted)
			if elements {
				line += fmt.Sprintf("%q", slices.SortedStableFunc(slices.Values(it.Metadata), func(a, b item.Element) int { return strings.Compare(a.Name, b.Name) }))
			}
			for _, part := range now.Renditions.Present() {
				for _, f := range part.Item.Files {
					line += fmt.Sprint(" ", path.Base(f.Path), " ", f.SHA256)
				}
			}
			lines = append(lines, line)
			return nil
		}))
	}
	slices.Sort(lines)
	return lines
}

func (h *holdings) importAll() {
	h.t.Helper()
	h.plan("")
	h.start()
	h.run()
}

// correctAndScan corrects the title of the first item, replaces the scan of the third, and adds one to the fourth.
func (h *holdings) correctAndScan() {
	ids := map[string]item.ID{}
	for _, rec := range h.records() {
		must(h.t, h.Lists.Each(h.ctx, rec, func(id item.ID, it *item.Item) error { ids[it.Code] = id; return nil }))
	}
	third, fourth := ids[holdingCode(3)], ids[holdingCode(4)]

	corrections := correction.Server{Service: h.Corrections}
	req, err := corrections.Check(h.ctx, &nodepb.CorrectItemRequest{
		Id: ids[holdingCode(1)].String(), Reason: "笔误", Changes: []*nodepb.ElementChange{{Name: "题名", From: "退体批复", To: "退休批复"}},
	})
	must(h.t, err)
	must(h.t, errorOf(corrections.Correct(h.ctx, req)))

	const content = "清晰的一页"
	files := []intake.File{{Path: "000.txt", SizeBytes: int64(len(content)), SHA256: digest.Of([]byte(content)), SM3: digest.OfSM3([]byte(content))}}
	for _, b := range []rescan.Batch{
		{Record: third.Record, Scans: []rescan.Scan{{Ordinal: third.Ordinal, Replaces: true, Files: files}}},
		{Record: fourth.Record, Scans: []rescan.Scan{{Ordinal: fourth.Ordinal, Files: files}}},
	} {
		b.Reason, b.By = "模糊", h.Officer("registrar")
		b.Open = func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }
		must(h.t, errorOf(h.Rescan.Register(h.ctx, b, h.Officer("deputy"))))
	}
}

func TestHoldingsLeaveForAnotherCentre(t *testing.T) {
	fixture.Slow(t)
	from, to := newHoldings(t, 4), newHoldings(t, 0)
	from.register()
	to.register()
	catalogue := "档号,文件题名,成文日期,保管期限,密级,经办科室,备注,备注\n" +
		holdingCode(1) + ",退体批复,1990.3.5,永久,,=1+1,\"甲,\"\"乙\"\"\n丙\",'丁\n" +
		holdingCode(2) + ",合计表,19900306,永久,内部,007,,＠某人\n" +
		holdingCode(3) + ",重扫的件,19900307,永久,,,,\n" +
		holdingCode(4) + ",补扫的件,19900308,永久,,,,\n" +
		"J002-1991-0001,另一全宗,19910101,30年,,,,\n"
	for name, content := range map[string]string{"目录.csv": catalogue, "J002-1991-0001.txt": "别的", holdingCode(1) + "/002 50%;甲、乙.txt": "附件"} {
		must(t, os.WriteFile(filepath.Join(from.folder, name), []byte(content), 0o600))
	}
	from.importAll()
	imported := presentHoldings(t, from.Centre, true)
	from.correctAndScan()
	want := presentHoldings(t, from.Centre, true)
	if changed := slices.DeleteFunc(slices.Clone(want), func(line string) bool { return slices.Contains(imported, line) }); len(changed) != 3 {
		t.Fatalf("changed since the import: %q; want a title and two scans", changed)
	}

	if got := takeOut(t, from.Centre, &nodepb.Selection{Fonds: "J002"}, filepath.Join(t.TempDir(), "J002")); got.Items != 1 || got.Files != 1 {
		t.Errorf("the fonds J002 leaves as %+v; want its one item", got)
	}
	takeOut(t, from.Centre, &nodepb.Selection{All: true}, to.folder)
	to.importAll()
	if got := presentHoldings(t, to.Centre, true); len(imported) != 5 || !slices.Equal(got, want) || len(to.problems("")) > 0 {
		t.Errorf("the other centre has\n%s\nand the problems %v; want\n%s", strings.Join(got, "\n"), to.problems(""), strings.Join(want, "\n"))
	}
}

func TestDeliveriesLeaveItemByItem(t *testing.T) {
	fixture.Slow(t)
	c, to := servicetest.NewCentre(t), newHoldings(t, 0)
	to.register()
	c.Permit(t, "unit")
	amendOneOfThree(t, c)
	c.Delivered(t, intake.Record{Title: "压缩包", Form: "table"}, servicetest.Zipped(t, map[string]string{
		"目录.csv": "档号,题名,密级\nZ-1,公告,\nZ-2,配方,商业秘密\n", "Z-1.txt": "公告", "Z-2.txt": "桂皮七份",
	}))
	c.Delivered(t, intake.Record{Title: "散件", Secrecy: intake.SecrecyRestricted, Opening: intake.OpeningControlled,
		Metadata: []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "永久"}}}, map[string]string{"甲.txt": "甲", "乙.txt": "乙"})
	c.Delivered(t, intake.Record{Title: "只有目录", Form: "table"}, map[string]string{"目录.csv": "档号,题名\nM-1,未扫描\n"})
	c.Delivered(t, intake.Record{Title: "共用文件", Form: "table"}, amendedTable("G-1,上篇,卷.txt", "G-2,下篇,卷.txt"))
	c.ListItems(t)

	got := takeOut(t, c, &nodepb.Selection{All: true}, to.folder)
	if got.Items != 10 || got.Files != 7 || len(got.Gaps) != 1 || path.Base(got.Gaps[0].Path) != "Z-2.txt" {
		t.Errorf("the restore has %+v; want 10 items with 7 files, and the trade secret's named as missing", got)
	}

	to.importAll()
	want := slices.DeleteFunc(presentHoldings(t, c, false), func(line string) bool { return strings.HasPrefix(line, "配方") })
	if got := presentHoldings(t, to.Centre, false); !slices.Equal(got, want) || len(to.problems("")) != 1 {
		t.Errorf("the other centre has\n%s\nand the problems %v; want\n%s", strings.Join(got, "\n"), to.problems(""), strings.Join(want, "\n"))
	}
}
