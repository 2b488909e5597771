package integration

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
)

// itemSequenceRun is one random sequence of acts by staff and by the unit or source of three items.
type itemSequenceRun struct {
	*itemDesk
	random *rand.Rand
	rows   []folderRow // as the unit or source has them now

	register func(rescan.Batch)
	settle   func()

	steps      []string
	staffPages map[string][]string // by code, but for those that staff have replaced since
	takenOut   map[string][]string // by code: pages that staff have replaced or removed, since they last cancelled a scan
	cancelled  map[string]bool     // the pages of cancelled scans
	touched    map[string]bool     // by code and [slotOf]: staff have replaced or removed the source's page there
	destroyed  map[string]bool     // by code
	left       map[string]bool     // by ID: the last take-over has left the item

	mayShorten uint64 // how many shorter terms the review of the last take-over has named to its two officers
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (r *itemSequenceRun) note(words ...any) {
	r.steps = append(r.steps, strings.TrimSpace(fmt.Sprintln(words...)))
}

// fresh returns a text that the sequence has not used.
func (r *itemSequenceRun) fresh(prefix string) string { return fmt.Sprint(prefix, len(r.steps)) }

// yearsOf returns the length of an item's term.
func yearsOf(x currentItem) int {
	if x.GetRetention() == item.Permanent {
		return math.MaxInt
	}
	years, _ := strconv.Atoi(x.GetRetention()) // a term that is lost counts as none
	return years
}

// staffAct does something to one item. Staff may loosen what the unit may not.
func (r *itemSequenceRun) staffAct() {
	x := pick(r.random, r.currentItems()...)
	code := x.GetCode()

	switch r.random.IntN(12) {
	case 0:
		r.correctOne(code, "题名="+r.fresh("改题"))
	case 1:
		r.switchLabel(x)
	case 2:
		if yearsOf(x) != math.MaxInt {
			r.correctOne(code, "保管期限=永久")
		}
	case 3, 4:
		r.scanOne(x, r.fresh("staff"), r.random.IntN(3) == 0)
	case 5:
		if yearsOf(x) <= 30 {
			r.note("extend", code)
			r.extend(code, 2090)
		}
	case 6:
		r.switchHold(x)
	case 7:
		r.destroyOne(x)
	case 8, 9, 10:
		r.changeOnePage(x)
	case 11:
		r.cancelOneScan(x)
	}
	r.settle()

	for _, now := range r.currentItems() {
		r.wantStaffsPages(now)
	}
}

func (r *itemSequenceRun) correctOne(code, change string) {
	r.note("correct", code, change)
	r.correct(code, change)
}

func (r *itemSequenceRun) scanOne(x currentItem, text string, replaces bool) {
	code := x.GetCode()
	r.note("scan", code, text, "replaces:", replaces)
	r.register(r.scanBatch(code, text, replaces))
	if replaces {
		r.takeOut(code, x.pages...)
		r.takeOut(code, strings.Split(r.rowOf(code).page, "|")...)
	}
	r.staffPages[code] = append(r.staffPages[code], text)
}

func (r *itemSequenceRun) rowOf(code string) folderRow {
	return r.rows[slices.IndexFunc(r.rows, func(row folderRow) bool { return row.code == code })]
}

// slotOf returns a page's place, as "#1", or "" for a page by staff. The unit or source scans pages again, and neither adds nor drops any.
func slotOf(page string) string {
	if at := strings.IndexByte(page, '#'); at >= 0 {
		return page[at:]
	}
	return ""
}

// rescanned returns a row's pages with a new text in some places.
func rescanned(page, text string, chosen func() bool) string {
	pages := strings.Split(page, "|")
	for i := range pages {
		if chosen() {
			pages[i] = fmt.Sprint(text, "#", i+1)
		}
	}
	return strings.Join(pages, "|")
}

func (r *itemSequenceRun) takeOut(code string, pages ...string) {
	r.takenOut[code] = append(r.takenOut[code], pages...)
	r.staffPages[code] = slices.DeleteFunc(r.staffPages[code], func(page string) bool { return slices.Contains(pages, page) })
	for _, page := range pages {
		r.touched[code+slotOf(page)] = true
	}
}

// changeOnePage must give the item exactly the pages that its officer means.
func (r *itemSequenceRun) changeOnePage(x currentItem) {
	code, text, at := x.GetCode(), r.fresh("staff"), r.random.IntN(len(x.pages))
	mode := pick(r.random, itemlist.ScanReplacesPage, itemlist.ScanInsertsPage, itemlist.ScanRemovesPage)
	want := slices.Insert(slices.Clone(x.pages), at, text)
	if mode == itemlist.ScanRemovesPage {
		want, text = slices.Delete(want, at, at+2), ""
	} else if mode == itemlist.ScanReplacesPage {
		want = slices.Delete(want, at+1, at+2)
	}
	if len(want) == 0 {
		return
	}

	r.note(mode, code, at+1, text)
	r.register(r.pageBatch(code, mode, at+1, text))
	r.settle()
	r.wantPages(code, strings.Join(want, " "))

	if mode != itemlist.ScanInsertsPage {
		r.takeOut(code, x.pages[at])
	}
	if text != "" {
		r.staffPages[code] = append(r.staffPages[code], text)
	}
}

// cancelOneScan takes one by staff back. Which pages return in its place has tests of its own.
func (r *itemSequenceRun) cancelOneScan(x currentItem) {
	scans := slices.DeleteFunc(x.GetScans(), func(scan *nodepb.ItemScan) bool {
		rec, _ := r.placeOf(scan.GetId())
		return scan.GetReason() != "模糊" || rec.GetEnded() != nil // of a take-over, or cancelled with its import
	})
	if len(scans) == 0 {
		return
	}

	scan, code := pick(r.random, scans...), x.GetCode()
	text := r.texts[scan.GetFiles()[0].GetSha256()]
	r.note("cancel the scan", scan.GetId(), text)
	must(r.t, r.cancelScan(scan.GetId()))

	r.takeOut(code, text)
	r.takenOut[code], r.cancelled[text] = nil, true
}

// wantStaffsPages is the rule for what staff have done to an item's pages.
func (r *itemSequenceRun) wantStaffsPages(x currentItem) {
	for _, page := range r.staffPages[x.GetCode()] {
		if !slices.Contains(x.pages, page) {
			r.t.Errorf("%q has lost staff's page %s", x, page)
		}
	}
	for _, page := range x.pages {
		if r.cancelled[page] || slices.Contains(r.takenOut[x.GetCode()], page) {
			r.t.Errorf("%q has the page %s, which staff have taken out", x, page)
		}
	}
}

// wantSourcesPages is the rule for the other pages: they are the source's newest.
func (r *itemSequenceRun) wantSourcesPages(x currentItem) {
	if r.left[x.GetId()] {
		return
	}

	given := strings.Split(r.rowOf(x.GetCode()).page, "|")
	for _, page := range given {
		if !r.touched[x.GetCode()+slotOf(page)] && !slices.Contains(x.pages, page) {
			r.t.Errorf("%q lacks the source's page %s", x, page)
		}
	}
	for _, page := range x.pages {
		if slotOf(page) != "" && !slices.Contains(given, page) {
			r.t.Errorf("%q has the source's outdated page %s", x, page)
		}
	}
}

// switchLabel closes a public item, or asks for the opposite. An import's trade secret stays one, since its whole record has that label.
func (r *itemSequenceRun) switchLabel(x currentItem) {
	if x.GetRestricted() {
		r.correctOne(x.GetCode(), "密级=公开")
		return
	}

	r.correctOne(x.GetCode(), "密级="+pick(r.random, "内部", "商业秘密"))
	wantEqual(r.t, "the corrected item is restricted", r.show(x.GetId()).GetRestricted(), true)
}

func (r *itemSequenceRun) switchHold(x currentItem) {
	if x.GetHeld() {
		r.note("lift", x.GetCode())
		must(r.t, r.lift(x.GetId()))
	} else {
		r.note("hold", x.GetCode())
		r.hold(x.GetId())
	}
	wantEqual(r.t, "the item is held", r.show(x.GetId()).GetHeld(), !x.GetHeld())
}

// destroyOne must succeed exactly if the item's page says that it may. One item always stays.
func (r *itemSequenceRun) destroyOne(x currentItem) {
	if len(r.destroyed) == len(r.rows)-1 {
		return
	}

	r.note("destroy", x.GetCode())
	err := r.tryToDestroy(x.GetId())
	if mayGo := yearsOf(x) <= 30 && !x.GetHeld(); r.isDestroyed(x.GetId()) != mayGo {
		r.t.Fatalf("the destruction of %q: %v; want it done: %t", x, err, mayGo)
	}
	if err == nil {
		r.destroyed[x.GetCode()] = true
	}
}

// rewrite changes a row, and reports whether its item can then only be guessed.
func (r *itemSequenceRun) rewrite(row *folderRow) (guessed bool) {
	row.label, row.term = pick(r.random, "", "", "", "公开", "内部", "商业秘密"), pick(r.random, "10年", "10年", "10年", "10年", "30年", "永久")
	retitled, before := r.random.IntN(3) == 0, row.page
	if retitled {
		row.title = r.fresh("新题")
	}
	row.page = rescanned(row.page, r.fresh("page"), func() bool { return r.random.IntN(5) == 0 })
	r.note("  row", *row)
	return retitled && row.page != before
}

// wantNothingLost is the rule for an act of a unit or a source.
func (r *itemSequenceRun) wantNothingLost(before []currentItem) {
	after := r.currentItems()
	sameCode := func(x, y currentItem) bool { return x.GetCode() == y.GetCode() }
	if !slices.EqualFunc(before, after, sameCode) { // an item is lost, back or there twice
		r.t.Fatalf("the items %q have become %q", before, after)
	}

	for i, now := range after {
		was := before[i]
		shortened := yearsOf(now) < yearsOf(was)
		if shortened && r.mayShorten > 0 {
			shortened = false
			r.mayShorten--
		}

		r.wantStaffsPages(now)
		r.wantSourcesPages(now)
		for loss, happened := range map[string]bool{
			"a shorter term":     shortened,
			"no hold":            was.GetHeld() && !now.GetHeld(),
			"no restriction":     was.GetRestricted() && !now.GetRestricted(),
			"no trade secret":    was.GetTradeSecret() && !now.GetTradeSecret(),
			"lost staff's title": strings.HasPrefix(was.GetTitle(), "改题") && now.GetTitle() != was.GetTitle(),
		} {
			if happened {
				r.t.Errorf("%q has become %q, which has %s", was, now, loss)
			}
		}
	}
}

// amendSome amends one item or all. The registrar confirms each guess, but nobody lets a destroyed item return.
func (r *itemSequenceRun) amendSome(f *unitFolder) {
	var codes []string
	for _, row := range r.rows {
		codes = append(codes, row.code)
	}
	if r.random.IntN(2) == 0 {
		codes = []string{pick(r.random, codes...)}
	}

	r.note("amend", codes)
	isDestroyed := func(code string) bool { return r.destroyed[code] }
	guessed := false
	for _, code := range codes {
		if !isDestroyed(code) {
			guessed = r.rewrite(f.row(code)) || guessed
		}
	}

	if slices.ContainsFunc(codes, isDestroyed) {
		id := f.submit(codes...)
		wantErrors(r.t, []refusal{{"one officer's acceptance of a destroyed item", f.accept(id, true), rpc.ErrState}})
		back := &nodepb.DecideRequest{Id: id.Hex(), Verdict: "return", Reasons: []string{"含已销毁件"}}
		must(r.t, errorOf(ingest.SubmissionsServer{Service: f.Ingest}.Decide(f.staff, back)))
	}
	if codes = slices.DeleteFunc(codes, isDestroyed); len(codes) > 0 {
		must(r.t, f.accept(f.submit(codes...), guessed))
	}
}

// writeSource writes the rows and their files into the folder of an import.
func (r *itemSequenceRun) writeSource(h *holdings) {
	table := "档号,题名,责任者,日期,保管期限,密级\n"
	for i, row := range r.rows {
		table += fmt.Sprintf("%s,%s,示例县人民政府,19900305,%s,%s\n", row.code, row.title, row.term, row.label)
		h.write(i+1, "")
		for n, text := range strings.Split(row.page, "|") {
			h.addPage(i+1, fmt.Sprintf("%03d.txt", n+1), text)
			r.noteText(text)
		}
	}
	h.put("目录.csv", table)
}

// importChanged changes the source, and then cancels and repeats its import, or takes the changes over.
func (r *itemSequenceRun) importChanged(h *holdings) {
	repeats := r.random.IntN(3) != 0
	r.note(map[bool]string{true: "cancel and repeat", false: "take over"}[repeats])
	for i := range r.rows {
		r.rewrite(&r.rows[i])
	}
	r.writeSource(h)

	r.mayShorten, r.left = 0, map[string]bool{}
	if repeats {
		h.cancel(false)
		h.start()
		h.run()
	} else if h.plan(h.id); len(h.problems("changed")) > 0 {
		r.takeOverAll(h)
	}
	r.settle()
}

// takeOverAll sometimes asks for earlier values too. It must scan and leave just as many items as its review has said.
func (r *itemSequenceRun) takeOverAll(h *holdings) {
	req := h.takeOverRequest()
	req.WithEarlier = r.random.IntN(2) == 0
	r.note("  with earlier:", req.GetWithEarlier())
	shown, _ := h.imports.DescribeTakeOver(h.ctx, req)
	r.mayShorten = shown.GetChanges().GetShortenedTerms()

	must(r.t, errorOf(h.imports.TakeOver(call.WithApprover(h.ctx, "registrar"), req)))
	fixture.Until(r.t, "the take-over ends", func() bool { return h.imports.RunAll(h.ctx) == nil })

	done := h.show().GetTakeOver()
	for _, x := range done.GetFirstLeft() {
		r.left[x.GetItem()] = true
	}
	if done.GetScanned() != shown.GetChanges().GetNewFiles() || done.GetLeft() < shown.GetChanges().GetLeft() {
		r.t.Errorf("the take-over is %v; its review said %v", done, shown.GetChanges())
	}
}

var itemSequenceCount = flag.Int("item-sequences", 0, "how many sequences each test of amendments and imports runs; 0 = a sample")

// runItemSequences runs a sample in the gate, and many sequences with DENGBEI_LONG=1. Each has its own seed, counted from -item-seed,
// so that the first sequence of a run with that seed repeats it. start returns the act of the unit or source.
func runItemSequences(t *testing.T, sample, rounds int, start func(*testing.T, *itemSequenceRun) (act func())) {
	if os.Getenv(chunktest.EnvLong) == "1" {
		sample *= 25
	}
	sample = cmp.Or(*itemSequenceCount, sample)

	for n := range uint64(sample) {
		seed := *itemSeed + n
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			r := &itemSequenceRun{random: rand.New(rand.NewPCG(seed, 1)), staffPages: map[string][]string{}, destroyed: map[string]bool{}}
			r.takenOut, r.cancelled, r.touched = map[string][]string{}, map[string]bool{}, map[string]bool{}
			defer func() {
				if t.Failed() {
					t.Logf("repeat it with -item-seed=%d; the steps were:\n%s", seed, strings.Join(r.steps, "\n"))
				}
			}()

			act := start(t, r)
			for i := 0; i < rounds && !t.Failed(); i++ {
				for range r.random.IntN(4) {
					r.staffAct()
				}
				before := r.currentItems()
				act()
				r.wantNothingLost(before)
			}
		})
	}
}

