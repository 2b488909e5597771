// Package console is the pages of a centre for its people: what needs them today, what was handed in, what is registered, where the copies
// are, and how the network is.
//
// Pages are made on the server of what the node's own services answer to the person who looks: nobody sees or does here what its account does not
// allow elsewhere. They ask for nothing from anywhere, and exist in 中文 and English. The operator's name the command that says the same. JavaScript is
// needed only for what must not leave the browser: a unit's key, and files that are merely hashed.
package console

import (
	"embed"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

//go:embed static
var static embed.FS

// Policy is the Content-Security-Policy of pages that use the style sheet and the scripts below static/, which anybody gets.
const Policy = "default-src 'none'; style-src 'self' 'unsafe-inline'; script-src 'self'; connect-src 'self'; img-src data:; form-action 'self'; " +
	"frame-ancestors 'none'; base-uri 'none'"

// console is the pages as one person sees them in one request.
type console struct {
	*rpc.Client
	prefix string
	door   bool            // people sign in and out here
	me     *nodepb.MeReply // nil until the node has said who it is

	counts *countCache // of the handler

	browser bool // the person is a unit that is known by its browser's key
}

// may reports whether the person may call a method of the node's services, such as "Records/List".
func (c *console) may(method string) bool {
	method = access.Full(method)
	return access.Allowed(method, c.roles()) &&
		(rpc.LimitsOf(c.me.GetLimits()).None() || access.Of(method).Has(access.Limited))
}

// roles returns all that the person holds. A node of an earlier release names only one.
func (c *console) roles() []identity.Role {
	roles := []identity.Role{identity.Role(c.me.GetRole())}
	for _, r := range c.me.GetRoles() {
		if r != c.me.GetRole() {
			roles = append(roles, identity.Role(r))
		}
	}
	return roles
}

func (c *console) is(role identity.Role) bool { return slices.Contains(c.roles(), role) }

// unit returns the ID of the person, if that is a registrant.
func (c *console) unit() string { return c.me.GetCode() + "/" + c.me.GetAccount() }

// maxForm bounds what a browser sends.
const maxForm = 256 << 10

// New returns the pages for the person whose client it is. prefix is the path below which the caller serves them, and begins and ends with a slash;
// requests come without it. Whoever can send a request acts as the person, so the caller lets nobody else in; what another site has a browser send
// is refused here. For handing in, the caller serves the JSON API below the prefix too.
func New(client *rpc.Client, prefix string) http.Handler {
	return routes(http.NewServeMux(), func(page func(*console, *visit) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			(&console{Client: client, prefix: prefix}).serve(w, r, page)
		}
	})
}

func routes(mux *http.ServeMux, handler func(page func(*console, *visit) error) http.HandlerFunc) http.Handler {
	missing := Page{Pattern: "/", show: func(_ *console, v *visit) error { return status.Error(codes.NotFound, v.r.URL.Path) }}
	counts := newCountCache()
	for _, p := range append(Pages(), missing) {
		mux.Handle(p.Pattern, handler(func(c *console, v *visit) (err error) {
			if c.me, err = c.Accounts.Me(v.ctx, &nodepb.MeRequest{WithFeatures: true}); err == nil {
				if c.counts = counts; v.r.Method == http.MethodPost {
					counts.forget() // for the page that answers the form
					defer counts.forget()
				}
				if c.me.GetReplaced() {
					return c.replaced(v)
				}
				return c.open(v, p)
			}
			if c.browser && rpc.Refused(err) {
				c.askBrowser(v)
				return nil
			}
			if !c.door || !rpc.Refused(err) {
				return err
			}
			c.askSignIn(v, signInPage{Next: returnPath(v.r)})
			return nil
		}))
	}
	mux.Handle("GET /static/{file}", http.FileServerFS(static))
	mux.HandleFunc("GET /static/guide/{file}", serveGuide)
	mux.HandleFunc("GET /submissions/{id}/confirm", backToSubmission)
	mux.HandleFunc("GET /submissions/{id}/decide", backToSubmission)
	return http.NewCrossOriginProtection().Handler(mux)
}

// backToSubmission answers a reload of a form that was refused, whose address is the one that it was posted to.
func backToSubmission(w http.ResponseWriter, r *http.Request) {
	redirectRelative(w, "../"+url.PathEscape(r.PathValue("id")))
}

