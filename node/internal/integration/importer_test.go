package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/call"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/reconciliation"
	"dengbei/registry/registrypb"
)

// holdings is a source with one text file for each item, and a centre that imports it in records of three items.
type holdings struct {
	*servicetest.Centre
	t       *testing.T
	ctx     context.Context // of the custodian
	folder  string
	rows    map[int]string
	imports importer.Server
	id      string

	free      atomic.Int64
	failAudit atomic.Bool
	meanwhile func() // if set, runs after a take-over has prepared its corrections
}

func holdingCode(n int) string { return fmt.Sprintf("J001-WS·1990-Y-%04d", n) }

func newHoldings(t *testing.T, items int, change ...func(*config.Config)) *holdings {
	t.Helper()
	h := &holdings{t: t, folder: filepath.Join(t.TempDir(), "旧馆藏"), rows: map[int]string{}}
	cfg := servicetest.FoundNetwork(t, append(change, func(c *config.Config) { c.Import.Folders = []string{h.folder} })...)
	h.Centre = servicetest.StartCentre(t, cfg)
	h.ctx = h.Caller(t, "custodian", identity.Custodian)
	h.free.Store(1 << 40)
	for n := 1; n <= items; n++ {
		h.write(n, fmt.Sprint("正文", n))
		h.row(n, fmt.Sprint("题名", n, "号"), "无")
	}
	h.restart()
	t.Cleanup(func() { h.imports.Close() })
	return h
}

// register runs the jobs that take an accepted record to its item list.
func (h *holdings) register() {
	jobs := slices.Concat(h.Ingest.Jobs(), h.Lister.Jobs())
	fixture.RunUntilEnd(h.t, func(ctx context.Context) { h.Scheduler.Run(ctx, jobs...) })
}

func (h *holdings) file(n int) string { return filepath.Join(h.folder, holdingCode(n), "001.txt") }

func (h *holdings) write(n int, content string) {
	must(h.t, os.MkdirAll(filepath.Dir(h.file(n)), 0o700), os.WriteFile(h.file(n), []byte(content), 0o600))
}

// row changes the catalogue. Without a title the row is deleted.
func (h *holdings) row(n int, title, secrecy string) {
	if h.rows[n] = ""; title != "" {
		h.rows[n] = fmt.Sprintf("%s,%s,示例县人民政府,19900305,永久,%s\n", holdingCode(n), title, secrecy)
	}
	text := "档号,题名,责任者,日期,保管期限,密级\n"
	for n := range len(h.rows) {
		text += h.rows[n+1]
	}
	must(h.t, os.WriteFile(filepath.Join(h.folder, "目录.csv"), []byte(text), 0o600))
}

func (h *holdings) restart() {
	if h.imports.Service != nil {
		must(h.t, h.imports.Close())
	}
	s, err := importer.Open(importer.Config{
		Node: h.Config, Log: h.Log, Incidents: h.Incidents, Keys: h.Keys, Accounts: h.Accounts, Ledger: h.Ledger, Losses: h.Losses,
		Repositories: h.Repos, Lists: h.Lists, Units: h.Units, Ingest: h.Ingest, Exclusions: h.Exclusions, Viewer: h.Viewer, Restricted: h.Rollback.Restricted,
		Records: h.Records, Search: h.Search, Scans: h.Rescan, Correct: h.correctImported,
		FreeBytes: func() (int64, error) { return h.free.Load(), nil }, RoomBytes: h.VolumeSet.RoomForOwn,
		Audit: func(e logbook.Entry) error {
			if h.failAudit.Load() {
				return errors.New("killed")
			}
			return h.Oversight.Note(e)
		},
	})
	must(h.t, err)
	h.imports, h.Imports = importer.Server{Service: s}, s
}

func (h *holdings) correctImported(ctx context.Context, reason string, officers []string, all []importer.Correction) (importer.Uncorrected, error) {
	if h.meanwhile != nil {
		h.meanwhile()
	}
	return h.CorrectImported(ctx, reason, officers, all)
}

// forget restarts without the files of the imports, or with an earlier copy of them.
func (h *holdings) forget(earlier string) {
	must(h.t, h.imports.Close(), os.RemoveAll(h.Config.Path("imports")))
	if earlier != "" {
		servicetest.CopyInto(h.t, earlier, h.Config.Path("imports"))
	}
	h.restart()
}

