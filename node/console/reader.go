package console

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
)

// readerPage is the form for a reader at the counter.
type readerPage struct {
	*nodepb.CheckReaderReply
	entered
	ID string
}

// itemNames returns the IDs and archival codes that were ticked or typed. An archival code may have blanks, so these divide only a line
// of IDs. The node divides any other line that is no code.
func (v *visit) itemNames() (names []string) {
	isNoID := func(word string) bool {
		id, err := item.ParseID(word)
		if err == nil {
			_, err = registry.ParseNumber(id.Record)
		}
		return err != nil
	}

	all := strings.ToValidUTF8(strings.Join(v.r.Form["items"], "\n"), "?")
	for line := range strings.FieldsFuncSeq(all, func(r rune) bool { return unicode.IsControl(r) || strings.ContainsRune(",;，；、", r) }) {
		words := strings.Fields(line)
		if slices.ContainsFunc(words, isNoID) {
			words = []string{strings.Join(words, " ")}
		}
		names = append(names, words...)
	}
	return names
}

func (c *console) reader(v *visit) error { return c.showReader(v, nil) }

// showReader shows the form with what was entered, and with the error of sending it, if any.
func (c *console) showReader(v *visit, failed error) error {
	v.r.Form.Set("items", strings.Join(v.itemNames(), "\n"))
	r, err := c.Readers.Check(v.ctx, &nodepb.CheckReaderRequest{Items: v.itemNames()})
	e := c.entered(v, err, "items")
	if failed != nil {
		e = c.entered(v, failed, "items", "recipient", "purpose")
	}
	return c.showForm(v, "reader", readerPage{r, e, use.NewID(time.Now())}, e, nil)
}

// serveReader answers with the files of opened items or with the page to print them from, and else leads to the request.
func (c *console) serveReader(v *visit) error {
	if v.value("check") != "" {
		return c.reader(v)
	}
	req := &nodepb.ServeReaderRequest{Items: v.itemNames(), Recipient: v.value("recipient"), Purpose: v.value("purpose"), Basis: v.value("basis")}
	// The form stays after a download. Sent twice it makes one request, and filled in anew another. An ID begins with the time.
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q", v.value("id"), req.GetItems(), req.GetRecipient(), req.GetPurpose(), req.GetBasis()))
	req.Id = fmt.Sprintf("%.12s%x", v.value("id"), sum[:10])
	u, err := c.Readers.Serve(v.ctx, req)
	releases := len(u.GetUnread()) > 0 && c.may("Uses/Decide")
	if err == nil && (!u.GetOpened() || releases) {
		return c.then(v, nil, "uses", u.GetId())
	}
	prints := v.value("then") == "show" || usePage{Use: u}.HasPagesOnly()
	if err == nil && prints { // not the request's page, which an account with limits does not have
		checked, err := c.Readers.Check(v.ctx, &nodepb.CheckReaderRequest{Items: u.GetRequest().GetSelection().GetItems()})
		u.Items = checked.GetItems()
		return c.show(v, "served", usePage{Use: u, GetsItems: true}, err)
	}
	if err == nil {
		v.r.Form.Set("as", "zip")
		v.r.Form.Del("id") // a download would take it for an item's
		err = c.sendItems(v, &nodepb.GetItemsRequest{Use: u.GetId()})
	}
	if err != nil {
		return c.showReader(v, err)
	}
	return nil
}
