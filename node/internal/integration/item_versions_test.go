package integration

import (
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// These tests follow docs/design/items.md.

const (
	untouchedA = "A 章程 10 a"
	untouchedB = "B 通知 10 b"
	untouchedC = "C 名册 10 c"
)

func TestAmendmentsKeepTheWorkOnAnItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name   string
		before func(*unitFolder)
		want   string
	}{
		{"an appraised term", func(f *unitFolder) { f.extend("A", 2090) }, "A 章程 100 a"},
		{"a corrected term", func(f *unitFolder) { f.correct("A", "保管期限=永久") }, "A 章程 permanent a"},
		{"a corrected title", func(f *unitFolder) { f.correct("A", "题名=简章") }, "A 简章 10 a"},
		{"a corrected label", func(f *unitFolder) { f.correct("A", "密级=内部") }, "A 章程 10 internal a"},
		{"a hold", func(f *unitFolder) { f.hold(f.idOf("A")) }, "A 章程 10 held a"},
		{"an added scan", func(f *unitFolder) { f.addScan("A", "added", false) }, "A 章程 10 a added"},
		{"a replacing scan", func(f *unitFolder) { f.addScan("A", "sharp", true) }, "A 章程 10 sharp"},
		{"a label and a term that the unit takes back", func(f *unitFolder) {
			f.row("A").label, f.row("A").term = "商业秘密", "永久"
			f.amend()
			f.row("A").label, f.row("A").term = "", "10年"
		}, "A 章程 permanent secret a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			tt.before(f)

			f.row("B").title = "通告"
			f.amend()
			f.wantItems(tt.want, "B 通告 10 b", untouchedC)

			// The second amendment has the lines in other places.
			slices.Reverse(f.rows)
			f.amend()
			f.wantItems(tt.want, "B 通告 10 b", untouchedC)
		})
	}
}

func TestAmendmentChangesWhatStaffHaveNotCorrected(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.correct("A", "责任者=乙科")
	f.correct("B", "题名=公告")

	f.row("A").title, f.row("B").title, f.row("B").term, f.row("C").page = "简章", "通告", "30年", "c2"
	id := f.submit()
	f.wantFindings(id, fournature.CodeItemKeeps, f.idOf("B"))
	must(t, f.accept(id, false))

	f.wantItems("A 简章 10 a", "B 公告 30 b", "C 名册 10 c2")
	wantEqual(t, "the corrected author", f.show(f.idOf("A")).GetAuthor(), "乙科")
}

// wantFindings compares the earlier items that an inspection names with a code.
func (f *unitFolder) wantFindings(id digest.Digest, code string, want ...string) {
	f.t.Helper()
	var got []string
	for _, check := range (&testCentre{f.Centre}).reportOf(f.t, id).Items {
		for _, x := range check.Findings {
			if check.ID == "1-8" && x.Code == code {
				got = append(got, x.Params["item"])
			}
		}
	}
	wantEqual(f.t, "the findings "+code, strings.Join(got, " "), strings.Join(want, " "))
}

func TestAmendmentsOfSingleItemsLeaveEachCodeOnce(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.extend("B", 2090)

	f.row("A").title = "简章"
	f.amend("A")
	f.row("B").title = "通告"
	f.amend("B")
	f.wantItems("A 简章 10 a", "B 通告 100 b", untouchedC)

	// The three items now lie in three records.
	f.amend()
	f.wantItems("A 简章 10 a", "B 通告 100 b", untouchedC)
	wantErrors(t, []refusal{{"an amendment of the first record", errorOf(f.Ledger.State().MayAmend(f.registrant(), f.first.GetNumber())), registry.ErrSuperseded}})
	wantEqual(t, "the newest version of C", f.show(servicetest.ItemID(f.first, 3)).GetContinuedAs(), servicetest.ItemID(f.newest, 3))
}

