package integration

import (
	"bytes"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// put writes files below the source, as pairs of a path and its content.
func (h *holdings) put(pairs ...string) {
	for pair := range slices.Chunk(pairs, 2) {
		file := filepath.Join(h.folder, pair[0])
		must(h.t, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(pair[1]), 0o600))
	}
}

// wantCause compares what is said of the changed item in a row: its title, the path and the detail.
func (h *holdings) wantCause(row uint32, texts ...string) {
	h.t.Helper()
	all := h.problems(importplan.KindChanged)
	p := all[slices.IndexFunc(all, func(p *nodepb.ImportProblem) bool { return p.GetRow() == row })]
	for _, text := range texts {
		if got := strings.Join([]string{p.GetTitle(), p.GetPath(), p.GetDetail()}, " | "); !strings.Contains(got, text) {
			h.t.Errorf("row %d has changed: %q; want %q in that", row, got, text)
		}
	}
}

// cancel has two officers cancel all records of the import, or those with changed items.
func (h *holdings) cancel(changed bool) {
	h.t.Helper()
	records, err := h.imports.Records(h.ctx, &nodepb.ImportRequest{Id: h.id})
	req := &nodepb.CancelImportRequest{Id: h.id, Name: h.show().GetSettings().GetName(), Reason: "读错了", Records: records.GetInForce()}
	if changed {
		req.Only, req.Records = records.GetChanged(), uint64(len(records.GetChanged()))
	}

	must(h.t, err, h.imports.CheckCancel(h.ctx, req))
	fixture.Until(h.t, "every record has its item list", func() bool { n, err := h.Lists.Unlisted(); return err == nil && n == 0 })
	h.awaitLists() // no job follows the log for the catalogue here
	must(h.t, errorOf(h.imports.Cancel(call.WithApprover(h.ctx, "registrar"), req)))
	h.planAll()
}

func (h *holdings) inForce() []*registrypb.Record {
	return slices.DeleteFunc(h.records(), func(rec *registrypb.Record) bool { return rec.GetEnded() != nil })
}

func TestANewPlanSaysWhatHasChanged(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 7, nil)
	lastWeek := time.Now().AddDate(0, 0, -7)
	kept, err := os.Stat(h.file(1))
	must(t, err)

	h.write(1, "正文0") // with its size and its time
	must(t, os.Chtimes(h.file(1), time.Time{}, kept.ModTime()), os.Chtimes(h.file(2), time.Time{}, lastWeek))
	h.row(3, "另一个题名", "无")
	h.write(4, "更长的正文")
	h.addPage(5, "002.txt", "另一页")
	h.row(6, "", "") // its code is corrected
	h.row(8, "题名6号", "无")
	must(t, os.Rename(filepath.Dir(h.file(6)), filepath.Dir(h.file(8))))
	catalogue, err := os.ReadFile(filepath.Join(h.folder, "目录.csv"))
	must(t, err)
	h.put("目录.csv", strings.NewReplacer("密级\n", "密级,备注\n", "无\n", "无,\n").Replace(string(catalogue)))

	h.plan(h.id)
	h.want("planned 2/0/5/0 changed:2 changed:4 changed:5 changed:6 changed:8")
	h.wantCause(2, "题名1号", holdingCode(1)+"/001.txt", "the content of file 1")
	h.wantCause(4, "题名3号", "registered: 题名")
	h.wantCause(5, holdingCode(4)+"/001.txt", "another size: 1")
	h.wantCause(6, "not registered with it: 1")
	h.wantCause(8, "题名6号", "registered: 档号", "another folder")
	h.wantNowhere("题名1号", "题名3号", "另一个题名", "题名6号", holdingCode(4), holdingCode(8))
}

func TestAnItemWithoutACodeIsRegisteredOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.register()
	planIn := func(id, folder string) {
		v, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: id, Settings: &nodepb.ImportSettings{
			Folder: folder, Catalogues: []string{filepath.Join(h.folder, "目录.csv")}, Pattern: "{年度}/{件号}",
		}})
		must(t, err)
		h.id = v.GetId()
		h.planAll()
	}
	start := func() {
		req := h.request()
		req.Folder = h.show().GetSettings().GetFolder()
		must(t, errorOf(h.imports.Start(call.WithApprover(h.ctx, "registrar"), req)))
		h.run()
	}
	h.put("目录.csv", "年度,件号,题名\n1998,1,甲\n1998,2,乙\n", "s/1998/1/1.txt", "甲一", "s/1998/2/1.txt", "乙一")

	planIn("", h.folder) // before anything is registered
	higher := h.id
	planIn("", filepath.Join(h.folder, "s"))
	start()
	h.want("done 2/0/0/0")

	h.put("s/1998/1/2.txt", "甲二", "s/1998/3/1.txt", "乙一", "目录.csv", "年度,件号,题名\n1998,1,甲\n1998,2,乙\n1998,3,丙\n")
	planIn(h.id, filepath.Join(h.folder, "s"))
	h.want("planned 1/1/1/0 changed:2") // a copy of another item's file makes no second item of it

	h.put("目录.csv", "年度,件号,题名\n1998,1,甲\n1998,2,乙\n")
	must(t, os.Remove(filepath.Join(h.folder, "s/1998/1/2.txt")), os.RemoveAll(filepath.Join(h.folder, "s/1998/3")))
	h.id = higher
	start()
	h.planAll()
	h.run()
	h.want("done 0/0/2/0 changed:2 changed:3")
	if n := len(h.records()); n != 1 {
		t.Errorf("%d records are registered; want one", n)
	}
}

func TestTwoOfficersTakeAnImportBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 6, func(h *holdings) {
		h.write(5, "机密★10年\n五\n")
		h.write(6, "机密★10年\n六\n")
	})
	h.answer("question", 6, "cleared")
	h.answer("question", 7, "confirmed")
	h.run()
	// The records of a run are submitted side by side, so their order differs from run to run.
	first := h.records()
	held := first[slices.IndexFunc(first, func(rec *registrypb.Record) bool { return slices.Contains(h.codesOf(rec), holdingCode(1)) })]
	disposals := preservation.DisposalsServer{Service: h.Preservation}
	must(t, errorOf(disposals.Hold(h.ctx, &nodepb.HoldRecordRequest{Number: held.GetNumber(), Reason: "诉讼"})))

	name := h.show().GetSettings().GetName()
	request := func(records uint64, reason string, only ...string) *nodepb.CancelImportRequest {
		return &nodepb.CancelImportRequest{Id: h.id, Name: name, Reason: reason, Records: records, Only: only}
	}
	wantErrors(t, []refusal{
		{"fewer than there are", h.imports.CheckCancel(h.ctx, request(1, "读错了")), rpc.ErrState},
		{"one that has not changed", h.imports.CheckCancel(h.ctx, request(1, "读错了", first[0].GetNumber())), rpc.ErrState},
		{"no reason", h.imports.CheckCancel(h.ctx, request(3, " ")), rpc.ErrInvalid},
		{"one officer", errorOf(h.imports.Cancel(h.ctx, request(3, "读错了"))), rpc.ErrDenied},
	})

	// The source is as it was, so only the title tells the new records from the cancelled ones.
	h.cancel(false)
	h.want("planned 0/5/1/0 classified:7")
	h.run()
	if n := len(h.inForce()); n != 0 {
		t.Fatalf("%d records are in force without a new approval", n)
	}
	h.start()
	h.run()
	h.want("done 5/0/1/0 classified:7")
	h.wantOnce(1, 1, 2, 2, 3, 3, 4, 4, 5, 5) // nothing is deleted
	second := h.inForce()
	isHeld := func(rec *registrypb.Record) bool {
		return h.Ledger.State().Lineage().Held(registry.Version{Record: rec})
	}
	if len(second) != 2 || isHeld(second[0]) == isHeld(second[1]) || !registry.Held(h.records()[slices.Index(first, held)]) {
		t.Fatalf("in force are %d records; want two, of which one is held like the cancelled one", len(second))
	}

	h.row(1, "更正的题名", "无")
	h.plan(h.id)
	h.cancel(true)
	h.forget("") // the registry knows that they may come again
	h.plan("")
	h.want("planned 2/3/1/0 classified:7")
	h.start()
	h.run()
	if now := h.inForce(); len(now) != 2 || len(h.Ledger.State().Lineage().Holds(registry.Version{Record: now[1]})) != 1 {
		t.Errorf("in force are %d records; want two, the newer with one hold", len(now))
	}
}

func TestAWithheldItemOfACancelledRecordStaysOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, nil)
	h.wantOnce(1, 2)
	rec := h.records()[0]
	h.Indexed(t, h.Search)
	must(t, h.ItemIndex.PutQuestion(h.ctx, markOn(rec, 2)))

	h.cancel(false)
	h.want("planned 0/1/1/0 after_deletion:3")
	key := h.problems(importplan.KindAfterDeletion)[0].GetItem()
	_, err := h.imports.Answer(h.ctx, &nodepb.AnswerImportRequest{Id: h.id, Items: []string{key}, Answer: "cleared", Reason: "重新导入"})
	if !errors.Is(err, rpc.ErrState) {
		t.Errorf("an answer in the import: %v; want it refused", err)
	}
}

