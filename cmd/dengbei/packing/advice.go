package packing

import (
	"cmp"
	"embed"
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/text/locale"
)

// Advice is one thing to mend or to look at.
type Advice struct {
	Path  string             // in the folder that was packed; "" if it is about all of it
	Stops bool               // there is no package until it is mended
	Asks  bool               // it stops only for want of a statement: see [Order.Statement]
	Text  fournature.Message // what is wrong, and what to do
}

// In returns the text in a language.
func (a Advice) In(lang string) string { return a.Text.In(lang) }

// refusals turns the refusals of a folder, which may be several, into advice.
func refusals(err error) []Advice {
	var out []Advice
	var walk func(error)
	walk = func(err error) {
		var refusal *intake.RuleError
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			for _, e := range joined.Unwrap() {
				walk(e)
			}
		} else if errors.As(err, &refusal) {
			out = append(out, Advice{Path: refusal.Item, Stops: true, Text: both("refused." + refusal.Code)})
		}
	}
	walk(err)
	return out
}

// findings turns what the inspection found into advice. What it says of the documents that this program wrote concerns nobody, unless it fails them.
func findings(r *fournature.Report, p *plan) []Advice {
	var out []Advice
	for i := range r.Items {
		item := &r.Items[i]
		for _, f := range item.Findings {
			if item.ID == "1-12" && f.Result == fournature.Pass { // how the catalogue was read
				continue
			}
			path, ours := p.origin[f.Path], false
			if path == "" && f.Path != "" {
				path, ours = f.Path, true
			}
			if once := (Advice{Text: f.Message}); ours && f.Code == "retention_code" && !slices.Contains(out, once) { // the value is the clerk's
				out = append(out, once)
			}
			asks := f.Suspects() && len(p.order.statement) == 0
			if stops := f.Result == fournature.Fail || asks; stops || !ours && !f.Unexamined() {
				out = append(out, Advice{Path: path, Stops: stops, Asks: asks, Text: f.Message})
			}
		}
		if item.Omitted > 0 {
			n := strconv.Itoa(item.Omitted)
			out = append(out, Advice{Stops: item.Result == fournature.Fail, Text: both("omitted", "n", n, "zh", item.Name.Zh, "en", item.Name.En)})
		}
	}
	slices.SortStableFunc(out, func(a, b Advice) int { return cmp.Compare(rank(a), rank(b)) })
	return out
}

func rank(a Advice) int {
	if a.Stops {
		return 0
	}
	return 1
}

//go:embed locale/*.json
var localeFiles embed.FS

// texts returns language → key → text, parsed on first use and never changed.
var texts = locale.Embedded(localeFiles)

// say returns a text with its {places} filled in; pairs are names and values.
func say(lang, key string, pairs ...string) string {
	if lang != "en" {
		lang = "zh-CN"
	}
	text, ok := texts()[lang][key]
	if !ok {
		return key // a test keeps the catalogues complete
	}
	places := slices.Clone(pairs)
	for i := 0; i+1 < len(places); i += 2 {
		places[i] = "{" + places[i] + "}"
	}
	return strings.NewReplacer(places...).Replace(text)
}

func both(key string, pairs ...string) fournature.Message {
	return fournature.Message{Zh: say("zh-CN", key, pairs...), En: say("en", key, pairs...)}
}

// Mark says in a word how grave a is.
func (a Advice) Mark(lang string) string {
	if a.Asks {
		return say(lang, "mark.asks")
	}
	if a.Stops {
		return say(lang, "mark.stops")
	}
	return say(lang, "mark.look")
}

// Asks reports whether files seem classified, so that they have to be removed or a statement made.
func (r *Result) Asks() bool {
	return slices.ContainsFunc(r.Advice, func(a Advice) bool { return a.Asks })
}

// Summary says in a sentence or two what came out, and what is next.
func (r *Result) Summary(lang string) string {
	stops := 0
	for _, a := range r.Advice {
		if a.Stops {
			stops++
		}
	}
	if r.Asks() {
		return say(lang, "summary.mend", "n", strconv.Itoa(stops)) + "\n" + say(lang, "summary.asks")
	}
	if r.Package == "" {
		return say(lang, "summary.mend", "n", strconv.Itoa(stops))
	}
	return say(lang, "summary.done", "package", r.Package, "forms", r.Forms, "files", strconv.Itoa(r.Handover.Files), "bytes", strconv.FormatInt(r.Handover.Bytes, 10))
}
