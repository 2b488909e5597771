package routine

import (
	"encoding/hex"

	"dengbei/node/nodepb"
)

// approveProtection is the second officer's step of a change of the rules.
func approveProtection(r *Request) error {
	rules, err := r.Placement.Protection(r.Ctx, &nodepb.ProtectionRequest{})
	p := rules.GetPrepared()
	if p == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	s := r.section("")
	r.fact(s, "column.by", r.NameAt(p.GetOfficer(), p.GetPreparedAtMillis()))
	r.fact(s, "field.reason", p.GetReason())
	r.fact(s, "protection.patience", r.Text("protection.hours", p.GetProtection().GetPatienceSeconds()/3600))
	if p.GetProtection().CountersignDisposal != nil {
		r.fact(s, "protection.countersign", r.whether(p.GetProtection().GetCountersignDisposal()))
	}
	s = r.table("", "", "column.class", "protection.copies", "protection.off_site", "protection.city", "protection.zone", "protection.apart",
		"protection.offline")
	for _, c := range p.GetProtection().GetClasses() {
		var apart []string
		for _, domain := range c.GetApart() {
			apart = append(apart, r.word("field", domain))
		}
		s.row(text(r.class(c.GetName())), count(uint64(c.GetCopies())), text(r.Text("protection.remote", c.GetRemote(), c.GetDistanceKm())),
			text(r.whether(c.GetOtherCity())), text(r.whether(c.GetOtherZone())), text(r.list(apart)),
			text(r.Text("protection.media", c.GetMedia(), c.GetMediaDays())))
	}
	f := r.form()
	seen, err := hex.DecodeString(f.Hidden("seen", hex.EncodeToString(p.GetId())))
	if f.Want(err == nil, "form.gone"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Placement.Decide(r.Ctx, &nodepb.DecideProtectionRequest{Id: seen})))
}

func (r *Request) whether(yes bool) string {
	if yes {
		return r.Text("settings.yes")
	}
	return r.Text("settings.no")
}
