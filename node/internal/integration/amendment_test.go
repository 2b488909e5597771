package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// amendedTable returns a catalogue of due items, from rows of a code, a title and the names of files.
func amendedTable(rows ...string) map[string]string {
	files := map[string]string{"目录.csv": "档号,题名,文件名,年度,保管期限\n"}
	for _, row := range rows {
		files["目录.csv"] += row + ",1985,10年\n"
		for name := range strings.SplitSeq(row[strings.LastIndex(row, ",")+1:], ";") {
			files[name] = name + "的正文"
		}
	}
	return files
}

func amendOneOfThree(t *testing.T, c *servicetest.Centre) *registrypb.Record {
	old := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, amendedTable("J-1,招工,a.txt", "J-2,退体,b.txt", "J-3,调资,c.txt"))
	c.ListItems(t)
	c.Indexed(t, c.Search)
	c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: old.GetNumber()}, amendedTable("J-2,退休,b.txt"))
	c.ListItems(t)
	return old
}

// wantInHoldings compares the titles that a search finds, with a star for a left-out item, and their number in the tree.
func wantInHoldings(t *testing.T, c *servicetest.Centre, want string) {
	t.Helper()
	c.Indexed(t, c.Search)
	for _, order := range []string{"", "code"} {
		page, err := search.Server{Service: c.Search}.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListItemsRequest{Tree: true, Order: order})
		must(t, err)

		var titles []string
		for _, hit := range page.GetHits() {
			if titles = append(titles, hit.GetItem().GetTitle()); hit.GetItem().GetLeftOutBy() != "" {
				titles[len(titles)-1] += "*"
			}
		}
		slices.Sort(titles)
		if got := strings.Join(titles, " "); got != want || int(page.GetCount()) != len(titles) || int(page.GetTree()[0].GetItems()) != len(titles) {
			t.Fatalf("the holdings are %q, counted as %d and %v; want %q", got, page.GetCount(), page.GetTree(), want)
		}
	}
}

func TestLeftOutItemsStayUntilTheyAreWithdrawn(t *testing.T) {
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t))
	old := amendOneOfThree(t, c.Centre)
	wantInHoldings(t, c.Centre, "招工* 调资* 退休")
	if _, err := c.Decide(appraisal.Destroy, old.GetNumber()); !errors.Is(err, rpc.ErrState) {
		t.Errorf("appraisal of the superseded record: %v; want a refusal", err)
	}

	withdraw := func(all bool, reason string, ordinals ...int) error {
		req := &nodepb.WithdrawLeftOutRequest{Number: old.GetNumber(), All: all, Reason: reason}
		for _, ordinal := range ordinals {
			req.Items = append(req.Items, servicetest.ItemID(old, ordinal))
		}
		return errorOf(amendment.Server{Service: c.Amendments}.Withdraw(c.Caller(t, "registrar", identity.Registrar), req))
	}
	for name, err := range map[string]error{
		"nothing": withdraw(false, "误收"), "no reason": withdraw(false, " ", 1), "a replaced item": withdraw(false, "误收", 1, 2),
		"an item beyond the list": withdraw(false, "误收", 1<<32+1), "all and some": withdraw(true, "误收", 1),
	} {
		if err == nil {
			t.Errorf("a withdrawal of %s is taken", name)
		}
	}

	must(t, withdraw(false, "误收", 3, 3))
	wantInHoldings(t, c.Centre, "招工* 退休")
	must(t, withdraw(true, "误收"))
	wantInHoldings(t, c.Centre, "退休")
	must(t, errorOf(c.Decide(appraisal.Destroy, old.GetNumber())))
}

