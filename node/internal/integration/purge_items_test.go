package integration

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

func (p purging) fresh(rec *registrypb.Record) *registrypb.Record {
	rec, err := p.Ledger.State().RecordBySeq(rec.GetSeq())
	must(p.t, err)
	return rec
}

// submitRemainders runs the job once, and returns what waits in the quarantine.
func (p purging) submitRemainders() []intake.Summary {
	p.t.Helper()
	p.Catalogued(p.t)
	must(p.t, errorOf(p.Purge.Jobs()[2].Run(p.t.Context())))
	return p.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Received, intake.Inspected, intake.Accepted, intake.Snapshotted}})
}

// move takes the steps of the jobs until no remainder waits.
func (p purging) move() {
	p.t.Helper()
	for range 5 {
		waiting := p.submitRemainders()
		if len(waiting) == 0 {
			return
		}
		for _, x := range waiting {
			must(p.t, p.Pipeline.Inspect(p.t.Context(), x.ID))
			if state, _ := p.Quarantine.Load(x.ID); state.Phase != intake.Accepted {
				report, _ := p.Quarantine.Report(x.ID)
				p.t.Fatalf("the remainder is %s: %s", state.Phase, report)
			}
		}
		p.Register(p.t)
		if why := p.Pipeline.LastError(waiting[0].ID); why != "" {
			p.t.Fatal(why)
		}
		p.ListItems(p.t)
	}
	p.t.Fatal("remainders keep coming")
}

// order runs the job once, and returns the purge after it.
func (p purging) order() *nodepb.RecordPurge {
	p.t.Helper()
	p.Catalogued(p.t)
	must(p.t, errorOf(p.Purge.Jobs()[0].Run(p.t.Context())))
	return p.show()
}

func (p purging) finish() {
	p.t.Helper()
	p.move()
	if v := p.order(); v.GetPurgedAtMillis() == 0 {
		p.t.Fatalf("the purge is %v; want it ordered", v)
	}
}

// remainder returns the purge of the newest record that has taken over the other items.
func (p purging) remainder() purging {
	p.t.Helper()
	numbers := p.show().GetRemainders()
	if len(numbers) == 0 {
		p.t.Fatalf("the purge is %v; want a remainder", p.show())
	}
	rec, err := p.Ledger.State().RecordByNumber(numbers[len(numbers)-1])
	must(p.t, err)
	return purging{p.Centre, p.t, rec}
}

// wantTitles asks for the items by their first IDs. "-" stands for one that is refused.
func (p purging) wantTitles(want ...string) {
	p.t.Helper()
	var got []string
	for i := range want {
		x, err := p.Items().Show(p.Caller(p.t, "registrar", identity.Registrar), &nodepb.ShowItemRequest{Id: servicetest.ItemID(p.rec, i+1)})
		if got = append(got, x.GetTitle()); errors.Is(err, registry.ErrBlocked) || errors.Is(err, registry.ErrDestroyed) {
			got[i] = "-"
		} else if err != nil {
			p.t.Fatal(err)
		}
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("the items are %q; want %q", got, want)
	}
}

func (p purging) wantStored(want bool, texts ...string) {
	p.t.Helper()
	own := p.Sound(p.t)
	for _, text := range texts {
		if servicetest.Has(own, text) != want {
			p.t.Errorf("%q is stored: %t; want %t", text, !want, want)
		}
	}
}

func threeItems() map[string]string {
	return map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限\nA,布防方案,甲科,19900305,10年\nB,会议通知,甲科,19900305,10年\nC,值班记录,乙科,19900306,永久\n",
		"A.txt":  "三号高地", "B.txt": "周一开会", "C.txt": "当夜无事",
	}
}

