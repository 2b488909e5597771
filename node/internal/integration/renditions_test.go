package integration

import (
	"archive/zip"
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
)

func TestReplacedFilesDoNotGoToAReader(t *testing.T) {
	t.Parallel()
	c := newScanning(t)
	c.open(c.id(1))
	served, err := retrieval.ReadersServer{Service: c.Retrieval}.Serve(c.staff, &nodepb.ServeReaderRequest{
		Id: use.NewID(time.Now()), Items: []string{c.id(1)}, Recipient: "读者", Purpose: "查考",
	})
	must(t, err)
	get := func(withScans bool) error {
		return c.Items().Get(&nodepb.GetItemsRequest{Use: served.GetId(), AsRegistered: !withScans}, &itemStream{ctx: c.staff})
	}

	c.open(servicetest.ItemID(c.scan("又错"), 1))
	right := c.scan("正确")
	wantErrors(t, []refusal{
		{"before the last scan's review", get(true), rpc.ErrDenied},
		{"a client that asks for the registered files", get(false), rpc.ErrDenied},
	})

	c.open(servicetest.ItemID(right, 1))
	c.wantServed("正确.txt=正确")

	c.Block(t, right.GetNumber())
	if get(true) == nil {
		t.Error("the replaced files go out while their replacement is blocked")
	}
}

func TestAnApprovalEndsWithTheFilesThatItWasFor(t *testing.T) {
	t.Parallel()
	c := newScanning(t)
	approve := func(id string) string {
		return c.Approved(t, c.staff, &nodepb.UseRequest{
			Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Items: []string{id}}, Recipient: "读者", Purpose: "查考", Basis: "介绍信",
		})
	}

	wrong := c.scan("又错")
	scan := servicetest.ItemID(wrong, 1)
	early := approve(scan)
	approve(c.id(1))
	c.scan("正确")

	wantErrors(t, []refusal{
		{"a download of the replaced scan", c.Items().Get(&nodepb.GetItemsRequest{Use: early}, &itemStream{ctx: c.staff}), rpc.ErrDenied},
		{"its copy", errorOf(c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: wrong.GetNumber(), Item: scan, Use: early, Copy: true})), rpc.ErrDenied},
		{"a new reader of it", c.checkAtCounter(scan), rpc.ErrDenied},
	})

	later := approve(c.id(1))
	registered := c.Items().Get(&nodepb.GetItemsRequest{Use: later, AsRegistered: true}, &itemStream{ctx: c.staff})
	wantErrors(t, []refusal{{"the replaced files for a reader", registered, rpc.ErrDenied}})
	wantEqual(t, "the request that is offered for the item", c.show(c.id(1)).GetUse(), later)
}

func (c *scanning) checkAtCounter(id string) error {
	return errorOf(retrieval.ReadersServer{Service: c.Retrieval}.Check(c.staff, &nodepb.CheckReaderRequest{Items: []string{id}}))
}

func TestReplacedPagesDoNotLeaveWithANeighbour(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,文件名\nA,章程,19900305,永久,卷.txt\nB,通知,19900305,永久,卷.txt\n", "卷.txt": "两件合订",
	})
	c.open(c.id(1))
	c.open(c.id(2))
	must(t, c.checkAtCounter(c.id(2)))

	c.open(servicetest.ItemID(c.scan("正确"), 1))
	wantSaid(t, c.checkAtCounter(c.id(2)), "replaced pages")
	c.wantServed("正确.txt=正确")
}

func TestTransferExportSetsReplacedFilesApart(t *testing.T) {
	t.Parallel()
	c := newScanning(t)
	c.scan("又错", "", "底价")
	right := c.scan("正确")
	c.Certify(t)

	export := &receivedExport{receivedFile{ctx: c.staff}}
	must(t, transfer.Server{Service: c.Transfers}.Export(&nodepb.ExportTransferRequest{Id: c.transfer, Layout: "bag"}, export))
	z, err := zip.NewReader(strings.NewReader(export.String()), int64(len(export.String())))
	must(t, err)

	folders := map[string]string{} // by content
	certified := false
	for _, f := range z.File {
		content, err := fs.ReadFile(z, f.Name)
		must(t, err)
		folders[string(content)] = path.Base(path.Dir(f.Name))
		certified = certified || strings.HasSuffix(f.Name, right.GetNumber()+"/登记证明.txt")
	}

	replaced := "已替换-" + c.id(1)
	for content, want := range map[string]string{"正确": "A", "一": replaced, "又错": replaced, "二": "B", "三": "", "底价": ""} {
		wantEqual(t, "the folder of "+content, folders[content], want)
	}
	if !certified {
		t.Error("the export lacks the new scan's certificate")
	}
}

func TestReadableSetLinksAnItemToItsNewScan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	c := scanningAt(t, v.Centre, map[string]string{"目录.csv": "档号,题名,文件名\nA,章程,a.txt\n", "a.txt": "一"})
	scan := servicetest.ItemID(c.scan("正确"), 1)
	c.Certify(t)
	media, _ := v.fill("r", 0)

	link := regexp.MustCompile(`已被替换.*a\.txt.*href="([^"]+)">` + scan)
	var linked []byte
	must(t, filepath.WalkDir(filepath.Join(v.dir, media[0]), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(name) != "index.html" {
			return err
		}
		page, err := os.ReadFile(name)
		if found := link.FindSubmatch(page); found != nil {
			linked, err = os.ReadFile(filepath.Join(filepath.Dir(name), string(found[1])))
		}
		return err
	}))

	if !bytes.Contains(linked, []byte("正确.txt")) || !bytes.Contains(linked, []byte(c.id(1))) {
		t.Errorf("the item's row leads to %q; want the page of its scan, which names the item", linked)
	}
}

func TestTheSamePagesInTwoFormatsAreShownOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	var scan bytes.Buffer
	must(t, jpeg.Encode(&scan, image.NewGray(image.Rect(0, 0, 40, 80)), nil))
	files := map[string]string{"目录.csv": "档号,题名,页数\nZ1-1,章程,2\nZ1-2,函及附件,4\nZ1-3,名册,\n"}
	for _, code := range []string{"Z1-1", "Z1-2", "Z1-3"} {
		files[code+"/1.jpg"], files[code+"/2.jpg"] = scan.String(), scan.String()
		files[code+"/3.pdf"] = string(structuretest.TextPDF("海塘", "水闸"))
	}

	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, files)
	c.ListItems(t)
	c.Transferred(t, rec.GetNumber())
	staff := c.Caller(t, "zhao", identity.Registrar)

	for i, want := range []string{"2 3.pdf", "4 1.jpg", "4 1.jpg"} {
		id := servicetest.ItemID(rec, i+1)
		r, err := c.Viewer.RecordPage(staff, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Item: id})
		must(t, err)
		wantEqual(t, "pages and first file of "+id, fmt.Sprint(r.GetPages(), " ", path.Base(r.GetPath())), want)
	}
}