func (h *holdings) show() *nodepb.ImportStatus {
	h.t.Helper()
	v, err := h.imports.Show(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(h.t, err)
	return v
}

func (h *holdings) planAll() {
	h.t.Helper()
	fixture.Until(h.t, "the item lists can be read", func() bool { return h.imports.PlanAll(h.ctx) == nil })
}

// plan plans the import again, or a new one if id is empty.
func (h *holdings) plan(id string) {
	h.t.Helper()
	v, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: id, Settings: &nodepb.ImportSettings{
		Folder: h.folder, Catalogues: []string{filepath.Join(h.folder, "目录.csv")}, MaxRecordItems: 3,
	}})
	must(h.t, err)
	h.id = v.GetId()
	h.restart()
	h.planAll()
}

func (h *holdings) request() *nodepb.StartImportRequest {
	v := h.show()
	return &nodepb.StartImportRequest{Id: h.id, Plan: v.GetPlan(), Name: v.GetSettings().GetName(), Folder: h.folder, Sums: v.GetSums()}
}

func (h *holdings) start() {
	h.t.Helper()
	must(h.t, h.imports.CheckStart(h.ctx, h.request()))
	must(h.t, errorOf(h.imports.Start(call.WithApprover(h.ctx, "registrar"), h.request())))
	h.restart()
}

func (h *holdings) run() {
	h.t.Helper()
	must(h.t, h.imports.RunAll(h.ctx))
}

func (h *holdings) problems(kind string) []*nodepb.ImportProblem {
	h.t.Helper()
	page, err := h.imports.Problems(h.ctx, &nodepb.ListImportProblemsRequest{Id: h.id, Kind: kind})
	must(h.t, err)
	return page.GetProblems()
}

// want compares the state, the items that are registered, waiting, set aside and missing, and the row of each problem.
func (h *holdings) want(want string) {
	h.t.Helper()
	v := h.show()
	s := v.GetSums()
	got := fmt.Sprintf("%s %d/%d/%d/%d", v.GetState(),
		s.GetRegistered().GetItems(), s.GetWaiting().GetItems(), s.GetSetAside().GetItems(), s.GetMissing().GetItems())
	var problems []string
	if v.GetPlan() != "" {
		for _, p := range h.problems("") {
			problems = append(problems, fmt.Sprintf(" %s:%d", p.GetKind(), p.GetRow()))
		}
	}
	slices.Sort(problems)
	if got += strings.Join(slices.Compact(problems), ""); got != want {
		h.t.Fatalf("the import is %q (%s); want %q", got, v.GetWhy(), want)
	}
}

func (h *holdings) answer(kind string, row uint32, answer string) string {
	h.t.Helper()
	all := h.problems(kind)
	key := all[slices.IndexFunc(all, func(p *nodepb.ImportProblem) bool { return p.GetRow() == row })].GetItem()
	must(h.t, errorOf(h.imports.Answer(h.ctx, &nodepb.AnswerImportRequest{Id: h.id, Items: []string{key}, Answer: answer, Reason: "已核实"})))
	return key
}

func (h *holdings) records() (all []*registrypb.Record) {
	must(h.t, h.Ledger.State().Imported("330000", 0, func(rec *registrypb.Record) bool {
		all = append(all, rec)
		return true
	}))
	return all
}

// codesOf returns those of a record's items.
func (h *holdings) codesOf(rec *registrypb.Record) (codes []string) {
	h.t.Helper()
	fixture.Until(h.t, "the record has its item list", func() bool {
		codes = nil
		return h.Lists.Each(h.ctx, rec, func(_ item.ID, it *item.Item) error { codes = append(codes, it.Code); return nil }) == nil
	})
	return codes
}

// wantOnce compares the item lists of the records that are not blocked with the numbers of some items.
func (h *holdings) wantOnce(items ...int) {
	h.t.Helper()
	var got, want []string
	for _, rec := range slices.DeleteFunc(h.records(), func(r *registrypb.Record) bool { return r.GetBlockedAtMillis() != 0 }) {
		got = append(got, h.codesOf(rec)...)
	}
	for _, n := range items {
		want = append(want, holdingCode(n))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		h.t.Fatalf("registered are %v; want %v", got, want)
	}
}

