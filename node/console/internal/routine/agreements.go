package routine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func agreementJobs() []Job {
	return []Job{
		view("agreements", "Network/Agreements", "agreement list", agreements),
		form("agreements/propose", "Network/PutAgreement", "agreement propose ID --mutual", proposeAgreement),
		form("agreements/accept", "Network/PutAgreement", "agreement approve ID", func(r *Request) error { return answerAgreement(r, false) }),
		form("agreements/accept-all", "Network/AcceptAgreements", "agreement approve --all", acceptAgreements),
		form("agreements/end", "Network/PutAgreement", "agreement end ID", func(r *Request) error { return answerAgreement(r, true) }),
		form("copies/place", "Settings/Change", "config check", setPlace),
	}
}

// agreement is one direction, or both if they have the same terms and have got equally far.
type agreement struct {
	*registrypb.Agreement
	mutual bool
}

func opposite(a, b *registrypb.Agreement) bool {
	return registry.Mutual(a, b) &&
		(a.GetOwnerApprovedAtMillis() == 0) == (b.GetHolderApprovedAtMillis() == 0) &&
		(a.GetHolderApprovedAtMillis() == 0) == (b.GetOwnerApprovedAtMillis() == 0)
}

func (r *Request) agreements() (paired []agreement, err error) {
	reply, err := r.Network.Agreements(r.Ctx, &nodepb.AgreementsRequest{})
	all := reply.GetAgreements()
	for _, a := range all {
		if !slices.ContainsFunc(all, func(b *registrypb.Agreement) bool { return opposite(b, a) }) {
			paired = append(paired, agreement{a, slices.ContainsFunc(all, func(b *registrypb.Agreement) bool { return opposite(a, b) })})
		}
	}
	return paired, err
}

func (a agreement) over() bool {
	return a.GetEnded() || a.GetUntilMillis() != 0 && a.GetUntilMillis() <= time.Now().UnixMilli()
}

func (a agreement) waitsFor(code string) bool {
	return !a.over() && registry.WaitsFor(a.Agreement, code)
}

// describe returns the other party, who stores for whom, and the state.
func (a agreement) describe(r *Request) (partner, direction string, state Cell) {
	partner, direction = r.Centre(a.GetOwner()), "in"
	if a.GetOwner() == r.Me.GetCode() {
		partner, direction = cmp.Or(a.GetByMedia().GetName(), r.Centre(a.GetHolder())), "out"
	}
	if a.mutual {
		direction = "both"
	} else if a.GetByMedia() != nil {
		direction = "media"
	}
	switch {
	case a.over():
		state = text(r.Text("agreement.ended"))
	case a.waitsFor(r.Me.GetCode()):
		state = Cell{Text: r.Text("agreement.ours"), Mood: look}
	case !registry.Approved(a.Agreement):
		state = Cell{Text: r.Text("agreement.theirs"), Mood: look}
	case registry.InForce(a.Agreement, time.Now().UnixMilli()):
		state = Cell{Text: r.Text("agreement.in_force"), Mood: good}
	default:
		state = Cell{Text: r.Text("agreement.waits"), Note: r.Text("since", day(a.GetFromMillis()))}
	}
	return partner, r.word("direction", direction), state
}

// prospect says how a copy under the agreement counts. The reasons hold in both directions.
func (a agreement) prospect(r *Request, p prospects) verdict.Standing {
	incoming, x := a.GetOwner() != r.Me.GetCode(), p.at(a.GetHolder(), a.GetClass())
	if incoming {
		x = proto.CloneOf(p.at(a.GetOwner(), a.GetClass()))
	}
	if x == nil || a.GetByMedia() != nil {
		return verdict.Standing{}
	}
	if incoming && !a.mutual {
		x.Name = r.Text("standing.kept_for", r.Centre(a.GetOwner()))
	}
	return verdict.StandingOf(r.Console, x)
}

func (r *Request) class(name string) string { return cmp.Or(r.word("class", name), r.Text("any")) }

func agreements(r *Request) error {
	all, err := r.agreements()
	if err != nil {
		return err
	}
	inReview := r.acceptancesInReview()
	candidates, err := r.prospects()
	if len(r.acceptable(all, inReview)) > 1 {
		r.page.Actions = r.links("", "agreements/accept-all")
	}
	r.page.Actions = append(r.page.Actions, r.links("", "agreements/propose")...)
	s := r.table("", "agreements.none", "field.partner", "field.direction", "column.class", "people.until", "column.state", "people.action")
	for _, a := range all {
		partner, direction, state := a.describe(r)
		var actions Cell
		switch {
		case !a.waitsFor(r.Me.GetCode()):
		case inReview(a):
			state.Text = r.Text("agreement.in_review")
		default:
			actions.Links = r.buttons(a.GetId(), "agreements/accept")
		}
		if standing := a.prospect(r, candidates); !a.over() && standing.Mood == look {
			state.Note += standing.Why
		}
		if !a.over() {
			actions.Links = append(actions.Links, r.links(a.GetId(), "agreements/end")...)
		}
		s.row(Cell{Text: partner, Note: a.GetId()}, text(direction), text(r.class(a.GetClass())), text(r.lastDay(a.GetUntilMillis())), state, actions)
	}
	return err
}

