package setup

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"sync"

	"dengbei/node/internal/host/weburl"
	"dengbei/node/status/message"
	"dengbei/registry/text/locale"
)

// prefix is the path below which the web port serves the set-up pages.
const prefix = "/setup/"

const (
	policy         = "default-src 'none'; style-src 'self' 'unsafe-inline'; script-src 'self'; connect-src 'self'; img-src data:; form-action 'self'; frame-ancestors 'none'; base-uri 'none'"
	languageCookie = "dengbei-lang" // the console's too
)

//go:embed pages locale
var files embed.FS

var catalogue = locale.Embedded(files)

// templates has the pages by language.
var templates = sync.OnceValue(func() map[string]*template.Template {
	all := map[string]*template.Template{}
	for lang, texts := range catalogue() {
		text := func(key string, values ...any) string {
			s := texts[key]
			for _, v := range values {
				s = strings.Replace(s, "{}", fmt.Sprint(v), 1)
			}
			return s
		}
		functions := template.FuncMap{"t": text, "lang": func() string { return lang }, "origin": weburl.Origin, "ordinal": ordinal}
		functions["cause"] = func(m *message.Message) string { return wordCause(lang, m) }
		all[lang] = template.Must(template.New("pages").Funcs(functions).ParseFS(files, "pages/*.html")) // they are part of the program
	}
	return all
})

// wordCause words the parts of a message that have a code. The details have the whole.
func wordCause(lang string, m *message.Message) string {
	if lang == "en" {
		return m.Text
	}
	text, _ := message.Translator{}.Detail(m)
	return text
}

func ordinal(index int) int { return index + 1 }

func language(w http.ResponseWriter, r *http.Request) string {
	if lang := r.URL.Query().Get("lang"); catalogue()[lang] != nil {
		http.SetCookie(w, &http.Cookie{Name: languageCookie, Value: lang, Path: "/", SameSite: http.SameSiteStrictMode, HttpOnly: true})
		return lang
	}
	if chosen, err := r.Cookie(languageCookie); err == nil && catalogue()[chosen.Value] != nil {
		return chosen.Value
	}
	return locale.Languages()[0]
}

func render(w http.ResponseWriter, r *http.Request, status int, name string, data any) {
	var page bytes.Buffer
	if err := templates()[language(w, r)].ExecuteTemplate(&page, name, data); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Security-Policy", policy)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(page.Bytes()) // the browser may be gone
}
