package routine

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"dengbei/node/client/handover"
	"dengbei/node/console/internal/offered"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/appraisal"
)

func disposalJobs() []Job {
	return []Job{
		view("disposals", "Disposals/List", "disposal list", disposals),
		form("disposals/appraise", "Disposals/Appraise", "disposal appraise LIST.csv", func(r *Request) error { return appraise(r, false) }),
		form("disposals/terms", "Disposals/Appraise", "disposal appraise LIST.csv", func(r *Request) error { return appraise(r, true) }),
		view("disposals/show", "Disposals/Show", "disposal show ID", showDisposal),
		view("disposals/print", "Disposals/Show", "disposal print ID", printDisposal),
		form("disposals/approve", "Disposals/Approve", "disposal approve ID", approveDisposal),
		form("disposals/stop", "Disposals/Stop", "disposal stop ID", stopDisposal),
		form("disposals/destroy", "Disposals/Release", "disposal release ID", destroy),
	}
}

func (r *Request) disposalState(d *nodepb.Disposal) Cell {
	c := text(r.word("disposal", d.GetState()))
	if d.GetState() == "prepared" || d.GetState() == "approved" {
		c.Mood = look
	}
	if d.GetState() == "approved" {
		c.Note = r.Text("disposal.not_before", moment(d.GetReleasableAtMillis()))
	}
	if d.GetState() == "done" && d.GetDestroyed()+d.GetDestroyedItems() > 0 { // holders and carriers may still have the content
		c.Text = r.Text("disposal.ordered")
	}
	return c
}

func disposals(r *Request) error {
	all, err := r.Disposals.List(r.Ctx, &nodepb.ListDisposalsRequest{})
	if err == nil && r.May("Disposals/Due") {
		err = r.endingTerms()
	}
	r.page.Actions = r.links("", "disposals/appraise", "disposals/terms", guardPage)
	s := r.table("disposals.appraisals", "disposals.none", "job.disposals/show", "column.state", "disposal.to_destroy", "disposal.destroyed")
	for _, d := range all.GetDisposals() {
		s.row(Cell{Text: r.Text("disposal.title", moment(d.GetPreparedAtMillis())), Href: href("disposals/show", d.GetId())}, r.disposalState(d),
			count(uint64(d.GetDestroy()+d.GetDestroyItems())), count(uint64(d.GetDestroyed()+d.GetDestroyedItems())))
	}
	return err
}

// endingTerms lists the records and items whose retention has ended, or ends within the days that the inbox looks ahead.
func (r *Request) endingTerms() error {
	const days = 60
	before, _ := strconv.ParseUint(r.value("after"), 10, 64) // anything else is the first page
	afterItem, _ := strconv.ParseUint(r.value("item"), 10, 32)
	due, err := r.Disposals.Due(r.Ctx, &nodepb.DueRecordsRequest{Days: days, BeforeSeq: before, Limit: recordsPerAppraisal, WithItems: true,
		AfterItem: uint32(afterItem), EachItemOnce: true})
	s := r.table("disposals.ending", "disposals.nothing_due", "column.title", "column.registrant", "disposals.last_day", "column.state")
	if n := due.GetUnread(); n > 0 {
		r.fact(s, "disposals.unread", r.Text("disposals.unread_records", strconv.Itoa(int(n))))
	}
	row := func(what Cell, of *nodepb.DueRecord, untilMillis int64) {
		state := Cell{Text: r.Text("disposals.ends_soon"), Mood: look}
		if untilMillis <= now().UnixMilli() {
			state = Cell{Text: r.Text("disposals.has_ended"), Mood: bad}
		}
		state.Note = strings.Join(r.dueHints(of), " · ")
		s.row(what, text(r.Name(of.GetRegistrant())), text(day(untilMillis-1)), state)
	}
	for _, rec := range due.GetRecords() {
		row(r.record(rec.GetNumber(), rec.GetTitle()), rec, rec.GetUntilMillis())
	}
	for _, x := range due.GetItems() {
		what := r.record(x.GetRecord().GetNumber(), cmp.Or(x.GetTitle(), x.GetCode(), x.GetId()))
		row(what, x.GetRecord(), x.GetUntilMillis())
	}
	if next := due.GetNextBeforeSeq(); next != 0 {
		s.Empty, s.Actions = "", []Link{{Text: r.Text("disposals.earlier"), Href: fmt.Sprintf("disposals?after=%d&item=%d", next, due.GetNextAfterItem())}}
	}
	return err
}

// recordsPerAppraisal keeps the form short. A longer list goes through a table file.
const recordsPerAppraisal = 100

