package console

import (
	"encoding/base64"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/node/use"
)

func (v *visit) selection() *nodepb.Selection {
	s := use.Named(strings.Fields(v.value("numbers")))
	s.Unit, s.Fonds, s.Case, s.All = v.value("unit"), v.value("fonds"), v.value("case"), v.value("all") != ""
	return s
}

// since says where a list begins that has the oldest first: a month ago, unless the person says otherwise or wants all that waits.
func (v *visit) since() (int64, error) {
	if !v.r.Form.Has("since") && v.value("waiting") == "" {
		v.r.Form.Set("since", time.Now().In(beijing.Zone).AddDate(0, -1, 0).Format(time.DateOnly))
	}
	return v.startOfDay("since")
}

func (c *console) uses(v *visit) error {
	since, err := v.since()
	if err != nil {
		return err
	}
	r, err := c.Uses.List(v.ctx, &nodepb.ListUsesRequest{Waiting: v.value("waiting") != "", After: v.value("after"),
		Limit: shownRows, SinceMillis: since})
	return c.show(v, "uses", struct {
		*nodepb.ListUsesReply
		ID string // of the next request: a form that is sent twice makes one
	}{r, use.NewID(time.Now())}, err)
}

// requestUse has a unit's browser sign first.
func (c *console) requestUse(v *visit) (err error) {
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
	Approves, Refuses, GetsItems bool
}

func (c *console) use(v *visit) error {
	u, err := c.Uses.Show(v.ctx, &nodepb.ShowUseRequest{Id: v.part("id")})
	me := c.me.GetAccount() + "@" + c.me.GetCode()
	approves := !c.is(identity.Registrant) && slices.Contains(u.GetApprovers(), me)
	return c.show(v, "use", usePage{u, approves, approves || c.is(identity.Custodian), c.may("Uses/Restore") || u.GetBy() == me}, err)
}

func (c *console) decideUse(v *visit) error {
	restores, err := v.number("restores")
	if err == nil {
		_, err = c.Uses.Decide(v.ctx, &nodepb.DecideUseRequest{Id: v.part("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"),
			Restores: uint32(min(restores, math.MaxUint32))})
	}
	return c.then(v, err, "uses", v.part("id"))
}

func (c *console) chooseRestore(v *visit) error { return c.show(v, "restore", nil, nil) }

func (v *visit) restoreRequest() *nodepb.RestoreRequest {
	return &nodepb.RestoreRequest{Use: v.value("use"), Selection: v.selection(), Reason: v.value("reason"), Payload: v.value("layout") == string(recipient.Files)}
}

func (c *console) planRestore(v *visit) error {
	p, err := c.Uses.Plan(v.ctx, v.restoreRequest())
	return c.show(v, "restore-plan", struct {
		*nodepb.RestorePlan
		Selection *nodepb.Selection
	}{p, v.selection()}, err)
}

func (c *console) restore(v *visit) error { return c.sendRestore(v, v.restoreRequest()) }

// sendRestore answers with a tar archive. What fails once that has begun ends the connection, so that the browser keeps no part for the whole.
func (c *console) sendRestore(v *visit, req *nodepb.RestoreRequest) error {
	layout := recipient.Records
	if req.GetPayload() {
		layout = recipient.Files
	}
	var id string
	var ended bool
	to := recipient.NewTar(v, layout, "")
	stream, err := c.Uses.Restore(rpc.CheckingSM3(v.ctx), req)
	err = each(stream, err, func(m *nodepb.RestoreReply) error {
		if ended = m.GetEnd() != nil; m.GetStart() != nil {
			id = m.GetStart().GetRestore()
			name := "restore-" + id
			if differing := m.GetStart().GetDifferingConversions(); len(differing) > 0 {
				name += "[" + v.l.text("restore.differing", len(differing)) + "]"
			}
			v.attach(name+".tar", "application/x-tar")
			v.sending()
			return http.NewResponseController(v.w).Flush() // a browser that gets nothing at all asks again by itself
		}
		return to.Take(m)
	})
	if id == "" {
		return err
	}
	if err != nil || !ended || to.Finish(time.Now()) != nil || http.NewResponseController(v.w).Flush() != nil {
		panic(http.ErrAbortHandler)
	}
	// The archive is whole either way; without this the restore stands in the registry as one whose end nobody has confirmed.
	_, _ = c.Uses.Confirm(v.ctx, &nodepb.ConfirmRestoreRequest{Restore: id, List: to.List().Hex(), Files: to.Files, SizeBytes: to.SizeBytes,
		Missing: uint64(len(to.Gaps))})
	return nil
}