func TestAmendmentIsComparedItemByItem(t *testing.T) {
	c := servicetest.NewCentre(t)
	type files = map[string]string
	for _, tt := range []struct {
		name, form    string
		before, after files
		want          string
		stays         []int
	}{
		{"a title", "table", amendedTable("A-1,甲,a.txt", "A-2,乙,b.txt"), amendedTable("A-2,丙,b.txt", "A-3,丁,d.txt"),
			"left_out 甲 left_out:a.txt; changed 乙 题名:丙; added 丁 added:d.txt", []int{1}},
		{"a code", "table", amendedTable("B-1,甲,a.txt"), amendedTable("B-7,甲,a.txt"), "changed 甲 档号:B-7", nil},
		{"a page is missing from an item without a code", "table", amendedTable(",甲,a.txt;b.txt"), amendedTable(",甲,b.txt"),
			"files_left_out 甲 计算机文件名:b.txt left_out:a.txt", []int{1}},
		{"another item with the same file name", "table", amendedTable("D-1,甲,a.txt"), files{"目录.csv": "档号,题名,文件名\nD-2,乙,a.txt\n", "a.txt": "别的"},
			"left_out 甲 left_out:a.txt; added 乙 added:a.txt", []int{1}},
		{"a folder", "", files{"a.txt": "1", "b.txt": "2", "c.txt": "3", "d.txt": "4"}, files{"a.txt": "1", "b.txt": "5", "new/d.txt": "4"},
			"left_out c left_out:c.txt; changed b changed:b.txt; changed d changed:new/d.txt", []int{3}},
		{"files are numbered anew", "", files{"1.txt": "甲", "2.txt": "乙", "3.txt": "丙"}, files{"1.txt": "甲", "2.txt": "丙"},
			"left_out 2 left_out:2.txt; changed 3 题名:2 changed:2.txt", []int{2}},
		{"a container", "table", amendedTable("E-1,甲,a.txt", "E-2,乙,b.txt"), servicetest.Zipped(t, amendedTable("E-1,甲,a.txt")),
			"left_out 乙 left_out:b.txt", []int{2}},
	} {
		old := c.Delivered(t, intake.Record{Title: tt.name, Form: tt.form}, tt.before)
		c.ListItems(t)
		rec := c.Delivered(t, intake.Record{Title: tt.name, Form: tt.form, Amends: old.GetNumber()}, tt.after)

		var lines []string
		req := &nodepb.CompareAmendmentRequest{Id: fmt.Sprintf("%x", rec.GetSubmission()), Limit: 2}
		for more := true; more && len(lines) < 10; more = req.GetOffset() != 0 {
			page, err := amendment.Server{Service: c.Amendments}.Compare(c.Caller(t, "registrar", identity.Registrar), req)
			must(t, err)
			for _, d := range page.GetDifferences() {
				line := d.GetKind() + " " + d.GetTitle()
				for _, f := range d.GetFields() {
					line += " " + f.GetName() + ":" + f.GetAfter()
				}
				for _, f := range d.GetFiles() {
					line += " " + f.GetKind() + ":" + f.GetPath()
				}
				lines = append(lines, line)
			}
			req.Offset = page.GetNextOffset()
		}

		old, err := c.Ledger.State().RecordBySeq(old.GetSeq())
		must(t, err)
		stays := slices.DeleteFunc([]int{1, 2, 3, 4}, func(ordinal int) bool { return !registry.ItemInForce(old, ordinal) })
		if got := strings.Join(lines, "; "); got != tt.want || !slices.Equal(stays, tt.stays) {
			t.Errorf("%s: %q, and %v stay; want %q and %v", tt.name, got, stays, tt.want, tt.stays)
		}
	}
}

func TestAmendmentOfAnUnreadableListLeavesOutEverything(t *testing.T) {
	c := servicetest.NewCentre(t)
	old := c.WithoutLists(t, intake.Record{Title: "旧"}, map[string]string{"a.txt": "1", "b.txt": "2"})
	c.Delivered(t, intake.Record{Title: "新", Amends: old.GetNumber()}, map[string]string{"a.txt": "3"})
	c.ListItems(t)
	wantInHoldings(t, c, "a* b* 新")
}