// redirectRelative lets the browser resolve target. [http.Redirect] would use the request's path, which has lost the console's prefix.
func redirectRelative(w http.ResponseWriter, target string) {
	w.Header().Set("Location", target)
	w.WriteHeader(http.StatusFound)
}

func (c *console) open(v *visit, p Page) error {
	switch {
	case p.Form && !c.may(p.Method): // the node refuses, so that it stands in the logbook; an empty request of these methods does nothing
		if err := c.Conn().Invoke(v.ctx, access.Full(p.Method), &emptypb.Empty{}, &emptypb.Empty{}); err != nil {
			return err
		}
		return rpc.ToStatus(rpc.ErrDenied)
	case v.r.Method == http.MethodGet && v.r.Header.Get("Accept") == "text/event-stream":
		c.follow(v, p)
		return nil
	}
	return c.showPaper(v, p.show(c, v))
}

func (c *console) serve(w http.ResponseWriter, r *http.Request, page func(*console, *visit) error) {
	h := w.Header()
	h.Set("Content-Security-Policy", Policy)
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	v := &visit{w: w, r: r, ctx: rpc.AsNew(r.Context()), body: r.Body, l: c.language(w, r)}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	err := invalid("%w", message.New("input.malformed"))
	if r.ParseForm() == nil { // first: who sends slowly holds no connection inside
		err = page(c, v)
	}
	if err != nil {
		c.fail(v, err)
	}
}

// languageCookie remembers the language that was chosen.
const languageCookie = "dengbei-lang"

func (c *console) language(w http.ResponseWriter, r *http.Request) *language {
	if lang := r.URL.Query().Get("lang"); catalogue()[lang] != nil {
		http.SetCookie(w, &http.Cookie{Name: languageCookie, Value: lang, Path: c.prefix, SameSite: http.SameSiteStrictMode, HttpOnly: true, MaxAge: 365 * 24 * 3600})
		return catalogue()[lang]
	}
	if chosen, err := r.Cookie(languageCookie); err == nil && catalogue()[chosen.Value] != nil {
		return catalogue()[chosen.Value]
	}
	return catalogue()[certificate.DefaultLanguage]
}

// fail says what went wrong, and what to do about it where that is known.
func (c *console) fail(v *visit, err error) {
	why := problemOf(err)
	if errors.Is(err, rpc.ErrInvalid) {
		err = invalid("%v", err)
	}
	if rpc.Reason(err) == "REVIEW" {
		pending, _ := review.PendingOf(err)
		c.render(v, http.StatusConflict, "second", pending.Accounts)
		return
	}
	code, key := classify(err)
	c.render(v, code, "failed", failedPage{key, why})
}

// classify returns the status of a failure, and the key of its text.
func classify(err error) (code int, key string) {
	code, key = http.StatusInternalServerError, "failed.other"
	switch status.Code(err) {
	case codes.Unauthenticated:
		code, key = http.StatusForbidden, "failed.session"
	case codes.PermissionDenied:
		code, key = http.StatusForbidden, "failed.denied"
	case codes.NotFound:
		code, key = http.StatusNotFound, "failed.not_found"
	case codes.InvalidArgument, codes.FailedPrecondition, codes.AlreadyExists, codes.Aborted:
		code, key = http.StatusConflict, "failed.refused"
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted:
		code, key = http.StatusServiceUnavailable, "failed.away"
	}
	if errors.Is(err, rpc.ErrRolledBack) {
		key = "failed.rolled_back"
	}
	if errors.Is(err, rpc.ErrOutcomeUnknown) {
		key = "failed.unknown"
	}
	return code, key
}

// path returns the address of a page by the parts of its path, which may hold anything.
func (c *console) path(parts ...string) string {
	for i, p := range parts {
		parts[i] = url.PathEscape(p)
	}
	return c.prefix + strings.Join(parts, "/")
}

// to sends the browser to another page.
func (c *console) to(v *visit, parts ...string) {
	v.sending()
	v.w.Header().Set("Location", c.path(parts...))
	v.w.WriteHeader(http.StatusSeeOther)
}

// then is [console.to] unless something has failed.
func (c *console) then(v *visit, err error, parts ...string) error {
	if err == nil {
		c.to(v, parts...)
	}
	return err
}
