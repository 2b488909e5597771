package console

import (
	"net/http"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

type peoplePage struct {
	Accounts []*nodepb.Account
	Sessions []*nodepb.Session
	Me       string
	Small    *nodepb.StaffingReply // nil under full separation
}

// Limitable reports whether the node takes limits for an account: an administrator's can have none.
func (peoplePage) Limitable(a *nodepb.Account) bool {
	return !slices.ContainsFunc(append([]string{a.GetRole()}, a.GetRoles()...), func(r string) bool { return identity.Role(r).Administers() })
}

// Mood is the colour of the badge for an account's state.
func (peoplePage) Mood(state string) string {
	return map[string]string{"active": "good", "new": "look", "unused": "look", "locked": "bad", "suspended": "bad"}[state]
}

func (c *console) people(v *visit) error {
	sessions, err := c.Accounts.Sessions(v.ctx, &nodepb.SessionsRequest{})
	var accounts *nodepb.ListAccountsReply
	if err == nil && c.may("Accounts/List") {
		accounts, err = c.Accounts.List(v.ctx, &nodepb.ListAccountsRequest{})
	}
	var small *nodepb.StaffingReply
	if err == nil && c.me.GetStaffing() == "small" {
		small, err = c.Staffing.Show(v.ctx, &nodepb.ShowStaffingRequest{})
	}
	if err != nil {
		return err
	}
	c.render(v, http.StatusOK, "people", peoplePage{accounts.GetAccounts(), sessions.GetSessions(), c.me.GetAccount(), small})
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
