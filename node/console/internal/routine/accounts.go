package routine

import (
	"cmp"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func accountJobs() []Job {
	return []Job{
		collected(form("people/add", "Accounts/Add", "account add ACCOUNT --role ROLE", addAccount), showLink),
		collected(form("people/replace", "Accounts/Add", "account add ACCOUNT --role ROLE --replace", replaceAccount), showLink),
		collected(form("people/reset", "Accounts/Reset", "account reset ACCOUNT", resetPassword), showPassword),
		form("people/limit", "Accounts/Limit", "account limit ACCOUNT", limitAccount),
		form("people/close", "Accounts/Close", "account close ACCOUNT", closeAccount),
	}
}

// account returns the one that a form is about, and names it on the page.
func (r *Request) account() (*nodepb.Account, error) {
	all, err := r.Accounts.List(r.Ctx, &nodepb.ListAccountsRequest{})
	a := first(all.GetAccounts(), func(a *nodepb.Account) bool { return a.GetName() == r.id() && a.GetState() != "closed" })
	if a == nil {
		return nil, cmp.Or(err, r.refuse("form.gone"))
	}
	s := r.section("")
	r.fact(s, "field.full_name", a.GetFullName())
	r.fact(s, "field.account", a.GetName())
	r.fact(s, "field.role", r.word("role", a.GetRole()))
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

// resetPassword takes a typed name: who gives out passwords may not list the accounts.
func resetPassword(r *Request) error {
	f := r.form()
	if req := (&nodepb.AccountRequest{Account: accountName(f)}); f.Accepted() {
		return showPassword(r, req)
	}
	return nil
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
	f := r.form()
	limits := &nodepb.Limits{PublicOnly: f.Check("public_only", old.GetPublicOnly()), Centres: f.Several("centres", old.GetCentres(), centres),
		Units: f.Lines("limit_units", old.GetUnits(), optional), Fonds: f.Lines("limit_fonds", old.GetFonds(), optional)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Accounts.Limit(r.Ctx, &nodepb.LimitRequest{Account: r.id(), Limits: limits})))
}

func closeAccount(r *Request) error {
	if _, err := r.account(); err != nil {
		return err
	}
	f := r.form()
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Accounts.Close(r.Ctx, &nodepb.AccountRequest{Account: r.id()})))
}
