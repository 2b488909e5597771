package routine

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

func superiorJobs() []Job {
	return []Job{
		view("people/superior", "Appointments/Show", "account superior", showAppointments),
		form("people/appoint", "Appointments/Appoint", "account appoint --auditor OFFICER --stand-in OFFICER", appoint),
		form("people/read-decision", "Appointments/Acknowledge", "account superior --read REVIEW-ID", readDecision),
		form("reviews/refer", "Appointments/Refer", "review refer ID --reason WHY", refer),
	}
}

func showAppointments(r *Request) error {
	reply, err := r.Appointments.Show(r.Ctx, &nodepb.ShowAppointmentsRequest{})
	if err != nil {
		return err
	}
	s, a := r.section(""), reply.GetAppointed()
	if r.Me.GetStaffing() != "small" {
		s.Text = []string{r.Text("superior.small_only")}
	} else {
		r.page.Actions = r.links("", "people/appoint", "reviews/refer")
		r.fact(s, "field.auditor", cmp.Or(r.Name(a.GetAuditor().GetId()), r.Text("superior.nobody")))
		r.fact(s, "field.stand_in", cmp.Or(r.Name(a.GetStandIn().GetId()), r.Text("superior.nobody")))
		if a != nil && !reply.GetInForce() {
			s.Mood, s.Text = look, []string{r.Text("superior.proposed")}
		}
	}
	s = r.table("superior.unread", "superior.all_read", "due.when", "due.what", "field.stand_in", "column.result")
	for _, d := range reply.GetUnread() {
		verdict := text(r.Text("reviews.refuse"))
		if d.GetApproved() {
			verdict.Text = r.Text("reviews.approve")
		}
		what := Cell{Text: r.word("act", d.GetMethod()), Note: r.Text("superior.referred_by", r.Name(d.GetReferredBy()+"@"+r.Me.GetCode()))}
		what.Links = r.buttons(d.GetReview(), "people/read-decision")
		if r.May("Reviews/List") {
			what.Href = "reviews?all#review-" + d.GetReview()
		}
		s.row(text(moment(d.GetAtMillis())), what, text(r.NameAt(d.GetStandIn(), d.GetAtMillis())), verdict)
	}
	return nil
}

func readDecision(r *Request) error {
	if r.page.Redirect = "people/superior"; !r.Post {
		return nil
	}
	return failure(r.Appointments.Acknowledge(r.Ctx, &nodepb.AcknowledgeRequest{Id: r.id()}))
}

// superiorOfficers lists those of the superior centre. If it does not answer, the page says so and works without them.
func (r *Request) superiorOfficers() (choices []Choice) {
	reply, err := r.Appointments.Show(r.Ctx, &nodepb.ShowAppointmentsRequest{WithOfficers: true})
	if err != nil {
		s := r.section("")
		s.Mood, s.Text = look, []string{r.Text("superior.unlisted"), r.Explain(err)}
	}
	for _, o := range reply.GetOfficers() {
		choices = append(choices, Choice{Value: o.GetId(), Text: r.Name(o.GetId()) + " · " + r.word("role", o.GetRole())})
	}
	return choices
}

func appoint(r *Request) error {
	reply, err := r.Appointments.Show(r.Ctx, &nodepb.ShowAppointmentsRequest{})
	if err != nil {
		return err
	}
	auditor, standIn := reply.GetAppointed().GetAuditor().GetId(), reply.GetAppointed().GetStandIn().GetId()
	officers := r.superiorOfficers()
	for _, id := range []string{auditor, standIn} { // neither falls away unseen
		if id != "" && !slices.ContainsFunc(officers, func(c Choice) bool { return c.Value == id }) {
			officers = append(officers, Choice{Value: id, Text: r.Name(id)})
		}
	}
	if len(officers) == 0 && len(r.page.Sections) == 0 {
		r.section("").Text = []string{r.Text("superior.none_above")}
	}
	r.page.Back = "people/superior"
	f := r.form()
	req := &nodepb.AppointRequest{Auditor: f.Select("auditor", auditor, optional, officers), StandIn: f.Select("stand_in", standIn, optional, officers)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Appointments.Appoint(r.Ctx, req)))
}

// referable lists what waits for a second officer, as "<kind> <ID>".
func (r *Request) referable(standIn string) (choices []Choice, _ error) {
	reviews, err := r.Reviews.List(r.Ctx, &nodepb.ListReviewsRequest{})
	if err != nil {
		return nil, err
	}
	for _, x := range reviews.GetReviews() {
		if x.GetState() == "waiting" && x.GetReferredTo() != standIn {
			sentence := map[string]string{"en": x.GetSentenceEn()}[r.Lang]
			choices = append(choices, Choice{Value: "review " + x.GetId(), Text: cmp.Or(sentence, x.GetSentenceZh(), r.word("act", x.GetMethod()))})
		}
	}
	due, err := r.Network.Due(r.Ctx, &nodepb.DueRequest{})
	for _, i := range due.GetItems() {
		if slices.Contains([]string{"appraisal", "purge", "protection", "removal"}, i.GetKind()) {
			choices = append(choices, Choice{Value: i.GetKind() + " " + i.GetSubject(), Text: r.word("due", i.GetKind()) + " · " + r.Name(i.GetSubject())})
		}
	}
	if err != nil || !r.May("Uses/List") {
		return choices, err
	}
	uses, err := r.Uses.List(r.Ctx, &nodepb.ListUsesRequest{Waiting: true})
	for _, u := range uses.GetUses() {
		words := []string{r.word("due", "use"), r.NameAt(u.GetBy(), u.GetRequestedAtMillis()), u.GetRequest().GetPurpose()}
		choices = append(choices, Choice{Value: "use " + u.GetId(), Text: strings.Join(words, " · ")})
	}
	return choices, err
}

func refer(r *Request) error {
	reply, err := r.Appointments.Show(r.Ctx, &nodepb.ShowAppointmentsRequest{})
	standIn := reply.GetAppointed().GetStandIn().GetId()
	if !reply.GetInForce() || standIn == "" {
		return r.failOrRefuse(err, "superior.no_stand_in")
	}
	choices, err := r.referable(standIn)
	if err != nil {
		return err
	}
	r.fact(r.section(""), "field.stand_in", r.Name(standIn))
	f := r.form()
	kind, id, _ := strings.Cut(f.Select("matter", "review "+r.id(), optional, choices), " ")
	number := f.Text("cancelled_number", "", optional)
	if f.Want((id == "") != (number == ""), "superior.one_matter"); number != "" {
		kind, id = "cancellation", number
	}
	req := &nodepb.ReferRequest{Kind: kind, Id: id, Reason: f.Text("absence", "", required)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Appointments.Refer(r.Ctx, req)))
}