func TestDestroyedItemReturnsOnlyWithTwoOfficers(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, meanwhile := range map[string]func(*unitFolder){
		"in the next amendment": func(*unitFolder) {},
		"in a later amendment":  func(f *unitFolder) { f.amend("B", "C"); f.amend("B", "C") },
		"as a new submission":   func(f *unitFolder) { f.newest, f.rows = nil, f.rows[:1] },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			destroyed := f.idOf("A")
			f.Destroy(destroyed)
			meanwhile(f)

			id := f.submit()
			f.wantFindings(id, fournature.CodeItemDestroyed, destroyed)
			must(t, errorOf(amendment.Server{Service: f.Amendments}.Compare(f.staff, &nodepb.CompareAmendmentRequest{Id: id.Hex()})))
			pass := func(officer string) error { return f.Pipeline.Confirm(id, "1-8", "pass", f.Officer(officer), "误销") }
			wantErrors(t, []refusal{
				{"an acceptance without an answer", f.accept(id, true), rpc.ErrState},
				{"the registrar's answer", pass("registrar"), nil},
				{"her own acceptance", f.accept(id, true), rpc.ErrState},
			})
			f.wantItems(untouchedB, untouchedC)

			must(t, f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil))
			f.Register(t)
			f.settle()
			f.wantItems(untouchedA, untouchedB, untouchedC)
		})
	}
}

func TestGuessedLinkPassesOnRestrictionsAlone(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name               string
		scanned, sameItems bool
		want               []string
	}{
		{"a guess", false, false, []string{"A 合同 100 internal held other"}},
		{"a guess that would drop a scan", true, false, []string{"A 合同 100 internal held other", "A0 简章 100 internal held a added"}},
		{"a confirmed guess", true, true, []string{"A 简章 100 internal held other added"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			if tt.scanned {
				f.addScan("A", "added", false)
			}
			f.correct("A", "题名=简章", "密级=内部")
			f.extend("A", 2090)
			f.hold(f.idOf("A"))

			f.row("A").title, f.row("A").page = "合同", "other"
			id := f.submit()
			f.wantFindings(id, fournature.CodeItemGuessed, f.idOf("A"))
			if tt.scanned && !tt.sameItems {
				wantErrors(t, []refusal{{"two items with one code", f.accept(id, false), rpc.ErrState}})
				f.correct("A", "档号=A0")
			}
			must(t, f.accept(id, tt.sameItems))
			f.wantItems(append(tt.want, untouchedB, untouchedC)...)
		})
	}
}

func TestALineThatLacksPagesIsAcceptedOnlyAsItsItem(t *testing.T) {
	t.Parallel()
	f := newUnitFolderOf(t, registry.BuildLevel, "a1|a2|a3", "b", "c")
	f.addScan("A", "added", false)

	f.row("A").page = "a1|a2"
	id := f.submit()
	f.wantFindings(id, fournature.CodeItemLacksFiles, f.idOf("A"))
	wantErrors(t, []refusal{{"two items with one code", f.accept(id, false), rpc.ErrState}})

	must(t, f.accept(id, true))
	f.wantItems("A 章程 10 a1 a2 added", untouchedB, untouchedC)
}

func TestRestrictionsFindAnItemThatHasMoved(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const restrictedA = "A 章程 100 internal held a"
	for _, tt := range []struct {
		name string
		move func(*unitFolder)
		want []string
	}{
		{"to a new code", func(f *unitFolder) { f.row("A").code = "D" }, []string{untouchedB, untouchedC, "D 章程 100 internal held a"}},
		{"to its neighbour's code", func(f *unitFolder) { f.rows[0].code, f.rows[1].code = "B", "A" },
			[]string{"A 通知 10 b", "B 章程 100 internal held a", untouchedC}},
		{"with its page alone", func(f *unitFolder) { f.row("A").page, f.row("B").page = "a2", "a" },
			[]string{"A 章程 100 internal held a2", "B 通知 100 internal held a", untouchedC}},
		{"out of the holdings and back", func(f *unitFolder) {
			f.amend("B", "C")
			req := &nodepb.WithdrawLeftOutRequest{Number: f.first.GetNumber(), All: true, Reason: "误收"}
			must(f.t, errorOf(amendment.Server{Service: f.Amendments}.Withdraw(f.staff, req)))
			f.amend("B", "C")
		}, []string{restrictedA, untouchedB, untouchedC}},
		{"from a cancelled record to a new submission", (*unitFolder).cancelFirst, []string{restrictedA, untouchedB, untouchedC}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			f.correct("A", "密级=内部")
			f.extend("A", 2090)
			f.hold(f.idOf("A"))

			tt.move(f)
			f.amend()
			f.wantItems(tt.want...)
		})
	}
}

