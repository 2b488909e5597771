package console

import (
	"net/http"
	"slices"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/sharefile"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type sharePage struct {
	*nodepb.ChecklistReply
	Own, OwnCA *nodepb.ShareHolder // nil if the person holds none
	Split      *nodepb.SplitStatus
	Files      []*nodepb.ShareFile
	Outside    bool // an officer of the superior holds a share
	Presented  *routine.Section
	Refusal    string // key of the text that says why a presented share was not taken
	Why        problem

	KeepEarlier bool // also said to a former holder, who has only an old share
}

// CADownloads leaves out those of a file that has both shares.
func (p sharePage) CADownloads() []*nodepb.Occurrence {
	return slices.DeleteFunc(slices.Clone(p.OwnCA.GetDownloads()), func(d *nodepb.Occurrence) bool {
		return slices.ContainsFunc(p.Own.GetDownloads(), func(own *nodepb.Occurrence) bool { return own.GetAtMillis() == d.GetAtMillis() })
	})
}

// myShare is where an officer collects a share, or presents an earlier one for a recovery.
func (c *console) myShare(v *visit) error { return c.showShare(v, http.StatusOK, sharePage{}) }

func (c *console) collectShareFile(v *visit) error {
	file, err := c.ShareFiles.Collect(v.ctx, &nodepb.CollectShareFileRequest{Name: v.value("name")})
	if err != nil {
		return err
	}
	return v.give(file.GetName(), file.GetContent())
}

// collectShare gives a share in the clear to programs. No page links to it.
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
	shares, problem := sharefile.Upload{
		File: parts["share"].content, Key: parts["key"].content, Passphrase: string(parts["passphrase"].content),
		Slip1: string(parts["first_slip"].content), Slip2: string(parts["second_slip"].content),
	}.Shares(false)
	if problem != "" {
		return c.showShare(v, http.StatusConflict, sharePage{Refusal: problem})
	}
	err = sharefile.PresentEach(shares, func(encoded []byte) error {
		_, err := c.Backups.Present(v.ctx, &nodepb.PresentRequest{Share: encoded})
		return err
	})
	if rpc.Reason(err) == "INVALID" {
		return c.showShare(v, http.StatusConflict, sharePage{Refusal: "share.refused", Why: problemOf(err)})
	}
	return c.then(v, err, "share")
}

func (c *console) showShare(v *visit, code int, p sharePage) error {
	g := c.gather(v)
	p.ChecklistReply = need(g, c.Setup.Checklist, nil)
	all, own := need(g, c.Shares.Show, nil), func(h *nodepb.ShareHolder) bool { return h.GetAccount() == c.me.GetAccount() }
	p.Split, p.Own, p.OwnCA = all.GetCentre(), find(all.GetCentre().GetHolders(), own), find(all.GetCa().GetHolders(), own)
	p.KeepEarlier = all.GetCentre().GetKeepEarlier() || all.GetCa().GetKeepEarlier()
	p.Outside = find(p.Split.GetHolders(), func(h *nodepb.ShareHolder) bool { return strings.Contains(h.GetAccount(), "@") }) != nil
	// A page that follows the node reloads itself when the share is ready; only that visit shows the passphrase.
	if v.live == nil && slices.Contains([]string{"ready", "collected", "lost"}, p.GetShare()) && (p.Own.GetAvailable() || p.OwnCA.GetAvailable()) {
		p.Files = need(g, c.ShareFiles.List, nil).GetFiles()
	}
	if p.Presented = routine.PresentedShares(jobConsole{c, v}, c.me.GetCode(), p.Split); g.err == nil {
		c.render(v, code, "my-share", p)
	}
	return g.err
}
