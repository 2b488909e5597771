package console

import (
	"errors"
	"html/template"
	"slices"

	"dengbei/node/console/internal/counter"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

// document returns the item of the address, and the request for a page of all its files.
func (c *console) document(v *visit) (*nodepb.Item, *nodepb.RecordPageRequest, error) {
	x, err := c.Items.Show(v.ctx, &nodepb.ShowItemRequest{Id: v.part("id")})
	return x, &nodepb.RecordPageRequest{Number: x.GetRecord(), Item: x.GetId(), Use: v.value("use"), Rotation: v.count("rotation")}, err
}

func (c *console) viewItem(v *visit) error {
	x, req, err := c.document(v)
	if err != nil {
		return err
	}

	req.Page, req.Find, req.Large = v.count("page"), v.value("find"), v.value("large") != ""
	req.ToRelease = v.value("release") != ""
	r, err := c.Viewer.RecordPage(v.ctx, req)
	return c.show(v, "viewer", viewerPage{FilePageReply: r, Item: x, Title: x.GetTitle(), Path: r.GetPath(), Number: x.GetRecord(), Rotation: req.GetRotation()}, err)
}

// printPage is chosen pages of an item, for staff or as a reader's copy.
type printPage struct {
	counter.Printout
	entered
	Item  *nodepb.Item
	Check template.HTML // on each sheet of a copy: how to check it on the public page
}

func (c *console) printItem(v *visit) error {
	x, req, err := c.document(v)
	if err != nil {
		return err
	}

	p := printPage{Item: x, entered: entered{values: v.r.Form, field: "pages"}}
	req.Large, req.Copy = true, v.value("copy") != ""
	if v.value("file")+v.value("page") != "" && v.value("pages") == "" && !req.GetCopy() {
		return c.printFiles(v, p, req)
	}
	if p.Printout, err = counter.Print(v.ctx, c.Viewer, req, v.value("pages")); errors.Is(err, counter.ErrPages) {
		p.Problem, p.failed, err = v.l.text("print.bad_pages", p.Total), invalid("%w", err), nil
	}
	if err == nil && len(p.Pages) > 0 {
		check := p.Pages[0].GetCopy().GetCheck()
		p.Check, err = certificate.Check{URL: check.GetUrl(), Code: check.GetCode()}.HTML(v.l.lang, x.GetId())
	}
	return c.showForm(v, "print", p, p.entered, err)
}

// printFiles serves the addresses of release 0.4, which name a registered file and a page in it.
func (c *console) printFiles(v *visit, p printPage, req *nodepb.RecordPageRequest) (err error) {
	hasReplaced := slices.ContainsFunc(p.Item.GetFiles(), (*nodepb.ItemFile).GetReplaced)
	if hasReplaced || slices.ContainsFunc(p.Item.GetScans(), (*nodepb.ItemScan).GetReplaces) { // the registered pages may be another person's
		p.Problem, p.failed = v.l.text("print.replaced"), invalid("%w", counter.ErrPages)
		return c.showForm(v, "print", p, p.entered, nil)
	}

	from := counter.Place{File: v.count("file"), Page: v.count("page")}
	p.Printout, err = counter.PrintFrom(v.ctx, c.Viewer, req, p.Item.GetFiles(), from)
	return c.showForm(v, "print", p, p.entered, err)
}