func (h *holdings) wantNowhere(texts ...string) {
	h.t.Helper()
	must(h.t, filepath.WalkDir(h.Config.Path("imports"), func(path string, e fs.DirEntry, err error) error {
		b, _ := os.ReadFile(path) // a folder has nothing
		for _, text := range texts {
			if strings.Contains(string(b), text) {
				h.t.Errorf("%s has %q", path, text)
			}
		}
		return err
	}))
}

func TestAnImportSetsFaultyItemsAsideAndTakesThemLater(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 9)
	h.register()
	h.write(2, "机密★10年\n二\n")
	h.write(4, "机密★10年\n四\n")
	h.row(7, "绝不可见", "机密")
	h.plan("")
	h.want("planned 0/8/1/0 classified:8")
	if v, due := h.show(), h.imports.Due(); v.GetSecondsLeft() == 0 || v.GetMeasured() || v.GetFreeBytes() <= 0 || len(due) != 1 {
		t.Errorf("the plan is %v, with the reminders %v; want an estimate and one reminder", v, due)
	}
	untrue, other, hours := h.request(), h.request(), h.request()
	untrue.Sums.SetAside, other.Plan, hours.Limits = nil, strings.Repeat("0", 64), &nodepb.ImportLimits{Hours: "25-3"}
	wantErrors(t, []refusal{
		{"what is left out is concealed", h.imports.CheckStart(h.ctx, untrue), rpc.ErrState},
		{"another plan", errorOf(h.imports.Start(h.ctx, other)), rpc.ErrState},
		{"no hours", errorOf(h.imports.Start(h.ctx, hours)), rpc.ErrInvalid},
		{"no import", errorOf(h.imports.Show(h.ctx, &nodepb.ImportRequest{Id: "../keys"})), rpc.ErrNotFound},
	})
	h.run()
	h.wantOnce()

	h.start()
	h.write(5, "longer than it was")
	must(t, os.Remove(h.file(6)))
	h.run()
	h.want("done 4/0/4/1 bad_file:6 classified:8 no_files:7 question:3 question:5")
	fixture.Until(t, "an empty quarantine", func() bool { return len(h.Ingest.PendingImports()) == 0 }) // it is freed after the registration
	if due := h.imports.Due(); len(due) != 2 {
		t.Errorf("the reminders are %v; want those of the questions and the end", due)
	}
	asked := h.problems("question")[0]
	page := &nodepb.ImportPageRequest{Id: h.id, Item: asked.GetItem(), Path: asked.GetPath()}
	if shown, err := h.imports.Page(h.ctx, page); err != nil || len(shown.GetJpeg()) == 0 {
		t.Errorf("Page = %v, %v", shown.GetProblem(), err)
	}
	foreign := errorOf(h.imports.Page(h.ctx, &nodepb.ImportPageRequest{Id: h.id, Item: asked.GetItem(), Path: holdingCode(7) + "/001.txt"}))
	h.answer("question", 3, "cleared")
	confirmed := h.answer("question", 5, "confirmed")
	wantErrors(t, []refusal{
		{"a file of another item", foreign, rpc.ErrNotFound},
		{"a page after the answer", errorOf(h.imports.Page(h.ctx, page)), rpc.ErrState},
		{"a second answer", errorOf(h.imports.Answer(h.ctx, &nodepb.AnswerImportRequest{
			Id: h.id, Items: []string{confirmed}, Answer: "cleared", Reason: "改口"})), rpc.ErrState},
	})
	h.restart()
	h.run()
	h.want("done 5/0/3/1 bad_file:6 classified:5 classified:8 no_files:7")
	h.wantOnce(1, 2, 3, 8, 9)
	h.wantNowhere("绝不可见", "题名1号", "题名2号", "题名4号", holdingCode(4), "已核实")

	h.write(6, "找到了")
	h.plan(h.id)
	h.want("planned 5/2/2/0 classified:5 classified:8")
	h.start()
	h.run()
	h.wantOnce(1, 2, 3, 5, 6, 8, 9)
	signed, err := h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})
	must(t, err)
	policy, err := h.Ledger.State().Policy()
	must(t, err)
	if r, err := reconciliation.Verify(signed.GetSigned(), policy); err != nil || r.Verdict() != reconciliation.Agrees || r.Registry.Items != 7 ||
		len(r.Catalogues) != 1 || len(h.imports.Due()) > 0 {
		t.Errorf("the report is %+v, %v, and the reminders are %v", r, err, h.imports.Due())
	}

	later := time.Now().Add(time.Hour)
	h.write(1, "正文0")
	must(t, os.Chtimes(h.file(1), later, later), os.Chtimes(h.file(2), later, later), os.RemoveAll(filepath.Dir(h.file(9))))
	h.row(3, "另一个题名", "无")
	h.row(8, "题名8号", "秘密")
	h.row(9, "", "")
	must(t, errorOf(h.imports.Discard(h.ctx, &nodepb.ImportRequest{Id: h.id})))
	h.plan("")
	h.want("planned 3/0/5/0 changed:2 changed:4 classified:5 classified:8 classified:9 gone:0")
	if alarms := strings.Join(h.IncidentTexts(), "\n"); !strings.Contains(alarms, "row 9 of") || strings.Contains(alarms, "题名8号") {
		t.Errorf("the alarms are %q; want one with the row that is classified now", alarms)
	}
}