func TestTwoOfficersFollowTheUnitsLooserLabel(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.row("A").label = "内部"
	f.amend()
	f.row("A").label = "公开"
	f.amend()
	f.wantItems("A 章程 10 internal a", untouchedB, untouchedC)

	// Following the unit needs no custody.
	s := correction.Server{Service: f.Corrections}
	req, err := s.Check(f.staff, servicetest.CorrectionOf(f.idOf("A"), "密级=公开"))
	must(t, err)
	if _, err := s.Correct(f.staff, req); err == nil {
		t.Error("one officer has lifted the label")
	}

	f.Corrected(t, f.idOf("A"), "密级=公开")
	f.wantItems(untouchedA, untouchedB, untouchedC)

	// The lifted label does not return from the earlier versions, but the unit can state it anew.
	f.amend()
	f.wantItems(untouchedA, untouchedB, untouchedC)
	f.row("A").label = "内部"
	f.amend()
	f.wantItems("A 章程 10 internal a", untouchedB, untouchedC)
}

func TestStricterLabelAndLongerTermReachEarlierVersions(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	a, b, c := f.idOf("A"), f.idOf("B"), f.idOf("C")
	f.row("A").label, f.row("B").term = "商业秘密", "永久"
	f.amend()
	f.hold(f.idOf("C"))

	wantEqual(t, "the earlier A is a trade secret", f.show(a).GetTradeSecret(), true)
	wantEqual(t, "the earlier C is held", f.show(c).GetHeld(), true)
	wantErrors(t, []refusal{{"the destruction of the earlier B", f.tryToDestroy(b), rpc.ErrState}})
}

func TestHoldOfOneItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.hold(f.idOf("A"))
	f.Destroy(f.idOf("B"))
	f.amend("A", "C")
	f.wantItems("A 章程 10 held a", untouchedC)

	a := f.idOf("A")
	wantErrors(t, []refusal{{"the destruction of its next version", f.tryToDestroy(a), registry.ErrHeld}})
	must(t, f.lift(a))

	// A hold of the earlier version also stops a verdict that is approved already.
	disposal, err := f.Decide(appraisal.Destroy, a)
	must(t, err)
	f.hold(servicetest.ItemID(f.first, 1))
	if _, err := f.Release(disposal); f.isDestroyed(a) {
		t.Fatalf("the held item is destroyed; the release says %v", err)
	}
	f.Destroy(f.idOf("C"))

	must(t, f.lift(a), errorOf(f.Release(disposal)))
	f.wantItems()
}

func TestHoldOfARecordIsNotLiftedByAnItem(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.hold(f.first.GetNumber())
	earlier := f.idOf("A")
	f.amend()

	wantErrors(t, []refusal{
		{"a lift for the earlier version", f.lift(earlier), rpc.ErrState},
		{"a lift for the later version", f.lift(f.idOf("A")), rpc.ErrState},
	})
	f.wantItems("A 章程 10 held a", "B 通知 10 held b", "C 名册 10 held c")

	must(t, f.lift(f.first.GetNumber()))
	f.wantItems(untouchedA, untouchedB, untouchedC)
}

func TestEarlierVersionStaysWhileALaterOneInherits(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	earlier := f.idOf("A")
	f.correct("A", "题名=简章")
	f.amend()
	later := f.idOf("A")

	wantErrors(t, []refusal{
		{"the earlier version alone", f.tryToDestroy(earlier), rpc.ErrState},
		{"its whole record", f.tryToDestroy(f.first.GetNumber()), rpc.ErrState},
	})
	f.wantItems("A 简章 10 a", untouchedB, untouchedC)

	f.Destroy(earlier, later)
	wantEqual(t, "both versions are destroyed", f.isDestroyed(earlier) && f.isDestroyed(later), true)
}

func TestScanIsDestroyedWithTheNewestVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.addScan("A", "added", false)
	f.addScan("B", "neighbour", false)
	f.amend()
	f.amend()

	f.Destroy(f.idOf("A"))
	wantEqual(t, "the scan is still stored", servicetest.Has(f.Sound(t), "added"), false)
	f.wantItems("B 通知 10 b neighbour", untouchedC)
}

func TestReadersRequestEndsWithAChangedItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	ids, uses := map[string]string{}, map[string]string{}
	for _, r := range f.rows {
		ids[r.code] = f.takeOn(r.code)
		uses[r.code] = f.approveReader(&nodepb.Selection{Items: []string{ids[r.code]}})
	}
	get := func(code, id string) error {
		return errorOf((&testCentre{f.Centre}).getItems(f.staff, uses[code], id))
	}
	must(t, get("A", ids["A"]), get("B", ids["B"]))

	f.row("A").page, f.row("B").label, f.row("C").title = "a2", "内部", "花名册"
	f.amend()
	wantErrors(t, []refusal{
		{"other files", get("A", ids["A"]), rpc.ErrDenied},
		{"a stricter label", get("B", ids["B"]), rpc.ErrDenied},
		{"another title", get("C", ids["C"]), nil},
	})
	if get("A", f.idOf("A")) == nil {
		t.Error("the request gives out the later version, which its approver has not seen")
	}
}

// reviewOf returns an item as the opening review lists it.
func (d *itemDesk) reviewOf(code string) *nodepb.OpeningItem {
	d.t.Helper()
	listed, err := opening.Server{Service: d.Openings}.List(d.staff, &nodepb.ListOpeningsRequest{Ids: []string{d.takeOn(code)}})
	if err != nil || len(listed.GetItems()) != 1 {
		d.t.Fatalf("the review lists %v, %v; want item %s", listed, err, code)
	}
	return listed.GetItems()[0]
}

func TestKeptClosedAndAnOpeningPassOn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	for code, decision := range map[string]string{"A": "closed", "B": "opened"} {
		req := &nodepb.DecideOpeningRequest{Items: []*nodepb.ReviewedItem{f.reviewOf(code).GetItem()}, Decision: decision, Reason: "审核"}
		must(t, errorOf(opening.Server{Service: f.Openings}.Decide(f.staff, req)))
	}

	for range 2 {
		f.amend()
		wantEqual(t, "the review of A", f.reviewOf("A").GetState(), "closed")
		wantEqual(t, "the review of B", f.reviewOf("B").GetState(), "opened")
	}
	wantEqual(t, "the public catalogue", f.published(), `addRows([["通知"]]);`)
	f.serveOpened(f.idOf("B"))

	// Like any opening, it outlasts a correction, and can be withdrawn.
	f.correct("B", "题名=通告")
	wantEqual(t, "the review after a correction", f.reviewOf("B").GetState(), "opened")
	wantEqual(t, "due for review", f.dueForReview(), "通告 名册")
	must(t, errorOf(opening.Server{Service: f.Openings}.Withdraw(f.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{f.idOf("B")}, Reason: "隐私"})))
	wantEqual(t, "the review after a withdrawal", f.reviewOf("B").GetState(), "closed")
}

func TestAnOpeningEndsWithAChangedVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, change := range map[string]func(*unitFolder){
		"other files":            func(f *unitFolder) { f.row("A").page = "a2"; f.amend() },
		"another title":          func(f *unitFolder) { f.row("A").title = "简章"; f.amend() },
		"a stricter label":       func(f *unitFolder) { f.row("A").label = "内部"; f.amend() },
		"an unreviewed text":     func(f *unitFolder) { f.correct("A", "题名=简章"); f.amend() },
		"a label that is lifted": func(f *unitFolder) { f.amend(); f.correct("A", "密级=内部"); f.correct("A", "密级=公开") },
		"the first files again":  func(f *unitFolder) { f.row("A").page = "a2"; f.amend(); f.row("A").page = "a"; f.amend() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			f.open(f.takeOn("A"))
			f.open(f.idOf("B"))

			change(f)
			wantEqual(t, "the review of A", f.reviewOf("A").GetState(), "due")
			wantEqual(t, "the review of B", f.reviewOf("B").GetState(), "opened")
		})
	}
}

func TestAnOpeningPassesToARepeatedImport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 2, func(*holdings) {})
	h.awaitLists()
	d := newItemDesk(t, h.Centre)
	req := &nodepb.DecideOpeningRequest{Items: []*nodepb.ReviewedItem{d.reviewOf(holdingCode(1)).GetItem()}, Decision: "opened", Reason: "审核"}
	must(t, errorOf(opening.Server{Service: d.Openings}.Decide(d.staff, req)))

	h.repeatImport()
	wantEqual(t, "the opened item", d.show(d.idOf(holdingCode(1))).GetOpened(), true)
	wantEqual(t, "its neighbour", d.show(d.idOf(holdingCode(2))).GetOpened(), false)
}

