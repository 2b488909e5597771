package routine

import (
	"cmp"
	"path"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func accountJobs() []Job {
	return append([]Job{
		collected(form("people/add", "Accounts/Add", "account add ACCOUNT --role ROLE", addAccount), showLink),
		collected(form("people/replace", "Accounts/Add", "account add ACCOUNT --role ROLE --replace", replaceAccount), showLink),
		collected(form("people/reset", "Accounts/Reset", "account reset ACCOUNT", resetPassword), showPassword),
		collected(form("people/rescue", "AccountRescue/Link", "account rescue ACCOUNT", rescueAccount), showRescueLink),
		form("people/link", "SingleSignOn/Link", "account link ACCOUNT SUBJECT", linkIdentity),
		form("people/limit", "Accounts/Limit", "account limit ACCOUNT", limitAccount),
		form("people/close", "Accounts/Close", "account close ACCOUNT", closeAccount),
	}, staffingJobs()...)
}

// account returns the one that a form is about, and names it on the page.
func (r *Request) account() (*nodepb.Account, error) {
	all, err := r.Accounts.List(r.Ctx, &nodepb.ListAccountsRequest{})
	a := first(all.GetAccounts(), func(a *nodepb.Account) bool { return a.GetName() == r.id() && a.GetState() != "closed" })
	if a == nil {
		return nil, r.failOrRefuse(err, "form.gone")
	}
	s := r.section("")
	r.fact(s, "field.full_name", a.GetFullName())
	r.fact(s, "field.account", a.GetName())
	r.fact(s, "field.role", RoleNames(r.Console, a.GetRole(), a.GetRoles()))
	return a, nil
}

func accountName(f *Form) string {
	name := f.Text("account", "", required)
	f.Want(identity.ValidAccount(name), "form.short_name")
	return name
}

func addAccount(r *Request) error {
	f := r.form()
	req := &nodepb.AddAccountRequest{FullName: f.Text("full_name", "", required), Account: accountName(f),
		Role: f.Select("role", "", required, words(r, "role", identity.OfficerRoles()...)), Link: true}
	if !f.Accepted() {
		return nil
	}
	return showLink(r, req)
}

func replaceAccount(r *Request) error {
	a, err := r.account()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.AddAccountRequest{Account: r.id(), Role: f.Select("role", a.GetRole(), required, words(r, "role", identity.OfficerRoles()...)), Replace: true, Link: true}
	if !f.Accepted() {
		return nil
	}
	return showLink(r, req)
}

func showLink(r *Request, req *nodepb.AddAccountRequest) error {
	reply, err := r.Accounts.Add(r.Ctx, req)
	if err == nil && !req.GetLink() { // it was prepared with a command
		r.result(good, r.Text("account.seed", req.GetAccount()), r.Text("account.needs_password")).Secret = reply.GetCodeSeed()
	} else if err == nil {
		r.result(good, r.Text("account.made", req.GetAccount(), moment(reply.GetLinkUntilMillis())), r.Text("account.needs_password")).Secret = reply.GetLink()
	}
	return err
}

// officers lists those of this centre that fit.
func (r *Request) officers(fits func(*nodepb.Named) bool) (choices []Choice, _ error) {
	me, err := r.Accounts.Me(r.Ctx, &nodepb.MeRequest{WithOfficers: true})
	for _, o := range me.GetOfficers() {
		if fits(o) {
			name := cmp.Or(o.GetName(), r.word("role", o.GetId()))
			choices = append(choices, Choice{Value: o.GetId(), Text: r.Text("name.visitor", name, RoleNames(r.Console, o.GetRole(), o.GetRoles()))})
		}
	}
	return choices, err
}

// unitsWith lists this centre's units, and others that must not fall away unseen.
func (r *Request) unitsWith(others []string) (choices []Choice, _ error) {
	me, err := r.Accounts.Me(r.Ctx, &nodepb.MeRequest{UnitsOf: []string{r.Me.GetCode()}})
	for _, u := range me.GetUnits() {
		if !slices.Contains(others, u.GetId()) {
			choices = append(choices, Choice{Value: u.GetId(), Text: cmp.Or(u.GetName(), path.Base(u.GetId()))})
		}
	}
	for _, id := range others {
		choices = append(choices, Choice{Value: id, Text: r.Name(id)})
	}
	return choices, err
}

// forColleague has another officer chosen, of some roles or of any, and then calls show.
func (r *Request) forColleague(show func(*Request, *nodepb.AccountRequest) error, roles ...identity.Role) error {
	others, err := r.officers(func(o *nodepb.Named) bool {
		return o.GetId() != r.Me.GetAccount() && (roles == nil || slices.Contains(roles, identity.Role(o.GetRole())))
	})
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.AccountRequest{Account: f.Select("account", r.id(), required, others)}
	if f.Label(r.Text("field.full_name"), ""); !f.Accepted() {
		return nil
	}
	return show(r, req)
}

func resetPassword(r *Request) error { return r.forColleague(showPassword) }

func linkIdentity(r *Request) error {
	provider, errProvider := r.SingleSignOn.Provider(r.Ctx, &nodepb.ProviderRequest{})
	others, err := r.officers(func(o *nodepb.Named) bool { return o.GetId() != r.Me.GetAccount() || r.Me.GetStaffing() == "small" })
	if err != nil || provider.GetIssuer() == "" {
		return r.failOrRefuse(cmp.Or(errProvider, err), "account.no_provider")
	}
	f := r.form()
	req := &nodepb.LinkIdentityRequest{Issuer: provider.GetIssuer(), Account: f.Select("account", "", required, others)}
	f.Label(r.Text("field.full_name"), "")
	if req.Subject = f.Text("subject_id", "", optional); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.SingleSignOn.Link(r.Ctx, req)))
}

