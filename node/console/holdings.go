package console

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// treeLevels are the parameters that choose a node of the tree, and itemFilters the others that select items.
var (
	treeLevels  = []string{"fonds", "year", "retention"}
	itemFilters = []string{"volume", "from", "to", "opening", "format", "record", "unit", "duplicates"}
)

// holdingsPage is the tree, the list and the preview.
type holdingsPage struct {
	*nodepb.ListItemsReply
	Root     treeNode
	Items    []hit
	Total    uint64 // of a node of the tree, which is not capped; else 0
	Filtered bool   // by more than words and the tree
	Chosen   *itemPage
	Ticked   []string
	Reason   bool // the form asks why items are downloaded without a request

	Faults              map[string]string // of the search form, by field
	Failure, Unreadable *problem          // of the list or an action, and of the preview

	query url.Values // after is there once for each earlier page
}

type treeNode struct {
	Text, Unit, Address string
	Items               uint64
	Current             bool
	Nodes               []treeNode
}

// With returns the address of the screen with other values of parameters, given in pairs.
func (p *holdingsPage) With(pairs ...string) string {
	q := maps.Clone(p.query)
	for pair := range slices.Chunk(pairs, 2) {
		q.Set(pair[0], pair[1])
	}
	maps.DeleteFunc(q, func(_ string, values []string) bool { return len(values) == 0 || values[0] == "" })
	return "?" + q.Encode()
}

// Page counts from 1.
func (p *holdingsPage) Page() int { return len(p.query["after"]) + 1 }

// Turn returns the address of the page after an item, or without one of the page before.
func (p *holdingsPage) Turn(after string) string {
	other, trail := holdingsPage{query: maps.Clone(p.query)}, p.query["after"]
	if other.query["after"] = append(slices.Clone(trail), after); after == "" {
		other.query["after"] = trail[:len(trail)-1]
	}
	return other.With("item", "")
}

// itemColumn is a heading that sorts the list.
type itemColumn struct{ Field, Key, Sort, Address string }

// Columns returns the headings of the list.
func (p *holdingsPage) Columns() []itemColumn {
	all := []itemColumn{
		{Field: "code", Key: "item.code"}, {Field: "title", Key: "column.title"}, {Field: "document_number", Key: "item.document_number"},
		{Field: "author", Key: "search.author"}, {Field: "date", Key: "search.date"}, {Field: "retention", Key: "item.retention"},
	}
	for i, c := range all {
		order := c.Field
		switch p.query.Get("sort") {
		case c.Field:
			all[i].Sort, order = "ascending", "-"+order
		case "-" + c.Field:
			all[i].Sort = "descending"
		}
		all[i].Address = p.With("sort", order, "after", "", "item", "")
	}
	return all
}

// Terms returns the usual retention terms, and the chosen one.
func (p *holdingsPage) Terms() []string {
	terms := []string{item.Permanent, "30", "10", "长期", "短期", unstated}
	if chosen := p.query.Get("retention"); chosen != "" && !slices.Contains(terms, chosen) {
		return append(terms, chosen)
	}
	return terms
}

// IsTicked is for a form that comes back.
func (p *holdingsPage) IsTicked(id string) bool { return slices.Contains(p.Ticked, id) }

// nodes returns those below a path of the tree. Their addresses drop words and filters, so that each lists what it counts.
func (p *holdingsPage) nodes(v *visit, node treeNode, path []string, groups []*nodepb.ItemGroup) treeNode {
	at := holdingsPage{query: url.Values{"centre": p.query["centre"], "sort": p.query["sort"]}}
	for i, value := range path {
		at.query.Set(treeLevels[i], value)
	}
	node.Address = at.With()
	if node.Current = !slices.ContainsFunc(treeLevels, func(name string) bool { return at.query.Get(name) != v.value(name) }); node.Current {
		p.Total = node.Items
	}
	for _, g := range groups {
		below := treeNode{Text: cmp.Or(g.GetName(), v.l.text("browse.unstated")), Unit: g.GetUnitName(), Items: g.GetItems()}
		if g.FondsName != nil {
			below.Unit = g.GetFondsName()
		}
		if len(path) == len(treeLevels)-1 {
			below.Text = v.l.term(below.Text)
		}
		if len(path) < len(treeLevels) { // the tree may come from another centre
			node.Nodes = append(node.Nodes, p.nodes(v, below, append(slices.Clone(path), cmp.Or(g.GetName(), unstated)), g.GetGroups()))
		}
	}
	return node
}

