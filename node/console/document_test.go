package console

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/console/internal/counter"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/restored"
)

// sixtyPages is a viewer of one document.
type sixtyPages struct{ nodepb.ViewerClient }

func (sixtyPages) RecordPage(_ context.Context, req *nodepb.RecordPageRequest, _ ...grpc.CallOption) (*nodepb.FilePageReply, error) {
	return &nodepb.FilePageReply{Page: req.GetPage(), Pages: 60}, nil
}

func TestChosenPages(t *testing.T) {
	for choice, want := range map[string]string{
		"1-3,5": "[1 2 3 5]", "７，２ 至 ３、９～１０": "[7 2 3 9 10]", "59-": "[59 60]", "": "49 50]51-60", "2-52 1": "50 51]52,1",
	} {
		p, err := counter.Print(t.Context(), sixtyPages{}, &nodepb.RecordPageRequest{}, choice)
		var pages []uint32
		for _, page := range p.Pages {
			pages = append(pages, page.GetPage())
		}
		if got := fmt.Sprint(pages, p.Rest); err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("Print(%q) = %s, %v; want %s", choice, got, err, want)
		}
	}

	for _, choice := range []string{"0", "1,61", "3-1", "1-61", "-2", "1-2-3", "一", ",", "1-4294967295", strings.Repeat("1,", 501)} {
		if p, err := counter.Print(t.Context(), sixtyPages{}, &nodepb.RecordPageRequest{}, choice); !errors.Is(err, counter.ErrPages) || len(p.Pages) > 0 {
			t.Errorf("Print(%.20q) = %d pages, %v; want it refused", choice, len(p.Pages), err)
		}
	}
}

func TestPrintTakesAFileAndAPage(t *testing.T) {
	n := newHoldingsNode(identity.Custodian)
	n.item.Files = []*nodepb.ItemFile{{Path: "1.pdf"}, {Path: "2.pdf"}, {Path: "3.pdf"}}
	p, err := counter.PrintFrom(t.Context(), sixtyPages{}, &nodepb.RecordPageRequest{}, n.item.GetFiles(), counter.Place{File: 2, Page: 59})
	if err != nil || len(p.Pages) != 2 || p.Pages[0].GetPage() != 59 || p.Next != nil {
		t.Errorf("PrintFrom = %v, %v; want the last two pages", p, err)
	}

	n.replies["Viewer/RecordPage"] = &nodepb.FilePageReply{Pages: 60}
	n.ask(t, "GET /items/"+n.item.GetId()+"/print?file=1&page=51", `id="rest" href="?file=2&amp;page=41`, "该文件共 60 页", "!全件共")
}

func TestCorrectedItemOffersItsProofAsRegistered(t *testing.T) {
	n := newHoldingsNode(identity.Custodian)
	n.ask(t, "GET /items/"+n.item.GetId(), "!as-registered")
	n.item.Revisions = []*nodepb.ItemRevision{{AtMillis: 1}}
	n.ask(t, "GET /items/"+n.item.GetId(), "proof.txt?as-registered=1")
}

func TestACorrectionCanAddAnElement(t *testing.T) {
	n := newHoldingsNode(identity.Registrar)
	n.item.Correctable = true
	n.ask(t, "GET /items/correct?id="+n.item.GetId(), `name="new_element"`, `value="备注"`, `name="new_value"`)
}

func TestPagesOfTheCounter(t *testing.T) {
	n := newHoldingsNode(identity.Custodian)
	item := "/items/" + n.item.GetId()
	n.item.Code = "J1-7"
	n.list.Hits[0].Highlights = []*nodepb.ItemHighlight{{Field: "text", Text: "见 a b 处", Ranges: []*nodepb.TextRange{{Start: 2, End: 5}}}}
	n.ask(t, "GET /items?text=a-b", item+"/view?find=a-b")

	page := &nodepb.FilePageReply{Page: 2, Pages: 3}
	n.replies["Viewer/RecordPage"] = page
	n.ask(t, "GET "+item+"/view?rotation=270", "共 3 页", `id="rotate" href="?rotation=0"`, "?page=3&amp;rotation=270")
	n.ask(t, "GET "+item+"/print?pages=2", "<b>J1-7</b>", "第 2 页，全件共 3 页", "!盖章处")
	page.Copy = &nodepb.ReaderCopy{Archive: "某县档案馆", Recipient: "<i>王"}
	n.ask(t, "GET "+item+"/print?pages=2&copy=1", "某县档案馆", "&lt;i&gt;王", "盖章处")

	u := &nodepb.Use{State: "approved", Opened: true, Pending: true, ItemCodes: []string{"J1-7"}, Request: &nodepb.UseRequest{Recipient: "=王"}}
	n.replies["Readers/Serve"], n.replies["Readers/Check"] = u, &nodepb.CheckReaderReply{Items: []*nodepb.Item{n.item}}
	n.replies["Uses/List"] = &nodepb.ListUsesReply{Uses: []*nodepb.Use{u}, Totals: &nodepb.UseTotals{Visits: 4, Items: 9}}
	n.ask(t, "POST /reader?then=show", "已登记：=王 利用 1 件", `id="pending"`, item+"/print", `id="download"`)
	n.ask(t, "GET /uses?year=2026", "<td>=王</td>", "2026 年利用 4 人次、9 件次", "?file=csv&amp;year=2026", "!以来的申请")
	n.ask(t, "GET /uses?year=2026&file=csv", ",'=王,", ",J1-7,")
}

func TestAnItemsZipFileHasSafeNames(t *testing.T) {
	var packed bytes.Buffer
	d := download{zip: zip.NewWriter(&packed), folder: "1"}
	for _, name := range []string{"A.txt", "a.txt", "con.txt"} {
		if err := d.File(name, nil, strings.NewReader(name)); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.finish(); err != nil {
		t.Fatal(err)
	}

	z, err := zip.NewReader(bytes.NewReader(packed.Bytes()), int64(packed.Len()))
	if err != nil || len(z.File) != 4 {
		t.Fatalf("%v, %v; want four files", z, err)
	}
	for i, want := range []string{"1/A.txt", "1/" + restored.SafeNames("a.txt")[0], "1/" + restored.SafeNames("con.txt")[0], restored.MappingFile} {
		if z.File[i].Name != want {
			t.Errorf("file %d is %s; want %s", i, z.File[i].Name, want)
		}
	}
}
