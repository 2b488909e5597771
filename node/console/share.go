package console

import (
	"net/http"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type sharePage struct {
	*nodepb.ChecklistReply
	Own, OwnCA *nodepb.ShareHolder // nil if the person holds none
	Split      *nodepb.SplitStatus
	Presented  *routine.Section
	Refusal    string // key of the text that says why a presented share was not taken
	Why        problem
}

// myShare is where an officer collects a share, or presents an earlier one for a recovery.
func (c *console) myShare(v *visit) error { return c.showShare(v, http.StatusOK, sharePage{}) }

func (c *console) collectShare(v *visit) error {
	r, err := c.Setup.CollectShare(v.ctx, &nodepb.CollectShareRequest{Ca: v.value("ca") != ""})
	if err != nil {
		return err
	}
	return v.give(r.GetFileName(), r.GetShare())
}

const maxShareForm = 64 << 10

func (c *console) presentMyShare(v *visit) error {
	parts, err := v.upload(maxShareForm)
	if err != nil {
		return err
	}
	_, share, err := routine.ReadShare(parts["share"].content, parts["key"].content)
	if err != nil {
		return c.showShare(v, http.StatusConflict, sharePage{Refusal: routine.ShareProblem(parts["key"].content)})
	}
	if _, err = c.Backups.Present(v.ctx, &nodepb.PresentRequest{Share: share}); rpc.Reason(err) == "INVALID" {
		return c.showShare(v, http.StatusConflict, sharePage{Refusal: "share.refused", Why: problemOf(err)})
	}
	return c.then(v, err, "share")
}

func (c *console) showShare(v *visit, code int, p sharePage) error {
	g := c.gather(v)
	p.ChecklistReply = need(g, c.Setup.Checklist, nil)
	all, own := need(g, c.Shares.Show, nil), func(h *nodepb.ShareHolder) bool { return h.GetAccount() == c.me.GetAccount() }
	p.Split, p.Own, p.OwnCA = all.GetCentre(), find(all.GetCentre().GetHolders(), own), find(all.GetCa().GetHolders(), own)
	if p.Presented = routine.PresentedShares(jobConsole{c, v}, c.me.GetCode(), p.Split); g.err == nil {
		c.render(v, code, "my-share", p)
	}
	return g.err
}
