package console

import (
	"html/template"
	"net/http"
	"slices"

	"dengbei/node/console/internal/questions"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
)

// submissionPage is the one page of a delivery, for its unit and for all officers.
type submissionPage struct {
	*nodepb.Submission
	Report         *fournature.Report          // nil before the inspection, or if it is not for the person
	Comparison     *nodepb.AmendmentComparison // see [console.comparisonOf]
	List           *fileList
	Questions      questionsPage
	Offer          *nodepb.PutStatementRequest // the standing statement that the form offers, if a check lacks one
	Problem        formProblem
	Live           bool
	Remote, Others uint32 // copies at other centres that count as remote ones, and that do not
}

// formProblem is why a form was refused. The form is shown again as it was typed.
type formProblem struct{ Field, Text string }

// At returns the text if it belongs at a field.
func (p formProblem) At(field string) string {
	if p.Field != field {
		return ""
	}
	return p.Text
}

func (c *console) submission(v *visit) error {
	return c.showSubmission(v, http.StatusOK, formProblem{})
}

func (c *console) showSubmission(v *visit, code int, problem formProblem) error {
	whole := v.live == nil // only the progress is live
	s, err := c.declared(v, whole)
	if err != nil {
		return err
	}
	p := submissionPage{Submission: s, Problem: problem, List: c.submissionFiles(v, s)}
	if s.GetInspection() != "" && whole && s.GetWithheldFor() == "" {
		if p.Report, err = c.inspection(v, s.GetId()); err != nil && !rpc.Refused(err) {
			return err
		}
	}
	if p.Comparison, err = c.comparisonOf(v, p); err != nil {
		return err
	}
	p.Remote, p.Others = c.copiesOfDelivery(v, s)
	hasForm := p.Waits() && c.may("Submissions/Confirm")
	if hasForm && len(p.Statable()) > 0 && c.may("Statements/Put") {
		if p.Offer, err = c.offer(v, p.Statable()); err != nil {
			return err
		}
	}
	p.Questions = newQuestionsPage(v, questions.New(s, p.Report), problem)
	// A stream goes on after the last step, since its end would tell the reader that the page is outdated.
	p.Live = !whole || !hasForm && problem.Text == "" && !p.TurnedDown() && p.reached() < stepsDone
	c.render(v, code, "submission", p)
	return nil
}

// declared returns the submission of the page, with its packages and items if they are asked for and can be had.
func (c *console) declared(v *visit, whole bool) (*nodepb.Submission, error) {
	s, err := c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: v.part("id"), Packages: whole, WithItems: whole})
	if err != nil && !rpc.Refused(err) { // the description is too large for an answer, or damaged: the page says so
		return c.Submissions.Show(v.ctx, &nodepb.ShowSubmissionRequest{Id: v.part("id")})
	}
	return s, err
}

// Declared returns the packages. After a recovery they are known only from the registered records.
func (p submissionPage) Declared() []*nodepb.SubmittedPackage {
	if len(p.GetPackages()) > 0 {
		return p.GetPackages()
	}

	// A record that is blocked or cannot be read has no digest here, and no description.
	registered := p.GetHandover().GetPackages()
	if slices.ContainsFunc(registered, func(x *nodepb.SubmittedPackage) bool { return x.GetSm3() == "" }) {
		return nil
	}
	return registered
}

// Waits reports whether an officer has to decide.
func (p submissionPage) Waits() bool { return p.GetState() == "inspected" }

// TurnedDown reports whether it was returned or refused.
func (p submissionPage) TurnedDown() bool {
	return p.GetState() == "returned" || p.GetState() == "refused"
}

// The steps of the line of progress.
const (
	stepUpload = iota
	stepInspection
	stepDecision
	stepRegistration
	stepCertificate
	stepCopies
	stepsDone
)

// reached returns the first step that is not done.
func (p submissionPage) reached() int {
	switch state := p.GetState(); {
	case state == "announced", p.TurnedDown() && p.GetInspection() == "":
		return stepUpload
	case state == "received":
		return stepInspection
	case p.Waits(), p.TurnedDown():
		return stepDecision
	case state != "registered":
		return stepRegistration
	case !p.GetPublished():
		return stepCertificate
	case p.Remote == 0:
		return stepCopies
	}
	return stepsDone
}

