package console

import (
	"net/http"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type sharePage struct {
	*nodepb.ChecklistReply
	Refusal string // key of the text that says why a presented share was not taken
}

// myShare is where an officer collects the share that set-up has made, or presents an earlier one for a recovery.
func (c *console) myShare(v *visit) error {
	list, err := c.Setup.Checklist(v.ctx, &nodepb.ChecklistRequest{})
	return c.show(v, "my-share", sharePage{ChecklistReply: list}, err)
}

func (c *console) collectShare(v *visit) error {
	r, err := c.Setup.CollectShare(v.ctx, &nodepb.CollectShareRequest{})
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
		return c.refuseShare(v, "share.unreadable")
	}
	if _, err = c.Backups.Present(v.ctx, &nodepb.PresentRequest{Share: share}); rpc.Reason(err) == "INVALID" {
		return c.refuseShare(v, "share.refused")
	}
	return c.then(v, err, "share")
}

func (c *console) refuseShare(v *visit, why string) error {
	list, err := c.Setup.Checklist(v.ctx, &nodepb.ChecklistRequest{})
	if err == nil {
		c.render(v, http.StatusConflict, "my-share", sharePage{list, why})
	}
	return err
}
