package console

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"dengbei/node/console/internal/offered"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/restored"
	"dengbei/registry/tlog"
)

// itemPage is an item with its preview.
type itemPage struct {
	Is      *nodepb.Item
	Here    bool // its files are at this centre
	Views   bool // the person may look at them
	First   *viewerPage
	Failure *problem // why there is no first page although the person may see it
	HoldJob string   // the path of the job that holds it or lifts that, if one applies
}

// lookAt is called only for an item that is then shown, because the node logs its first page as viewed.
func (c *console) lookAt(v *visit, id string) (*itemPage, error) {
	x, err := c.Items.Show(v.ctx, &nodepb.ShowItemRequest{Id: id})
	if err != nil {
		return nil, err
	}
	x.Files = item.InReadingOrder(x.GetFiles(), (*nodepb.ItemFile).GetPath)

	code, _, _ := strings.Cut(x.GetRecord(), "-")
	p := &itemPage{Is: x, Here: c.divisions(v).CentreOf(code) == c.me.GetCode()}
	p.HoldJob = offered.ForItem(x, c.me)
	p.Views = p.Here && len(x.GetFiles())+len(x.GetScans()) > 0 && x.GetDestroyedAtMillis() == 0 && x.GetClosed() == "" && c.may("Viewer/RecordPage")
	if !p.Views || v.live != nil || v.r.Method == http.MethodHead || v.r.Header.Get("Sec-Purpose")+v.r.Header.Get("Purpose") != "" { // a prefetch
		return p, nil
	}
	first := &viewerPage{}
	if len(x.GetScans()) == 0 { // else the node knows which file comes first
		first.Path = x.GetFiles()[0].GetPath()
	}
	if first.FilePageReply, err = c.Viewer.RecordPage(v.ctx, &nodepb.RecordPageRequest{Number: x.GetRecord(), Path: first.Path, Item: x.GetId()}); err != nil {
		p.Failure, first = new(problemOf(err)), nil
	}
	p.First = first
	return p, nil
}

func (c *console) item(v *visit) error {
	p, err := c.lookAt(v, v.part("id"))
	return c.show(v, "item", p, err)
}

