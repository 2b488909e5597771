package console

import (
	"net/http"
	"slices"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/review"
	"dengbei/node/rpc"
)

type reviewsPage struct {
	*nodepb.ListReviewsReply
	All bool // no link to more is needed
	Me  string

	Referred []referredReviews
}

func (c *console) reviews(v *visit) error {
	q := v.r.URL.Query()
	if c.hasDuty("reviews") && !c.may("Reviews/List") {
		return c.show(v, "reviews", reviewsPage{ListReviewsReply: &nodepb.ListReviewsReply{}, All: true, Referred: c.referred(v)}, nil)
	}
	r, err := c.Reviews.List(v.ctx, &nodepb.ListReviewsRequest{All: q.Has("all"), After: q.Get("after")})
	if id := v.value("decided"); err == nil && id != "" && !q.Has("all") { // it would vanish from the list without showing its outcome
		var decided *nodepb.Review
		if decided, err = c.review(v, id); err == nil {
			others := slices.DeleteFunc(r.GetReviews(), func(x *nodepb.Review) bool { return x.GetId() == id })
			r.Reviews = append([]*nodepb.Review{decided}, others...)
		}
	}
	return c.show(v, "reviews", reviewsPage{r, q.Has("all"), c.me.GetAccount(), c.referred(v)}, err)
}

func (c *console) review(v *visit, id string) (*nodepb.Review, error) {
	r, err := c.Reviews.List(v.ctx, &nodepb.ListReviewsRequest{Id: id})
	if err != nil {
		return nil, err
	}
	if len(r.GetReviews()) != 1 || r.GetReviews()[0].GetId() != id { // an earlier build ignores the ID
		return nil, refusedFor(review.ErrUnknown)
	}
	return r.GetReviews()[0], nil
}

func (c *console) decideReview(v *visit) error {
	r, err := c.Reviews.Decide(v.ctx, &nodepb.DecideReviewRequest{
		Id: v.part("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"),
	})
	if r.GetCode() != "" { // which no other reply has
		return c.show(v, "review-code", r, err)
	}
	if err == nil {
		v.sending()
		http.Redirect(v.w, v.r, c.path("reviews")+"?decided="+r.GetId(), http.StatusSeeOther)
	}
	return err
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