func markOn(rec *registrypb.Record, ordinal int) itemindex.Question {
	return itemindex.Question{Record: rec.GetSeq(), Ordinal: ordinal, SinceMillis: 1, Marks: []itemindex.Mark{{Place: itemindex.Place{Page: 1}, Text: "机密"}}}
}

type noRegistry struct{}

func (noRegistry) Lookup(importplan.Key, string) (importplan.Known, error) {
	return importplan.Known{}, nil
}

func (noRegistry) All(func(importplan.Key, string) error) error { return nil }

var oldPlan = sha256.Sum256([]byte("a plan of release 0.4"))

// registerAsRelease04 registers the records of a new import with the digest of such a plan. change may alter the items of each.
func (h *holdings) registerAsRelease04(change func([]*importplan.Item)) {
	h.t.Helper()
	h.plan("")
	file, settings := filepath.Join(h.t.TempDir(), "plan.db"), h.show().GetSettings()
	source, err := importplan.OpenSource(h.ctx, &h.Config, h.folder)
	must(h.t, err)
	defer source.Close()
	must(h.t, h.Units.EnterArchive(h.ctx), importplan.Build(h.ctx, file, source, settings, noRegistry{}, nil))
	plan, err := importplan.Open(file)
	must(h.t, err)
	defer plan.Close()

	for taken := map[importplan.Key]bool{}; ; {
		items, err := plan.Next(func(key importplan.Key) bool { return taken[key] })
		if must(h.t, err); len(items) == 0 {
			return
		}
		for _, it := range items {
			taken[it.Key] = true
		}
		change(items)
		result, err := h.Ingest.Import(h.ctx, h.oldRecord(items))
		must(h.t, err)
		must(h.t, errorOf(h.Ingest.AwaitImport(h.ctx, result.Accepted)))
	}
}

func (h *holdings) oldRecord(items []*importplan.Item) *ingest.ImportRecord {
	record := &ingest.ImportRecord{Import: h.id, Mark: &registrypb.Import{Plan: oldPlan[:], Group: make([]byte, registry.ImportGroupBytes)}, Class: storage.DefaultClass}
	for _, it := range items {
		listed, x := &item.Item{Code: it.Code}, ingest.ImportItem{}
		for _, e := range it.Metadata {
			listed.Metadata = append(listed.Metadata, item.Element(e))
		}
		for _, f := range it.Files {
			listed.Files, x.Files = append(listed.Files, item.File{Path: f.Path, SizeBytes: f.SizeBytes}), append(x.Files, f.Path)
		}
		it.Key, it.Fingerprint = importplan.Identify(listed)
		record.Items = append(record.Items, x)
	}

	d, err := importplan.Describe(h.ctx, items)
	must(h.t, err)
	contents := map[string][]byte{d.CataloguePath: d.Catalogue}
	for i := range d.Record.Files {
		f := &d.Record.Files[i]
		if info, err := os.Stat(filepath.Join(h.folder, f.Path)); err == nil {
			f.ModTime = info.ModTime().UTC()
			contents[f.Path], err = os.ReadFile(filepath.Join(h.folder, f.Path))
			must(h.t, err)
		}
		f.SHA256, f.SM3 = digest.Of(contents[f.Path]), digest.OfSM3(contents[f.Path])
	}
	record.Record = d.Record
	record.Open = func(path string) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(contents[path])), nil }
	return record
}

