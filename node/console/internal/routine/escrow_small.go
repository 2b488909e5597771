package routine

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// showSmallEscrow has one table and two actions. Anything else is folded away until it needs attention.
func (r *Request) showSmallEscrow(all *nodepb.SharesReply) {
	r.page.Actions = append(r.links("", "escrow/try-mine"), Link{Text: r.Text("escrow.left"), Href: "accounts/successor"})

	own := r.ownSplit(all)
	lost := slices.ContainsFunc(allHolders(all), (*nodepb.ShareHolder).GetLost)
	unsplit := all.GetCentre() == nil || all.GetCaHere() && all.GetCa() == nil
	if (lost || unsplit) && !holderLeft(all) {
		own.Actions = r.links("", "escrow/among")
	}
	waitsForMe := func(h *nodepb.ShareHolder) bool {
		return h.GetAccount() == r.Me.GetAccount() && h.GetAvailable() && len(h.GetDownloads()) == 0
	}
	if slices.ContainsFunc(allHolders(all), waitsForMe) {
		own.Actions = append(own.Actions, Link{Text: r.Text("share.title"), Href: "share"})
	}
	r.showPresented(all)

	more := &Section{Folded: true, Summary: r.Text("escrow.more"), Text: []string{r.Text("escrow.rehearsal_steps")}}
	more.Actions = append(r.escrowLinks(all), r.links("", "escrow/present", "escrow/try")...)
	ca := r.caSplit(all)
	if needsAttention := all.GetCaReplacing() || ca.Mood == bad || ca.Mood == look && own.Mood == good; !needsAttention {
		r.page.Sections = r.page.Sections[:len(r.page.Sections)-1]
		r.fact(more, "escrow.ca", strings.Join(ca.Text, " "))
		more.Actions = append(more.Actions, ca.Actions...)
	}
	r.page.Sections = append(r.page.Sections, more)
}
