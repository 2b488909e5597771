package records

import (
	"cmp"
	"context"
	"math"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ArchiveUnit is the short name of the unit that stands for a centre's archive. Papers take the archive's name from it.
const ArchiveUnit = "archive"

// ArchiveAt returns the name that a centre's archive had at an instant, or "".
func (s *Service) ArchiveAt(code string, millis int64) (name string) {
	versions, _ := s.ledger.State().UnitVersions(code + "/" + ArchiveUnit) // the division's name stands in
	for _, u := range versions {
		if u.GetRegisteredAtMillis() < millis {
			name = u.GetName()
		}
	}
	return name
}

// ArchiveName returns the present name of this centre's archive, or "".
func (s *Service) ArchiveName() string { return s.ArchiveAt(s.cfg.Centre, math.MaxInt64) }

// NameArchive enters this centre's archive as a unit, or corrects its name. It gets no key: a registrar enrols its first browser.
func (s *Service) NameArchive(ctx context.Context, name string) error {
	req := &nodepb.ChangeUnitRequest{Id: s.cfg.Centre + "/" + ArchiveUnit, Change: registry.UnitRenamed, Name: &name}
	switch s.ArchiveName() {
	case name:
		return nil
	case "":
		req.Change = registry.UnitEntered
	}
	_, err := RegistrantsServer{Service: s}.Change(ctx, req)
	return err
}

// OfficerName returns the name of the caller, if that is an officer of this centre who has one.
func (s *Service) OfficerName(ctx context.Context) string {
	caller := rpc.CallerOf(ctx).Subject
	if a, _ := s.accounts.Get(caller.Account); caller.Officer() && caller.Code == s.cfg.Centre {
		return a.FullName
	}
	return ""
}

// NamesOf returns those of a record's authority and unit at its registration, as far as this node knows them.
func (s *Service) NamesOf(rec *registrypb.Record) (authority, unit string) {
	hidden, _ := s.keys.OpenHidden(rec.GetContent().GetSealed())
	authority, sealed := hidden.Fields[SealedIssuer]
	if !sealed && rec.GetAuthority() == s.cfg.Centre {
		authority = s.cfg.Current().AuthorityName
	}
	_, unit, _ = strings.Cut(hidden.Fields[tlog.FieldRegistrant.String()], " ")
	return authority, unit
}

// PublicPage returns where the papers of an authority are checked, or "".
func (s *Service) PublicPage(authority string) string {
	centre := s.ledger.State().CentreOf(authority)
	if centre == s.cfg.Centre {
		return cmp.Or(strings.TrimSuffix(s.cfg.Current().PublicURL, "/"), "https://"+s.cfg.Web.Advertise) + "/verify"
	}
	if m, err := s.ledger.State().Member(centre); err == nil && m.GetWebAddress() != "" {
		return "https://" + m.GetWebAddress() + "/verify"
	}
	return ""
}

// PaperCheck returns what a paper about a record or one of its items carries for the public page, or nil. The caller must be one who may
// see that paper.
func (s *Service) PaperCheck(rec *registrypb.Record, subject string) *nodepb.PaperCheck {
	hidden, err := s.keys.OpenRecord(rec)
	if err == nil && s.Keeps(rec) { // no other centre knows the public address
		return &nodepb.PaperCheck{Url: s.PublicPage(rec.GetAuthority()), Code: certificate.VerificationCode(hidden.Seed, subject)}
	}
	return nil
}