func TestAnImportRegistersEachItemOnceWhereverItStops(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 18)
	h.plan("")
	h.start()
	earlier := t.TempDir()
	servicetest.CopyInto(t, h.Config.Path("imports"), earlier)
	waits := func(why string) {
		t.Helper()
		err := h.imports.RunAll(h.ctx)
		if v := h.show(); err == nil || v.GetState() != "waiting" || !strings.Contains(v.GetWhy(), why) || len(v.GetProblems()) > 0 {
			t.Fatalf("RunAll = %v, and the import is %v; want it to wait for %q", err, v, why)
		}
	}
	limit := func(l *nodepb.ImportLimits) {
		must(t, errorOf(h.imports.Limit(h.ctx, &nodepb.LimitImportRequest{Id: h.id, Limits: l})))
	}

	must(t, os.Rename(h.folder, h.folder+"~"), os.Mkdir(h.folder, 0o700)) // an empty mount point
	waits(h.folder)
	must(t, os.Remove(h.folder), os.Rename(h.folder+"~", h.folder))
	h.free.Store(1000)
	waits("too little space")
	h.free.Store(1 << 40)
	if now, later := h.imports.Alarms(time.Now()), h.imports.Alarms(time.Now().Add(25*time.Hour)); len(now) != 0 || len(later) != 1 {
		t.Errorf("the alarms are %v, and after a day %v; want one after a day", now, later)
	}
	hour := (time.Now().UTC().Hour() + 8 + 12) % 24
	limit(&nodepb.ImportLimits{Hours: fmt.Sprint(hour, "-", hour+1)})
	h.run()
	if h.want("outside_hours 0/18/0/0"); h.show().GetSecondsLeft() < 10*3600 {
		t.Errorf("%d seconds are left; want the wait for its hours among them", h.show().GetSecondsLeft())
	}
	limit(nil)

	// Nothing registers yet, so the records stay in flight until the pause.
	stopped := make(chan error)
	go func() { stopped <- h.imports.RunAll(h.ctx) }()
	fixture.Until(t, "three records are accepted", func() bool {
		return len(h.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Accepted}})) == 3
	})
	limit(&nodepb.ImportLimits{Paused: true})
	must(t, <-stopped)
	h.want("paused 0/18/0/0")
	limit(nil)

	h.restart()
	h.FailProposals(errors.New("no quorum"))
	h.register()
	waits("not registered yet")
	h.FailProposals(nil)
	fixture.Until(t, "they are registered", func() bool { h.Pipeline.RetryNow(); return len(h.Ingest.PendingImports()) == 0 })
	h.failAudit.Store(true) // between the registry and the plan
	waits("killed")
	h.failAudit.Store(false)

	first := h.id
	h.plan("") // over the same folder
	h.want("planned 9/9/0/0")
	h.start()
	h.run()
	h.want("done 18/0/0/0")
	h.id = first
	h.want("done 18/0/0/0")

	h.forget(earlier)
	h.want("running 0/18/0/0")
	h.run()
	must(t, h.imports.Close(), os.WriteFile(h.Config.Path("imports", "index", "index.db"), []byte("damaged"), 0o600))
	h.restart()
	h.plan(h.id)
	h.want("planned 18/0/0/0")
	h.wantOnce(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18)
}