func TestAPurgeOfOneItemLeavesItsNeighbours(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p, staff := purging{c.Centre, t, rec}, c.Caller(t, "registrar", identity.Registrar)
	c.Corrected(t, servicetest.ItemID(rec, 2), "题名=开会通知", "密级=商业秘密")
	must(t, errorOf(c.Decide(appraisal.Permanent, servicetest.ItemID(rec, 2))))

	openings := opening.Server{Service: c.Openings}
	due, err := openings.List(staff, &nodepb.ListOpeningsRequest{Ids: p.ids([]int{3})})
	must(t, err)
	must(t, errorOf(openings.Decide(staff, &nodepb.DecideOpeningRequest{
		Decision: "opened", Reason: "与布防方案同批审核", Items: []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()},
	})))

	c.ListItems(t)
	texts, err := certificate.LoadTexts("en")
	must(t, err)
	papers := map[int][]papercheck.Question{}
	for ordinal, content := range map[int]string{1: "三号高地", 3: "当夜无事"} {
		id, file := servicetest.ItemID(rec, ordinal), digest.Of([]byte(content))
		proof, err := c.Items().Proof(staff, &nodepb.ShowItemRequest{Id: id})
		must(t, err)
		papers[ordinal] = []papercheck.Question{{Proof: proof.GetProof(), File: file}, {Number: id, Code: proof.GetCheck().GetCode(), File: file}}
	}

	wantNeighbours := func() {
		t.Helper()
		p.wantTitles("-", "开会通知", "值班记录")
		wantWork(t, c.Centre, p.remainder().rec, "开会通知 10 secret appraised B.txt", "值班记录 permanent C.txt")
		if x, err := c.Items().Show(staff, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 3)}); !x.GetOpened() {
			t.Errorf("the opened item is %v, %v", x, err)
		}
		listed, err := openings.List(staff, &nodepb.ListOpeningsRequest{State: "opened"})
		if len(listed.GetItems()) != 1 || strings.Contains(listed.String(), "布防") {
			t.Errorf("opened are %v, %v; want the one item, without the old reason", listed, err)
		}
		c.ProvedItem(t, staff, servicetest.ItemID(rec, 3))

		checker := paperCentre{c.Centre, t}.checker()
		for i := range 2 {
			if answer, err := checker.Check(t.Context(), papers[3][i], texts); err != nil || answer.Parts()[0].Tone != "good" {
				t.Errorf("a neighbour's earlier paper %d: %+v, %v", i, answer, err)
			}
			if _, err := checker.Check(t.Context(), papers[1][i], texts); !errors.Is(err, papercheck.ErrNoMatch) {
				t.Errorf("the classified item's paper %d: %v; want no match", i, err)
			}
		}
		if _, err := checker.Check(t.Context(), papercheck.Question{Number: papers[3][1].Number, Code: papers[1][1].Code}, texts); !errors.Is(err, papercheck.ErrNoMatch) {
			t.Errorf("a neighbour with another item's code: %v; want no match", err)
		}
	}

	must(t, p.block(1))
	p.move()
	wantNeighbours()
	wantErrors(t, []refusal{
		{"a restore of the blocked record", c.Restore(t, rec.GetNumber()), registry.ErrBlocked},
		{"a block that seems to be for all items", p.block(), rpc.ErrState},
	})

	must(t, p.approve(false, 1))
	p.finish()
	must(t, errorOf(c.Purge.Jobs()[1].Run(t.Context())))
	wantNeighbours()
	p.wantStored(false, "三号高地", threeItems()["目录.csv"])
	p.wantStored(true, "周一开会", "当夜无事")

	report, err := purge.Server{Service: c.Purge}.Report(staff, &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
	must(t, err)
	if page := string(report.GetFile()); !strings.Contains(page, "其余 2 件") || len(report.GetPurge().GetSharing()) > 0 {
		t.Errorf("the report names %v for review, and says %s", report.GetPurge().GetSharing(), page)
	}

	// Only the classified item is kept out.
	for content, want := range map[string]int{"三号高地": 1, "周一开会": 0} {
		sub := fixture.Submission(content)
		if files, err := c.Exclusions.InDelivery(t.Context(), sub, func(int, string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(content)), nil }); err != nil || len(files) != want {
			t.Errorf("of a delivery with %q, %v are kept out, %v; want %d", content, files, err, want)
		}
	}
}

