package integration

import (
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
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// itemSequenceRun is one random sequence of acts by staff and by the unit or source of three items.
type itemSequenceRun struct {
	*itemDesk
	random *rand.Rand
	rows   []folderRow // as the unit or source has them now

	addPage func(code, text string, replaces bool)
	settle  func()

	steps      []string
	staffPages map[string][]string // by code, but for those that staff have replaced since
	destroyed  map[string]bool     // by code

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

	switch r.random.IntN(8) {
	case 0:
		r.correctOne(code, "题名="+r.fresh("改题"))
	case 1:
		r.switchLabel(x)
	case 2:
		if yearsOf(x) != math.MaxInt {
			r.correctOne(code, "保管期限=永久")
		}
	case 3, 4:
		r.scanOne(code, r.fresh("staff"), r.random.IntN(2) == 0)
	case 5:
		if yearsOf(x) <= 30 {
			r.note("extend", code)
			r.extend(code, 2090)
		}
	case 6:
		r.switchHold(x)
	case 7:
		r.destroyOne(x)
	}
	r.settle()
}

func (r *itemSequenceRun) correctOne(code, change string) {
	r.note("correct", code, change)
	r.correct(code, change)
}

func (r *itemSequenceRun) scanOne(code, text string, replaces bool) {
	r.note("scan", code, text, "replaces:", replaces)
	r.addPage(code, text, replaces)
	if replaces {
		r.staffPages[code] = nil
	}
	r.staffPages[code] = append(r.staffPages[code], text)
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
	retitled, rescanned := r.random.IntN(3) == 0, r.random.IntN(3) == 0
	if retitled {
		row.title = r.fresh("新题")
	}
	if rescanned {
		row.page = r.fresh("page")
	}
	r.note("  row", *row)
	return retitled && rescanned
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

		isDropped := func(page string) bool { return !slices.Contains(now.pages, page) }
		for loss, happened := range map[string]bool{
			"a shorter term":       shortened,
			"no hold":              was.GetHeld() && !now.GetHeld(),
			"no restriction":       was.GetRestricted() && !now.GetRestricted(),
			"no trade secret":      was.GetTradeSecret() && !now.GetTradeSecret(),
			"lost a page by staff": slices.ContainsFunc(r.staffPages[now.GetCode()], isDropped),
			"lost staff's title":   strings.HasPrefix(was.GetTitle(), "改题") && now.GetTitle() != was.GetTitle(),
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
		h.write(i+1, row.page)
		r.noteText(row.page)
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

	r.mayShorten = 0
	if repeats {
		h.cancel(false)
		h.start()
		h.run()
	} else if h.plan(h.id); len(h.problems("changed")) > 0 {
		r.mayShorten = uint64(h.show().GetChanges().GetShortenedTerms())
		must(r.t, errorOf(h.imports.TakeOver(call.WithApprover(h.ctx, "registrar"), h.takeOverRequest())))
		fixture.Until(r.t, "the take-over ends", func() bool { return h.imports.RunAll(h.ctx) == nil })
	}
	r.settle()
}

// runItemSequences runs a sample in the gate, and many sequences with DENGBEI_LONG=1. Each has its own seed, counted from -item-seed,
// so that the first sequence of a run with that seed repeats it. start returns the act of the unit or source.
func runItemSequences(t *testing.T, sample, rounds int, start func(*testing.T, *itemSequenceRun) (act func())) {
	if os.Getenv(chunktest.EnvLong) == "1" {
		sample *= 25
	}

	for n := range uint64(sample) {
		seed := *itemSeed + n
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			r := &itemSequenceRun{random: rand.New(rand.NewPCG(seed, 1)), staffPages: map[string][]string{}, destroyed: map[string]bool{}}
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
		f := newUnitFolder(t)
		r.itemDesk, r.rows, r.settle = f.itemDesk, f.rows, f.settle
		r.addPage = func(code, text string, replaces bool) { f.addScan(code, text, replaces) }
		return func() { r.amendSome(f) }
	})
}

func TestNoImportUndoesADecision(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	runItemSequences(t, 2, 4, func(t *testing.T, r *itemSequenceRun) func() {
		h := newHoldings(t, 0, servicetest.Waiting(0))
		r.itemDesk, r.settle = newItemDesk(t, h.Centre), h.awaitLists
		r.addPage = func(code, text string, replaces bool) {
			must(t, errorOf(h.Rescan.Register(h.ctx, r.scanBatch(code, text, replaces), h.Officer("deputy"))))
		}

		for n := 1; n <= 3; n++ {
			r.rows = append(r.rows, folderRow{holdingCode(n), fmt.Sprint("题名", n, "号"), "10年", "", fmt.Sprint("正文", n)})
		}
		r.writeSource(h)
		h.register()
		h.importAll()
		r.settle()
		return func() { r.importChanged(h) }
	})
}
