package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/console/internal/routine"
	"dengbei/registry"
)

// maxJobUpload bounds a form with files: a list of divisions is the largest.
const maxJobUpload = 4 << 20

func jobPages() (pages []Page) {
	for _, j := range routine.Jobs() {
		show := func(c *console, v *visit) error { return c.runJob(v, j) }
		if pages = append(pages, Page{"GET /" + j.Path, j.Method, true, show}); j.Form {
			pages = append(pages, Page{"POST /" + j.Path, j.Method, true, show})
		}
	}
	return pages
}

type jobPage struct {
	*routine.Page
	Why problem
}

func (c *console) runJob(v *visit, j routine.Job) error {
	r := &routine.Request{Client: c.Client, Console: jobConsole{c, v}, Ctx: v.ctx, Repeat: v.r.Context(), Me: c.me, Lang: v.l.lang,
		Post: v.r.Method == http.MethodPost, Values: v.r.Form}
	if media, _, _ := mime.ParseMediaType(v.r.Header.Get("Content-Type")); r.Post && media == "multipart/form-data" {
		parts, err := v.upload(max(maxJobUpload, j.UploadBytes))
		if err != nil {
			return err
		}
		r.Files = map[string]routine.File{}
		for name, p := range parts {
			if p.name == "" {
				r.Values.Set(name, string(p.content))
			} else {
				r.Files[name] = routine.File{Name: p.name, Content: p.content}
			}
		}
	}
	p, err := j.Run(r)
	page, code := jobPage{Page: p}, http.StatusOK
	switch {
	case errors.Is(err, errDownloaded):
		return nil
	case err != nil:
		var key string
		if code, key = classify(err); p.Form == nil || status.Code(err) == codes.Unauthenticated {
			return err
		}
		if code == http.StatusForbidden { // the person has the right to this job, but not in this case
			key = "failed.refused"
		}
		p.Problem, page.Why = v.l.text(key), problemOf(err)
	case p.Problem != "" && r.Post:
		code = http.StatusConflict
	case p.Redirect != "":
		v.sending()
		http.Redirect(v.w, v.r, c.prefix+p.Redirect, http.StatusSeeOther)
		return nil
	case p.File != nil:
		return v.give(p.File.Name, p.File.Content)
	case p.Paper != nil:
		if v.printed.Back = p.Back; len(p.Actions) > 0 {
			v.printed.File = routine.Link{Text: p.Actions[0].Text, Href: c.prefix + p.Actions[0].Href}
		}
		return p.Paper(v.paper())
	}
	c.render(v, code, "job", page)
	return nil
}

// withJobCollectors adds those of the routine jobs. Of several jobs with one method, the first collects.
func withJobCollectors(all map[string]func(*console, *visit, []byte) error) map[string]func(*console, *visit, []byte) error {
	for _, j := range routine.Jobs() {
		if _, ok := j.Collector(nil); ok && all[j.Method] == nil {
			all[j.Method] = func(c *console, v *visit, call []byte) error {
				collector, _ := j.Collector(call)
				return c.runJob(v, collector)
			}
		}
	}
	return all
}

// jobLinks returns links to those of the jobs that the person may do, for the thing with an ID.
func (c *console) jobLinks(v *visit, id string, paths []string) []routine.Link {
	return routine.Links(jobConsole{c, v}, id, paths...)
}

// jobNotice says what came of the job that has sent the browser here.
func jobNotice(v *visit) string {
	if strings.HasPrefix(v.r.URL.Query().Get("done"), "settings/") {
		return v.l.text("notice.saved")
	}
	for outcome, key := range map[string]string{"done": "notice.done", "waits": "notice.waits", "collect": "notice.collect", "prepared": "notice.prepared"} {
		if title := "job." + v.r.URL.Query().Get(outcome); v.l.has(title) {
			notice := v.l.text(key, v.l.text(title))
			if v.r.URL.Query().Has(routine.OnlyHere) {
				notice += " " + v.l.text("notice.only_here")
			}
			return notice
		}
	}
	return ""
}