func TestAPurgeWaitsForTheOtherItems(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}

	// One officer cannot narrow a block of the whole record.
	must(t, p.block(), p.block(1))
	p.move()
	p.wantTitles("-", "-", "-")

	must(t, p.approve(false, 1))
	if v := p.order(); v.GetPurgedAtMillis() != 0 || v.GetMovingItems() != 2 || v.GetWaitsFor() == "" {
		t.Fatalf("before the remainder, the purge is %v", v)
	}

	// A remainder on its way is dropped once it has a classified item.
	first := p.submitRemainders()
	must(t, p.approve(false, 2))
	if again := p.submitRemainders(); len(first) != 1 || len(again) != 1 || again[0].ID == first[0].ID {
		t.Fatalf("the quarantine had %v, and has %v; want another remainder", first, again)
	}
	p.finish()
	p.wantTitles("-", "-", "值班记录")
	p.wantStored(false, "三号高地", "周一开会")
}

func TestARemainderThatTheRegistryHasLostIsSubmittedAgain(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	must(t, p.block(1), p.approve(false, 1))
	id := p.submitRemainders()[0].ID
	must(t, c.Pipeline.Inspect(t.Context(), id))
	for _, phase := range []intake.Phase{intake.Snapshotted, intake.Registered} {
		must(t, c.Pipeline.SetState(id, func(s *intake.State) error {
			s.Phase, s.Snapshot, s.Numbers = phase, &intake.Snapshot{Repository: rec.GetRepository(), Snapshot: rec.GetSnapshot()}, []string{rec.GetNumber()}
			return nil
		}))
	}
	if v := p.order(); v.GetPurgedAtMillis() != 0 {
		t.Fatalf("the purge is %v, although the registry has no remainder", v)
	}

	p.finish()
	p.wantTitles("-", "会议通知", "值班记录")
}

func TestAnItemThatIsNamedLaterLeavesTheRemainder(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	c.Corrected(t, servicetest.ItemID(rec, 3), "题名=夜班记录")
	p := purging{c.Centre, t, rec}
	must(t, p.block(1))
	p.move()
	must(t, p.block(2))
	p.move()
	p.wantTitles("-", "-", "夜班记录")

	must(t, p.approve(false, 1, 2))
	p.finish()
	p.order()
	if v := p.remainder().show(); v.GetPurgedAtMillis() == 0 {
		t.Errorf("the first remainder's purge is %v", v)
	}
	p.wantTitles("-", "-", "夜班记录")
	p.wantStored(false, "三号高地", "周一开会")
}

func TestAWholePurgeTakesTheRemainder(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	must(t, p.block(1))
	p.move()

	// The approving officer has blocked it, so it takes another one's word.
	must(t, p.approve(true))
	p.wantTitles("-", "-", "-")
	rest := p.remainder()
	approval := &nodepb.ApprovePurgeRequest{Number: rest.rec.GetNumber(), Id: rest.show().GetId()}
	must(t, errorOf(purge.Server{Service: c.Purge}.Approve(c.Caller(t, "registrar", identity.Registrar), approval)))
	p.finish()
	rest.finish()
	p.wantStored(false, "三号高地", "周一开会", "当夜无事")
}

func TestTheEndOfABlockLeavesEachItemOnce(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	must(t, p.block(1))
	p.move()
	unblock := &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "不涉密"}
	must(t, errorOf(purge.Server{Service: c.Purge}.Unblock(c.Caller(t, "deputy", identity.Registrar), unblock)))

	p.wantTitles("布防方案", "会议通知", "值班记录")
	var inForce []bool
	for ordinal := 1; ordinal <= 3; ordinal++ {
		inForce = append(inForce, registry.ItemInForce(p.fresh(rec), ordinal))
	}
	if fmt.Sprint(inForce) != "[true false false]" || !registry.ItemInForce(p.remainder().rec, 2) {
		t.Errorf("in force under their first IDs: %v; want only the item that has not moved", inForce)
	}
}

