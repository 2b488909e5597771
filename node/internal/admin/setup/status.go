package setup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/registry"
	recoveryplan "dengbei/registry/papers/plan"
)

// Pages serves the rest of the set-up on the node's web port, below /setup/.
func (s *Service) Pages() http.Handler {
	pages := http.NewServeMux()
	pages.HandleFunc("GET "+prefix+"{$}", func(w http.ResponseWriter, r *http.Request) { s.show(w, r, http.StatusOK, "status") })
	pages.HandleFunc("GET "+prefix+"sheet", func(w http.ResponseWriter, r *http.Request) { s.show(w, r, http.StatusOK, "sheet") })
	pages.HandleFunc("POST "+prefix+"sheet", s.confirm)
	pages.HandleFunc("POST "+prefix+"names", s.correctNames)
	pages.HandleFunc("GET "+prefix+"officers", s.askOfficers)
	pages.HandleFunc("POST "+prefix+"officers", s.askOfficers)
	pages.HandleFunc("POST "+prefix+"media", s.supplyMedia)
	pages.HandleFunc("POST "+prefix+"third", s.chooseThird)
	pages.Handle("GET "+prefix+"setup.js", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "pages/setup.js") }))
	pages.Handle(prefix+"{form}", http.RedirectHandler(prefix, http.StatusSeeOther)) // a window that still shows the form
	guarded := s.gate.guard(http.NewCrossOriginProtection().Handler(pages))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.current() == nil {
			refuse(w, r)
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

// statusPage is what the status page and the recovery sheet show. It holds no share.
type statusPage struct {
	Centre, Code, Authority, Archive string
	Network, Origin, CAFingerprint   string
	HoldsCA, Unnamed                 bool
	Node                             config.Config
	Day                              string
	Shares, Threshold                int
	Staff                            []officerRow
	Staffing                         account.Staffing
	Third                            *thirdRow // nil unless there are two officers

	Plan        *recoveryplan.Plan // for the sheet alone
	PlanFailure string

	Examined, Lost, Escrowed bool
	SplitAgain               bool
	Recovery                 *nodepb.RecoveryProgress // nil until it has begun
	Media                    mediaProgress
	Recovered                *recovered
	Failure, SharesRefused   string
	Complete                 bool
	Split                    *nodepb.SplitStatus
}

// thirdRow is the third holder beside two officers.
type thirdRow struct {
	Superior, Choosing bool
	Offered            []*nodepb.ShareHolder
	Name               string // of the superior's officer, or of the envelope's keeper
	Account            string // of that officer
	Collected          bool   // by that officer
}

func (s *Service) thirdRow(p *progress, split *nodepb.SplitStatus) *thirdRow {
	if len(p.Officers) != fewestPeople {
		return nil
	} else if !p.Superior {
		return &thirdRow{Name: p.Keeper}
	}
	row := &thirdRow{Superior: true, Choosing: p.choosing(), Offered: s.superiorOfficers(), Name: p.Third, Account: p.Third}
	for _, h := range split.GetHolders() {
		if p.Escrowed && h.GetAccount() == p.Third {
			row.Name, row.Collected = h.GetName(), len(h.GetDownloads()) > 0
		}
	}
	return row
}

type officerRow struct {
	FullName, Account string
	Roles             []identity.Role
	Number            int    // of the share
	Link              string // empty once it is used
	State             string // key of a text
	Used              string // when and from where the link was
}

func (s *Service) show(w http.ResponseWriter, r *http.Request, status int, name string) {
	failure := s.issueLinks()
	p := s.current()
	if p == nil {
		refuse(w, r)
		return
	}
	page := statusPage{
		Centre: s.c.Ledger.State().Divisions().FullName(s.c.Node.Centre), Code: s.c.Node.Centre, Authority: s.names(p).GetAuthority(),
		Archive: s.names(p).GetArchive(), Unnamed: s.unnamed(p), Network: s.c.Network.GetNetwork(),
		Origin: s.c.Network.GetOrigin(), CAFingerprint: fmt.Sprintf("%x", identity.Fingerprint(s.c.Credential.Load().CA)), Node: s.c.Node.Current(),
		HoldsCA: s.c.Cluster.CAHolder() == registry.MemberID(s.c.Network.GetMember()), Day: time.Now().In(beijing.Zone).Format(time.DateOnly),
		Shares: len(p.holders()), Threshold: p.threshold(), Staffing: s.c.Accounts.Staffing(), SplitAgain: p.SplitAgain,
		Examined: p.Examined, Lost: p.Lost, Escrowed: p.Escrowed, Recovery: s.c.Offsite.RecoveryProgress(), Recovered: p.Recovered, Complete: s.complete(p),
	}
	page.SharesRefused, page.Media = p.SharesRefused, p.Media
	if last := s.failure.Load(); failure != nil {
		page.Failure = failure.Error()
	} else if last != nil {
		page.Failure = *last
	}
	shares, _ := s.c.Recovery.Shares() // the alarms have the error
	page.Split, page.Third = shares.GetCentre(), s.thirdRow(p, shares.GetCentre())
	for i, o := range p.Officers {
		row := officerRow{FullName: o.FullName, Account: o.Account, Roles: o.Roles(), Number: i + 1, State: "share." + s.shareState(p, o.Account)}
		if _, err := s.c.Accounts.OpenLink(o.Link, time.Now()); err == nil {
			row.Link, row.State = weburl.Origin(s.c.Node.Web.Advertise)+LinkPath(o.Link), "share.invited"
		}
		for _, use := range s.c.Accounts.LinkUses(o.Account) {
			row.Used += fmt.Sprint(use.At.In(beijing.Zone).Format("2006-01-02 15:04"), " · ", use.From, " ")
		}
		if p.recovering() && slices.ContainsFunc(page.Split.GetPresented(), func(x *nodepb.PresentedShare) bool { return x.GetBy() == o.Account && x.GetOutdated() }) {
			row.State = "share.outdated"
		}
		page.Staff = append(page.Staff, row)
	}
	if name == "sheet" {
		var err error
		if page.Plan, err = s.c.Recovery.Sheet(r.Context(), s.c.Node.Centre); err != nil {
			page.Plan, page.PlanFailure = nil, err.Error()
		}
	}
	render(w, r, status, name, page)
}

// Phase returns the key of the text for the recovery's phase. Any other phase names a centre that is waited for.
func (p statusPage) Phase() string {
	if phase := p.Recovery.GetPhase(); slices.Contains([]string{"state", "keys", "files", "verify", "done", "failed"}, phase) {
		return "phase." + phase
	}
	return "phase.waiting"
}

func (s *Service) correctNames(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	names := &nodepb.InstitutionNames{Authority: strings.TrimSpace(r.PostFormValue("authority")), Archive: strings.TrimSpace(r.PostFormValue("archive"))}
	err := s.rename(s.acting(r.Context()), names)
	if s.failure.Store(nil); err != nil {
		s.failure.Store(new(err.Error()))
	}
	http.Redirect(w, r, prefix+"sheet", http.StatusSeeOther)
}

func (s *Service) confirm(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if p := s.current(); r.PostFormValue("printed") == "" || p == nil || !s.complete(p) || s.unnamed(p) {
		s.show(w, r, http.StatusUnprocessableEntity, "sheet")
		return
	}
	if err := s.finish(); err != nil && s.current() != nil {
		s.failure.Store(new(err.Error()))
		s.show(w, r, http.StatusInternalServerError, "status")
		return
	}
	http.SetCookie(w, &http.Cookie{Name: sessionCookie, Path: "/", MaxAge: -1, Secure: true, HttpOnly: true})
	http.Redirect(w, r, "/console/", http.StatusSeeOther)
}
