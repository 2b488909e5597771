package console

import (
	"cmp"
	"net/http"
	"net/url"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// flowCookie binds a sign-in at the provider to this browser. It is lax, because the browser comes back from another site.
const flowCookie = "__Host-dengbei-flow"

func setFlow(v *visit, value string, maxAge int) {
	http.SetCookie(v.w, &http.Cookie{Name: flowCookie, Value: value, Path: "/", MaxAge: maxAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}

// askSignIn shows the sign-in page, with the institution's provider if there is one.
func (c *console) askSignIn(v *visit, p signInPage) {
	provider, _ := c.SingleSignOn.Provider(v.ctx, &nodepb.ProviderRequest{}) // the password works in any case
	p.Provider, p.Credential, p.Account = provider.GetIssuer() != "", c.Subject.Account != "", cmp.Or(p.Account, c.Subject.Account)
	c.render(v, http.StatusForbidden, "sign-in", p)
}

func providerProblem(err error) string {
	return cmp.Or(map[string]string{"SIGN_IN": "signin.refused", "THROTTLED": "signin.throttled"}[rpc.Reason(err)], "signin.away")
}

func (c *console) toProvider(v *visit) error {
	begun, err := c.SingleSignOn.Begin(v.ctx, &nodepb.ProviderRequest{})
	if err != nil {
		c.askSignIn(v, signInPage{Problem: providerProblem(err), Next: v.value("next")})
		return nil
	}
	setFlow(v, url.Values{"flow": {begun.GetFlow()}, "next": {v.value("next")}}.Encode(), 0)
	v.sending()
	http.Redirect(v.w, v.r, begun.GetUrl(), http.StatusSeeOther)
	return nil
}

// fromProvider asks for the second factor of the account that the provider's subject is linked to.
func (c *console) fromProvider(v *visit) error {
	var kept url.Values
	if cookie, err := v.r.Cookie(flowCookie); err == nil {
		kept, _ = url.ParseQuery(cookie.Value)
	}
	setFlow(v, "", -1)
	who, err := c.SingleSignOn.Finish(v.ctx, &nodepb.FinishSignOnRequest{Flow: kept.Get("flow"), State: v.value("state"), Code: v.value("code"), Issuer: v.value("iss")})
	p := signInPage{Account: who.GetAccount(), Ticket: who.GetTicket(), Next: kept.Get("next")}
	if err != nil {
		p.Problem = providerProblem(err)
	} else if p.Ticket == "" {
		p.Problem, p.Unlinked = "signin.unlinked", who.GetSubject()
	}
	c.askSignIn(v, p)
	return nil
}
