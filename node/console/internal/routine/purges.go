package routine

import (
	"io"
	"slices"
	"strings"

	"dengbei/node/console/internal/offered"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func purgeJobs() []Job {
	return []Job{
		form("records/purge", "Purges/Block", "record purge NUMBER", blockRecord),
		form("records/approve-purge", "Purges/Approve", "record approve-purge NUMBER", approvePurge),
		form("records/unblock", "Purges/Unblock", "record unblock NUMBER", unblockRecord),
		view("records/purge-progress", "Purges/Show", "record purge-report NUMBER", showPurge),
		view("records/purge-report", "Purges/Report", "record purge-report NUMBER -o FILE.html", purgeReport),
	}
}

func blockRecord(r *Request) error {
	_, s, err := r.aboutRecord()
	if err != nil {
		return err
	}
	if p, err := r.Purges.Show(r.Ctx, &nodepb.ShowPurgeRequest{Number: r.id(), Preview: true}); err == nil { // nothing may hold a block up
		r.work(s, "purge.work_at_stake", p.GetLostWork())
	}

	f := r.form()
	req := &nodepb.BlockRecordRequest{Number: r.id(), Reason: f.Text("reason", "", required), Items: f.Lines("classified_items", nil, optional)}
	if f.Want(r.areOwnItems(req.GetItems()), "purge.not_items", r.id()); !f.Accepted() {
		return nil
	}
	r.page.Back = href("records/purge-progress", r.id())
	p, err := r.Purges.Block(r.Ctx, req)
	defer r.tellIfOnlyHere(p)
	if p.GetPending() { // no colleague can approve it yet
		return r.done(err)
	}
	return r.prepared(err)
}

func (r *Request) areOwnItems(ids []string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool { return !strings.HasPrefix(id, r.id()+"-") })
}

// work adds a fact about staff's work, if there is any.
func (r *Request) work(s *Section, key string, w *nodepb.StaffWork) {
	var parts []string
	if w.GetCorrected()+w.GetAppraised()+w.GetScans() > 0 {
		parts = append(parts, r.Text("purge.work", w.GetCorrected(), w.GetAppraised(), w.GetScans()))
	}
	if w.GetRecordTerm() {
		parts = append(parts, r.Text("purge.record_term"))
	}
	r.fact(s, key, r.list(parts))
}

func unblockRecord(r *Request) error {
	return withReason(r, func(reason string) error {
		return r.done(failure(r.Purges.Unblock(r.Ctx, &nodepb.BlockRecordRequest{Number: r.id(), Reason: reason})))
	})
}

// purge shows the block that the page is about, and returns it.
func (r *Request) purge() (*nodepb.RecordPurge, error) {
	_, s, err := r.aboutRecord()
	if err != nil {
		return nil, err
	}
	p, err := r.Purges.Show(r.Ctx, &nodepb.ShowPurgeRequest{Number: r.id()})
	if err != nil {
		return nil, err
	}
	r.fact(s, "column.state", r.word("purge", p.GetState()))
	r.fact(s, "field.reason", p.GetReason())
	r.fact(s, "purge.blocked_by", r.NameAt(p.GetBlockedBy(), p.GetBlockedAtMillis())+" "+moment(p.GetBlockedAtMillis()))
	r.fact(s, "field.classified_items", r.list(p.GetClassifiedItems()))
	r.otherItems(s, p)
	r.work(s, "purge.lost_work", p.GetLostWork())
	r.work(s, "purge.kept_work", p.GetKeptWork())
	if p.GetSpared() {
		s.Mood, s.Text = look, append(s.Text, r.Text("purge.spared"))
	}
	if p.GetPending() {
		s.Mood, s.Text = look, append(s.Text, r.Text("purge.pending"))
	}
	if p.GetApprovedAtMillis() != 0 {
		r.fact(s, "disposal.approved_by", r.NameAt(p.GetApprovedBy(), p.GetApprovedAtMillis())+" "+moment(p.GetApprovedAtMillis()))
	}
	if p.GetCountersigner() != "" {
		r.fact(s, "purge.countersigner", r.Centre(p.GetCountersigner()))
	}
	if why := p.GetWaitsFor(); why != "" {
		r.fact(s, "purge.waits_for", r.purgeWait(why))
	}
	return p, nil
}

// otherItems says what becomes of the items that are not named as classified.
func (r *Request) otherItems(s *Section, p *nodepb.RecordPurge) {
	if p.GetMovedItems() > 0 {
		r.fact(s, "purge.other_items", r.Text("purge.moved", p.GetMovedItems(), r.list(p.GetRemainders())))
	}
	if p.GetMovingItems() > 0 {
		r.fact(s, "purge.other_items", r.Text("purge.moving", p.GetMovingItems()))
	}
	r.fact(s, "purge.inseparable", r.list(p.GetInseparableItems()))
	r.fact(s, "purge.given_up", r.list(p.GetGivenUpItems()))
	if len(p.GetInseparableItems()) > 0 {
		s.Mood, s.Text = look, append(s.Text, r.Text("purge.inseparable_why"))
	}
}

// purgeWait translates the reasons that are in the catalogue of messages.
func (r *Request) purgeWait(why string) string {
	if why = strings.TrimSuffix(why, ": "+rpc.ErrState.Error()); r.Lang == "en" {
		return why
	}
	return message.Translator{Word: func(_, code string) string { return r.Centre(code) }}.Note(why)
}