// itemProofFile gives the proof of an item as whoever has to check it needs it.
func (c *console) itemProofFile(v *visit) error {
	r, err := c.Items.Proof(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id"), AsRegistered: v.value("as-registered") != ""})
	if err != nil {
		return err
	}
	return v.give(v.part("id")+certificate.ItemProofExtension, r.GetProof())
}

// itemOrderFile gives the signed order for the destroyed items of a record.
func (c *console) itemOrderFile(v *visit) error {
	r, err := c.ItemOrders.Order(v.ctx, &nodepb.ItemOrderRequest{Number: v.part("number")})
	if err != nil {
		return err
	}
	return v.give(v.part("number")+".order", r.GetOrder())
}

// itemPolicyFile gives the keys for an item's proof, which can be newer than its record's certificate.
func (c *console) itemPolicyFile(v *visit) error {
	r, err := c.Items.Proof(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id")})
	if err != nil {
		return err
	}
	return v.give("policy.txt", r.GetPolicy())
}

// itemProof shows the proof of an item as a page to print and seal.
func (c *console) itemProof(v *visit) error {
	r, err := c.Items.Proof(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id")})
	if err != nil {
		return err
	}
	check, render, err := c.proofPaper(v, r)
	if err != nil {
		return err
	}
	return v.paperWith(check, render)
}

func (c *console) proofPaper(v *visit, r *nodepb.ItemProofReply) (check certificate.Check, render func(io.Writer) error, _ error) {
	policy, err := tlog.ParsePolicy(r.GetPolicy())
	if err != nil {
		return check, nil, err
	}
	proved, err := certificate.VerifyItem(r.GetProof(), policy)
	if err != nil {
		return check, nil, err
	}
	area := c.divisions(v).FullNameAt(proved.Record.Authority, proved.Record.RegisteredAt.UnixMilli())
	page := rpc.ItemPage(r, area, v.l.lang)
	return page.Check, func(w io.Writer) error { return certificate.RenderItemHTML(w, proved, page) }, nil
}

func (c *console) getItems(v *visit) error {
	return c.sendItems(v, &nodepb.GetItemsRequest{Ids: v.r.Form["id"], Use: v.value("use"), Reason: v.value("reason")})
}

// sendItems answers with the file if there is only one, and else with a ZIP file. What fails once that has begun ends the connection, so that the
// browser keeps no part for the whole.
func (c *console) sendItems(v *visit, req *nodepb.GetItemsRequest) error {
	stream, err := c.Items.Get(v.ctx, req)
	if err != nil {
		return err
	}
	d := &download{v: v, packed: v.value("as") == "zip"}
	err = recipient.ReceiveItems(stream, d)
	if !d.begun {
		return err
	}
	if err != nil || d.zip != nil && d.finish() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// download sends items to a browser. In a ZIP file each item has a folder, with its new scans in it, and their proofs beside that.
type download struct {
	v      *visit
	packed bool
	files  uint64
	begun  bool // the answer has
	zip    *zip.Writer
	names  intake.ZipNames
	folder string
	mark   string // precedes the name of a single file, or of the folder
}

// Start implements [recipient.ItemWriter].
func (d *download) Start(start *nodepb.ItemsStart) error {
	d.files = start.GetFiles()
	return nil
}

// beginZip names the ZIP file after its first item.
func (d *download) beginZip(first *nodepb.Item) error {
	name := strings.TrimSpace(fmt.Sprintf("%s %.40s", cmp.Or(first.GetScanOf(), first.GetId()), first.GetTitle()))
	if d.files > uint64(len(first.GetFiles())) {
		name = d.v.l.text("restore.and_others", name)
	}
	d.zip = zip.NewWriter(d.v)
	return d.begin(name+".zip", "application/zip")
}

func (d *download) begin(name, media string) error {
	d.begun = true
	d.v.attach(name, media)
	d.v.sending()
	return http.NewResponseController(d.v.w).Flush() // a browser that gets nothing at all asks again by itself
}

// Item implements [recipient.ItemWriter].
func (d *download) Item(start *nodepb.ItemStart) error {
	if d.zip == nil && (d.packed || d.files != 1) {
		if err := d.beginZip(start.GetItem()); err != nil {
			return err
		}
	}
	if d.mark = ""; start.GetItem().GetConversionDiffers() {
		d.mark = "[" + d.v.l.text("record.conversion_differs") + "]"
	}
	x := start.GetItem()
	if d.folder = cmp.Or(x.GetScanOf(), x.GetId()); d.zip == nil || len(start.GetProof()) == 0 {
		return nil
	}

	name := d.folder
	if x.GetScanOf() != "" {
		name = d.v.l.text("item.scan_proof", d.folder, x.GetId())
	}
	return d.put(name+certificate.ItemProofExtension, start.GetProof())
}

func (d *download) put(name string, content []byte) error {
	w, err := d.entry(name)
	if err == nil {
		_, err = w.Write(content)
	}
	return err
}

// File implements [recipient.ItemWriter].
func (d *download) File(name string, f *nodepb.ItemFile, content io.Reader) (err error) {
	if f.GetPosition() != 0 { // the names of several scans give no order, and may be the same
		name = fmt.Sprintf("p%04d_%s", f.GetPosition(), path.Base(name))
	}

	w := io.Writer(d.v)
	if d.zip == nil {
		err = d.begin(d.mark+path.Base(name), "application/octet-stream")
	} else {
		w, err = d.entry(d.mark + d.folder + "/" + name)
	}
	if err == nil {
		_, err = io.Copy(w, content)
	}
	return err
}

// finish ends the ZIP file, with the list of the files that got safe names.
func (d *download) finish() error {
	if renamed := d.names.Renamed(); len(renamed) > 0 {
		if err := d.put(restored.MappingFile, restored.FormatMapping(renamed)); err != nil {
			return err
		}
	}
	return d.zip.Close()
}

func (d *download) entry(name string) (io.Writer, error) {
	return d.zip.CreateHeader(&zip.FileHeader{Name: d.names.File(name), Method: zip.Deflate, Modified: time.Now().In(beijing.Zone)})
}
