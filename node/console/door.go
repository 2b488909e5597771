package console

import (
	"net/http"
	"regexp"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// sessionCookie has the secret of a session. By its prefix browsers take it from this host alone, and over TLS.
const sessionCookie = "__Host-dengbei"

// Door is [New] for a port that anybody can reach: people sign in there. dial returns a client for whoever has sent a request, with the subject of
// his credential if he has shown one, and the secret of his session if he has one.
func Door(dial func(r *http.Request, secret string) (*rpc.Client, error), prefix string) http.Handler {
	handler := func(page func(*console, *visit) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			(&console{prefix: prefix, door: true}).serve(w, r, func(c *console, v *visit) (err error) {
				secret := ""
				if cookie, err := r.Cookie(sessionCookie); err == nil {
					secret = cookie.Value
				}
				if c.Client, err = dial(r, secret); err != nil {
					return err
				}
				defer c.Close()
				if err := page(c, v); err != nil { // here, for the page of a failure asks for names too
					c.fail(v, err)
				}
				return nil
			})
		}
	}
	mux := http.NewServeMux()
	mux.Handle("POST /sign-in", handler((*console).signIn))
	mux.Handle("GET /sign-in", handler(func(c *console, v *visit) error { c.to(v); return nil })) // in the other language
	mux.Handle("GET /sign-in/provider", handler((*console).toProvider))
	mux.Handle("GET /sign-in/return", handler((*console).fromProvider))
	mux.Handle("POST /sign-out", handler((*console).signOut))
	mux.Handle("GET /enrol/{secret}", handler((*console).enrol))
	mux.Handle("POST /enrol/{secret}", handler((*console).enrol))
	return routes(mux, handler)
}

type signInPage struct {
	Account    string
	Credential bool   // the browser has shown one
	Change     bool   // a new password is asked for
	Problem    string // key of a text
	Next       string // the page that was asked for, below the prefix

	Provider bool   // the institution's sign-in is offered
	Ticket   string // from it: only the second factor is asked for
	Unlinked string // a subject of it that has no account
}

// ownPage matches an address that cannot lead out of the console.
var ownPage = regexp.MustCompile(`^\w[\w/-]*(\?[!-~]*)?$`)

// returnPath is where the person goes on after signing in: the page that was asked for, or the one with the form that was sent.
func returnPath(r *http.Request) string {
	if r.Method == http.MethodGet {
		return strings.TrimPrefix(r.URL.RequestURI(), "/")
	}
	_, page, _ := strings.Cut(r.Referer(), "/console/")
	return page
}

func setSession(v *visit, secret string, maxAge int) {
	http.SetCookie(v.w, &http.Cookie{Name: sessionCookie, Value: secret, Path: "/", MaxAge: maxAge, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

// signIn gives the browser a secret that the node has drawn, whatever it had before.
func (c *console) signIn(v *visit) error {
	form := v.r.PostForm
	req := &nodepb.SignInRequest{
		Account: strings.TrimSpace(form.Get("account")), Password: form.Get("password"), Code: strings.TrimSpace(form.Get("code")), NewPassword: form.Get("new"),
		Ticket: form.Get("ticket"),
	}
	if !identity.ValidAccount(req.GetAccount()) {
		req.Account = "" // it may be a password in the wrong field, and would stand in the logbook
	}
	p := signInPage{Account: req.GetAccount(), Ticket: req.GetTicket(), Change: req.GetNewPassword() != "", Problem: "signin.differ"}
	p.Next = form.Get("next")
	if req.GetNewPassword() == form.Get("again") {
		session, err := c.Accounts.SignIn(v.ctx, req)
		if err == nil {
			setSession(v, session.GetSecret(), 0)
			if !ownPage.MatchString(p.Next) {
				p.Next = ""
			}
			v.sending()
			http.Redirect(v.w, v.r, c.prefix+p.Next, http.StatusSeeOther)
			return nil
		}
		p.Problem = map[string]string{
			"SIGN_IN": "signin.wrong", "LOCKED": "signin.locked", "THROTTLED": "signin.throttled", "NEW_PASSWORD": "signin.renew", "WEAK_PASSWORD": "signin.weak",
		}[rpc.Reason(err)]
		if p.Problem == "" {
			return err
		}
		p.Change = p.Change || rpc.Reason(err) == "NEW_PASSWORD"
	}
	if p.Change { // a new password needs the old one
		p.Ticket = ""
	}
	if p.Ticket != "" && p.Problem == "signin.wrong" {
		p.Problem = "signin.wrong_code"
	}
	c.askSignIn(v, p)
	return nil
}

func (c *console) signOut(v *visit) error {
	if _, err := c.Accounts.Revoke(v.ctx, &nodepb.RevokeRequest{}); err != nil && !rpc.Refused(err) { // else it has ended
		return err
	}
	setSession(v, "", -1)
	c.to(v)
	return nil
}
