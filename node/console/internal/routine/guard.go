package routine

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc"

	"dengbei/node/console/internal/offered"
	"dengbei/node/nodepb"
)

const guardPage = "copies/guard"

func guardJobs() []Job {
	return []Job{
		view(guardPage, "Guards/Show", "disposal guard show", showGuards),
		form("copies/guard-on", "Guards/TurnOn", "disposal guard on", func(r *Request) error { return guardStep(r, r.Guards.TurnOn) }),
		form("copies/guard-off", "Guards/TurnOff", "disposal guard off", func(r *Request) error { return guardStep(r, r.Guards.TurnOff) }),
		form("copies/countersign", "Guards/Decide", "disposal guard agree ID", agreeToDeletion),
		form("copies/refuse-deletion", "Guards/Decide", "disposal guard refuse ID", refuseDeletion),
		form("copies/stop-deletions", "Guards/Stop", "disposal guard stop CODE", func(r *Request) error { return guardStep(r, r.Guards.Stop) }),
		form("copies/resume-deletions", "Guards/Resume", "disposal guard resume CODE", func(r *Request) error { return guardStep(r, r.Guards.Resume) }),
		form("copies/revert", "Guards/Revert", "disposal guard revert CODE --since TIME", revertCentre),
	}
}

func showGuards(r *Request) error {
	all, err := r.Guards.Show(r.Ctx, &nodepb.GuardRequest{})
	if len(all.GetRequests()) > 0 {
		s := r.table("guard.requests", "", "column.centre", "guard.kind", "guard.released", "guard.asked", "guard.actions")
		for _, x := range all.GetRequests() {
			s.row(text(r.Centre(x.GetCentre())), text(r.deletionKind(x)), text(r.amount(x.GetFiles(), x.GetSizeBytes())), text(moment(x.GetAskedAtMillis())),
				Cell{Links: r.links(x.GetId(), "copies/countersign", "copies/refuse-deletion")})
		}
	}
	s := r.table("guard.centres", "", "column.centre", "column.state", "guard.guardian", "guard.actions")
	for _, g := range all.GetCentres() {
		guardian := Cell{Text: r.Text("guard.alone"), Mood: look}
		if g.GetGuardian() != "" {
			guardian = text(r.Centre(g.GetGuardian()))
		} else if absent := g.GetAbsentGuardian(); absent != "" {
			guardian.Text = r.Text("guard.absent", r.Centre(absent))
		}
		s.row(text(r.Centre(g.GetCentre())), r.guardState(g), guardian, Cell{Links: r.links(g.GetCentre(), offered.ForGuard(g, r.Me.GetCode())...)})
	}
	r.waitingOrders(all)
	return err
}

func (r *Request) guardState(g *nodepb.CentreGuard) Cell {
	c := Cell{Text: r.Text("guard.off"), Mood: look}
	if g.GetOffAskedAtMillis() != 0 {
		c.Text = r.Text("guard.off_asked")
	} else if g.GetOn() {
		c = Cell{Text: r.Text("guard.on"), Mood: good}
	}
	if by := g.GetStoppedBy(); len(by) > 0 {
		c.Note = r.Text("guard.stopped_by", r.centreNames(by))
	} else if g.GetSuspended() {
		c.Note = r.Text("guard.suspended")
	}
	return c
}

func (r *Request) centreNames(codes []string) string {
	var names []string
	for _, code := range codes {
		names = append(names, r.Centre(code))
	}
	return r.list(names)
}

func (r *Request) waitingOrders(all *nodepb.GuardsReply) {
	s := r.table("guard.orders", "guard.no_orders", "column.centre", "guard.count", "guard.released", "guard.first", "guard.until")
	for _, w := range all.GetOrders() {
		amount, until := text(r.amount(w.GetFiles(), w.GetSizeBytes())), text(moment(w.GetUntilMillis()))
		if w.GetWholeCopy() {
			amount.Note = r.Text("guard.whole_copy")
		}
		if w.GetStopped() {
			until = Cell{Text: r.Text("guard.stopped"), Mood: look}
		}
		s.row(Cell{Text: r.Centre(w.GetCentre()), Note: r.Name(w.GetRepository())}, count(uint64(w.GetOrders())), amount, text(moment(w.GetFirstAtMillis())), until)
	}
}

