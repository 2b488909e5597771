package setup

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

// formerStaff proposes the accounts of the lost node. While those are sealed, it has only the names of the share holders in the registry.
// people is the number of rows, or 0 for one each; superior is the name of the centre above.
func formerStaff(accounts []account.Account, holders []*nodepb.ShareHolder, people int, superior string) form {
	f := form{Way: wayRecover}
	holders = slices.DeleteFunc(slices.Clone(holders), func(h *nodepb.ShareHolder) bool {
		above := strings.Contains(h.GetName(), "@") || strings.HasSuffix(h.GetName(), "（"+superior+"）")
		f.Superior = f.Superior || above
		return above || h.GetName() == recovery.Envelope
	})

	known := formerOfficers(accounts, holders)
	if len(known) == 0 {
		for _, h := range holders {
			if identity.ValidAccount(h.GetName()) { // which stands in for a holder without a name
				known = append(known, officer{Account: h.GetName()})
			} else {
				known = append(known, officer{FullName: h.GetName()})
			}
		}
	}

	f.Officers = withoutAccounts(proposal(cmp.Or(people, min(max(len(known), fewestPeople), mostPeople))))
	for i, o := range known[:min(len(known), len(f.Officers))] {
		if o.Role == "" {
			o.Role, o.Further = f.Officers[i].Role, f.Officers[i].Further
		}
		f.Officers[i] = o
	}
	return f
}

// formerOfficers returns the accounts that the form can make as they were, the share holders first. Those with limits or with other roles
// come back as proposals after the recovery.
func formerOfficers(accounts []account.Account, holders []*nodepb.ShareHolder) (officers []officer) {
	for _, a := range accounts {
		if o := holding(a.Roles()...); o.Role != "" && a.Limits.None() {
			o.FullName, o.Account = a.FullName, a.Name
			officers = append(officers, o)
		}
	}

	rank := func(o officer) int {
		i := slices.IndexFunc(holders, func(h *nodepb.ShareHolder) bool { return h.GetName() == cmp.Or(o.FullName, o.Account) })
		if i < 0 {
			return len(holders)
		}
		return i
	}
	slices.SortStableFunc(officers, func(a, b officer) int { return cmp.Compare(rank(a), rank(b)) })
	return officers
}

// withoutAccounts empties the usual accounts: at a lost centre, each may have been somebody else's.
func withoutAccounts(officers []officer) []officer {
	for i := range officers {
		officers[i].Account = ""
	}
	return officers
}

// askOfficers shows and takes the form for the officers of a lost centre.
func (s *Service) askOfficers(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if p := s.current(); p == nil || !p.Examined || len(p.Officers) > 0 || r.ParseForm() != nil {
		http.Redirect(w, r, prefix, http.StatusSeeOther)
		return
	}
	if r.Method != http.MethodPost {
		shares, _ := s.c.Recovery.Shares() // without them the form is blank
		divisions := s.c.Ledger.State().Divisions()
		own, _ := divisions.Of(s.c.Node.Centre)
		f := formerStaff(s.c.Reinstate.FormerOfficers(), shares.GetCentre().GetHolders(), headcount(r.Form), divisions.Name(own.Parent))
		render(w, r, http.StatusOK, "officers", formPage{form: f})
		return
	}
	f := readForm(wayRecover, r.PostForm)
	err := f.checkOfficers()
	if err == nil {
		err = s.change(func(p *progress) {
			if len(p.Officers) == 0 { // another window may have been faster
				p.staff(f)
			}
		})
	}
	if err != nil {
		render(w, r, http.StatusUnprocessableEntity, "officers", formPage{form: f, Problem: problemOf(err, f)})
		return
	}
	http.Redirect(w, r, prefix, http.StatusSeeOther)
}

// names returns the institutions' names. Those of a lost centre come from its sealed settings and from the registry.
func (s *Service) names(p *progress) *nodepb.InstitutionNames {
	names := &nodepb.InstitutionNames{Authority: s.c.Node.Current().AuthorityName, Archive: cmp.Or(s.c.Info.ArchiveName(), p.Archive)}
	if names.GetAuthority() == "" && p.Lost {
		names.Authority = s.c.Reinstate.FormerAuthority()
	}
	return names
}

// unnamed reports whether a name was neither typed into the form nor brought back. The recovery sheet then asks for it.
func (s *Service) unnamed(p *progress) bool {
	return s.c.Node.Current().AuthorityName == "" || s.names(p).GetArchive() == ""
}

// restoreNames puts the former name of the authority in force, unless the form gave one.
func (s *Service) restoreNames(ctx context.Context, p *progress) {
	if names := s.names(p); s.c.Node.Current().AuthorityName == "" && names.GetAuthority() != "" && names.GetArchive() != "" {
		if err := s.rename(ctx, names); err != nil {
			s.c.Log.Warn("the former names were not restored; the recovery sheet asks for them", "err", err)
		}
	}
}

func (s *Service) rename(ctx context.Context, names *nodepb.InstitutionNames) error {
	if err := s.note("NAMES", s.c.Node.Centre); err != nil {
		return err
	}
	return s.c.Rename(ctx, names)
}