// Step returns the attribute that says how far a step is.
func (p submissionPage) Step(n int) template.HTMLAttr {
	switch {
	case p.TurnedDown() && n == stepDecision:
		return `class="bad"`
	case n < p.reached():
		return `class="done"`
	case n == p.reached() && !p.TurnedDown():
		return `aria-current="step"`
	}
	return ""
}

// Elements returns what a package declares. What all its items have in common is among that, so one item's pages would pass for the total.
func (p submissionPage) Elements(of *nodepb.SubmittedPackage) []*nodepb.MetadataElement {
	return slices.DeleteFunc(slices.Clone(of.GetMetadata()), func(e *nodepb.MetadataElement) bool {
		return e.GetName() == "页数" && p.GetItems() != p.GetRecords()
	})
}

// checks returns the items of the inspection that fit.
func (p submissionPage) checks(fits func(*fournature.ItemResult) bool) (all []*fournature.ItemResult) {
	for n := 0; p.Report != nil && n < len(p.Report.Items); n++ {
		if i := &p.Report.Items[n]; fits(i) {
			all = append(all, i)
		}
	}
	return all
}

// Passed are the checks that the program has passed.
func (p submissionPage) Passed() []*fournature.ItemResult {
	return p.checks(func(i *fournature.ItemResult) bool { return i.Result == fournature.Pass })
}

// Confirmed are those that an officer has passed.
func (p submissionPage) Confirmed() []*fournature.ItemResult {
	return p.checks(func(i *fournature.ItemResult) bool { return len(i.Confirmations) > 0 && i.Settled() == fournature.Pass })
}

// Stated are those that the centre's standing statement covers.
func (p submissionPage) Stated() []*fournature.ItemResult {
	return p.checks((*fournature.ItemResult).Stated)
}

// Statable are those that a statement could cover, and none does.
func (p submissionPage) Statable() []*fournature.ItemResult {
	return p.checks(func(i *fournature.ItemResult) bool { return i.Statable() && !i.Stated() })
}

// Routine are those of this delivery in which nothing was found, and that one tick confirms.
func (p submissionPage) Routine() []*fournature.ItemResult {
	return p.checks(func(i *fournature.ItemResult) bool { return i.Routine() && !i.Statable() && p.Confirmable(i) })
}

// Unsettled are the other checks that did not pass: those that hold the delivery up, then those with findings, then the routine ones.
func (p submissionPage) Unsettled() []*fournature.ItemResult {
	items := p.checks(func(i *fournature.ItemResult) bool {
		return i.Settled() != fournature.Pass && i.Settled() != fournature.Skip && !i.Statable()
	})
	rank := func(i *fournature.ItemResult) int {
		return slices.Index([]bool{i.Blocking && i.Settled() != fournature.Warn, !i.Routine(), true}, true)
	}
	slices.SortStableFunc(items, func(a, b *fournature.ItemResult) int { return rank(a) - rank(b) })
	return items
}

// CatalogueNotes say how the catalogues of the submission were read.
func (p submissionPage) CatalogueNotes() (notes []fournature.Finding) {
	for _, item := range p.checks(func(i *fournature.ItemResult) bool { return i.ID == "1-12" }) {
		notes = slices.DeleteFunc(slices.Clone(item.Findings), func(f fournature.Finding) bool { return f.Result != fournature.Pass })
	}
	return notes
}

// check is one item of the inspection on the page.
type check struct {
	*fournature.ItemResult
	Page   submissionPage
	Unread []question // the files that a person has to look through
	Found  []question // its other findings
}

// Check prepares an item for its template.
func (p submissionPage) Check(i *fournature.ItemResult) check {
	c := check{ItemResult: i, Page: p}
	for _, f := range i.Findings {
		if x := (question{Question: fournature.Question{Finding: f}}); f.Code == "text_unread" {
			c.Unread = append(c.Unread, x)
		} else {
			c.Found = append(c.Found, x)
		}
	}
	return c
}