// appraise takes the verdicts on records whose term has ended, or with withoutTerm on those that have none.
func appraise(r *Request, withoutTerm bool) error {
	before, _ := strconv.ParseUint(r.value("after"), 10, 64) // anything else is the first page
	afterItem, _ := strconv.ParseUint(r.value("item"), 10, 32)
	due, err := r.Disposals.Due(r.Ctx, &nodepb.DueRecordsRequest{WithoutTerm: withoutTerm, BeforeSeq: before, Limit: recordsPerAppraisal,
		WithItems: true, AfterItem: uint32(afterItem)})
	if err != nil {
		return err
	}
	if next := due.GetNextBeforeSeq(); next != 0 {
		r.page.Actions = []Link{{Text: r.Text("next"), Href: fmt.Sprintf("%s?after=%d&item=%d", r.job.Path, next, due.GetNextAfterItem())}}
	}
	r.warnOfImports(offered.UnverifiedDue(due))
	r.keptContainers(due.GetContainers())
	if len(due.GetRecords())+len(due.GetItems()) == 0 {
		r.section("").Empty = r.Text("disposals.nothing_due")
		return nil
	}
	choices := words(r, "verdict", "destroy", "10", "30", "permanent")
	if withoutTerm {
		choices = choices[1:]
	}
	f := r.form()
	if len(due.GetRecords()) > 0 {
		f.Heading("disposals.verdicts")
	}
	var verdicts []appraisal.Verdict
	for _, rec := range due.GetRecords() {
		verdict := f.Select(rec.GetNumber(), "", optional, choicesFor(rec, choices))
		hint := rec.GetNumber()
		if !withoutTerm {
			hint = r.Text("disposals.ended", hint, day(rec.GetUntilMillis()-1))
		}
		f.Label(cmp.Or(rec.GetTitle(), rec.GetNumber()), strings.Join(append([]string{hint}, r.dueHints(rec)...), " · "))
		verdicts = appendVerdict(verdicts, rec.GetNumber(), verdict)
	}
	verdicts = append(verdicts, r.itemVerdicts(f, due.GetItems(), choices)...)
	if len(due.GetItems()) > 0 {
		f.Heading("disposals.list")
	}
	listed, err := appraisal.ReadList(bytes.NewReader(f.File("verdict_list", optional).Content), now().Year())
	verdicts = append(verdicts, listed...)
	f.Want(err == nil, "disposals.bad_list")
	f.Want(len(verdicts) > 0, "disposals.no_verdict")
	f.Heading("disposals.group")
	group := append(groupMembers(appraisal.Archive, f.Text("archive_name", "", required), f.Lines("archive_people", nil, required)),
		groupMembers(appraisal.Unit, f.Text("unit_name", "", required), f.Lines("unit_people", nil, required))...)
	opinion := strings.Join(f.Lines("opinion", nil, required), " ")
	if !f.Accepted() {
		return nil
	}
	return registerAppraisal(r, group, opinion, verdicts)
}

func (r *Request) warnOfImports(numbers []string) {
	if len(numbers) > 0 {
		*r.section("") = Section{Mood: bad, Text: []string{r.Text("disposals.unverified", r.list(numbers))}}
	}
}

// appendVerdict adds what was chosen for a record or an item, if anything was.
func appendVerdict(verdicts []appraisal.Verdict, number, chosen string) []appraisal.Verdict {
	switch years, err := strconv.Atoi(chosen); {
	case err == nil:
		return append(verdicts, appraisal.Verdict{Number: number, KeepUntil: now().Year() + years})
	case chosen == "permanent":
		return append(verdicts, appraisal.Verdict{Number: number, KeepUntil: appraisal.Permanent})
	case chosen == "destroy":
		return append(verdicts, appraisal.Verdict{Number: number, KeepUntil: appraisal.Destroy})
	}
	return verdicts
}

func groupMembers(side appraisal.Side, organisation string, names []string) (members []appraisal.Member) {
	for _, name := range names {
		members = append(members, appraisal.Member{Name: name, Of: organisation, Side: side})
	}
	return members
}

func registerAppraisal(r *Request, group []appraisal.Member, opinion string, verdicts []appraisal.Verdict) error {
	report, err := appraisal.New(group, opinion, verdicts)
	if err != nil {
		return r.refuse("disposals.bad_report", appraisal.MaxRecords, appraisal.MaxItems)
	}
	encoded, err := report.Encode()
	if err != nil {
		return err
	}
	d, err := r.Disposals.Appraise(r.Ctx, &nodepb.AppraiseRequest{Report: string(encoded)})
	if err == nil {
		r.page.Back = href("disposals/show", d.GetId())
	}
	return r.prepared(err)
}

