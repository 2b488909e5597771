package console

import (
	"cmp"
	"net/http"
	"slices"
	"sync"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/node/console/internal/tasks"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
)

// reviewEntry returns the row of a review. centre is the one that has referred it, if any.
func (c *console) reviewEntry(v *visit, r *nodepb.Review, centre string) inboxEntry {
	e := inboxEntry{
		Kind: "review", What: v.l.word("act", r.GetMethod()), About: []string{r.GetPreparedBy() + "@" + cmp.Or(centre, c.me.GetCode())},
		Since: r.GetPreparedAtMillis(), Page: "reviews", Review: r, Centre: centre, Mine: centre == "" && r.GetPreparedBy() == c.me.GetAccount(),
	}
	waits, approved := r.GetState() == string(review.Waiting), r.GetState() == string(review.Approved)
	if centre != "" {
		e.Decides = waits || approved && !r.GetCollect()
	} else {
		hasRole := slices.ContainsFunc(r.GetRoles(), func(role string) bool { return c.is(identity.Role(role)) })
		e.Decides = (waits || approved) && c.may("Reviews/Decide") && (e.Mine || hasRole)
	}
	return e
}

// withReviews puts the reviews themselves in the place of their reminders. One that is not to be had keeps its link.
func (c *console) withReviews(v *visit, entries []inboxEntry) []inboxEntry {
	listed := sync.OnceValue(func() []*nodepb.Review { return want(c.gather(v), "Reviews/List", c.Reviews.List, nil).GetReviews() })
	referred := slices.DeleteFunc(c.referred(v), func(e inboxEntry) bool { return !e.Decides })
	for i, e := range entries {
		if j := slices.IndexFunc(referred, func(r inboxEntry) bool { return e.Kind == "duty" && r.Centre == e.Centre }); j >= 0 {
			entries[i] = referred[j]
			referred = slices.Delete(referred, j, j+1)
		} else if e.Kind != "review" {
			continue
		} else if r := find(listed(), func(r *nodepb.Review) bool { return r.GetId() == e.id }); r != nil {
			entries[i] = c.reviewEntry(v, r, "")
		}
	}
	return entries
}

// reviewEntries returns all that takes two officers and concerns the person, also what waits for a colleague.
func (c *console) reviewEntries(v *visit) (all []inboxEntry, next string, _ error) {
	if c.hasDuty("reviews") && !c.may("Reviews/List") {
		return c.referred(v), "", nil
	}
	list, err := c.Reviews.List(v.ctx, &nodepb.ListReviewsRequest{All: v.r.Form.Has("all"), After: v.value("after")})
	if err != nil {
		return nil, "", err
	}
	all = c.referred(v)
	for _, r := range list.GetReviews() {
		all = append(all, c.reviewEntry(v, r, ""))
	}
	if v.value("after") == "" {
		steps, _ := c.entries(v.ctx, v, c.Inbox.List)
		for _, e := range slices.DeleteFunc(steps, func(e inboxEntry) bool { return e.of.Traits&tasks.SecondStep == 0 }) {
			if e.ForOthers && e.of.Method != "" {
				e.Notes, e.Approvers = nil, c.otherRegistrars(v)
			}
			all = append(all, e)
		}
	}
	return all, list.GetNextAfter(), nil
}

// otherRegistrars returns the accounts that take the second step of a procedure.
func (c *console) otherRegistrars(v *visit) (accounts []string) {
	for _, o := range want(c.gather(v), "Accounts/Me", c.Accounts.Me, &nodepb.MeRequest{WithOfficers: true}).GetOfficers() {
		if o.GetId() != c.me.GetAccount() && slices.Contains(o.GetRoles(), string(identity.Registrar)) {
			accounts = append(accounts, o.GetId())
		}
	}
	return accounts
}

// awaited returns the accounts that can go on with the job that has sent the browser here.
func (c *console) awaited(v *visit) []string {
	switch q := v.r.URL.Query(); {
	case q.Has("prepared"):
		return c.otherRegistrars(v)
	case q.Has("waits"), q.Has("collect"):
		newestFirst := want(c.gather(v), "Reviews/List", c.Reviews.List, nil).GetReviews()
		return find(newestFirst, func(r *nodepb.Review) bool { return r.GetPreparedBy() == c.me.GetAccount() }).GetApprovers()
	}
	return nil
}

func (c *console) review(v *visit, id string) (*nodepb.Review, error) {
	r, err := c.Reviews.List(v.ctx, &nodepb.ListReviewsRequest{Id: id})
	if err != nil {
		return nil, err
	}
	if len(r.GetReviews()) != 1 || r.GetReviews()[0].GetId() != id { // an empty ID lists all
		return nil, refusedFor(review.ErrUnknown)
	}
	return r.GetReviews()[0], nil
}

func (c *console) decideReview(v *visit) error {
	r, err := c.Reviews.Decide(v.ctx, &nodepb.DecideReviewRequest{
		Id: v.part("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"), Confirmed: v.r.Form["confirmed"],
	})
	if r.GetCode() != "" { // which no other reply has
		return c.show(v, "review-code", r, err)
	}
	if err != nil {
		return c.refusedInInbox(v, "Reviews/Decide", "reviews", err)
	}
	v.sending()
	http.Redirect(v.w, v.r, c.path(formView(v, "reviews"))+"?decided="+r.GetId(), http.StatusSeeOther)
	return nil
}

// refusedFor returns a domain error as the node would answer it.
func refusedFor(err error) error {
	return &rpc.Error{Code: status.Code(rpc.ToStatus(err)), Reason: rpc.ReasonOf(err), Message: err.Error()}
}

// collectReview repeats the call of an approved review for its preparer, and gives out what it returns.
func (c *console) collectReview(v *visit) error {
	r, err := c.review(v, v.part("id"))
	if err != nil {
		return err
	}
	if r.GetState() != string(review.Approved) || r.GetPreparedBy() != c.me.GetAccount() || !collectable(r) {
		return refusedFor(review.ErrState) // a repeat would start a new review
	}
	return collectors()[r.GetMethod()](c, v, r.GetCall())
}

// collectors has a function for each method whose result can be collected, which takes the request as it is stored.
func collectors() map[string]func(*console, *visit, []byte) error {
	return withJobCollectors(map[string]func(*console, *visit, []byte) error{
		"Uses/Restore": collector((*console).sendRestore),
		"Items/Get":    collector((*console).sendItems),
	})
}

func collector[T any, M interface {
	*T
	proto.Message
}](collect func(*console, *visit, M) error) func(*console, *visit, []byte) error {
	return func(c *console, v *visit, stored []byte) error {
		request := M(new(T))
		if err := proto.Unmarshal(stored, request); err != nil {
			return err
		}
		return collect(c, v, request)
	}
}

// collectable reports whether the console can collect a review. One without a sentence is of an earlier build, which stored no request.
func collectable(r *nodepb.Review) bool {
	return r.GetCollect() && r.GetSentenceEn() != "" && collectors()[r.GetMethod()] != nil
}
