package console

import (
	"cmp"
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/counter"
	"dengbei/node/console/internal/routine"
	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
)

func (v *visit) selection() *nodepb.Selection {
	s := use.Named(strings.Fields(v.value("numbers")))
	s.Unit, s.Fonds, s.Case, s.All = v.value("unit"), v.value("fonds"), v.value("case"), v.value("all") != ""
	return s
}

// since says where a list begins that has the oldest first: a month ago, unless the person says otherwise, searches, or wants all that waits.
func (v *visit) since() (int64, error) {
	if !v.r.Form.Has("since") && !v.r.Form.Has("text") && v.value("waiting")+v.value("year") == "" {
		v.r.Form.Set("since", time.Now().In(beijing.Zone).AddDate(0, -1, 0).Format(time.DateOnly))
	}
	return v.startOfDay("since")
}

func (c *console) uses(v *visit) error { return c.showUses(v, entered{values: v.r.Form}) }

func (c *console) showUses(v *visit, e entered) error {
	since, err := v.since()
	if err != nil {
		return err
	}
	year, err := v.number("year")
	if err != nil {
		return err
	}

	req := &nodepb.ListUsesRequest{Waiting: v.value("waiting") != "", After: v.value("after"), Limit: shownRows, SinceMillis: since,
		Text: v.value("text"), Year: uint32(min(year, math.MaxUint32))}
	if v.value("file") != "" {
		return v.giveTable(v.l.text("uses.register"), sheet.Uses(v.ctx, c.Uses, req))
	}
	r, err := counter.Requests(v.ctx, c.Uses, req)
	return c.showForm(v, "uses", struct {
		*nodepb.ListUsesReply
		entered
		ID string // of the next request: a form that is sent twice makes one
	}{r, e, use.NewID(time.Now())}, e, err)
}

func (c *console) requestUse(v *visit) error {
	err, required := c.sendUse(v), []string{"purpose", "recipient", "basis"}
	if !c.atField(err, "Uses/Request") {
		return err
	}
	if c.is(identity.Registrant) {
		required = required[:1]
	}
	return c.showUses(v, c.entered(v, err, "numbers", required...))
}

// sendUse has a unit's browser sign first.
func (c *console) sendUse(v *visit) (err error) {
	r := &nodepb.UseRequest{Id: v.value("id"), Selection: v.selection(), Recipient: v.value("recipient"), Purpose: v.value("purpose"), Basis: v.value("basis")}
	if r.Signature, err = base64.StdEncoding.DecodeString(v.value("signature")); err == nil {
		err = use.Check(r, c.is(identity.Registrant))
	}
	if err != nil {
		return invalid("%w", err)
	}
	if c.is(identity.Registrant) && len(r.GetSignature()) == 0 {
		return c.show(v, "sign", struct {
			Request   *nodepb.UseRequest
			Statement string
		}{r, string(use.Statement(c.me.GetCode(), c.unit(), r))}, nil)
	}
	u, err := c.Uses.Request(v.ctx, r)
	return c.then(v, err, "uses", u.GetId())
}

// usePage is a request with what the person may do about it.
type usePage struct {
	*nodepb.Use
	entered
	Approves, Refuses, GetsItems bool
}

// HasPagesOnly reports whether some of the items can only be printed.
func (p usePage) HasPagesOnly() bool {
	return slices.ContainsFunc(p.GetItems(), (*nodepb.Item).GetPagesOnly)
}

// WholeItems returns the others.
func (p usePage) WholeItems() []*nodepb.Item {
	return slices.DeleteFunc(slices.Clone(p.GetItems()), (*nodepb.Item).GetPagesOnly)
}

// IsRecord reports whether one of the names with unread pages is that of a record, and not of an item.
func (usePage) IsRecord(name string) bool {
	_, err := registry.ParseNumber(name)
	return err == nil
}

// Downloads is the field for how many an approval allows. Three leave room for downloads that break off.
func (p usePage) Downloads(label, hint string) routine.Field {
	f, selection := p.Field("number", "restores", label, false), p.GetRequest().GetSelection()
	f.Value, f.Hint = cmp.Or(f.Value, strconv.Itoa(max(3, len(selection.GetItems()), len(selection.GetNumbers())))), hint
	return f
}

func (c *console) use(v *visit) error { return c.showUse(v, entered{}) }

func (c *console) showUse(v *visit, e entered) error {
	u, err := c.Uses.Show(v.ctx, &nodepb.ShowUseRequest{Id: v.part("id")})
	me := c.me.GetAccount() + "@" + c.me.GetCode()
	approves := !c.is(identity.Registrant) && slices.Contains(u.GetApprovers(), me)
	return c.showForm(v, "use", usePage{u, e, approves, approves || c.is(identity.Custodian), c.may("Uses/Restore") || u.GetBy() == me}, e, err)
}

func (c *console) decideUse(v *visit) error {
	restores, err := v.number("restores")
	approve, field := v.value("verdict") == "approve", "reason"
	if err == nil {
		_, err = c.Uses.Decide(v.ctx, &nodepb.DecideUseRequest{Id: v.part("id"), Approve: approve, Reason: v.value("reason"),
			Restores: uint32(min(restores, math.MaxUint32)), Release: strings.Fields(v.value("release"))})
	}
	if approve {
		field = "restores"
	}
	if c.atField(err, "Uses/Decide") {
		return c.showUse(v, c.entered(v, err, field))
	}
	return c.then(v, err, "uses", v.part("id"))
}