// disposal shows the appraisal that the page is about with its records, and returns it.
func (r *Request) disposal() (*nodepb.Disposal, error) {
	if r.id() == "" {
		return nil, r.refuse("form.gone")
	}
	d, err := r.Disposals.Show(r.Ctx, &nodepb.ShowDisposalRequest{Id: r.id()})
	if err != nil {
		return nil, err
	}
	if r.job.Form {
		r.page.Back = href("disposals/show", d.GetId())
	}
	r.warnOfImports(offered.UnverifiedIn(d))
	s, state := r.section(""), r.disposalState(d)
	r.fact(s, "column.state", strings.TrimSpace(state.Text+" "+state.Note))
	r.fact(s, "column.by", r.NameAt(d.GetPreparedBy(), d.GetPreparedAtMillis()))
	r.fact(s, "disposal.approved_by", r.NameAt(d.GetApprovedBy(), d.GetApprovedAtMillis()))
	r.fact(s, "disposal.stopped", d.GetStoppedWhy())
	if report, err := appraisal.Parse([]byte(d.GetReport())); err == nil { // it may not be disclosed
		var names []string
		for _, m := range report.Group {
			names = append(names, m.Of+" "+m.Name)
		}
		r.fact(s, "disposals.group", r.list(names))
		r.fact(s, "field.opinion", report.Opinion)
	}
	if len(d.GetRecords()) > 0 {
		s = r.table("disposals.verdicts", "", "column.title", "column.result")
		for _, rec := range d.GetRecords() {
			s.row(r.record(rec.GetNumber(), rec.GetTitle()), r.verdictWithReason(rec))
		}
	}
	r.appraisedItems(d.GetItems())
	return d, nil
}

// verdictWithReason tells the approver why the list has something that the report does not name.
func (r *Request) verdictWithReason(rec *nodepb.DisposedRecord) Cell {
	cell := r.verdict(rec)
	if of := rec.GetVersionOf(); of != "" {
		cell.Note = strings.TrimSpace(cell.Note + " " + r.Text("disposal.version_of", of))
	}
	return cell
}

func (r *Request) verdict(rec *nodepb.DisposedRecord) Cell {
	switch until := rec.GetKeepUntilMillis(); {
	case rec.GetDestroyedAtMillis() != 0:
		return Cell{Text: r.Text("disposal.destroyed"), Note: moment(rec.GetDestroyedAtMillis())}
	case until == registry.KeptForEver:
		return text(r.word("verdict", "permanent"))
	case until != 0:
		return text(r.Text("disposal.kept_until", day(until-1)))
	case rec.GetMovedTo() != "":
		return Cell{Text: r.Text("disposal.moved_to", rec.GetMovedTo()), Mood: look}
	case rec.GetHeld():
		return Cell{Text: r.Text("disposal.held"), Mood: look}
	}
	return Cell{Text: r.Text("disposal.to_destroy"), Mood: bad}
}

func showDisposal(r *Request) error {
	d, err := r.disposal()
	if err != nil {
		return err
	}
	r.page.Title = r.Text("disposal.title", moment(d.GetPreparedAtMillis()))
	switch own := r.KnownDivisions().CentreOf(d.GetAuthority()) == r.Me.GetCode(); {
	case own && d.GetState() == "prepared" && offered.IsMe(r.Me, d.GetPreparedBy()):
		r.page.Actions = r.links(d.GetId(), "disposals/stop")
	case own && d.GetState() == "prepared":
		r.page.Actions = r.links(d.GetId(), "disposals/approve", "disposals/stop")
	case own && d.GetState() == "approved":
		r.page.Actions = r.links(d.GetId(), "disposals/destroy", "disposals/stop")
	}
	if d.GetReport()+d.GetGroup() != "" {
		r.page.Actions = append(r.page.Actions, r.links(d.GetId(), "disposals/print")...)
	}
	for _, release := range d.GetReleases() {
		s := r.table("", "", "column.centre", "column.state")
		s.Heading = r.Text("disposal.order", moment(release.GetReleasedAtMillis()))
		r.fact(s, "disposal.witnesses", r.list(release.GetWitnesses()))
		r.fact(s, "disposal.sharing", r.list(release.GetSharing()))
		r.fact(s, "disposal.unsearched", r.list(release.GetUnsearchedRepositories()))
		r.fact(s, "disposal.carriers", r.list(release.GetCarriers()))
		r.destroyedCarriers(s, release.GetDestroyedCarriers())
		for _, c := range release.GetOtherCopies() {
			s.Facts = append(s.Facts, Fact{Name: r.word("other_copy", c.GetKind()), Value: c.GetSubject()})
		}
		for _, c := range release.GetCopies() {
			state := Cell{Text: r.Text("disposal.unconfirmed"), Mood: look}
			if c.GetDeletedAtMillis() != 0 {
				state = Cell{Text: r.Text("disposal.destroyed"), Note: moment(c.GetDeletedAtMillis())}
			} else if c.GetIncomplete() {
				state = Cell{Text: r.Text("disposal.incomplete"), Mood: bad}
			} else if c.GetLocked() {
				state = r.locked(c.GetLockedUntilMillis())
			} else if c.GetAway() {
				state = Cell{Text: r.Text("disposal.away"), Mood: bad}
			}
			s.row(text(r.Centre(c.GetCentre())), state)
		}
	}
	return nil
}