// inline puts a file into its link, so that nothing has to be kept until it is saved.
func inline(content []byte) template.URL {
	return template.URL("data:application/octet-stream;base64," + base64.StdEncoding.EncodeToString(content))
}

// jobConsole implements [routine.Console].
type jobConsole struct {
	c *console
	v *visit
}

// Text implements [routine.Console].
func (j jobConsole) Text(key string, values ...any) string { return j.v.l.text(key, values...) }

// Centre implements [routine.Console].
func (j jobConsole) Centre(id string) string { return centreName(j.KnownDivisions(), id) }

// KnownDivisions implements [routine.Console].
func (j jobConsole) KnownDivisions() *registry.DivisionTable { return j.c.divisions(j.v) }

// Name implements [routine.Console].
func (j jobConsole) Name(id string) string {
	if name := j.c.name(j.v, id); !j.c.fetchNames(j.v) {
		return name
	}
	return j.c.name(j.v, id)
}

// NameAt implements [routine.Console].
func (j jobConsole) NameAt(id string, millis int64) string {
	if name := j.c.nameAt(j.v, id, millis); !j.c.fetchNames(j.v) {
		return name
	}
	return j.c.nameAt(j.v, id, millis)
}

// Explain implements [routine.Console].
func (j jobConsole) Explain(err error) string {
	_, key := classify(err)
	return cmp.Or(strings.Join(j.c.detail(j.v, messageOf(err), reasonIfUnsaid(err)).Lines, " "), j.Text(key))
}

// Note implements [routine.Console].
func (j jobConsole) Note(text string) string { return j.c.note(j.v, text) }

// Size implements [routine.Console].
func (j jobConsole) Size(bytes uint64) string { return size(bytes) }

// Span implements [routine.Console].
func (j jobConsole) Span(seconds float64) string { return j.v.l.span(seconds) }

// Jobs implements [routine.Console].
func (jobConsole) Jobs() []routine.Job { return routine.Jobs() }

// May implements [routine.Console].
func (j jobConsole) May(method string) bool { return j.c.may(method) }

// errDownloaded ends a job that has answered with a file.
var errDownloaded = errors.New("the file was sent")

// Download implements [routine.Console]. What fails once the file has begun ends the connection, so that the browser keeps no part for the whole.
func (j jobConsole) Download(name string, send func(begin func() (io.Writer, error)) error) error {
	begun := false
	err := send(func() (io.Writer, error) {
		begun = true
		j.v.attach(name, "application/octet-stream")
		j.v.sending()
		return j.v, http.NewResponseController(j.v.w).Flush() // a browser that gets nothing at all asks again by itself
	})
	if begun && err != nil {
		panic(http.ErrAbortHandler)
	}
	return cmp.Or(err, errDownloaded)
}

// seedSeconds is longer than a review waits by default.
const seedSeconds = 10 * 24 * 3600

// Seed implements [routine.Console]. Nobody else can choose it: on the web port the cookie's prefix binds it to this host, and on
// loopback the console's own prefix is a secret.
func (j jobConsole) Seed(name string) ([]byte, func()) {
	name = j.c.me.GetAccount() + " " + name
	cookie := &http.Cookie{
		Name: fmt.Sprintf("dengbei-seed-%.8x", sha256.Sum256([]byte(name))), Value: rand.Text() + rand.Text(),
		Path: j.c.prefix, MaxAge: seedSeconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	}
	if j.c.door {
		cookie.Name, cookie.Path, cookie.Secure = "__Host-"+cookie.Name, "/", true
	}
	if kept, err := j.v.r.Cookie(cookie.Name); err == nil && len(kept.Value) == len(cookie.Value) {
		cookie.Value = kept.Value
	}
	http.SetCookie(j.v.w, cookie)
	seed := []byte(url.Values{"value": {cookie.Value}, "name": {name}, "prefix": {j.c.prefix}}.Encode())
	return seed, func() {
		cookie.Value, cookie.MaxAge = "", -1
		http.SetCookie(j.v.w, cookie)
	}
}
