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
)

// formerStaff proposes the share holders that the registry names as the officers. Their accounts and roles are sealed until the recovery.
// people is the number of rows, or 0 for one each; superior is the name of the centre above.
func formerStaff(holders []*nodepb.ShareHolder, people int, superior string) form {
	f := form{Way: wayRecover}
	holders = slices.DeleteFunc(slices.Clone(holders), func(h *nodepb.ShareHolder) bool {
		above := strings.Contains(h.GetName(), "@") || strings.HasSuffix(h.GetName(), "（"+superior+"）")
		f.Superior = f.Superior || above
		return above || h.GetName() == recovery.Envelope
	})
	f.Officers = proposal(cmp.Or(people, min(max(len(holders), fewestPeople), mostPeople)))
	for i, h := range holders[:min(len(holders), len(f.Officers))] {
		if !identity.ValidAccount(h.GetName()) { // which stands in for a holder without a name
			f.Officers[i].FullName = h.GetName()
		}
	}
	return f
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
		f := formerStaff(shares.GetCentre().GetHolders(), headcount(r.Form), divisions.Name(own.Parent))
		render(w, r, http.StatusOK, "officers", formPage{form: f})
		return
	}
	f := readForm(wayJoin, r.PostForm)
	f.Way = wayRecover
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
		names.Authority = s.c.FormerAuthority()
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