func TestAnItemThatSharesAClassifiedFileIsPutToTheOfficers(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,文件路径\nA,布防方案,19900305,10年,卷.txt\nB,会议通知,19900305,10年,卷.txt\nC,值班记录,19900306,10年,C.txt\n",
		"卷.txt":  "三号高地 周一开会", "C.txt": "当夜无事",
	})
	p := purging{c.Centre, t, rec}
	must(t, p.block(1))
	p.move()
	p.wantTitles("-", "-", "值班记录")

	shared := p.ids([]int{2})
	if err := p.approve(false, 1); !errors.Is(err, rpc.ErrState) || !slices.Equal(p.show().GetInseparableItems(), shared) || p.show().GetState() != "blocked" {
		t.Fatalf("an approval that does not give it up: %v, and the purge is %v", err, p.show())
	}
	approval := &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: p.show().GetId(), Items: p.ids([]int{1}), GiveUp: true}
	must(t, errorOf(purge.Server{Service: c.Purge}.Approve(c.Caller(t, "deputy", identity.Registrar), approval)))
	p.finish()
	p.wantTitles("-", "-", "值班记录")
	p.wantStored(false, "三号高地 周一开会")
	if got := p.show().GetGivenUpItems(); !slices.Equal(got, shared) {
		t.Errorf("given up are %q; want %q", got, shared)
	}
}

func TestTheItemsOfAConversionDoNotBecomeOriginals(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	original := c.Delivered(t, intake.Record{Title: "原件"}, map[string]string{"a.doc": "一", "b.doc": "二"})
	p := purging{c, t, c.Delivered(t, intake.Record{Title: "转换件", Converts: original.GetNumber()}, map[string]string{"a.txt": "壹", "b.txt": "贰"})}
	c.ListItems(t)
	must(t, p.block(1))
	p.move()
	if v := p.show(); v.GetMovedItems() > 0 || !slices.Equal(v.GetInseparableItems(), p.ids([]int{2})) {
		t.Errorf("the purge is %v; want the other item put to the officers", v)
	}
}

func TestARemainderWithASecrecyMarkWaitsForARegistrar(t *testing.T) {
	t.Parallel()
	files := threeItems()
	files["B.txt"] = "机密★10年\n周一开会"
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t))
	p := purging{c.Centre, t, c.Listed("table", files)}
	must(t, p.block(1), p.approve(false, 1))
	id := p.submitRemainders()[0].ID
	must(t, c.Pipeline.Inspect(t.Context(), id))
	c.Register(t)
	if v := p.order(); v.GetPurgedAtMillis() != 0 || v.GetMovedItems() > 0 || !strings.Contains(v.GetWaitsFor(), "registrar") {
		t.Fatalf("the purge is %v; want it to wait for a registrar", v)
	}

	must(t, p.approve(false, 2))
	p.finish()
	p.wantTitles("-", "-", "值班记录")
}

func TestTheItemsOfEveryFormOfDeliveryMove(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		record intake.Record
		files  map[string]string
		want   []string
	}{
		"a plain folder with a label": {
			intake.Record{Title: "布防", Metadata: []intake.Element{{Name: "保管期限", Value: "永久"}, {Name: "密级", Value: "商业秘密"}}},
			map[string]string{"1布防.txt": "三号高地", "2通知.txt": "周一开会"}, []string{"2通知 permanent secret 2通知.txt"},
		},
		"a catalogue alone": {
			intake.Record{Title: "目录", Form: "table"}, map[string]string{"目录.csv": threeItems()["目录.csv"]}, []string{"会议通知 10", "值班记录 permanent"},
		},
		"a file that fails the inspection": {
			intake.Record{Title: "布防"}, map[string]string{"1布防.txt": "三号高地", "2通知.pdf": "%PDF-1.4 周一"}, []string{"2通知  2通知.pdf"},
		},
		"a container": {
			intake.Record{Title: "布防", Form: "table+zip"}, servicetest.Zipped(t, threeItems()),
			[]string{"会议通知 10 B.txt", "值班记录 permanent C.txt"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := servicetest.NewCentre(t)
			p := purging{c, t, c.Delivered(t, tt.record, tt.files)}
			c.ListItems(t)
			c.RealReports = true
			must(t, p.block(1), p.approve(false, 1))
			p.finish()
			wantWork(t, c, p.remainder().rec, tt.want...)
		})
	}
}
