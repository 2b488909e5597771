package dossier

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/render"
	"dengbei/node/logbook"
	"dengbei/node/officer/account"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
)

type measurement struct {
	verdict  drill.Verdict
	evidence string
}

type requirement struct {
	id      string // stands in files and in JSON: never give one another meaning
	measure measure
}

type measure func(context.Context) (measurement, error)

// requirements are described in docs/formats/dossier.md.
func (r *report) requirements() []requirement {
	onSite := func(context.Context) (measurement, error) { return r.unmeasured("on_site"), nil }
	return append([]requirement{
		{"registration", r.registration}, {"offsite", r.offsite}, {"class", r.atSigning(r.class)},
		{"fixity", r.checks(life.FixityOK, life.FixityFailed)}, {"audits", r.checks(life.Audited, life.AuditFailed)},
		{"drill", r.drills(drill.Copies)}, {"escrow", r.atSigning(r.escrow)}, {"shares", r.drills(drill.Keys)}, {"plan", r.atSigning(r.plan)},
		{"duties", r.atSigning(r.duties)}, {"confinement", r.atSigning(r.confinement)}, {"log", r.log}, {"notices", r.notices},
		{"site", onSite}, {"people", onSite},
	}, r.articles()...)
}

// atSigning is for what can be measured only as it is now, which says nothing of a period that has ended.
func (r *report) atSigning(now measure) measure {
	return func(ctx context.Context) (measurement, error) {
		m, err := now(ctx)
		if r.Until.Before(r.Now) {
			m = measurement{drill.NotMeasured, r.T("after_period", "evidence", m.evidence)}
		}
		return m, err
	}
}

func judge(met bool, evidence string) measurement {
	if met {
		return measurement{drill.Met, evidence}
	}
	return measurement{drill.NotMet, evidence}
}

func (r *report) unmeasured(key string) measurement { return measurement{drill.NotMeasured, r.T(key)} }

func (r *report) registration(ctx context.Context) (measurement, error) {
	state := r.s.Ledger.State()
	if r.records == 0 {
		return r.unmeasured("no_records"), nil
	}
	unsigned := 0
	for seq := uint64(0); ctx.Err() == nil; {
		page, err := state.Unsigned(r.s.Centre, seq, 256)
		if err != nil || len(page) == 0 {
			return judge(unsigned == 0, r.T("registration.is", "records", r.records, "unsigned", unsigned)), err
		}
		for _, rec := range page {
			if seq = rec.GetSeq() + 1; r.within(rec.GetRegisteredAtMillis()) {
				unsigned++
			}
		}
	}
	return measurement{}, ctx.Err()
}

func (r *report) offsite(ctx context.Context) (measurement, error) {
	x, err := r.s.Recovery.Exposure(ctx, r.From, r.end(), r.Now)
	if err != nil || x.Backups == 0 {
		return r.unmeasured("no_records"), err
	}
	longest := r.Span(time.Duration(x.Millis) * time.Millisecond)
	m := judge(x.Uncopied == 0, r.T("offsite.is", "backups", x.Backups, "uncopied", x.Uncopied, "longest", longest))
	if r.Until.Before(r.Now) {
		return m, nil
	}

	// A receipt stays in the registry after its copy has failed or gone.
	safety, err := r.s.Offsite.Safety(ctx)
	without := 0
	for _, x := range safety.GetRepositories() {
		if r.repositories[x.GetRepository()] && x.GetCopies() == 0 {
			without++
		}
	}
	if without > 0 {
		m = judge(false, m.evidence+r.T("offsite.unusable", "repositories", without))
	}
	return m, err
}

func (r *report) class(ctx context.Context) (measurement, error) {
	safety, err := r.s.Offsite.Safety(ctx)
	if err != nil || len(safety.GetRepositories()) == 0 {
		return r.unmeasured("no_backups"), err
	}
	below := 0
	for _, x := range safety.GetRepositories() {
		if !x.GetMet() {
			below++
		}
	}
	return judge(below == 0, r.T("class.is", "repositories", len(safety.GetRepositories()), "below", below)), nil
}

