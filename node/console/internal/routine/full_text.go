package routine

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

func fullTextJobs() []Job {
	pause := func(resume bool) func(*Request) error {
		return func(r *Request) error {
			switch {
			case !r.form().Accepted():
				return nil
			case resume:
				return r.done(failure(r.FullText.Resume(r.Ctx, &nodepb.PauseFullTextRequest{})))
			}
			return r.done(failure(r.FullText.Pause(r.Ctx, &nodepb.PauseFullTextRequest{})))
		}
	}
	return []Job{
		view("full-text", "FullText/Show", "", fullText),
		form("full-text/pause", "FullText/Pause", "", pause(false)),
		form("full-text/resume", "FullText/Resume", "", pause(true)),
		form("full-text/limit", "FullText/Limit", "", limitFullText),
		form("full-text/answer", "FullText/Answer", "", answerMarks),
	}
}

func fullText(r *Request) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{})
	if err != nil {
		return err
	}
	if r.page.Actions = r.buttons("", "full-text/pause"); v.GetState() == "paused" {
		r.page.Actions = r.buttons("", "full-text/resume")
	}
	if r.page.Actions = append(r.page.Actions, r.links("", "full-text/limit")...); v.GetState() == "off" {
		r.page.Actions = nil
	}
	s := r.section("scans.progress")
	r.fact(s, "column.state", r.word("scans", v.GetState()))
	if v.GetState() != "off" {
		scanFacts(r, s, v)
	}
	s = r.table("scans.withheld", "scans.none_withheld", "column.title", "scans.mark", "scans.found", "column.state")
	for _, x := range v.GetWithheld() {
		state := Cell{Text: r.Text("scans.open"), Mood: look}
		if x.GetConfirmed() {
			state = Cell{Text: r.Text("scans.confirmed"), Mood: bad}
		}
		s.row(Cell{Text: x.GetTitle(), Note: x.GetId(), Href: href("full-text/answer", x.GetId())}, text(x.GetMarks()[0].GetText()),
			text(moment(x.GetSinceMillis())), state)
	}
	return nil
}

func scanFacts(r *Request, s *Section, v *nodepb.FullTextStatus) {
	stage, done := fmt.Sprint(v.GetState(), len(v.GetWithheld())), v.GetPages()-v.GetWaitingPages()
	s.Progress = &Progress{Stage: stage, Done: done, Total: v.GetPages(), Ended: v.GetWaitingPages() == 0}
	r.fact(s, "scans.pages", r.Text("scans.counts", done, v.GetPages(), v.GetWaitingPages()))
	if rate := v.GetSecondsPerPage(); v.GetWaitingPages() > 0 && rate > 0 {
		r.fact(s, "scans.left", r.Text("scans.estimate", r.Span(rate*float64(v.GetWaitingPages())), math.Ceil(rate*10)/10))
	} else if v.GetWaitingPages() > 0 {
		r.fact(s, "scans.left", r.Text("scans.unmeasured"))
	}
	if from, until, limited := strings.Cut(v.GetLimits().GetHours(), "-"); limited {
		r.fact(s, "scans.hours", r.Text("scans.from_until", from, until))
	}
	var units []string
	for _, id := range v.GetLimits().GetUnits() {
		units = append(units, r.Name(id))
	}
	if r.fact(s, "scans.units", r.list(units)); v.GetOtherPages() > 0 {
		s.Text = append(s.Text, r.Text("scans.others", v.GetOtherPages()))
	}
	if v.GetCounting() {
		s.Text = append(s.Text, r.Text("scans.counting"))
	}
}

func limitFullText(r *Request) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{})
	if err != nil {
		return err
	}
	units, err := r.unitsWith(v.GetLimits().GetUnits())
	if err != nil {
		return err
	}
	from, until, f := int64(0), int64(24), r.form()
	_, _ = fmt.Sscanf(v.GetLimits().GetHours(), "%d-%d", &from, &until) // without hours it is the whole day
	from, until = f.Number("scan_from", from, 0, 23), f.Number("scan_until", until, 0, 24)
	req := &nodepb.FullTextLimits{Units: f.Several("scan_units", v.GetLimits().GetUnits(), units)}
	if from != until%24 {
		req.Hours = fmt.Sprint(from, "-", until)
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.FullText.Limit(r.Ctx, req)))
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

func answerMarks(r *Request) error {
	v, err := r.FullText.Show(r.Ctx, &nodepb.ShowFullTextRequest{Item: r.id()})
	if len(v.GetWithheld()) == 0 {
		r.table("", "scans.none_withheld")
		return err
	}
	x := v.GetWithheld()[0]
	first := markedPage(x, x.GetMarks()[0])
	s := r.table("", "", "scans.mark", "files.path", "scans.page")
	if s.Heading = x.GetTitle() + " · " + x.GetId(); x.GetConfirmed() {
		s.Mood, s.Text, s.Actions = bad, []string{r.Text("scans.block_next")}, r.links(first.GetNumber(), "records/purge")
	}
	var shown []string
	for _, m := range x.GetMarks() {
		page := markedPage(x, m)
		query := url.Values{"path": {page.GetPath()}, "page": {strconv.Itoa(int(m.GetPage()))}, "withheld": {x.GetId()}}
		s.row(text(m.GetText()), text(path.Join(m.GetPath(), m.GetMember())),
			Cell{Text: r.Text("scans.view_page", m.GetPage()), Href: "records/" + page.GetNumber() + "/view?" + query.Encode()})
		shown = append(shown, m.GetId())
	}
	f := r.form()
	req := &nodepb.AnswerMarksRequest{Item: x.GetId(), Marks: strings.Fields(f.Hidden("marks", strings.Join(shown, " ")))}
	req.Answer = f.Select("mark_answer", "", widget.Required, words(r, "mark_answer", "cleared", "confirmed"))
	req.Reason = f.Text("reason", "", widget.Required)
	if f.Want(len(req.GetReason()) <= 900, "scans.long_reason"); f.Accepted() {
		return r.done(failure(r.FullText.Answer(r.Ctx, req)))
	}
	page, err := r.Viewer.RecordPage(r.Ctx, first) // the answer is needed even without it
	if s.Image = page.GetJpeg(); err != nil || page.GetProblem() != "" {
		s.Text = append(s.Text, r.word("problem", cmp.Or(page.GetProblem(), "unsupported")))
	}
	return nil
}