// term names a retention term.
func (l *language) term(retention string) string {
	switch {
	case retention == item.Permanent:
		return l.text("item.permanent")
	case retention != "" && strings.Trim(retention, "0123456789") == "":
		return l.text("item.years", retention)
	}
	return retention
}

// browseItems answers the address that the tree had as a page of its own, where after counted groups.
func (c *console) browseItems(v *visit) error {
	query := v.r.URL.Query()
	query.Del("after")
	return c.toAddress(v, c.path("items"), query)
}

func (c *console) toAddress(v *visit, path string, query url.Values) error {
	v.sending()
	http.Redirect(v.w, v.r, path+"?"+query.Encode(), http.StatusSeeOther)
	return nil
}

func (c *console) holdings(v *visit) error { return c.showHoldings(v, &holdingsPage{}) }

func (c *console) showHoldings(v *visit, p *holdingsPage) error {
	v.r.Form.Set("text", cmp.Or(v.value("text"), v.value("q")))
	p.query = url.Values{"after": slices.DeleteFunc(slices.Clone(v.r.Form["after"]), func(after string) bool { return after == "" })}
	for _, name := range slices.Concat(treeLevels, itemFilters, []string{"text", "centre", "sort", "item"}) {
		p.query.Set(name, v.value(name))
	}
	req, faults := v.itemRequest()
	if p.Faults = faults; len(faults) == 0 && v.value("file") != "" {
		err := c.exportItems(v, req)
		if status.Code(err) != codes.InvalidArgument {
			return err
		}
		p.Failure = new(problemOf(err))
	}
	if err := c.listHoldings(v, p, req); err != nil {
		return err
	}
	all := treeNode{Text: v.l.text("browse.all")}
	for _, g := range p.GetTree() {
		all.Items += g.GetItems()
	}
	p.Root = p.nodes(v, all, nil, p.GetTree())
	p.Filtered = slices.ContainsFunc(itemFilters, func(name string) bool { return v.value(name) != "" })
	if p.Filtered = p.Filtered || p.Total == 0 && !p.Root.Current; p.Filtered || req.GetText() != "" {
		p.Total = 0
	}
	var exact []string
	for _, h := range p.GetHits() {
		if p.Items = append(p.Items, hitOf(v.l, h)); h.GetExact() {
			exact = append(exact, h.GetItem().GetId())
		}
	}
	chosen := v.value("item")
	if chosen == "" && len(exact) == 1 && p.Page() == 1 {
		chosen = exact[0]
	}
	if chosen != "" && chosen != unstated { // last, because the node logs the view
		var err error
		if p.Chosen, err = c.lookAt(v, chosen); err != nil {
			p.Unreadable = new(problemOf(err))
		}
	}
	return c.show(v, "search", p, nil)
}

// listHoldings gets the tree, and the items unless the search is wrong.
func (c *console) listHoldings(v *visit, p *holdingsPage, req *nodepb.ListItemsRequest) (err error) {
	if req.Limit, req.Tree = shownRows, true; p.Page() > 1 {
		req.After = strings.ToValidUTF8(p.query["after"][p.Page()-2], "?")
	}
	if len(p.Faults) == 0 {
		if p.ListItemsReply, err = c.ItemSearch.List(v.ctx, req); status.Code(err) != codes.InvalidArgument {
			return err
		}
		p.Failure = new(problemOf(invalid("%s", v.l.text("search.invalid"))))
	}
	r, err := c.ItemSearch.List(v.ctx, &nodepb.ListItemsRequest{Centre: req.GetCentre(), Tree: true, Limit: 1})
	p.ListItemsReply = &nodepb.ListItemsReply{Tree: r.GetTree()}
	return err
}
