package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/handover"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/form"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
)

// shownRows is how many lines of a list stand on a page.
const shownRows = 50

// queue is submissions of one state, or of all.
type queue struct {
	*nodepb.ListSubmissionsReply
	State string
}

func (c *console) submissions(v *visit) error {
	prefix, ok := intake.ReceiptPrefix(v.value("receipt"))
	if v.value("receipt") == "" {
		prefix = ""
	} else if !ok {
		return invalid("%w", message.New("input.receipt_number"))
	}
	r, err := c.Submissions.List(v.ctx, &nodepb.ListSubmissionsRequest{State: v.value("state"), Registrant: v.value("registrant"), After: v.value("after"),
		IdPrefix: prefix, Limit: shownRows, NewestFirst: true})
	return c.show(v, "submissions", struct {
		queue
		States []string
	}{queue{r, v.value("state")}, []string{"announced", "received", "inspected", "accepted", "snapshotted", "returned", "refused", "registered"}}, err)
}

func (c *console) authorityDesk(v *visit) error {
	return c.desk(v, "menu.decision", "desk.authority", "inspected")
}

func (c *console) archiveDesk(v *visit) error {
	return c.desk(v, "menu.inspection", "desk.archive", "inspected", "received", "announced", "accepted")
}

// desk shows the heads of some queues, which the node gives in the order of the work.
func (c *console) desk(v *visit, title, lead string, states ...string) error {
	g, p := c.gather(v), struct {
		Title, Lead string
		Queues      []queue
	}{Title: title, Lead: lead}
	for _, state := range states {
		p.Queues = append(p.Queues, queue{need(g, c.Submissions.List, &nodepb.ListSubmissionsRequest{State: state, Limit: shownRows, NewestFirst: true}), state})
	}
	return c.show(v, "desk", p, g.err)
}

type submissionPage struct {
	*nodepb.Submission
	Report *fournature.Report // nil before the inspection, or if it is not for the person
	Chart  chart
	List   *fileList

	Refusal *failedPage // of the form, which is shown again as it was typed
}

// Unsettled are the items of the inspection that did not pass, and then those that nobody has looked at.
func (p submissionPage) Unsettled() []fournature.ItemResult {
	if p.Report == nil {
		return nil
	}
	items := slices.DeleteFunc(slices.Clone(p.Report.Items), func(i fournature.ItemResult) bool {
		return i.Settled() == fournature.Pass || i.Settled() == fournature.Skip
	})
	rank := func(i fournature.ItemResult) int {
		return slices.Index([]bool{i.Blocking && i.Settled() != fournature.Warn, !i.Routine(), true}, true)
	}
	slices.SortStableFunc(items, func(a, b fournature.ItemResult) int { return rank(a) - rank(b) })
	return items
}

// CatalogueNotes say how the catalogues of the submission were read.
func (p submissionPage) CatalogueNotes() (notes []fournature.Finding) {
	if p.Report == nil {
		return nil
	}
	for _, item := range p.Report.Items {
		for _, f := range item.Findings {
			if item.ID == "1-12" && f.Result == fournature.Pass {
				notes = append(notes, f)
			}
		}
	}
	return notes
}

// declared returns the submission of the page, with its packages if they are asked for and can be had.
func (c *console) declared(v *visit, packages bool) (*nodepb.Submission, error) {
	s, err := c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: v.part("id"), Packages: packages})
	if err != nil && !rpc.Refused(err) { // the description is too large for an answer, or damaged: the page says so
		return c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: v.part("id")})
	}
	return s, err
}

func (c *console) submission(v *visit) error { return c.showSubmission(v, http.StatusOK, nil) }

func (c *console) showSubmission(v *visit, code int, refusal *failedPage) error {
	s, err := c.declared(v, v.live == nil)
	if err != nil {
		return err
	}
	p := submissionPage{Submission: s, Refusal: refusal}
	if s.GetInspection() != "" && v.live == nil { // only the state is live
		if p.Report, err = c.inspection(v, s.GetId()); err != nil && !rpc.Refused(err) {
			return err
		}
	}
	p.Chart, p.List = results(v.l, p.Report), c.submissionFiles(v, s)
	c.render(v, code, "submission", p)
	return nil
}

func results(l *language, r *fournature.Report) chart {
	c, items := chart{Title: "chart.results"}, map[string]uint64{}
	if r == nil {
		return c
	}
	for _, i := range r.Items {
		items[string(i.Settled())]++
	}
	for _, x := range [][2]string{{"PASS", "good"}, {"WARN", "look"}, {"MANUAL", "look"}, {"FAIL", "bad"}, {"SKIP", ""}} {
		bar := counted(l.word("result", x[0]), items[x[0]])
		bar.Mood = x[1]
		c.Columns = append(c.Columns, bar)
	}
	return c
}

// inspection returns the report of a submission, nil if there is none.
func (c *console) inspection(v *visit, id string) (*fournature.Report, error) {
	stream, err := c.Submissions.Report(v.ctx, &nodepb.ShowSubmissionRequest{Id: id})
	var text []byte
	err = each(stream, err, func(r *nodepb.ReportReply) error {
		text = append(text, r.GetReport()...)
		return nil
	})
	if status.Code(err) == codes.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return fournature.ParseReport(text)
}

// report shows all of the inspection, to be printed.
func (c *console) report(v *visit) error {
	r, err := c.inspection(v, v.part("id"))
	if err != nil {
		return err
	}
	if r == nil {
		return status.Error(codes.NotFound, "there is no inspection report of this submission")
	}
	s, err := c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: v.part("id"), ForPrinting: true})
	if err != nil {
		return err
	}
	about := fournature.About{Name: jobConsole{c, v}.Name}
	about.Facts = [][2]string{
		{v.l.text("column.title"), s.GetTitle()}, {v.l.text("column.registrant"), about.Name(s.GetRegistrant())},
		{v.l.text("submission.receiver"), cmp.Or(s.GetArchiveName(), c.divisions(v).FullNameAt(s.GetCentre(), s.GetReceivedAtMillis()))},
	}
	if contents := rpc.ContentsOf(s.GetContents()); contents != nil {
		for _, row := range v.l.shared.ContentsRows(contents) {
			about.Facts = append(about.Facts, [2]string{row.Name, row.Value})
		}
	}
	about.Facts = append(about.Facts, [2]string{v.l.text("column.files"), fmt.Sprint(s.GetFiles())})
	return r.RenderAbout(v.paper(), v.l.lang, about)
}

// forms shows those of the hand-over, to be printed, signed and stamped by both parties.
func (c *console) forms(v *visit) error {
	g := c.gather(v)
	s := need(g, c.Submissions.Show, &nodepb.ShowSubmissionRequest{Id: v.part("id"), Packages: true, ForPrinting: true})
	var unit *nodepb.UnitEntry
	if c.may("Registrants/Show") { // else its ID stands for its name
		unit = need(g, c.Registrants.Show, &nodepb.ShowUnitRequest{Id: s.GetRegistrant()})
	}
	var report *fournature.Report
	if g.err == nil && s.GetInspection() != "" && len(s.GetHandover().GetPackages()) == 0 {
		report, g.err = c.inspection(v, s.GetId())
	}
	if g.err != nil {
		return g.err
	}
	h, err := handover.In(c.divisions(v), s, unit, report, v.l.shared)
	if err != nil {
		return err
	}
	all, usual := h.Forms()
	forms, err := chooseParts(v, all, usual)
	if err != nil {
		return err
	}
	return form.Render(v.paper(), h, v.l.lang, forms...)
}
