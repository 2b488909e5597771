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
	r, err := c.Reviews.List(v.ctx, &nodepb.ListReviewsRequest{All: q.Has("all"), After: q.Get("after")})
	if err != nil {
		return err
	}
	c.render(v, http.StatusOK, "reviews", reviewsPage{r, q.Has("all"), c.me.GetAccount()})
	return nil
}

func (c *console) decideReview(v *visit) error {
	_, err := c.Reviews.Decide(v.ctx, &nodepb.DecideReviewRequest{
		Id: v.part("id"), Approve: v.value("verdict") == "approve", Reason: v.value("reason"),
	})
	return c.then(v, err, "reviews")
}

type peoplePage struct {
	Accounts []*nodepb.Account
	Sessions []*nodepb.Session
	Me       string
}

func (c *console) people(v *visit) error {
	sessions, err := c.Accounts.Sessions(v.ctx, &nodepb.SessionsRequest{})
	var accounts *nodepb.ListAccountsReply
	if err == nil && c.may("Accounts/List") {
		accounts, err = c.Accounts.List(v.ctx, &nodepb.ListAccountsRequest{})
	}
	if err != nil {
		return err
	}
	c.render(v, http.StatusOK, "people", peoplePage{accounts.GetAccounts(), sessions.GetSessions(), c.me.GetAccount()})
	return nil
}

func (c *console) suspend(v *visit) error {
	_, err := c.Accounts.Suspend(v.ctx, &nodepb.AccountRequest{Account: v.part("account")})
	return c.then(v, err, "people")
}

func (c *console) unlock(v *visit) error {
	_, err := c.Accounts.Unlock(v.ctx, &nodepb.AccountRequest{Account: v.part("account")})
	return c.then(v, err, "people")
}

func (c *console) revoke(v *visit) error {
	_, err := c.Accounts.Revoke(v.ctx, &nodepb.RevokeRequest{Id: v.part("id")})
	return c.then(v, err, "people")
}
