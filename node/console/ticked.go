package console

import (
	"archive/zip"
	"bytes"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

// actOnTicked leads the ticked items of the holdings to what was pressed. If that is refused, the screen comes back with its ticks.
func (c *console) actOnTicked(v *visit) (err error) {
	p := &holdingsPage{Ticked: slices.Compact(slices.Sorted(strings.FieldsSeq(strings.Join(v.itemNames(), " "))))}
	all := strings.Join(p.Ticked, " ")
	v.r.Form.Set("items", all) // the page that waits for a second officer repeats one value of each field
	switch action := v.value("do"); {
	case all == "":
		err = invalid("%s", v.l.text("ticked.none"))
	case len(p.Ticked) > shownRows:
		err = invalid("%s", v.l.text("ticked.many", shownRows))
	case action == "prove":
		err = c.proveItems(v, p.Ticked)
	case action == "download":
		err = c.downloadTicked(v, p)
	case action == "open":
		return c.toAddress(v, c.path("openings", "decide"), url.Values{"id": {all}})
	case c.may("Readers/Serve"):
		return c.toAddress(v, c.path("reader"), url.Values{"items": {all}})
	default:
		return c.toAddress(v, c.path("uses"), url.Values{"numbers": {all}})
	}
	if err == nil || rpc.Reason(err) == "REVIEW" || status.Code(err) == codes.Unauthenticated {
		return err
	}
	p.Failure = new(problemOf(err))
	return c.showHoldings(v, p)
}

// downloadTicked uses the person's approved request. A custodian without one gives a reason, which a second officer reviews.
func (c *console) downloadTicked(v *visit, p *holdingsPage) error {
	first, err := c.Items.Show(v.ctx, &nodepb.ShowItemRequest{Id: p.Ticked[0]})
	if err != nil {
		return err
	}
	req := &nodepb.GetItemsRequest{Ids: p.Ticked, Use: first.GetUse(), Reason: v.value("reason")}
	if p.Reason = req.GetUse() == "" && c.is(identity.Custodian); req.GetUse() != "" || p.Reason && req.GetReason() != "" {
		return c.sendItems(v, req)
	}
	ask := "uses.new"
	if c.may("Readers/Serve") {
		ask = "reader.title"
	}
	return invalid("%s", v.l.text("ticked.unapproved", v.l.text(ask)))
}

// proveItems answers with a ZIP file that has a folder for each item: the page to print, the proof and its policy.
func (c *console) proveItems(v *visit, ids []string) error {
	if len(ids) == 1 {
		return c.then(v, nil, "items", ids[0], "proof")
	}
	var packed bytes.Buffer
	d := download{zip: zip.NewWriter(&packed)}
	for _, id := range ids {
		r, err := c.Items.Proof(v.ctx, &nodepb.ShowItemRequest{Id: id})
		if err != nil {
			return err
		}
		check, render, err := c.proofPaper(v, r)
		if err != nil {
			return err
		}
		var paper bytes.Buffer
		if err := render(&paper); err != nil {
			return err
		}
		folder := id // its name has the warnings that the pages of a single proof show
		if config.LocalURL(check.URL) {
			folder += "[" + v.l.text("address.local") + "]"
		}
		if r.GetNamesContainer() {
			folder += "[" + v.l.text("ticked.container") + "]"
		}
		names := []string{id + ".html", id + certificate.ItemProofExtension, "policy.txt"}
		for i, content := range [][]byte{paper.Bytes(), r.GetProof(), r.GetPolicy()} {
			if err := d.put(folder+"/"+names[i], content); err != nil {
				return err
			}
		}
	}
	if err := d.zip.Close(); err != nil {
		return err
	}
	return v.give(v.l.text("ticked.proofs")+".zip", packed.Bytes())
}
