package routine

import (
	"slices"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

func lostCentreJobs() []Job {
	return []Job{
		form("members/lost", "LostCentres/Declare", "", lostCentres),
		form("copies/lost", "Losses/GiveUp", "backup lost", lostRecords),
		view("members/put-back", "Rollbacks/Show", "node rollback", putBack),
		form("members/withheld", "Rollbacks/RuleOut", "node rollback", withheld),
		form("members/restrict", "Purges/Block", "", restrictByNumber),
		form("members/withdraw-loss", "LostCentres/Withdraw", "", withdrawLoss),
		form("members/later-decisions", "LaterDecisions/Confirm", "node later-decisions", laterDecisions),
	}
}

// lostCentres takes the declaration of a loss, and from then on says how its recovery goes on.
func lostCentres(r *Request) error {
	again := r.Post || r.value("again") != ""
	if !again {
		waits, err := showUnapprovedLoss(r)
		if waits || err != nil {
			return err
		}
	}

	reply, err := r.LostCentres.Show(r.Ctx, &nodepb.ShowLostCentresRequest{Centres: again})
	if err != nil {
		return err
	}

	d := reply.GetDeclared()
	if d != nil && !again {
		showDeclared(r, d)
	}
	if code := reply.GetCommittedTo(); code != "" && (d == nil || code != d.GetCode() && code != r.Me.GetCode()) {
		s := r.section("")
		s.Mood, s.Text, s.Actions = look, []string{r.Text("loss.committed", r.Centre(code))}, r.links(code, "members/withdraw-loss")
	}
	if d != nil && !again {
		return nil
	}
	return declareLoss(r, reply.GetCentres())
}

// showUnapprovedLoss reports whether a declaration waits for the second officer. An empty form would ask for it again, and an earlier code
// is about to be replaced.
func showUnapprovedLoss(r *Request) (bool, error) {
	reviews, err := r.Reviews.List(r.Ctx, &nodepb.ListReviewsRequest{})
	waiting := first(reviews.GetReviews(), func(x *nodepb.Review) bool {
		return x.GetMethod() == "LostCentres/Declare" && (x.GetState() == "waiting" || x.GetState() == "running")
	})
	if waiting == nil {
		return false, err
	}

	s := r.result(look, r.Text("loss.unapproved"))
	s.Progress, s.Actions = &Progress{Stage: "unapproved"}, []Link{{Text: r.Text("menu.due"), Href: "reviews"}}
	s.Actions = append(s.Actions, Link{Text: r.Text("successor.way"), Href: "accounts/successor", Plain: true})
	return true, nil
}

// behindSilentVoters returns the codes of the silent centres that accept no connection, while no voter could relay to them.
func behindSilentVoters(r *Request, centres []*nodepb.CentreContact) (codes []string, _ error) {
	answers := map[string]bool{r.Me.GetCode(): true}
	for _, c := range centres {
		answers[c.GetCode()] = c.GetAnswers()
	}

	reply, err := r.Network.Members(r.Ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LOCAL})
	for _, status := range reply.GetMembers() {
		switch m := status.GetMember(); {
		case m.GetVoter() && answers[m.GetCode()]:
			return nil, nil
		case m.GetOutgoingOnly() && !answers[m.GetCode()]:
			codes = append(codes, m.GetCode())
		}
	}
	return codes, err
}

func declareLoss(r *Request, centres []*nodepb.CentreContact) error {
	unasked, err := behindSilentVoters(r, centres)
	if err != nil {
		return err
	}

	s := r.table("", "loss.no_others", "column.centre", "column.state")
	var all, silent, suspected []Choice
	for _, c := range centres {
		choice, state := Choice{Value: c.GetCode(), Text: r.Centre(c.GetCode())}, "loss.answers"
		if !c.GetAnswers() {
			silent, state = append(silent, choice), "loss.silent"
		}
		if slices.Contains(unasked, c.GetCode()) {
			state = "loss.unasked"
		} else if !c.GetAnswers() {
			suspected = append(suspected, choice)
		}
		if c.GetRevoked() {
			state = "loss.revoked"
		}

		name := text(choice.Text)
		if c.GetHasCa() {
			name.Note = r.Text("members.founder")
		}
		s.row(name, text(r.Text(state)))
		all = append(all, choice)
	}
	if len(all) == 0 {
		return nil
	}

	// The node refuses a centre that answers, and says so: that may have changed since the page was shown.
	proposed := ""
	if len(suspected) == 1 {
		proposed = suspected[0].Value
	}
	f := r.form()
	req := &nodepb.DeclareLostRequest{Code: f.Select("lost_centre", proposed, required, all)}
	if len(silent) > 1 {
		req.AlsoLost = slices.DeleteFunc(f.Several("also_lost", nil, silent), func(code string) bool { return code == req.GetCode() })
	}
	req.Reason = f.Text("reason", "", required)
	f.Confirm("lost_for_good")
	if !f.Accepted() {
		return nil
	}

	r.page.Back = "members/lost"
	return r.done(failure(r.LostCentres.Declare(r.Ctx, req)))
}

func showDeclared(r *Request, d *nodepb.DeclaredLoss) {
	centre := r.Centre(d.GetCode())
	s := r.result(look, r.Text("loss.declared", centre), r.Text("loss_way."+d.GetWay()))
	s.Progress = &Progress{Stage: "ready", Ended: true} // a page that waits reloads only for another stage
	switch {
	case !d.GetReady():
		s.Text, s.Progress = append(s.Text, r.Text("loss.preparing")), &Progress{Stage: "preparing " + d.GetWaitsFor()}
		if d.GetWaitsFor() != "" {
			s.Text = append(s.Text, r.Text("loss.waits_for", r.translated(d.GetWaitsFor())))
		}
	case d.GetRecoveryCode() == "":
		s.Text = append(s.Text, r.Text("loss.code_with", r.Name(d.GetBy())))
	default:
		s.Text = append(s.Text, r.Text("loss.code", moment(d.GetExpiresAtMillis())))
		s.Secret = d.GetRecoveryCode()
		s.Files = []File{{Name: "recovery-code-" + d.GetCode() + ".txt", Content: []byte(s.Secret + "\n")}}
	}

	next := r.section("loss.next")
	next.Text = []string{r.Text("loss.next_machine", centre)}
	if holder := d.GetCaCentre(); holder != d.GetCode() && holder != r.Me.GetCode() {
		next.Text = append(next.Text, r.Text("loss.next_ca", r.Centre(holder)))
	}
	if d.GetIncomplete() {
		next.Text = append(next.Text, r.Text("loss.next_incomplete"))
	}
	next.Text = append(next.Text, r.Text("loss.next_old_server"))

	next.Actions = []Link{{Text: r.Text("loss.again"), Href: "members/lost?again=1", Plain: true}}
	if d.GetWithdrawable() {
		next.Actions = append(next.Actions, r.links(d.GetCode(), "members/withdraw-loss")...)
	}
}

// translated puts a text of the node into the reader's language.
func (r *Request) translated(note string) string {
	if r.Lang == "en" {
		return note
	}
	return message.Translator{}.Note(note)
}

func withdrawLoss(r *Request) error {
	r.fact(r.section(""), "column.centre", r.Centre(r.id()))
	f := r.form()
	f.Confirm("machine_given_up")
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.LostCentres.Withdraw(r.Ctx, &nodepb.WithdrawLostRequest{Code: r.id()})))
}