func TestNoAmendmentUndoesADecision(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	runItemSequences(t, 4, 6, func(t *testing.T, r *itemSequenceRun) func() {
		f := newUnitFolderOf(t, registry.BuildLevel, "a#1|a#2|a#3", "b#1|b#2|b#3", "c#1|c#2|c#3")
		r.itemDesk, r.rows, r.settle = f.itemDesk, f.rows, f.settle
		r.register = func(b rescan.Batch) { f.registerScan(b) }
		return func() { r.amendSome(f) }
	})
}

func TestNoImportUndoesADecision(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	runItemSequences(t, 2, 4, func(t *testing.T, r *itemSequenceRun) func() {
		h := newHoldings(t, 0, servicetest.Waiting(0))
		r.itemDesk, r.settle = newItemDesk(t, h.Centre), h.awaitLists
		r.register = func(b rescan.Batch) { must(t, errorOf(h.Rescan.Register(h.ctx, b, h.Officer("deputy")))) }

		for n := 1; n <= 3; n++ {
			pages := fmt.Sprintf("正文%d#1|正文%[1]d#2|正文%[1]d#3", n)
			r.rows = append(r.rows, folderRow{holdingCode(n), fmt.Sprint("题名", n, "号"), "10年", "", pages})
		}
		r.writeSource(h)
		h.register()
		h.importAll()
		r.settle()
		return func() { r.importChanged(h) }
	})
}
