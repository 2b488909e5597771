package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/client/handover"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// shownRows is how many lines of a list stand on a page.
const shownRows = 50

// submissionList is one page of the list.
type submissionList struct {
	Rows        []*nodepb.Submission
	NextAfter   string
	States      []string
	Waiting     bool   // some of the rows wait for a decision
	MoreWaiting bool   // and there are more than the page has room for
	Problem     string // with the receipt number
}

// submissions lists all, or those of one state. For an officer, what waits for a decision comes first, in the order of the work.
func (c *console) submissions(v *visit) error {
	g, p := c.gather(v), submissionList{States: []string{"inspected", "received", "announced", "accepted", "registered", "returned", "refused"}}
	prefix, ok := intake.ReceiptPrefix(v.value("receipt"))
	if v.value("receipt") == "" {
		prefix = ""
	} else if !ok {
		p.Problem = jobConsole{c, v}.Explain(invalid("%w", message.New("input.receipt_number")))
		c.render(v, http.StatusConflict, "submissions", p)
		return nil
	}
	list := func(state string) *nodepb.ListSubmissionsReply {
		return need(g, c.Submissions.List, &nodepb.ListSubmissionsRequest{
			State: state, Registrant: v.value("registrant"), After: v.value("after"), IdPrefix: prefix,
			Limit: shownRows, NewestFirst: true, WithItems: true,
		})
	}
	waits := func(s *nodepb.Submission) bool { return s.GetState() == "inspected" }
	r := list(v.value("state"))
	p.Rows, p.NextAfter = r.GetSubmissions(), r.GetNextAfter()
	if v.value("state") == "" && c.may("Submissions/Confirm") {
		if p.Rows = slices.DeleteFunc(p.Rows, waits); v.value("after") == "" {
			first := list("inspected")
			p.Rows, p.MoreWaiting = append(first.GetSubmissions(), p.Rows...), first.GetNextAfter() != ""
		}
	}
	p.Waiting = slices.ContainsFunc(p.Rows, waits)
	return c.show(v, "submissions", p, g.err)
}

// waitingSubmissions is the list with the filter for what waits for a decision.
func (c *console) waitingSubmissions(v *visit) error {
	v.r.Form.Set("state", "inspected")
	return c.submissions(v)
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
