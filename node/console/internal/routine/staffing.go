package routine

import (
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

func staffingJobs() []Job {
	return []Job{
		collected(form("people/invite", "Staffing/Invite", "account invite ACCOUNT --name NAME --role ROLE", inviteColleague), showColleagueLink),
		collected(form("people/lost", "Staffing/Reset", "account lost ACCOUNT password|phone|both", resetFactor), showColleagueLink),
		form("people/roles", "Staffing/SetRoles", "account roles ACCOUNT ROLE...", setRoles),
		form("people/staffing", "Staffing/Change", "account staffing small|separate", changeStaffing),
		form("accounts/successor", "Successors/Enrol", "account rescue ACCOUNT", someoneLeft),
		form("members/objections", "Successors/Confirm", "account objections", decideOnObjection),
	}
}

// RoleNames names all roles that somebody holds. A node of an earlier release gives only the first.
func RoleNames(c Console, first string, all []string) string {
	r := &Request{Console: c}
	names := []string{r.word("role", first)}
	for _, role := range all {
		if role != first {
			names = append(names, r.word("role", role))
		}
	}
	return r.list(names)
}

func (r *Request) chooseRoles(f *Form, initial []string) []string {
	roles := f.Several("roles", initial, words(r, "role", identity.OfficerRoles()...))
	f.Want(len(roles) > 0, "form.required")
	return roles
}

// askIfOtherPerson adds a check box if a new name resembles that of an officer, other than one who is leaving.
func (r *Request) askIfOtherPerson(f *Form, fullName, leaving string) (confirmed bool, _ error) {
	similar, err := r.officers(func(o *nodepb.Named) bool { return o.GetId() != leaving && account.SimilarNames(o.GetName(), fullName) })
	if len(similar) > 0 {
		confirmed = f.Check("other_person", false)
		f.Want(confirmed, "staffing.similar", similar[0].Text)
	}
	return confirmed, err
}

func inviteColleague(r *Request) (err error) {
	f := r.form()
	req := &nodepb.InviteColleagueRequest{FullName: f.Text("full_name", "", required)}
	if req.OtherPerson, err = r.askIfOtherPerson(f, req.GetFullName(), ""); err != nil {
		return err
	}
	req.Account, req.Roles = accountName(f), r.chooseRoles(f, nil)
	if !f.Accepted() {
		return nil
	}
	return showColleagueLink(r, req)
}

func showColleagueLink(r *Request, req *nodepb.InviteColleagueRequest) error {
	reply, err := r.Staffing.Invite(r.Ctx, req)
	if err == nil {
		r.showEnrolmentLink(req.GetAccount(), reply, "staffing.needs_code")
	}
	return err
}

func (r *Request) showEnrolmentLink(name string, l *nodepb.EnrolmentLink, next string) {
	r.result(good, r.Text("account.made", r.Name(name+"@"+r.Me.GetCode()), moment(l.GetUntilMillis())), r.Text(next)).Secret = l.GetLink()
}

func resetFactor(r *Request) error {
	others, err := r.officers(func(o *nodepb.Named) bool { return o.GetId() != r.Me.GetAccount() })
	if err != nil {
		return err
	}
	f := r.form()
	name := f.Select("account", "", required, others)
	f.Label(r.Text("field.full_name"), "")
	lost := f.Select("lost", "", required, words(r, "lost", account.Password, account.Phone, account.Both))
	if f.Submit = r.Text("staffing.request"); !f.Accepted() {
		return nil
	}
	if lost == string(account.Both) {
		return showColleagueLink(r, &nodepb.InviteColleagueRequest{Account: name, Again: true})
	}
	reply, err := r.Staffing.Reset(r.Ctx, &nodepb.ResetFactorRequest{Account: name, Lost: lost})
	if err == nil {
		r.showEnrolmentLink(name, reply, "staffing.needs_factor")
	}
	return err
}

func setRoles(r *Request) error {
	a, err := r.account()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.SetRolesRequest{Person: a.GetName(), Roles: r.chooseRoles(f, a.GetRoles())}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Staffing.SetRoles(r.Ctx, req)))
}

func changeStaffing(r *Request) error {
	now, err := r.Staffing.Show(r.Ctx, &nodepb.ShowStaffingRequest{})
	if err != nil {
		return err
	}
	s, to := r.section(""), account.Small
	if s.Text = []string{r.Text("staffing.to_small")}; now.GetStaffing() == string(account.Small) {
		s.Text, to = []string{r.Text("staffing.to_separate")}, account.Separate
	}
	for _, role := range now.GetUnfilledRoles() {
		s.Text = append(s.Text, r.Text("staffing.unfilled", r.word("role", role)))
	}
	for _, name := range now.GetSeveralRoles() {
		s.Text = append(s.Text, r.Text("staffing.several", r.Name(name+"@"+r.Me.GetCode())))
	}
	if len(s.Text) > 1 {
		s.Mood, s.Actions = look, r.links("", "people/invite")
		return nil
	}
	f := r.form()
	req := &nodepb.ChangeStaffingRequest{Staffing: f.Select("staffing", string(to), required, words(r, "staffing", to))}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Staffing.Change(r.Ctx, req)))
}
