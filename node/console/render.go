package console

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/console/internal/menu"
	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/page"
	"dengbei/registry/papers/supervision"
)

//go:embed pages/*.html
var pageFiles embed.FS

// renderer is all templates, whose functions look at one visit at a time.
type renderer struct {
	pages *template.Template
	c     *console
	v     *visit
}

// renderers are kept, for parsing takes longer than any page.
var renderers = make(chan *renderer, 4)

func newRenderer() *renderer {
	r := &renderer{}
	r.pages = template.Must(template.New("pages").Funcs(r.functions()).ParseFS(pageFiles, "pages/*.html")) // they are part of the program
	return r
}

func (r *renderer) functions() template.FuncMap {
	return template.FuncMap{
		"safe": certificate.Printable, "size": size, "time": moment, "join": strings.Join, "upper": strings.ToUpper, "lines": lines,
		"commands": commands, "tenths": tenths, "table": r.table, "again": r.again, "collectable": collectable, "reasonIn": reasonIn,

		"t":      func(key string, values ...any) string { return r.v.l.text(key, values...) },
		"word":   func(family string, code any) string { return r.v.l.word(family, fmt.Sprint(code)) },
		"lang":   func() string { return r.v.l.lang },
		"term":   func(retention string) string { return r.v.l.term(retention) },
		"span":   func(seconds float64) string { return r.v.l.span(seconds) },
		"state":  func(s string) string { return r.v.l.shared.Text("state." + strings.ToLower(s)) },
		"event":  func(s string) string { return r.v.l.shared.Text("event." + strings.ToLower(s)) },
		"step":   func(s string) string { return supervision.Words(s, r.v.l.lang) },
		"name":   func(id string) string { return r.c.name(r.v, id) },
		"nameAt": func(id string, millis int64) string { return r.c.nameAt(r.v, id, millis) },
		"person": func(account string) string { return r.c.person(r.v, account, r.c.me.GetCode()) },
		"format": func(name string) string { return certificate.Printable(fournature.FormatName(name, r.v.l.lang)) },
		"note":   func(text string) string { return r.c.plain(r.c.note(r.v, text)) },
		"detail": func(m *message.Message, reason ...string) *detail {
			return r.c.detail(r.v, m, strings.Join(reason, ""))
		},
		"refusal":  func(m *message.Message, reason, general string) *detail { return r.c.refusal(r.v, m, reason, general) },
		"reminder": func(m *message.Message) *detail { return r.c.reminder(r.v, m) },
		"standing": func(x *nodepb.CopyStanding) verdict.Standing { return verdict.StandingOf(jobConsole{r.c, r.v}, x) },
		"coded":    rpc.MessageOf,
		"caveats":  func(all []*nodepb.Caveat) string { return r.v.l.shared.Caveats(rpc.CaveatsOf(all)) },
		"change":   func(e *nodepb.LaterEvent) string { return r.v.l.shared.Changes(rpc.LaterOf([]*nodepb.LaterEvent{e})) },
		"uncoded":  func(text string) *message.Message { return &message.Message{Text: text} },
		"explain":  func(key string) string { return config.Explain(key, r.v.l.lang) },

		"recoverable": func(x *nodepb.Recoverability) *verdict.Recoverable { return verdict.RecoverableOf(x, r.c.opens) },

		"centre":       func(id string) string { return centreName(r.c.divisions(r.v), id) },
		"u":            func(parts ...string) string { return r.c.path(parts...) },
		"q":            func(name string) string { return r.v.value(name) },
		"form":         func() url.Values { return r.v.r.Form },
		"menu":         func(title string) menu.Menu { return r.c.navigation(title, r.c.waiting(r.v)) },
		"scope":        func() string { return r.c.searchScope() },
		"may":          func(method string) bool { return r.c.may(method) },
		"me":           func() *nodepb.MeReply { return r.c.me },
		"jobs":         func(id string, paths ...string) []routine.Link { return r.c.jobLinks(r.v, id, paths) },
		"guide":        func() string { return guideFile(r.v.r.URL.Path, r.c.mainRole(), r.v.l.lang) },
		"roles":        func(first string, all []string) string { return routine.RoleNames(jobConsole{r.c, r.v}, first, all) },
		"icon":         menu.Icon,
		"technician":   func() bool { return r.c.technician() },
		"plain":        func(text string) string { return r.c.plain(text) },
		"units":        func(chosen string) []routine.Choice { return r.c.unitChoices(r.v, chosen) },
		"areas":        func(chosen string) []routine.Choice { return r.c.areaChoices(r.v, chosen, true) },
		"below":        func(chosen string) []routine.Choice { return r.c.areaChoices(r.v, chosen, false) },
		"site":         func() string { return siteName(r.v.r) },
		"receipt":      intake.ReceiptNumber,
		"lostReceipts": func() bool { return r.c.waiting(r.v)[lostReceipts] > 0 },
		"awaited":      func() []string { return r.c.awaited(r.v) },
		"notice":       func() string { return jobNotice(r.v) },
		"within":       func(address string) string { return r.c.prefix + address },
		"inline":       inline, "jpeg": inlineJPEG, "headings": openTable,
		"leaves": func() bool { return r.c.door && r.c.me.GetSession() != "" },
	}
}

