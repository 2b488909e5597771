package console

import (
	"archive/zip"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"dengbei/node/internal/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

func (c *console) item(v *visit) error {
	x, err := c.Items.Show(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id")})
	code, _, _ := strings.Cut(x.GetRecord(), "-")
	return c.show(v, "item", struct {
		Is   *nodepb.Item
		Here bool // its files are at this centre
	}{x, err == nil && c.divisions(v).CentreOf(code) == c.me.GetCode()}, err)
}

// itemProofFile gives the proof of an item as whoever has to check it needs it.
func (c *console) itemProofFile(v *visit) error {
	r, err := c.Items.Proof(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id")})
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
	policy, err := tlog.ParsePolicy(r.GetPolicy())
	if err != nil {
		return err
	}
	proved, err := certificate.VerifyItem(r.GetProof(), policy)
	if err != nil {
		return err
	}
	area := c.divisions(v).FullNameAt(proved.Record.Authority, proved.Record.RegisteredAt.UnixMilli())
	page := rpc.ItemPage(r, area, v.l.lang)
	return v.paperWith(page.Check, func(w io.Writer) error { return certificate.RenderItemHTML(w, proved, page) })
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
	if err != nil || d.zip != nil && d.zip.Close() != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// download sends items to a browser. In a ZIP file each item has a folder, and its proof beside that.
type download struct {
	v      *visit
	packed bool
	files  uint64
	begun  bool // the answer has
	zip    *zip.Writer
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
	name := strings.TrimSpace(fmt.Sprintf("%s %.40s", first.GetId(), first.GetTitle()))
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
	if d.folder = start.GetItem().GetId(); d.zip == nil || len(start.GetProof()) == 0 {
		return nil
	}
	w, err := d.entry(d.folder + certificate.ItemProofExtension)
	if err == nil {
		_, err = w.Write(start.GetProof())
	}
	return err
}

// File implements [recipient.ItemWriter].
func (d *download) File(name string, _ *nodepb.ItemFile, content io.Reader) (err error) {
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

func (d *download) entry(name string) (io.Writer, error) {
	return d.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now().In(beijing.Zone)})
}
