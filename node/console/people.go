package console

import (
	"net/http"

	"dengbei/node/nodepb"
)

type reviewsPage struct {
	*nodepb.ListReviewsReply
	All bool
	Me  string
}

func (c *console) reviews(v *visit) error {
	q := v.r.URL.Query()
	r, err := c.Reviews.List(v.r.Context(), &nodepb.ListReviewsRequest{All: q.Has("all"), After: q.Get("after")})
	if err != nil {
		return err
	}
	c.render(v, http.StatusOK, "reviews", reviewsPage{r, q.Has("all"), c.me.GetAccount()})
	return nil
}

func (c *console) decideReview(v *visit) error {
	_, err := c.Reviews.Decide(v.r.Context(), &nodepb.DecideReviewRequest{
		Id: v.r.PathValue("id"), Approve: v.r.PostFormValue("verdict") == "approve", Reason: v.r.PostFormValue("reason"),
	})
	return c.then(v, err, "reviews")
}

// then sends the browser to a page unless something failed.
func (c *console) then(v *visit, err error, page string) error {
	if err == nil {
		c.to(v, page)
	}
	return err
}

type peoplePage struct {
	Accounts []*nodepb.Account
	Sessions []*nodepb.Session
	Me       string
}

func (c *console) people(v *visit) error {
	sessions, err := c.Accounts.Sessions(v.r.Context(), &nodepb.SessionsRequest{})
	var accounts *nodepb.ListAccountsReply
	if err == nil && c.may("Accounts/List") {
		accounts, err = c.Accounts.List(v.r.Context(), &nodepb.ListAccountsRequest{})
	}
	if err != nil {
		return err
	}
	c.render(v, http.StatusOK, "people", peoplePage{accounts.GetAccounts(), sessions.GetSessions(), c.me.GetAccount()})
	return nil
}

func (c *console) suspend(v *visit) error {
	_, err := c.Accounts.Suspend(v.r.Context(), &nodepb.AccountRequest{Account: v.r.PathValue("account")})
	return c.then(v, err, "people")
}

func (c *console) unlock(v *visit) error {
	_, err := c.Accounts.Unlock(v.r.Context(), &nodepb.AccountRequest{Account: v.r.PathValue("account")})
	return c.then(v, err, "people")
}

func (c *console) revoke(v *visit) error {
	_, err := c.Accounts.Revoke(v.r.Context(), &nodepb.RevokeRequest{Id: v.r.PathValue("id")})
	return c.then(v, err, "people")
}
