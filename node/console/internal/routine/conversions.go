package routine

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
)

func conversionJobs() []Job {
	return []Job{
		view("conversions", "Conversions/Show", "record conversions", conversions),
		form("conversions/start", "Conversions/Start", "record convert --all", startConversion),
		form("conversions/stop", "Conversions/Stop", "record stop-conversion", stopConversion),
	}
}

func conversions(r *Request) error {
	run, err := r.Conversions.Show(r.Ctx, &nodepb.ShowConversionRequest{})
	if err != nil {
		return err
	}
	risk, err := r.Conversions.Risk(r.Ctx, &nodepb.FormatRiskRequest{})
	if err != nil {
		return err
	}
	if run.GetId() != "" && run.GetEndedAtMillis() == 0 {
		r.page.Actions = r.buttons(run.GetId(), "conversions/stop")
	} else if risk.GetConvertible() > 0 {
		r.page.Actions = r.links("", "conversions/start")
	}
	r.missingConverters(risk)
	if run.GetId() != "" {
		r.conversionRun(run)
	}
	r.conversionRecheck(risk.GetRecheck())
	s := r.table("conversions.risk", "conversions.none", "conversions.format", "conversions.items", "conversions.converted", "conversions.converter")
	if risk.GetItems() > 0 {
		s.Text = []string{r.Text("conversions.counts", risk.GetItems(), risk.GetConverted(), risk.GetConvertible())}
	}
	if risk.GetConvertible() > 0 && !risk.GetValidator() {
		s.Text = append(s.Text, r.Text("conversions.no_validator"))
	}
	if n := risk.GetUncounted(); n > 0 {
		s.Text = append(s.Text, r.Text("conversions.uncounted", n))
	}
	for _, f := range risk.GetFormats() {
		converter := Cell{Text: r.Text("conversions.no_converter"), Mood: look}
		if f.GetConverter() == "ghostscript" {
			converter = text("Ghostscript")
		} else if f.GetConverter() != "" {
			converter = text("LibreOffice")
		}
		s.row(text(r.formatName(f)), count(f.GetItems()), count(f.GetConverted()), converter)
	}
	return nil
}

func (r *Request) conversionRecheck(c *nodepb.ConversionRecheck) {
	if c.GetEqual()+c.GetDiffering()+c.GetUncompared() == 0 {
		return
	}
	s := r.table("conversions.recheck", "", "conversions.differing")
	s.Text = []string{r.Text("conversions.rechecked", c.GetEqual(), c.GetDiffering(), c.GetUncompared())}
	if c.GetRunning() {
		s.Text = append(s.Text, r.Text("conversions.rechecking"))
	}
	for _, number := range c.GetDifferingRecords() {
		s.row(r.record(number, ""))
	}
}

var formatVersion = regexp.MustCompile(`\b\d[\d./-]*[a-z]?\b`)

func (r *Request) formatName(f *nodepb.FormatAtRisk) string {
	if f.GetName() == "" {
		return r.Text("conversions.unknown")
	}
	if r.Lang == fournature.LangZh {
		return strings.TrimSpace(fournature.FormatName(f.GetName(), r.Lang) + " " + formatVersion.FindString(f.GetName()))
	}
	return r.Text("conversions.named", f.GetName(), f.GetId())
}

func (r *Request) missingConverters(risk *nodepb.FormatRisk) {
	if missing := risk.GetMissingPackages(); len(missing) > 0 {
		s := r.section("")
		s.Mood, s.Text = look, []string{r.Text("conversions.missing")}
		s.Facts = []Fact{{Name: r.Text("conversions.install"), Value: "apt install " + strings.Join(missing, " "), Code: true}}
	}
}

func (r *Request) conversionRun(run *nodepb.ConversionRun) {
	s := r.table("conversions.run", "", "conversions.failed_item", "conversions.why")
	handled := run.GetRegistered() + run.GetPending() + run.GetWaiting() + run.GetFailed()
	if run.GetEndedAtMillis() == 0 {
		s.Progress = &Progress{Stage: run.GetState(), Done: handled, Total: run.GetItems()}
	} else {
		s.Progress = &Progress{Stage: run.GetState(), Ended: true}
	}
	r.fact(s, "column.state", r.word("conversion", run.GetState()))
	r.fact(s, "column.by", r.NameAt(run.GetBy(), run.GetStartedAtMillis()))
	r.fact(s, "conversions.started", moment(run.GetStartedAtMillis()))
	r.fact(s, "conversions.ended", moment(run.GetEndedAtMillis()))
	r.fact(s, "conversions.progress", r.Text("conversions.handled", handled, run.GetItems(), run.GetRegistered(), run.GetPending(), run.GetFailed()))
	if n := run.GetWaiting(); n > 0 {
		s.Text = append(s.Text, r.Text("conversions.waiting", n))
	}
	if why := run.GetLastError(); why != "" {
		s.Facts = append(s.Facts, Fact{Name: r.Text("conversions.held_up"), Value: why, Code: true})
	}
	for _, f := range run.GetFailures() {
		failed, why := r.record(f.GetItem(), f.GetTitle()), text(r.word("unconverted", f.GetReason()))
		if _, err := item.ParseID(f.GetItem()); err == nil {
			failed.Href = "items/" + url.PathEscape(f.GetItem())
		}
		why.Text = strings.Replace(why.Text, "{}", f.GetDetail(), 1)
		s.row(failed, why)
	}
}

func startConversion(r *Request) error {
	risk, err := r.Conversions.Risk(r.Ctx, &nodepb.FormatRiskRequest{})
	if err != nil {
		return err
	}
	r.missingConverters(risk)
	var choices []Choice
	for _, f := range risk.GetFormats() {
		listed := slices.ContainsFunc(choices, func(c Choice) bool { return c.Value == f.GetId() })
		if f.GetConverter() != "" && f.GetConverted() < f.GetItems() && !listed {
			choices = append(choices, Choice{Value: f.GetId(), Text: fmt.Sprint(r.formatName(f), " ", r.Text("conversions.left", f.GetItems()-f.GetConverted()))})
		}
	}
	f := r.form()
	req := &nodepb.StartConversionRequest{}
	for _, name := range f.Lines("convert_numbers", strings.Fields(r.id()), optional) {
		if _, err := item.ParseID(name); err == nil {
			req.Items = append(req.Items, name)
		} else {
			req.Records = append(req.Records, name)
		}
	}
	req.All, req.Formats = len(req.Items)+len(req.Records) == 0, f.Several("convert_formats", nil, choices)
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Conversions.Start(r.Ctx, req)))
}

func stopConversion(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Conversions.Stop(r.Ctx, &nodepb.StopConversionRequest{Id: r.id()})))
}