func TestAmendmentBesideAnOlderMemberIsLinkedLater(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolderAt(t, registry.MinLevel)
	f.correct("A", "题名=简章", "密级=内部")
	f.extend("B", 2090)
	f.addScan("C", "added", false)
	f.amend()
	if !registry.AwaitsLinks(f.Current(f.newest)) {
		t.Fatal("the amendment has its links, which the older member cannot read")
	}

	// Any line may continue any item, so each has the restrictions of all.
	for _, x := range f.currentItems() {
		wantEqual(t, x.GetCode()+" is restricted", x.GetRestricted(), true)
		wantErrors(t, []refusal{{"the destruction of " + x.GetCode(), f.tryToDestroy(x.GetId()), rpc.ErrState}})
	}
	must(t, errorOf(f.Continuity.LinkSome(t.Context())))
	wantEqual(t, "it waits before the upgrade", registry.AwaitsLinks(f.Current(f.newest)), true)

	f.upgrade()
	f.wantItems("A 简章 10 internal a", "B 通知 100 b", "C 名册 10 c added")
}

func TestUnlinkedAmendmentsKeepTheUnitsOwnRestrictions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolderAt(t, registry.MinLevel)
	f.row("A").label, f.row("B").term = "商业秘密", "永久"
	f.amend()
	f.row("A").label, f.row("B").term = "", "10年"
	f.amend()

	wantEqual(t, "A is a trade secret before its link", f.show(f.idOf("A")).GetTradeSecret(), true)
	wantErrors(t, []refusal{{"a verdict to destroy B before its link", errorOf(f.Decide(appraisal.Destroy, f.idOf("B"))), rpc.ErrState}})

	f.upgrade()
	f.wantItems("A 章程 10 secret a", "B 通知 permanent b", untouchedC)
}

// Nothing could link a new submission later, so it waits, but only if it would lose something.
func TestNewSubmissionBesideAnOlderMemberWaitsOnlyForDecisions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, decide := range map[string]func(*unitFolder){
		"nothing":      nil,
		"a correction": func(f *unitFolder) { f.correct("A", "题名=简章") },
		"a term":       func(f *unitFolder) { f.extend("A", 2090) },
		"a hold":       func(f *unitFolder) { f.hold(f.idOf("A")) },
		"a scan":       func(f *unitFolder) { f.addScan("A", "added", false) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolderAt(t, registry.MinLevel)
			if decide != nil {
				decide(f)
			}
			f.cancelFirst()

			id := f.submit()
			must(t, errorOf(ingest.SubmissionsServer{Service: f.Ingest}.Decide(f.staff, &nodepb.DecideRequest{Id: id.Hex(), Verdict: "accept"})))
			f.Register(t)

			waits := decide != nil
			wantEqual(t, "it is registered before the upgrade", f.State(t, id).Phase == intake.Registered, !waits)
			wantEqual(t, "it names the centre that it waits for", strings.Contains(f.Pipeline.LastError(id), "held up by 330000"), waits)
		})
	}
}

// cancelFirst has two officers cancel the first record. The unit's next submission is then no amendment.
func (f *unitFolder) cancelFirst() {
	f.t.Helper()
	f.cancelRecord(f.first)
	f.settle()
	f.newest = nil
}

// upgrade reports this build's level, and runs the job that links the amendments.
func (f *unitFolder) upgrade() {
	f.t.Helper()
	level := &registrypb.ReportLevel{Code: "330000", Serial: 1, Level: registry.BuildLevel}
	f.Propose(f.t, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: level}})

	must(f.t, errorOf(f.Continuity.LinkSome(f.t.Context())))
	wantEqual(f.t, "it waits after the upgrade", registry.AwaitsLinks(f.Current(f.newest)), false)
}

// fileAnswer is what should be said of a file to the holder of a paper.
type fileAnswer struct {
	paper []byte
	page  string // text of the file
	text  string // a part of the answer has it
	good  bool   // the headline
}

func (f *unitFolder) wantAnswers(all map[string]fileAnswer) {
	f.t.Helper()
	texts, err := certificate.LoadTexts("en")
	must(f.t, err)

	for name, want := range all {
		q := papercheck.Question{Proof: want.paper, File: digest.Of([]byte(want.page))}
		answer, err := paperCentre{f.Centre, f.t}.checker().Check(f.t.Context(), q, texts)
		if err != nil {
			f.t.Errorf("%s: %v", name, err)
			continue
		}

		parts := answer.Parts()
		says := slices.ContainsFunc(parts, func(p papercheck.Part) bool { return strings.Contains(p.Text, want.text) })
		if !says || (parts[0].Tone == "good") != want.good {
			f.t.Errorf("%s: %q; want %q, and a good headline: %t", name, parts, want.text, want.good)
		}
	}
}