func TestAnImportOfALostNodeWaitsForItsSource(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2)
	h.plan("")
	profile, err := h.imports.Export()
	h.forget("")
	must(t, err, os.Rename(h.folder, h.folder+".away"), h.imports.Reinstate(profile))

	if err := h.imports.PlanAll(h.ctx); err == nil || !strings.Contains(h.show().GetWhy(), "after a recovery") {
		t.Errorf("without the source: %v, and the import is %v", err, h.show())
	}
	h.want("waiting 0/0/0/0")

	must(t, os.Rename(h.folder+".away", h.folder))
	h.planAll()
	h.want("planned 0/2/0/0")
}

func TestAFinishedImportStaysFinishedAfterARecovery(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, nil)
	comeBack := func(profile []json.RawMessage, err error) {
		t.Helper()
		h.forget("")
		must(t, err, h.imports.Reinstate(profile))
		h.planAll()
		h.want("done 2/0/0/0")
	}
	report := func() error { return errorOf(h.imports.Report(h.ctx, &nodepb.ImportRequest{Id: h.id})) }

	must(t, os.Rename(h.folder, h.folder+".away"))
	comeBack(h.imports.Export())
	comeBack(h.imports.Export())
	h.wantAgreement() // nobody has asked for the report before

	asRelease05, err := h.imports.Export()
	asRelease05[0] = json.RawMessage(strings.Replace(string(asRelease05[0]), `"final"`, `"unknown"`, 1))
	comeBack(asRelease05, err)
	if err := report(); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "need the source") {
		t.Errorf("Report without the source and the sums = %v; want a refusal that asks for the source", err)
	}

	must(t, os.Rename(h.folder+".away", h.folder))
	h.planAll()
	must(t, report())

	h.add(3, "正文3")
	comeBack(h.imports.Export())
	h.plan(h.id)
	h.want("planned 2/1/0/0")
}

func TestAnImportMakesLostRecordsWholeAndAsksAfterAPurge(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 6)
	h.register()
	h.write(2, "机密★10年\n二\n")
	h.plan("")
	h.start()
	h.run()
	h.answer("question", 3, "cleared")
	h.run()
	h.wantOnce(1, 2, 3, 4, 5, 6)
	records := h.records() // of 1 and 3, of 4 to 6, and of 2: no new plan divides them so
	comeBack := func(profile []json.RawMessage, err error) {
		t.Helper()
		h.forget("")
		must(t, err, h.imports.Reinstate(profile))
		h.planAll()
	}

	h.LosePacks(t)
	for _, rec := range records {
		h.Losses.Mark(rec, true)
	}
	comeBack(h.imports.Export())
	h.want("running 0/6/0/0")
	h.write(4, "正文0")
	// The registration first closes the damaged repository. The run reports that wait, and its job tries again.
	for tries := 1; ; tries++ {
		err := h.imports.RunAll(h.ctx)
		if err == nil {
			break
		} else if tries == 60 {
			t.Fatal(err)
		}
	}
	h.want("done 3/0/3/0 changed:5 changed:6 changed:7")
	h.write(4, "正文4")
	h.plan(h.id)
	h.start()
	h.run()
	h.want("done 6/0/0/0")
	if now := h.records(); len(now) != len(records) || len(h.Losses.Alarms()) > 0 {
		t.Fatalf("%d records are %d now, and lost are %v", len(records), len(now), h.Losses.Alarms())
	}
	h.wantOnce(1, 2, 3, 4, 5, 6)

	purged := records[len(records)-1].GetNumber()
	h.FinishPurge(t, h.Block(t, purged))
	h.plan(h.id)
	h.want("planned 5/0/1/0 after_deletion:3")
	h.start()
	h.write(7, "正文7")
	h.row(7, "题名7号", "无")
	comeBack(h.imports.Export()) // the index no longer knows what the purged record had
	if h.want("planned 5/1/1/0 after_deletion:3"); h.show().GetWhy() == "" {
		t.Error("nothing says why the approval no longer holds")
	}
	h.start()
	h.run()
	h.want("done 6/0/1/0 after_deletion:3")
	h.wantNowhere("题名2号")
	h.wantOnce(1, 3, 4, 5, 6, 7)
}