// checks judges each repository by its last check in the period.
func (r *report) checks(passed, failed life.Event) measure {
	return func(context.Context) (measurement, error) {
		state := r.s.Ledger.State()
		if len(r.repositories) == 0 {
			return r.unmeasured("no_backups"), nil
		}
		all, lasts := map[life.Event]int{}, map[life.Event]int{}
		for id := range r.repositories {
			var last life.Event
			err := state.RepositoryEvents(id, []life.Event{passed, failed}, func(e *registrypb.Event) bool {
				// Events are ordered by their dates, so a pass that is dated ahead would hide a later failure.
				ahead := e.GetKind() == string(passed) && (e.GetMisdated() || e.GetAtMillis() >= r.Until.UnixMilli())
				if !e.GetHeld() && !ahead && r.within(e.GetAtMillis()) {
					last = life.Event(e.GetKind())
					all[last]++
				}
				return true
			})
			if err != nil {
				return measurement{}, err
			}
			counted, err := state.RepositoryPasses(id, passed, r.From.UnixMilli(), r.Until.UnixMilli())
			if err != nil {
				return measurement{}, err
			}
			all[passed] += int(counted.Count)
			if last == "" && counted.Count > 0 { // a pass after a failure would be an event
				last = passed
			}

			misdated, err := r.s.Offsite.OnlyMisdated(id, passed, r.From, r.Until)
			if err != nil {
				return measurement{}, err
			}
			if misdated && last == passed {
				last = ""
			}
			lasts[last]++
		}
		m := judge(lasts[failed] == 0, r.T("checks.is", "passed", all[passed], "failed", all[failed], "repositories", len(r.repositories),
			"failing", lasts[failed], "unchecked", lasts[""]))
		if m.verdict == drill.Met && lasts[""] > 0 {
			m.verdict = drill.NotMeasured
		}
		return m, nil
	}
}

func (r *report) drills(kind drill.Kind) measure {
	return func(context.Context) (measurement, error) {
		all, err := r.s.Ledger.State().Drills(r.s.Centre)
		all = slices.DeleteFunc(all, func(d *registrypb.Drill) bool {
			return d.GetKind() != string(kind) || !r.within(d.GetRegisteredAtMillis())
		})
		if err != nil || len(all) == 0 {
			return r.unmeasured("drills.none"), err
		}
		last, err := recovery.OpenDrill(r.s.Keys, all[len(all)-1])
		if err != nil { // its key was lost with the centre
			return measurement{drill.NotMeasured, r.T("drills.sealed", "drills", len(all))}, nil
		}
		m := judge(last.Result() == drill.Back, r.T("drills.is", "drills", len(all), "at", r.At(last.Ended),
			"back", last.Count(drill.Back), "failed", last.Count(drill.Failed), "not_run", last.Count(drill.NotRun)))
		if last.Result() == drill.NotRun {
			m.verdict = drill.NotMeasured
		}
		return m, nil
	}
}

func (r *report) escrow(context.Context) (measurement, error) {
	e, err := r.s.Ledger.State().Escrow(r.s.Centre, 0)
	if errors.Is(err, registry.ErrNotFound) {
		return judge(false, r.T("escrow.none")), nil
	}
	exposed, unread := r.s.Recovery.NotEscrowed()
	return judge(len(exposed) == 0, r.T("escrow.is", "at", r.At(time.UnixMilli(e.GetRegisteredAtMillis())), "threshold", e.GetThreshold(),
		"shares", e.GetShares(), "exposed", len(exposed))), errors.Join(err, unread)
}

func (r *report) plan(context.Context) (measurement, error) {
	p, err := r.s.Ledger.State().Plan(r.s.Centre)
	if errors.Is(err, registry.ErrNotFound) {
		err = nil
	}
	contacts, keepers := len(p.GetContacts()), len(p.GetShares())
	return judge(contacts > 0 && keepers > 0, r.T("plan.is", "contacts", contacts, "keepers", keepers)), err
}

func (r *report) duties(context.Context) (measurement, error) {
	people := slices.DeleteFunc(r.s.Accounts.List(), func(a account.Account) bool { return !a.InUse(time.Now()) })
	if r.s.Accounts.Staffing() == account.Small {
		return judge(false, r.T("duties.small", "people", len(people))), nil
	}
	inUse, alike := map[identity.Role]int{}, 0
	for i, a := range people {
		inUse[a.Role]++
		for _, b := range people[:i] {
			if a.Role != b.Role && (a.Role.Administers() || b.Role.Administers()) && account.SimilarNames(a.FullName, b.FullName) {
				alike++
			}
		}
	}
	operator, security, auditor := inUse[identity.Operator], inUse[identity.Security], inUse[identity.Auditor]
	evidence := r.T("duties.is", "operator", operator, "security", security, "auditor", auditor, "alike", alike)
	return judge(min(operator, security, auditor) > 0 && alike == 0, evidence), nil
}

func (r *report) confinement(ctx context.Context) (measurement, error) {
	found, _ := render.Probe(ctx, r.s.DataDir)
	m := judge(found == render.ByService, r.T("confinement."+string(found)))
	if found == render.NoAnswer {
		m.verdict = drill.NotMeasured
	}
	return m, nil
}