func rescueAccount(r *Request) error {
	return r.forColleague(showRescueLink, identity.Operator, identity.Security)
}

func showRescueLink(r *Request, req *nodepb.AccountRequest) error {
	reply, err := r.AccountRescue.Link(r.Ctx, req)
	if err == nil {
		r.result(good, r.Text("account.made", r.Name(req.GetAccount()+"@"+r.Me.GetCode()), moment(reply.GetLinkUntilMillis()))).Secret = reply.GetLink()
	}
	return err
}

func showPassword(r *Request, req *nodepb.AccountRequest) error {
	reply, err := r.Accounts.Reset(r.Ctx, req)
	if err == nil {
		r.result(good, r.Text("account.password", req.GetAccount())).Secret = reply.GetOneTimePassword()
	}
	return err
}

func limitAccount(r *Request) error {
	a, err1 := r.account()
	others, err2 := r.otherCentres()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	old, centres := a.GetLimits(), append([]Choice{{Value: r.Me.GetCode(), Text: r.Centre(r.Me.GetCode())}}, others...)
	for _, code := range old.GetCentres() { // a limit on a centre that has left must not fall away unseen
		if !slices.ContainsFunc(centres, func(c Choice) bool { return c.Value == code }) {
			centres = append(centres, Choice{Value: code, Text: r.Centre(code)})
		}
	}
	units, err := r.unitsWith(old.GetUnits())
	if err != nil {
		return err
	}
	f := r.form()
	limits := &nodepb.Limits{PublicOnly: f.Check("public_only", old.GetPublicOnly()), Centres: f.Several("centres", old.GetCentres(), centres),
		Units: f.Several("limit_units", old.GetUnits(), units), Fonds: f.Lines("limit_fonds", old.GetFonds(), optional)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Accounts.Limit(r.Ctx, &nodepb.LimitRequest{Account: r.id(), Limits: limits})))
}

func closeAccount(r *Request) error {
	if _, err := r.account(); err != nil {
		return err
	}
	shares, err := r.Shares.Show(r.Ctx, &nodepb.ShowSharesRequest{})
	if err != nil {
		return err
	}
	if first(slices.Concat(shares.GetCentre().GetHolders(), shares.GetCa().GetHolders()), func(h *nodepb.ShareHolder) bool { return h.GetAccount() == r.id() }) != nil {
		s := r.section("")
		s.Mood, s.Text, s.Actions = bad, []string{r.Text("account.holds_share")}, r.links("", "escrow/retire")
	}
	f := r.form()
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Accounts.Close(r.Ctx, &nodepb.AccountRequest{Account: r.id()})))
}
