package itemjobs

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

func fullTextJobs() []routine.Job {
	pause := func(resume bool) func(routine.Builder) error {
		return func(r routine.Builder) error {
			switch {
			case !r.Form().Accepted():
				return nil
			case resume:
				return r.Done(r.FullText.Resume(r.Ctx, &nodepb.PauseFullTextRequest{}))
			}
			return r.Done(r.FullText.Pause(r.Ctx, &nodepb.PauseFullTextRequest{}))
		}
	}
	return []routine.Job{
		routine.ViewJob("full-text", "FullText/Show", "", fullText),
		routine.FormJob("full-text/pause", "FullText/Pause", "", pause(false)),
		routine.FormJob("full-text/resume", "FullText/Resume", "", pause(true)),
		routine.FormJob("full-text/limit", "FullText/Limit", "", limitFullText),
		routine.FormJob("full-text/answer", "FullText/Answer", "", answerMarks),
	}
}

func fullText(r routine.Builder) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{})
	if err != nil {
		return err
	}
	if r.Page().Actions = r.Buttons("", "full-text/pause"); v.GetState() == "paused" {
		r.Page().Actions = r.Buttons("", "full-text/resume")
	}
	if r.Page().Actions = append(r.Page().Actions, r.Links("", "full-text/limit")...); v.GetState() == "off" {
		r.Page().Actions = nil
	}
	s := r.Section("scans.progress")
	r.Fact(s, "column.state", r.Word("scans", v.GetState()))
	if v.GetState() != "off" {
		scanFacts(r, s, v)
	}
	s = r.Table("scans.withheld", "scans.none_withheld", "column.title", "scans.mark", "scans.found", "column.state")
	for _, x := range v.GetWithheld() {
		state := routine.Cell{Text: r.Text("scans.open"), Mood: look}
		if x.GetConfirmed() {
			state = routine.Cell{Text: r.Text("scans.confirmed"), Mood: bad}
		}
		s.Row(routine.Cell{Text: x.GetTitle(), Note: x.GetId(), Href: routine.Href("full-text/answer", x.GetId())}, text(x.GetMarks()[0].GetText()),
			text(routine.Moment(x.GetSinceMillis())), state)
	}
	return nil
}

func scanFacts(r routine.Builder, s *routine.Section, v *nodepb.FullTextStatus) {
	stage, done := fmt.Sprint(v.GetState(), len(v.GetWithheld())), v.GetPages()-v.GetWaitingPages()
	s.Progress = &routine.Progress{Stage: stage, Done: done, Total: v.GetPages(), Ended: v.GetWaitingPages() == 0}
	r.Fact(s, "scans.pages", r.Text("scans.counts", done, v.GetPages(), v.GetWaitingPages()))
	if rate := v.GetSecondsPerPage(); v.GetWaitingPages() > 0 && rate > 0 {
		r.Fact(s, "scans.left", r.Text("scans.estimate", r.Span(rate*float64(v.GetWaitingPages())), math.Ceil(rate*10)/10))
	} else if v.GetWaitingPages() > 0 {
		r.Fact(s, "scans.left", r.Text("scans.unmeasured"))
	}
	if from, until, limited := strings.Cut(v.GetLimits().GetHours(), "-"); limited {
		r.Fact(s, "scans.hours", r.Text("scans.from_until", from, until))
	}
	var units []string
	for _, id := range v.GetLimits().GetUnits() {
		units = append(units, r.Name(id))
	}
	if r.Fact(s, "scans.units", r.List(units)); v.GetOtherPages() > 0 {
		s.Text = append(s.Text, r.Text("scans.others", v.GetOtherPages()))
	}
	if v.GetCounting() {
		s.Text = append(s.Text, r.Text("scans.counting"))
	}
}

func limitFullText(r routine.Builder) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{})
	if err != nil {
		return err
	}
	units, err := r.UnitsWith(v.GetLimits().GetUnits())
	if err != nil {
		return err
	}
	from, until, f := int64(0), int64(24), r.Form()
	_, _ = fmt.Sscanf(v.GetLimits().GetHours(), "%d-%d", &from, &until) // without hours it is the whole day
	from, until = f.Number("scan_from", from, 0, 23), f.Number("scan_until", until, 0, 24)
	req := &nodepb.FullTextLimits{Units: f.Several("scan_units", v.GetLimits().GetUnits(), units)}
	if from != until%24 {
		req.Hours = fmt.Sprint(from, "-", until)
	}
	if !f.Accepted() {
		return nil
	}
	return r.Done(r.FullText.Limit(r.Ctx, req))
}

// markedPage names the page with a mark. The viewer opens the members of archives, but no attachments.
func markedPage(x *nodepb.WithheldItem, m *nodepb.FoundMark) *nodepb.RecordPageRequest {
	id, _ := item.ParseID(x.GetId())
	req := &nodepb.RecordPageRequest{Number: id.Record, Path: m.GetPath(), Page: m.GetPage(), WithheldItem: x.GetId()}
	if m.GetMember() != "" && !slices.Contains([]string{".pdf", ".ofd", ".eml", ".msg"}, strings.ToLower(path.Ext(m.GetPath()))) {
		req.Path += "/" + m.GetMember()
	}
	return req
}

func answerMarks(r routine.Builder) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{Item: r.ID()})
	if len(v.GetWithheld()) == 0 {
		r.Table("", "scans.none_withheld")
		return err
	}
	x := v.GetWithheld()[0]
	first := markedPage(x, x.GetMarks()[0])
	s := r.Table("", "", "scans.mark", "files.path", "scans.page")
	if s.Heading = x.GetTitle() + " · " + x.GetId(); x.GetConfirmed() {
		s.Mood, s.Text, s.Actions = bad, []string{r.Text("scans.block_next")}, r.Links(first.GetNumber(), "records/purge")
	}
	var shown []string
	for _, m := range x.GetMarks() {
		page := markedPage(x, m)
		query := url.Values{"path": {page.GetPath()}, "page": {strconv.Itoa(int(m.GetPage()))}, "withheld": {x.GetId()}}
		s.Row(text(m.GetText()), text(path.Join(m.GetPath(), m.GetMember())),
			routine.Cell{Text: r.Text("scans.view_page", m.GetPage()), Href: "records/" + page.GetNumber() + "/view?" + query.Encode()})
		shown = append(shown, m.GetId())
	}
	f := r.Form()
	req := &nodepb.AnswerMarksRequest{Item: x.GetId(), Marks: strings.Fields(f.Hidden("marks", strings.Join(shown, " ")))}
	req.Answer = f.Select("mark_answer", "", widget.Required, r.Words("mark_answer", "cleared", "confirmed"))
	req.Reason = f.Text("reason", "", widget.Required)
	if f.Want(len(req.GetReason()) <= 900, "scans.long_reason"); f.Accepted() {
		return r.Done(r.FullText.Answer(r.Ctx, req))
	}
	page, err := r.Viewer.RecordPage(r.Ctx, first) // the answer is needed even without it
	if s.Image = page.GetJpeg(); err != nil || page.GetProblem() != "" {
		s.Text = append(s.Text, r.Word("problem", cmp.Or(page.GetProblem(), "unsupported")))
	}
	return nil
}