func approvePurge(r *Request) error {
	p, err := r.purge()
	if err != nil {
		return err
	}
	if r.page.Back = href("records/purge-progress", r.id()); p.GetState() != "blocked" && !p.GetKeepsWork() {
		return r.refuse("form.gone")
	}
	f := r.form()
	seen := f.Hidden("seen", p.GetId())
	items := f.Lines("classified_items", p.GetClassifiedItems(), optional)
	f.Want(r.areOwnItems(items), "purge.not_items", r.id())
	whole := len(p.GetClassifiedItems()) > 0 && f.Check("purge_whole", false)
	giveUp := f.Check("purge_give_up", false)
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Purges.Approve(r.Ctx, &nodepb.ApprovePurgeRequest{Number: r.id(), Id: seen, Items: items, Whole: whole, GiveUp: giveUp})))
}

func showPurge(r *Request) error {
	p, err := r.purge()
	if err != nil || p.GetPending() {
		return err
	}
	paths := map[string][]string{
		"blocked": {"records/approve-purge", "records/unblock", "records/purge-report"}, "approved": {"records/unblock", "records/purge-report"},
		"ordered": {"records/purge-report"}, "open": {"records/purge-report"}, "done": {"records/purge-report"},
	}[p.GetState()]
	if p.GetState() == "blocked" && offered.IsMe(r.Me, p.GetBlockedBy()) {
		paths = paths[1:]
	}
	r.page.Actions = r.links(r.id(), paths...)
	if p.GetState() != "blocked" && p.GetKeepsWork() && !offered.IsMe(r.Me, p.GetBlockedBy()) {
		for _, l := range r.links(r.id(), "records/approve-purge") {
			r.page.Actions = append(r.page.Actions, Link{Text: r.Text("purge.name_more"), Href: l.Href})
		}
	}
	if report := href("records/purge-report", r.id()); slices.ContainsFunc(r.page.Actions, func(l Link) bool { return l.Href == report }) {
		r.page.Actions = append(r.page.Actions, Link{Text: r.Text("print.button"), Href: report + "&print=1"})
	}
	if p.GetPurgedAtMillis() == 0 {
		return nil
	}
	var exports, restores []string
	s := r.table("purge.centres", "", "column.centre", "purge.erased", "purge.deleted")
	for _, c := range p.GetCentres() {
		files := text(r.Text("purge.no_files"))
		if c.GetLocked() {
			files = r.locked(c.GetLockedUntilMillis())
		} else if c.GetIncomplete() {
			files = Cell{Text: r.Text("disposal.incomplete"), Mood: bad}
		} else if c.GetHadFiles() {
			files = r.confirmation(c, c.GetDeletedAtMillis())
		}
		s.row(text(r.Centre(c.GetCentre())), r.confirmation(c, c.GetErasedAtMillis()), files)
		for _, at := range c.GetExportedAtMillis() {
			exports = append(exports, r.Centre(c.GetCentre())+" "+moment(at))
		}
	}
	s = r.table("purge.sharing", "purge.none", "column.number", "purge.link")
	if slices.ContainsFunc(p.GetOpenPlaces(), func(c *nodepb.OtherCopy) bool { return c.GetKind() == "missing_key" }) {
		s.Empty = r.Text("purge.sharing_unknown")
	}
	for _, x := range p.GetSharing() {
		s.row(r.record(x.GetNumber(), ""), text(r.word("purge.link", x.GetRelation())))
	}
	if p.GetContentUnread() || p.GetUncompared() > 0 {
		s.Mood, s.Text = look, []string{r.Text("purge.uncompared")}
	}
	for _, at := range p.GetRestoredAtMillis() {
		restores = append(restores, moment(at))
	}
	s = r.section("purge.remaining")
	s.Text = []string{r.Text("purge.outside")}
	for _, c := range p.GetOpenPlaces() {
		s.Facts = append(s.Facts, Fact{Name: r.word("other_copy", c.GetKind()), Value: c.GetSubject()})
	}
	r.fact(s, "disposal.unsearched", r.list(p.GetUnsearchedRepositories()))
	r.fact(s, "purge.damaged", r.list(p.GetDamagedRepositories()))
	r.fact(s, "purge.carriers", r.list(p.GetCarriers()))
	r.destroyedCarriers(s, p.GetDestroyedCarriers())
	r.fact(s, "purge.media_holders", r.list(p.GetMediaHolders()))
	r.fact(s, "purge.exports", r.list(exports))
	r.fact(s, "purge.restores", r.list(restores))
	return nil
}

func (r *Request) confirmation(c *nodepb.PurgeCentre, millis int64) Cell {
	switch {
	case millis != 0:
		return Cell{Text: r.Text("purge.confirmed"), Note: moment(millis)}
	case c.GetAway():
		return Cell{Text: r.Text("disposal.away"), Mood: bad}
	}
	return Cell{Text: r.Text("disposal.unconfirmed"), Mood: look}
}

// locked shows a deletion that waits for object lock.
func (r *Request) locked(untilMillis int64) Cell {
	if untilMillis == 0 {
		return Cell{Text: r.Text("disposal.locked"), Mood: bad}
	}
	return Cell{Text: r.Text("disposal.locked_until", moment(untilMillis)), Mood: look}
}

func purgeReport(r *Request) error {
	report, err := r.Purges.Report(r.Ctx, &nodepb.ShowPurgeRequest{Number: r.id(), Lang: r.Lang})
	if err == nil && r.value("print") != "" { // the tools above it are not signed
		r.page.Back, r.page.Actions = href("records/purge-progress", r.id()), []Link{{Text: r.Text("signed"), Href: href(r.job.Path, r.id())}}
		r.page.Paper = func(w io.Writer) error { return failure(w.Write(report.GetFile())) }
	} else if err == nil {
		r.page.File = &File{Name: "purge-" + report.GetPurge().GetNumber() + ".html", Content: report.GetFile()}
	}
	return err
}
