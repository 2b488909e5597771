package console

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"dengbei/node/client/gateway"
	"dengbei/node/identity"
	"dengbei/node/internal/people/browserkey"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// UnitPrefix is the path of the web port below which enrolled browsers work for their units. It has its own cookie, so that an officer can be
// signed in to the console in the same browser.
const UnitPrefix = "/unit/"

const unitCookie = "__Host-dengbei-unit"

// ForUnits returns the pages and the uploads below [UnitPrefix], and takes requests with their whole paths. dial returns a client that shows a
// secret and no credential.
func ForUnits(dial gateway.Dial) http.Handler {
	withCookie := func(r *http.Request, _ string) (*rpc.Client, error) {
		if cookie, err := r.Cookie(unitCookie); err == nil {
			return dial(r, cookie.Value)
		}
		return dial(r, "")
	}
	handler := func(page func(*console, *visit) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			(&console{prefix: UnitPrefix, browser: true}).serve(w, r, func(c *console, v *visit) (err error) {
				if c.Client, err = withCookie(r, ""); err != nil {
					return err
				}
				defer c.Close()
				return page(c, v)
			})
		}
	}
	mux, api := http.NewServeMux(), gateway.New(withCookie)
	mux.Handle(gateway.Prefix+"uploads", api)
	mux.Handle(gateway.Prefix+"uploads/", api)
	mux.Handle("GET /enrol", handler(func(c *console, v *visit) error {
		return c.show(v, "browser-enrol", browserPage{Next: c.path("hand-in")}, nil)
	}))
	mux.Handle("POST /enrol", handler((*console).enrolBrowser))
	mux.Handle("GET /session", handler((*console).offerSession))
	mux.Handle("POST /session", handler((*console).beginSession))
	return http.StripPrefix(strings.TrimSuffix(UnitPrefix, "/"), routes(mux, handler))
}

type browserPage struct {
	Next   string // where the browser goes once it has a session
	SignIn bool   // it first tries the key that it has
}

// askBrowser answers a request without a valid session. The page signs one if the browser is enrolled.
func (c *console) askBrowser(v *visit) {
	p := browserPage{Next: c.prefix, SignIn: true}
	if v.r.Method == http.MethodGet {
		p.Next += strings.TrimLeft(v.r.URL.RequestURI(), "/")
	}
	c.render(v, http.StatusForbidden, "browser-enrol", p)
}

// browserAnswer is what the page's script gets.
type browserAnswer struct {
	Problem   string `json:"problem,omitempty"`
	Unit      string `json:"unit,omitempty"` // its short name
	Statement string `json:"statement,omitempty"`
	Until     int64  `json:"until,omitempty"`
}

func (v *visit) answerBrowser(a browserAnswer) error {
	v.w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(v).Encode(a)
}

func (c *console) enrolBrowser(v *visit) error {
	public, err := base64.StdEncoding.DecodeString(v.value("key"))
	if err != nil {
		return invalid("key: want base64")
	}
	r, err := c.Browsers.Enrol(v.ctx, &nodepb.EnrolBrowserRequest{Code: v.value("code"), PublicKey: public, Name: v.value("name")})
	switch {
	case strings.HasPrefix(rpc.Reason(err), "INVITATION"):
		return v.answerBrowser(browserAnswer{Problem: v.l.text("browser.wrong")})
	case rpc.Reason(err) == "MALFORMED":
		return v.answerBrowser(browserAnswer{Problem: v.l.text("browser.many")})
	case err != nil:
		return err
	}
	_, short, _ := strings.Cut(r.GetUnit(), "/")
	return v.answerBrowser(browserAnswer{Unit: short})
}

// offerSession says what to sign, by the node's clock: that of an office's computer may be wrong.
func (c *console) offerSession(v *visit) error {
	s := browserkey.Session{ShortName: v.value("unit"), Until: time.Now().Add(browserkey.SessionLife - time.Minute)}
	if !identity.ValidAccount(s.ShortName) {
		return invalid("want the short name of a unit")
	}
	return v.answerBrowser(browserAnswer{Statement: string(s.Statement(identity.Address(v.r.RemoteAddr))), Until: s.Until.Unix()})
}

// beginSession keeps a signed session where scripts cannot read it. The node checks it with every call.
func (c *console) beginSession(v *visit) error {
	until, err := v.number("until")
	signature, malformed := base64.StdEncoding.DecodeString(v.value("signature"))
	if err != nil || malformed != nil || !identity.ValidAccount(v.value("unit")) {
		return invalid("want a signed session")
	}
	s := browserkey.Session{ShortName: v.value("unit"), Until: time.Unix(int64(until), 0), Signature: signature}
	http.SetCookie(v.w, &http.Cookie{Name: unitCookie, Value: s.Secret(), Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	return v.answerBrowser(browserAnswer{})
}

func (c *console) browsers(v *visit) error {
	r, err := c.Browsers.List(v.ctx, &nodepb.ListBrowsersRequest{Unit: v.value("unit")})
	return c.show(v, "browsers", r, err)
}

type invitationPage struct {
	*nodepb.BrowserInvitation
	Site string // of the web port; empty where the pages are served on the user's own machine
}

func (c *console) inviteBrowser(v *visit) error {
	r, err := c.Browsers.Invite(v.ctx, &nodepb.InviteBrowserRequest{Unit: v.value("unit"), Name: v.value("name"), Additional: v.value("additional") != ""})
	p := invitationPage{BrowserInvitation: r}
	if c.door || c.browser {
		if p.Site = "https://" + v.r.Host; v.r.TLS == nil {
			p.Site = "http://" + v.r.Host
		}
	}
	return c.show(v, "browser-invitation", p, err)
}

func (c *console) revokeBrowser(v *visit) error {
	r, err := c.Browsers.Revoke(v.ctx, &nodepb.RevokeBrowserRequest{Unit: v.value("unit"), Id: v.part("id")})
	return c.show(v, "browsers", r, err)
}