// waitingRequests returns the calls of a method that wait for a second officer, as [review.Describe] words them.
func (r *Request) waitingRequests(method string) (requests []string) {
	if !r.May("Reviews/List") {
		return nil
	}

	list, _ := r.Reviews.List(r.Ctx, &nodepb.ListReviewsRequest{}) // without it a button stays, which joins the same review
	for _, x := range list.GetReviews() {
		if x.GetMethod() == method && x.GetState() == string(review.Waiting) {
			requests = append(requests, x.GetRequest())
		}
	}
	return requests
}

func (r *Request) protectionClasses() (names []string, _ error) {
	protection, err := r.Placement.Protection(r.Ctx, &nodepb.ProtectionRequest{})
	for _, c := range protection.GetProtection().GetClasses() {
		names = append(names, c.GetName())
	}
	return names, err
}

func proposeAgreement(r *Request) error {
	partners, err1 := r.otherCentres()
	classes, err2 := r.protectionClasses()
	known, err3 := r.agreements()
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	if len(partners) == 0 {
		r.result(look, r.Text("agreements.alone")).Actions = r.links("", "members/invite")
		return nil
	}
	candidates, err := r.prospects()
	if err != nil {
		return err
	}
	candidates.show(r, partners)
	f := r.form()
	a := &registrypb.Agreement{Owner: r.Me.GetCode(), Holder: f.Select("partner", "", required, partners)}
	direction := f.Select("direction", "both", required, words(r, "direction", "both", "out", "in"))
	a.Class = f.Select("class", "standard", required, words(r, "class", classes...))
	a.UntilMillis = f.LastDay("until")
	a.Id = f.Text("paper", "", optional)
	if f.Want(!strings.ContainsAny(a.GetId(), " \t"), "form.blank"); !f.Accepted() {
		return nil
	}
	if direction == "in" {
		a.Owner, a.Holder = a.GetHolder(), a.GetOwner()
	}
	req := &nodepb.PutAgreementRequest{Agreement: a, Mutual: direction == "both"}
	for _, k := range known { // if both sides propose the same, that is one agreement
		parties := k.GetOwner() == a.GetOwner() && k.GetHolder() == a.GetHolder() || k.mutual && k.GetOwner() == a.GetHolder() && k.GetHolder() == a.GetOwner()
		if parties && a.GetId() == "" && !k.over() && k.mutual == req.GetMutual() && k.GetClass() == a.GetClass() && k.GetUntilMillis() == a.GetUntilMillis() {
			if !k.waitsFor(r.Me.GetCode()) {
				return r.refuse("agreements.exists")
			}
			req = k.request(false)
		}
	}
	if a.GetId() == "" {
		a.Id = freeAgreementID(known, a)
	}
	_, err = r.Network.PutAgreement(r.Ctx, req)
	return r.done(err)
}

func freeAgreementID(known []agreement, a *registrypb.Agreement) string {
	for n := 1; ; n++ {
		id := fmt.Sprintf("%s-%s-%d", a.GetOwner(), a.GetHolder(), n)
		if !slices.ContainsFunc(known, func(k agreement) bool { return k.GetId() == id }) {
			return id
		}
	}
}

// request repeats the terms. The dates of approval are left out: they change while it waits for the second officer.
func (a agreement) request(end bool) *nodepb.PutAgreementRequest {
	terms := proto.CloneOf(a.Agreement)
	terms.OwnerApprovedAtMillis, terms.HolderApprovedAtMillis, terms.Ended = 0, 0, end
	return &nodepb.PutAgreementRequest{Agreement: terms, Mutual: a.mutual}
}

// requestText is how a review words this centre's approval.
func (a agreement) requestText() string { return review.Describe(a.request(false)) }

func answerAgreement(r *Request, end bool) error {
	all, err := r.agreements()
	i := slices.IndexFunc(all, func(a agreement) bool { return a.GetId() == r.id() && !a.over() })
	if i < 0 {
		return r.failOrRefuse(err, "form.gone")
	}
	partner, direction, state := all[i].describe(r)
	s := r.section("")
	r.fact(s, "field.partner", partner)
	r.fact(s, "field.direction", direction)
	r.fact(s, "column.class", r.class(all[i].GetClass()))
	r.fact(s, "people.until", r.lastDay(all[i].GetUntilMillis()))
	r.fact(s, "column.state", state.Text)
	if !end {
		candidates, err := r.prospects()
		if err != nil {
			return err
		}
		r.fact(s, "copies.counts", all[i].prospect(r, candidates).Why)
	}
	f := r.form()
	if f.Danger = end; !f.Accepted() {
		return nil
	}
	_, err = r.Network.PutAgreement(r.Ctx, all[i].request(end))
	return r.done(err)
}