// wantReported compares, by the text of a file, the standings that a signed report gives to the registrations which have it.
func (f *unitFolder) wantReported(all map[string]string) {
	f.t.Helper()
	for page, want := range all {
		q := &nodepb.Question{Files: []string{digest.Of([]byte(page)).String()}, Purpose: "查证"}
		v, err := verification.VerificationsServer{Service: f.Verifications}.Ask(f.staff, &nodepb.AskRequest{Question: q})
		must(f.t, err)

		report := f.Held(f.t, v.GetReport())
		var standings []string
		for _, r := range report.Records {
			if slices.Contains(report.Findings[0].Numbers, r.Number) {
				standings = append(standings, string(r.Standing))
			}
		}
		slices.Sort(standings)
		wantEqual(f.t, "the report on "+page, string(report.Answer())+": "+strings.Join(standings, " "), want)
	}
}

// papers returns the first record's certificate and the proofs of its items, as they are issued now.
func (f *unitFolder) papers() (whole, a, b, c []byte) {
	f.Certify(f.t)
	proof := func(n int) []byte { return paperCentre{f.Centre, f.t}.itemProof(servicetest.ItemID(f.first, n)) }
	return f.CertificateOf(f.t, f.first.GetNumber()), proof(1), proof(2), proof(3)
}

func TestAnswersAfterAScanAndADestruction(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	whole, a, b, c := f.papers()
	f.addScan("A", "sharp", true)
	f.Destroy(f.idOf("B"))
	f.settle()

	f.wantAnswers(map[string]fileAnswer{
		"the replaced file":                  {a, "a", "has been replaced", false},
		"the new scan":                       {a, "sharp", "present one", true},
		"a foreign file":                     {a, "c", "no part of it", false},
		"the destroyed file":                 {b, "b", "Destroyed on", false},
		"the neighbour":                      {c, "c", "as it was registered", true},
		"the certificate's replaced file":    {whole, "a", "has been replaced", false},
		"the certificate's destroyed file":   {whole, "b", "has been destroyed", false},
		"the certificate's neighbouring one": {whole, "c", "as it was registered", true},
	})
	f.wantReported(map[string]string{"a": "no: superseded", "sharp": "yes: in_force", "b": "no: destroyed", "c": "yes: in_force"})
}

func TestAnswersAfterAnAmendment(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	whole, a, b, c := f.papers()
	f.row("A").page, f.row("B").title = "a2", "通告"
	f.amend("A", "B")

	f.wantAnswers(map[string]fileAnswer{
		"the replaced file":               {a, "a", "has been replaced", false},
		"the unit's new file":             {a, "a2", "present one", false}, // the proof itself is superseded
		"a version with the same file":    {b, "b", "as it was registered", true},
		"the left-out neighbour":          {c, "c", "as it was registered", true},
		"the certificate's replaced file": {whole, "a", "has been replaced", false},
		"the certificate's left-out file": {whole, "c", "left its item out", false},
	})
	f.wantReported(map[string]string{"a": "no: superseded", "a2": "yes: in_force", "b": "yes: in_force superseded", "c": "yes: in_force"})
}

func TestAnswersFollowAScanIntoTheNextVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	_, a, b, _ := f.papers()
	f.addScan("A", "sharp", true)
	f.amend()
	later := paperCentre{f.Centre, t}.itemProof(f.idOf("A"))
	f.Destroy(f.idOf("B"))
	f.settle()

	f.wantAnswers(map[string]fileAnswer{
		"the replaced file":                     {a, "a", "has been replaced", false},
		"the scan":                              {a, "sharp", "present one", true},
		"the replaced file, submitted again":    {later, "a", "has been replaced", false},
		"the scan, with the later proof":        {later, "sharp", "present one", true},
		"a file destroyed in its later version": {b, "b", "Destroyed on", false},
	})
	f.wantReported(map[string]string{"a": "no: superseded superseded", "sharp": "yes: in_force", "b": "no: destroyed superseded"})
}
