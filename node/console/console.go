// Package console is the pages of a centre for its people: what needs them today, what was handed in, what is registered, where the copies
// are, and how the network is.
//
// Pages are made on the server of what the node's own services answer to the person who looks: nobody sees or does here what its account does not
// allow elsewhere. They need no JavaScript, ask for nothing from anywhere, and exist in 中文 and English. Each names the command that says
// the same.
package console

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/access"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

//go:embed pages/*.html
var pageFiles embed.FS

// console is the pages as one person sees them in one request.
type console struct {
	*rpc.Client
	prefix string
	door   bool            // people sign in and out here
	me     *nodepb.MeReply // nil until the node has said who it is
}

// may reports whether the person may call a method of the node's services, such as "Records/List".
func (c *console) may(method string) bool {
	method = access.Full(method)
	return access.Allowed(method, []identity.Role{identity.Role(c.me.GetRole())}) &&
		(rpc.LimitsOf(c.me.GetLimits()).None() || access.Of(method).Has(access.Limited))
}

// maxForm bounds what a browser sends.
const maxForm = 256 << 10

// Page is one address of the console.
type Page struct {
	Pattern string // as [http.ServeMux] takes it, below the prefix
	Method  string // of the node's services, as "Records/List": the page is for whoever may call that
	show    func(*console, *visit) error
}

// Pages returns every page for which somebody has to be known.
func Pages() []Page {
	return []Page{
		{"GET /{$}", "Accounts/Me", (*console).overview},
		{"GET /due", "Network/Due", (*console).due},
		{"GET /submissions", "Submissions/List", (*console).submissions},
		{"GET /submissions/{id}", "Submissions/Show", (*console).submission},
		{"GET /submissions/{id}/report", "Submissions/Report", (*console).report},
		{"POST /submissions/{id}/decide", "Submissions/Decide", (*console).decide},
		{"GET /records", "Records/List", (*console).records},
		{"GET /records/{number}", "Records/Show", (*console).record},
		{"GET /records/{number}/certificate", "Records/Certificate", (*console).certificate},
		{"GET /records/{number}/certificate.txt", "Records/Certificate", (*console).certificateFile},
		{"GET /copies", "Backups/List", (*console).copies},
		{"GET /network", "Network/Status", (*console).network},
		{"GET /statistics", "Records/Statistics", (*console).statistics},
		{"GET /reviews", "Reviews/List", (*console).reviews},
		{"POST /reviews/{id}", "Reviews/Decide", (*console).decideReview},
		{"GET /people", "Accounts/Sessions", (*console).people},
		{"POST /people/{account}/suspend", "Accounts/Suspend", (*console).suspend},
		{"POST /people/{account}/unlock", "Accounts/Unlock", (*console).unlock},
		{"POST /sessions/{id}/revoke", "Accounts/Revoke", (*console).revoke},
	}
}

// New returns the pages for the person whose client it is. prefix is the path below which the caller serves them, and begins and ends with a slash;
// requests come without it. Whoever can send a request acts as the person, so the caller lets nobody else in; what another site has a browser send
// is refused here.
func New(client *rpc.Client, prefix string) http.Handler {
	return routes(http.NewServeMux(), func(page func(*console, *visit) error) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			(&console{Client: client, prefix: prefix}).serve(w, r, page)
		}
	})
}

func routes(mux *http.ServeMux, handler func(page func(*console, *visit) error) http.HandlerFunc) http.Handler {
	missing := Page{Pattern: "/", show: func(_ *console, v *visit) error { return status.Error(codes.NotFound, v.r.URL.Path) }}
	for _, p := range append(Pages(), missing) {
		mux.Handle(p.Pattern, handler(func(c *console, v *visit) (err error) {
			if c.me, err = c.Accounts.Me(v.r.Context(), &nodepb.MeRequest{}); err == nil {
				return p.show(c, v)
			}
			if !c.door || !rpc.Refused(err) {
				return err
			}
			c.render(v, http.StatusForbidden, "sign-in", signInPage{Account: c.Subject.Account, Credential: c.Subject.Account != ""})
			return nil
		}))
	}
	return http.NewCrossOriginProtection().Handler(mux)
}

// visit is one request for a page.
type visit struct {
	w http.ResponseWriter
	r *http.Request
	t *certificate.Texts // names of states and events; the console's own are in say
	l *language
}