func (r *Request) amount(files, sizeBytes uint64) string {
	return r.Text("guard.amount", files, r.Size(sizeBytes))
}

func (r *Request) deletionKind(x *nodepb.DeletionRequest) string {
	if x.GetPurge() {
		return r.Text("guard.purge")
	}
	return r.Text("guard.disposal")
}

// guarded shows the centre that the page is about.
func (r *Request) guarded() (*nodepb.GuardsReply, error) {
	r.page.Back = guardPage
	all, err := r.Guards.Show(r.Ctx, &nodepb.GuardRequest{Centre: cmp.Or(r.id(), r.Me.GetCode())})
	for _, g := range all.GetCentres() {
		s := r.section("")
		r.fact(s, "column.centre", r.Centre(g.GetCentre()))
		r.fact(s, "job.copies/guard", r.guardState(g).Text)
		r.fact(s, "guard.audit_log", r.centreNames(all.GetAuditLogAt()))
	}
	if len(all.GetOrders()) > 0 {
		r.waitingOrders(all)
	}
	return all, err
}

func guardStep(r *Request, take func(context.Context, *nodepb.GuardRequest, ...grpc.CallOption) (*nodepb.GuardsReply, error)) error {
	if _, err := r.guarded(); err != nil || !r.form().Accepted() {
		return err
	}
	return r.restricted(take(r.Ctx, &nodepb.GuardRequest{Centre: r.id()}))
}

// deletionRequest shows the request that the page is about. Its ID covers all that is deleted.
func (r *Request) deletionRequest() error {
	r.page.Back = guardPage
	all, err := r.Guards.Show(r.Ctx, &nodepb.GuardRequest{})
	x := first(all.GetRequests(), func(x *nodepb.DeletionRequest) bool { return x.GetId() == r.id() })
	if x == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	s := r.section("")
	if x.GetExcessive() {
		s.Mood, s.Text = bad, []string{r.Text("guard.excessive")}
	}
	if x.GetAgain() {
		s.Text = append(s.Text, r.Text("guard.again"))
	}
	r.fact(s, "column.centre", r.Centre(x.GetCentre()))
	r.fact(s, "guard.kind", r.deletionKind(x))
	r.fact(s, "guard.records", r.list(x.GetRecords()))
	r.fact(s, "guard.item_records", r.list(x.GetItemRecords()))
	if x.GetRecordBytes() > 0 {
		r.fact(s, "guard.record_bytes", r.Size(x.GetRecordBytes()))
	}
	r.fact(s, "guard.released", r.amount(x.GetFiles(), x.GetSizeBytes()))
	r.fact(s, "guard.rewritten", r.Size(x.GetRewrittenBytes()))
	r.fact(s, "guard.repository", r.amount(x.GetRepositoryFiles(), x.GetRepositoryBytes()))
	r.fact(s, "guard.asked", moment(x.GetAskedAtMillis()))
	return nil
}

func agreeToDeletion(r *Request) error {
	if err := r.deletionRequest(); err != nil {
		return err
	}
	for _, l := range r.links(r.id(), "copies/refuse-deletion") {
		l.Plain = true
		r.page.Actions = append(r.page.Actions, l)
	}
	f := r.form()
	if f.Confirm("telephoned"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Guards.Decide(r.Ctx, &nodepb.DecideDeletionRequest{Id: r.id(), Agree: true})))
}

func refuseDeletion(r *Request) error {
	if err := r.deletionRequest(); err != nil || !r.form().Accepted() {
		return err
	}
	return r.done(failure(r.Guards.Decide(r.Ctx, &nodepb.DecideDeletionRequest{Id: r.id()})))
}

func revertCentre(r *Request) error {
	all, err := r.guarded()
	if err != nil {
		return err
	}
	s := r.table("guard.backups", "guard.no_backups", "guard.hour", "guard.times")
	for _, h := range slices.Backward(all.GetBackups()) {
		s.row(text(moment(h.GetFromMillis())), count(uint64(h.GetBackups())))
	}
	s.Folded = len(s.Rows) > 10
	f := r.form()
	since := f.Text("break_in", "", required)
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Guards.Revert(r.Ctx, &nodepb.RevertCentreRequest{Centre: r.id(), Since: since})))
}