func TestANewPlanListsWhatRelease04RegisteredWrongly(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 7)
	h.register()
	for n := range h.rows {
		h.rows[n] = strings.Replace(h.rows[n], "永久", "10年", 1)
	}
	h.write(8, "绝不可见")
	h.row(8, "绝不可见", "机密")
	h.registerAsRelease04(func(items []*importplan.Item) {
		if items[0].Code == holdingCode(4) { // it gets the page of the classified item
			items[0].Files = append(items[0].Files, importplan.File{Path: holdingCode(8) + "/001.txt", SizeBytes: int64(len("绝不可见"))})
		}
	})
	h.wantOnce(1, 2, 3, 4, 5, 6, 7)
	records := h.records()

	wantWarned := func(want ...*registrypb.Record) {
		t.Helper()
		h.Catalogued(t)
		due, err := preservation.DisposalsServer{Service: h.Preservation}.Due(h.Caller(t, "registrar", identity.Registrar), &nodepb.DueRecordsRequest{})
		if must(t, err); len(due.GetRecords()) != len(records) {
			t.Fatalf("due are %v; want all records", due)
		}
		for _, x := range due.GetRecords() {
			if warned := slices.ContainsFunc(want, func(rec *registrypb.Record) bool { return rec.GetNumber() == x.GetNumber() }); warned != x.GetUnverifiedImport() {
				t.Errorf("the appraisal is warned of %s: %t; want %t", x.GetNumber(), !warned, warned)
			}
		}
	}
	wantWarned(records...)

	h.rows[7] = strings.Replace(h.rows[7], "10年", "永久", 1)
	h.row(8, "绝不可见", "机密")
	h.plan(h.id)
	h.want("planned 5/0/3/0 changed:5 changed:8 classified:9")
	h.wantCause(5, "do not belong to the item: 1")
	h.wantCause(8, "registered: 保管期限")
	wantWarned(records[1:]...)

	toPurge := func() bool {
		return slices.ContainsFunc(h.imports.Due(), func(due *nodepb.DueItem) bool {
			return due.GetKind() == "import_classified" && due.GetSubject() == records[1].GetNumber()
		})
	}
	if err := errorOf(h.imports.Discard(h.ctx, &nodepb.ImportRequest{Id: h.id})); !toPurge() || !errors.Is(err, rpc.ErrState) {
		t.Fatalf("the reminders are %v, and discarding the import gives %v; want a task to purge that stays", h.imports.Due(), err)
	}
	if h.cancel(true); !toPurge() {
		t.Error("the task has gone with the cancellation, which deletes nothing")
	}
	if h.Block(t, records[1].GetNumber()); toPurge() {
		t.Error("the task stays beside that of the purge")
	}
}

func TestAnUnfinishedImportOfRelease04WaitsForANewPlan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 3)
	h.register()
	h.registerAsRelease04(func(items []*importplan.Item) {
		for _, it := range items { // as with fields of FoxPro
			it.Metadata = slices.DeleteFunc(it.Metadata, func(e intake.Element) bool { return e.Name == "日期" || e.Name == "责任者" })
		}
	})
	h.wantOnce(1, 2, 3)
	h.add(4, "正文4")
	h.plan(h.id)
	h.start()
	lost, status := h.records()[0], h.show()

	// After a recovery its approval is that of another plan.
	profile, err := h.imports.Export()
	must(t, err)
	profile[0] = bytes.Replace(profile[0], []byte(status.GetPlan()), fmt.Appendf(nil, "%x", oldPlan), 1)
	h.LosePacks(t)
	h.Losses.Mark(lost, true)
	h.forget("")
	must(t, h.imports.Reinstate(profile))
	h.planAll()
	if h.want("planned 0/4/0/0"); !strings.Contains(h.show().GetWhy(), "release 0.4") {
		t.Errorf("the import says %q; want why its approval has ended", h.show().GetWhy())
	}

	// Without a recovery it still has the approved plan.
	status.Plan = hex.EncodeToString(oldPlan[:])
	summary, err := proto.Marshal(status)
	file := h.Config.Path("imports", h.id, "plan.db")
	must(t, err, h.imports.Close(), os.Remove(file))
	db, err := sql.Open("sqlite", file)
	must(t, err)
	must(t, errorOf(db.Exec("CREATE TABLE summary (version INTEGER, status BLOB); INSERT INTO summary VALUES (1, ?)", summary)), db.Close())
	h.restart()
	h.run()
	if v, err := h.show(), errorOf(h.imports.Start(h.ctx, h.request())); v.GetState() != "planned" || !v.GetNeedsPlan() || !errors.Is(err, rpc.ErrState) {
		t.Fatalf("the import is %v, and its start gives %v; want it to wait for a plan", v, err)
	}

	must(t, h.imports.Close(), os.Remove(file))
	h.restart()
	h.plan(h.id)
	h.start()
	fixture.Until(t, "the damaged repository is closed", func() bool { return h.imports.RunAll(h.ctx) == nil })
	if h.want("done 4/0/0/0"); h.Losses.Has(lost.GetNumber()) || len(h.records()) != 2 {
		t.Errorf("of %d records, %s is lost: %t; want it back beside one new record", len(h.records()), lost.GetNumber(), h.Losses.Has(lost.GetNumber()))
	}
}