func (c *console) serve(w http.ResponseWriter, r *http.Request, page func(*console, *visit) error) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("X-Content-Type-Options", "nosniff")
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	v := &visit{w: w, r: r, l: c.language(w, r)}
	var err error
	if v.t, err = certificate.LoadTexts(v.l.lang); err == nil {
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
	s := status.Convert(err)
	code, key := http.StatusInternalServerError, "failed.other"
	switch s.Code() {
	case codes.Unauthenticated:
		code, key = http.StatusForbidden, "failed.session"
	case codes.PermissionDenied:
		code, key = http.StatusForbidden, "failed.denied"
	case codes.NotFound:
		code, key = http.StatusNotFound, "failed.not_found"
	case codes.InvalidArgument, codes.FailedPrecondition, codes.AlreadyExists, codes.Aborted:
		code, key = http.StatusConflict, "failed.refused"
	case codes.Unavailable, codes.DeadlineExceeded:
		code, key = http.StatusServiceUnavailable, "failed.away"
	}
	c.render(v, code, "failed", struct{ Key, Detail string }{key, s.Message()})
}

// place is an entry of the menu.
type place struct{ Path, Key string }

// places are the pages that the person may see.
func (c *console) places() []place {
	var all []place
	for _, p := range []struct {
		place
		method string
	}{
		{place{"", "menu.overview"}, "Network/Status"},
		{place{"due", "menu.due"}, "Network/Due"},
		{place{"submissions", "menu.submissions"}, "Submissions/List"},
		{place{"records", "menu.records"}, "Records/List"},
		{place{"copies", "menu.copies"}, "Backups/List"},
		{place{"network", "menu.network"}, "Network/Health"},
		{place{"statistics", "menu.statistics"}, "Records/Statistics"},
		{place{"reviews", "menu.reviews"}, "Reviews/List"},
		{place{"people", "menu.people"}, "Accounts/Sessions"},
	} {
		if c.may(p.method) {
			all = append(all, p.place)
		}
	}
	return all
}

// render writes a page.
func (c *console) render(v *visit, code int, name string, data any) {
	here := strings.TrimPrefix(v.r.URL.Path, "/")
	tmpl, err := template.New("pages").Funcs(template.FuncMap{
		"t":      v.l.text,
		"lang":   func() string { return v.l.lang },
		"u":      c.path,
		"safe":   certificate.Printable,
		"size":   size,
		"time":   moment,
		"state":  func(s string) string { return v.t.Text("state." + strings.ToLower(s)) },
		"event":  func(s string) string { return v.t.Text("event." + strings.ToLower(s)) },
		"menu":   c.places,
		"may":    c.may,
		"leaves": func() bool { return c.door && c.me.GetSession() != "" },
		"who": func() string {
			if c.me == nil {
				return "–"
			}
			return c.me.GetAccount() + "@" + c.me.GetCode()
		},
		"within": func(path string) bool { return path == here || path != "" && strings.HasPrefix(here, path+"/") },
		"other": func(lang string) string { // this page in another language
			q := v.r.URL.Query()
			q.Set("lang", lang)
			return "?" + q.Encode()
		},
	}).ParseFS(pageFiles, "pages/*.html")
	var page bytes.Buffer
	if err == nil {
		err = tmpl.ExecuteTemplate(&page, name, data)
	}
	if err != nil {
		http.Error(v.w, err.Error(), http.StatusInternalServerError)
		return
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.WriteHeader(code)
	_, _ = v.w.Write(page.Bytes()) // whoever has gone away needs no answer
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
	v.w.Header().Set("Location", c.path(parts...))
	v.w.WriteHeader(http.StatusSeeOther)
}

// archiveTime is the zone of the archives: UTC+8, fixed.
var archiveTime = time.FixedZone("UTC+8", 8*3600)

// moment shows milliseconds since 1970 to the minute; nothing for none.
func moment(millis int64) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).In(archiveTime).Format("2006-01-02 15:04")
}

// size shows bytes as the forms of a hand-over count them: in powers of ten.
func size(n uint64) string {
	if n < 1000 {
		return strconv.FormatUint(n, 10) + " B"
	}
	v, units := float64(n)/1000, []string{"kB", "MB", "GB", "TB", "PB"}
	for v >= 999.95 && len(units) > 1 {
		v, units = v/1000, units[1:]
	}
	return fmt.Sprintf("%.1f %s", v, units[0])
}