func printDisposal(r *Request) error {
	d, err := r.disposal()
	if err != nil || d.GetReport()+d.GetGroup() == "" {
		return err
	}
	papers, err := handover.DisposalPapers(r.KnownDivisions(), d)
	if err != nil {
		return err
	}
	r.nameIn(papers, d)
	kinds := []appraisal.Kind{appraisal.PaperReport, appraisal.PaperList}
	if d.GetDestroyed()+d.GetDestroyedItems() > 0 && len(d.GetReleases()) > 0 {
		kinds = appraisal.Kinds()
	}
	kinds, err = sheets(r, kinds)
	r.page.Back = href("disposals/show", d.GetId())
	r.page.Paper = func(w io.Writer) error { return appraisal.Render(w, papers, r.Lang, kinds...) }
	return err
}

func approveDisposal(r *Request) error {
	d, err := r.disposal()
	if err != nil || !r.form().Accepted() {
		return err
	}
	return r.done(failure(r.Disposals.Approve(r.Ctx, &nodepb.DecideDisposalRequest{Id: d.GetId()})))
}

func stopDisposal(r *Request) error {
	d, err := r.disposal()
	if err != nil {
		return err
	}
	f := r.form()
	if reason := f.Text("reason", "", required); f.Accepted() {
		return r.done(failure(r.Disposals.Stop(r.Ctx, &nodepb.DecideDisposalRequest{Id: d.GetId(), Reason: reason})))
	}
	return nil
}

func destroy(r *Request) error {
	d, err := r.disposal()
	if err != nil {
		return err
	}
	f := r.form()
	witnesses := []string{f.Text("witness_one", "", required), f.Text("witness_two", "", required)}
	f.Want(witnesses[0] != witnesses[1], "disposal.two_witnesses")
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	d, err = r.Disposals.Release(r.Ctx, &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: witnesses})
	var waits []string
	for _, code := range d.GetWaitsFor() {
		waits = append(waits, r.Centre(code))
	}
	if len(waits) > 0 {
		return r.refuse("disposal.waits", r.list(waits))
	}
	return r.done(err)
}

// nameIn puts names in the place of IDs: those that units had at the appraisal, and those that were stored for officers and centres.
func (r *Request) nameIn(p *appraisal.Papers, d *nodepb.Disposal) {
	p.PreparedBy = r.officerAt(d.GetPreparedByName(), p.PreparedBy, p.PreparedAt)
	p.ApprovedBy = r.officerAt(d.GetApprovedByName(), p.ApprovedBy, p.ApprovedAt)
	units := map[string]string{}
	for i, rec := range p.Records {
		if units[rec.Unit] == "" {
			unit, _ := r.Registrants.Show(r.Ctx, &nodepb.ShowUnitRequest{Id: rec.Unit})
			name, _, _ := handover.UnitAt(unit, p.PreparedAt.UnixMilli())
			units[rec.Unit] = cmp.Or(name, rec.Unit)
		}
		p.Records[i].Unit = units[rec.Unit]
	}
	for i, x := range p.Releases {
		order := d.GetReleases()[i]
		p.Releases[i].Repository = r.centreAt(order.GetCentreNames(), x.Repository)
		p.Releases[i].By = r.officerAt(order.GetReleasedByName(), x.By, x.At)
		for _, m := range x.Media {
			if c := m.Destruction; c != nil {
				c.By = r.officerAt(c.ByName, c.By, c.At)
			}
		}
		for j, c := range x.Copies {
			x.Copies[j].Centre = r.centreAt(order.GetCentreNames(), c.Centre)
		}
	}
}

// officerAt returns the name that was stored with a step. For one of release 0.6 it asks who had the account then.
func (r *Request) officerAt(stored, account string, at time.Time) string {
	if stored != "" {
		return certificate.Printable(stored)
	}
	return r.NameAt(account, at.UnixMilli())
}

// centreAt names a machine or a repository by the name that was stored for its centre.
func (r *Request) centreAt(stored map[string]string, id string) string {
	code, _, _ := strings.Cut(id, "-")
	name := r.Name(id)
	if then, now := stored[code], r.KnownDivisions().Name(code); then != "" && now != "" {
		return strings.Replace(name, now, certificate.Printable(then), 1)
	}
	return name
}
