package routine

import (
	"slices"

	"dengbei/node/console/internal/sharefile"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

// someoneLeft leads to the way that fits a departure, and takes the form for a successor whom no second officer can approve.
func someoneLeft(r *Request) error {
	r.page.Menu, r.page.Back = "menu.people", "people"
	state, err := r.Successors.Show(r.Ctx, &nodepb.ShowSuccessorsRequest{})
	if err != nil {
		return err
	}

	name := func(account string) string { return r.Name(account + "@" + r.Me.GetCode()) }
	for _, x := range state.GetOpen() {
		s := r.section("")
		s.Mood, s.Text = look, []string{r.Text("successor.open", name(x.GetSuccessor()), name(x.GetReplaced()), moment(x.GetUntilMillis()))}
		if x.GetObjectedAtMillis() != 0 && x.GetDecidedBy() == "" {
			s.Mood, s.Text = bad, []string{r.Text("successor.contested", name(x.GetReplaced()), name(x.GetSuccessor()))}
		}
	}

	small := r.Me.GetStaffing() == string(account.Small)
	showHandOver(r, small)

	s := r.section("successor.alone")
	if !small || !state.GetHasEnvelope() {
		s.Text = []string{r.Text("successor.no_envelope"), r.Text("successor.rescue")}
		return nil
	}
	s.Text = []string{r.Text("successor.how"), r.Text("successor.limits"), r.Text("successor.rescue")}
	return enrolSuccessor(r)
}

func showHandOver(r *Request, small bool) {
	add := "people/add"
	if small {
		add = "people/invite"
	}

	s := r.section("successor.planned")
	s.Text = []string{r.Text("successor.steps")}
	s.Actions = slices.Concat(r.links("", add), []Link{{Text: r.Text("successor.close"), Href: "people"}}, r.links("", "escrow/retire"))
}

func enrolSuccessor(r *Request) error {
	others, err := r.officers(func(o *nodepb.Named) bool { return o.GetId() != r.Me.GetAccount() })
	if err != nil {
		return err
	}

	f := r.form()
	f.Submit = r.Text("successor.enrol")
	req := &nodepb.EnrolSuccessorRequest{Replaced: f.Select("replaced_officer", "", required, others)}

	f.Heading("successor.person")
	req.FullName = f.Text("full_name", "", required)
	if req.OtherPerson, err = r.askIfOtherPerson(f, req.GetFullName(), req.GetReplaced()); err != nil {
		return err
	}
	req.Account = accountName(f)

	f.Heading("successor.proof")
	upload := sharefile.Upload{File: f.File("share", required).Content, Passphrase: f.Password("passphrase")}
	upload.Slip1 = f.Password("first_slip")
	f.Label(r.Text("field.first_slip"), "")
	upload.Slip2 = f.Password("second_slip")
	if !f.Accepted() {
		return nil
	}

	shares, problem := upload.Shares(false)
	if problem != "" {
		return r.refuse(problem)
	}
	for _, share := range shares {
		encoded, err := share.Encode()
		if err != nil {
			return err
		}
		req.Shares = append(req.Shares, encoded)
	}

	link, err := r.Successors.Enrol(r.Ctx, req)
	if err == nil {
		r.showEnrolmentLink(req.GetAccount(), link, "successor.next")
	}
	return err
}