// logCount is what was found in the audit logs of a period.
type logCount struct {
	entries                          uint64
	heads, findings, within, refused int
	missing                          []string // server IDs of earlier enrolments whose logs are not here in full
}

// log reads the audit log of every enrolment of the period. A recovery brings those of earlier ones back from their holders.
func (r *report) log(ctx context.Context) (measurement, error) {
	members, err := r.s.Ledger.State().AllMembers()
	if err != nil {
		return measurement{}, err
	}
	var n logCount
	for _, m := range members {
		if m.GetCode() == r.s.Centre && r.beforeEnd(m.GetEnrolledAtMillis()) && (registry.Active(m) || m.GetRevokedAtMillis() >= r.From.UnixMilli()) {
			if err := r.readLog(ctx, registry.MemberID(m), &n); err != nil {
				return measurement{}, err
			}
		}
	}
	m := judge(n.findings == 0, r.T("log.is", "entries", n.entries, "heads", n.heads, "findings", n.findings, "within", n.within, "refused", n.refused))
	if len(n.missing) > 0 {
		m.evidence += r.T("log.missing", "logs", strings.Join(n.missing, ", "))
	}
	if m.verdict == drill.Met && (n.within == 0 || len(n.missing) > 0) {
		m.verdict = drill.NotMeasured
	}
	return m, nil
}

func (r *report) readLog(ctx context.Context, serverID string, n *logCount) error {
	heads, err := r.logHeads(serverID)
	if err != nil {
		return err
	}
	book := r.s.Logbook
	dir, end := book.Dir(), book.End().Entries // after the heads were read, so it has all that they name
	if err := book.Sync(end); err != nil {
		return err
	}
	if serverID != r.s.ServerID {
		dir = filepath.Join(filepath.Dir(dir), serverID)
		last, err := logbook.Last(dir)
		if end = last.Entries; err != nil || len(heads) == 0 || end < heads[len(heads)-1].Entries {
			n.missing = append(n.missing, serverID)
		}
		if end == 0 {
			return nil
		}
		heads = slices.DeleteFunc(heads, func(h logbook.Head) bool { return h.Entries > end })
	}
	verifier := logbook.NewVerifier(serverID, heads...)
	var rest []byte // a piece may end inside a line
	err = logbook.Read(dir, 0, end, func(piece []byte) error {
		for line := range bytes.Lines(append(rest, piece...)) {
			line, whole := bytes.CutSuffix(line, []byte("\n"))
			if rest = nil; !whole {
				rest = bytes.Clone(line)
				break
			}
			if e, err := logbook.Parse(line); err == nil && r.within(e.Time().UnixMilli()) { // the verifier reports what is no entry
				if n.within++; e.Outcome == logbook.Refused {
					n.refused++
				}
				r.noteOpening(e)
			}
			if err := verifier.Line(line); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	entries, findings, err := verifier.End()
	n.entries, n.heads, n.findings = n.entries+entries, n.heads+len(heads), n.findings+len(findings)
	if entries != end && len(findings) == 0 {
		n.findings++
	}
	return err
}

func (r *report) logHeads(serverID string) (heads []logbook.Head, _ error) {
	state := r.s.Ledger.State()
	all, err := state.PublishedLogbookHeads(serverID)
	if err != nil {
		return nil, err
	}
	newest, err := state.LogbookHead(serverID)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	for _, h := range append(all, newest) {
		if h.GetEntries() > 0 && (len(heads) == 0 || heads[len(heads)-1].Entries != h.GetEntries()) {
			head := logbook.Head{Position: logbook.Position{Entries: h.GetEntries()}, Heads: h.GetHeads()}
			copy(head.Chain[:], h.GetChain())
			copy(head.Sum[:], h.GetSum())
			heads = append(heads, head)
		}
	}
	return heads, nil
}

// notices leaves out one whose term is still running without a reply.
func (r *report) notices(context.Context) (measurement, error) {
	checks, err := r.s.Matters.CentreChecks()
	var notices, late int
	for _, steps := range checks[r.s.Centre] {
		for i, step := range steps {
			if step.GetKind() != supervision.Notice || !r.within(step.GetRegisteredAtMillis()) {
				continue
			}
			answered := r.Now.UnixMilli()
			if i+1 < len(steps) {
				answered = steps[i+1].GetRegisteredAtMillis()
			}
			if answered > step.GetUntilMillis() {
				notices, late = notices+1, late+1
			} else if i+1 < len(steps) {
				notices++
			}
		}
	}
	if notices == 0 {
		return r.unmeasured("notices.none"), err
	}
	return judge(late == 0, r.T("notices.is", "notices", notices, "late", late)), err
}