// again returns the address of this page with another value of a parameter. What a form has led to has none: the first page stands in.
func (r *renderer) again(name string, value any) string {
	q := r.v.r.URL.Query()
	if q.Set(name, fmt.Sprint(value)); r.v.r.Method == http.MethodPost {
		return r.c.prefix + "?" + q.Encode()
	}
	return "?" + q.Encode()
}

// table opens one with headings by their keys. The style sheet puts them before each cell on a phone.
func (r *renderer) table(keys ...string) template.HTML {
	texts := make([]string, len(keys))
	for i, key := range keys {
		texts[i] = r.v.l.text(key)
	}
	return openTable(texts)
}

func openTable(texts []string) template.HTML {
	var labels, headings strings.Builder
	for i, text := range texts {
		fmt.Fprintf(&labels, "--c%d:%q;", i+1, text)
		fmt.Fprintf(&headings, "<th>%s</th>", template.HTMLEscapeString(text))
	}
	return template.HTML(fmt.Sprintf(`<table class="list" style="%s"><thead><tr>%s</tr></thead>`, template.HTMLEscapeString(labels.String()), &headings))
}

// show writes a page, unless what it is made of has failed.
func (c *console) show(v *visit, name string, data any, failed error) error {
	if failed == nil {
		c.render(v, http.StatusOK, name, data)
	}
	return failed
}

func (c *console) render(v *visit, code int, name string, data any) {
	var r *renderer
	select {
	case r = <-renderers:
	default:
		r = newRenderer()
	}
	var page bytes.Buffer
	r.c, r.v = c, v
	err := r.pages.ExecuteTemplate(&page, name, data)
	if err == nil && c.fetchNames(v) {
		page.Reset()
		err = r.pages.ExecuteTemplate(&page, name, data)
	}
	r.c, r.v = nil, nil
	select {
	case renderers <- r:
	default:
	}
	switch v.sending(); {
	case err != nil:
		http.Error(v.w, err.Error(), http.StatusInternalServerError)
	case v.live != nil:
		v.live.send(v, page.String())
	default:
		v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
		v.w.WriteHeader(code)
		_, _ = v.w.Write(page.Bytes()) // whoever has gone away needs no answer
	}
}

// commands shows a text of the node's, in which they stand in backquotes.
func commands(text string) template.HTML {
	parts := strings.Split(template.HTMLEscapeString(certificate.Printable(text)), "`")
	for i := 1; i < len(parts); i += 2 {
		parts[i] = "<code>" + parts[i] + "</code>"
	}
	return template.HTML(strings.Join(parts, ""))
}

// lines returns those of a text that are not empty.
func lines(text string) (all []string) {
	for line := range strings.Lines(strings.ToValidUTF8(text, "?")) {
		if line = strings.TrimSpace(line); line != "" {
			all = append(all, line)
		}
	}
	return all
}

// moment shows milliseconds since 1970 to the minute; nothing for none.
func moment(millis int64) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).In(beijing.Zone).Format("2006-01-02 15:04")
}

// size shows bytes as the forms of a hand-over count them: in powers of ten.
func size(n uint64) string { return page.Size(n) }
