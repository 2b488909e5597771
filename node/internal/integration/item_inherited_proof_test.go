package integration

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
)

// shownProof is what people read of an item's proof, in English.
type shownProof struct{ page, byFile, byCode string }

func (f *unitFolder) shownProof(id string) shownProof {
	f.t.Helper()
	f.Certify(f.t)
	proof, err := f.Items().Proof(f.staff, &nodepb.ShowItemRequest{Id: id})
	must(f.t, err)
	var page strings.Builder
	must(f.t, certificate.RenderItemHTML(&page, f.ProvedItem(f.t, f.staff, id), rpc.ItemPage(proof, "", "en")))

	texts, err := certificate.LoadTexts("en")
	must(f.t, err)
	answer := func(q papercheck.Question) (rows string) {
		a, err := paperCentre{f.Centre, f.t}.checker().Check(f.t.Context(), q, texts)
		must(f.t, err)
		for _, row := range a.Facts {
			rows += fmt.Sprintf("<th>%s</th><td>%s</td>", row.Name, row.Value)
		}
		return rows
	}
	return shownProof{
		page:   page.String(),
		byFile: answer(papercheck.Question{Proof: proof.GetProof()}),
		byCode: answer(papercheck.Question{Number: id, Code: proof.GetCheck().GetCode()}),
	}
}

func TestWhatIsShownOfAProofHasTheCorrectionOfAnEarlierVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	want := func(text string, has bool, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if strings.Contains(text, part) != has {
				t.Errorf("has %q: %t; want %t in %s", part, !has, has, text)
			}
		}
	}
	first := f.first.GetNumber()
	f.correct("A", "题名=简章", "保管期限=永久")
	f.correct("B", "题名=处分决定", "密级=内部")
	f.amend()
	f.amend() // the version between has no correction of its own

	a := f.shownProof(f.idOf("A"))
	for _, text := range []string{a.page, a.byFile, a.byCode} {
		want(text, true, "<th>Title</th><td>简章</td>", "<th>Retention</th><td>permanent</td>", "registered as “章程”", "another of its versions")
		want(text, false, "Get a new proof")
	}
	proved := f.ProvedItem(t, f.staff, f.idOf("A"))
	wantEqual(t, "the certified and the present title", proved.Item.Title+" "+proved.Inherited.Item.Title, "章程 简章")
	wantEqual(t, "B is restricted", f.ProvedItem(t, f.staff, f.idOf("B")).Inherited.Item.Restricted, true)
	want(string(paperCentre{f.Centre, t}.itemProof(f.idOf("A"))), false, first, "registrar")

	untouched := f.shownProof(f.idOf("C"))
	want(untouched.page+untouched.byFile+untouched.byCode, false, "earlier version")
	want(string(paperCentre{f.Centre, t}.itemProof(f.idOf("C"))), false, "item-proof/v3")

	// A correction of its own takes the earlier one into the log.
	f.correct("A", "责任者=乙科")
	a = f.shownProof(f.idOf("A"))
	want(a.byFile, true, "<th>Title</th><td>简章</td>")
	want(a.page+a.byFile, false, "another of its versions")
}

// answerTo returns the facts that /verify gives for a proof file.
func (f *unitFolder) answerTo(proof []byte) string {
	f.t.Helper()
	texts, err := certificate.LoadTexts("en")
	must(f.t, err)
	a, err := paperCentre{f.Centre, f.t}.checker().Check(f.t.Context(), papercheck.Question{Proof: proof}, texts)
	must(f.t, err)
	return fmt.Sprint(a.Facts)
}

func TestAnInheritedDescriptionCountsOnlyWithAPresentKey(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.correct("A", "题名=简章")
	f.amend()
	f.Certify(t)
	id := f.idOf("A")
	before := paperCentre{f.Centre, t}.itemProof(id)

	registered, err := f.Items().Proof(f.staff, &nodepb.ShowItemRequest{Id: id, AsRegistered: true})
	must(t, err)
	wantEqual(t, "the proof from its fourth line on", strings.SplitN(string(before), "\n", 4)[3], string(registered.GetProof()))
	wantEqual(t, "the answer to that", wordsIn(f.answerTo(registered.GetProof()), "简章", "Get a new proof"), "Get a new proof")

	f.Rotate(t)
	f.Listed("", map[string]string{"later.txt": "so that a checkpoint follows"})
	f.Certify(t)
	wantEqual(t, "the answer after a change of keys", wordsIn(f.answerTo(before), "简章", "章程", "retired"), "章程 retired")
	wantEqual(t, "the title in a new proof", f.ProvedItem(t, f.staff, id).Inherited.Item.Title, "简章")

	second := paperCentre{f.Centre, t}.itemProof(id)
	f.Rotate(t)
	f.Listed("", map[string]string{"last.txt": "and another"})
	f.Certify(t)
	wantEqual(t, "the answer to that after the next change", wordsIn(f.answerTo(second), "简章", "章程", "retired"), "章程 retired")
}

func TestTheProofsOfARecordAreThoseOfItsSingleItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.correct("A", "题名=简章")
	rec := f.amend()
	f.Certify(t)
	f.correct("B", "题名=处分决定") // its proof needs a later checkpoint than those beside it
	f.Certify(t)

	formats := map[string]bool{}
	must(t, f.Lists.EachProof(t.Context(), f.record(rec), func(id item.ID, proof []byte) error {
		found, err := f.Lists.FindCurrent(t.Context(), f.record(rec), id.Ordinal)
		must(t, err)
		single, _, err := f.Lists.Prove(found[0].Entry)
		wantEqual(t, "the proof of "+id.String(), string(proof), string(single))

		format, _, _ := strings.Cut(string(proof), "\n")
		formats[format] = true
		return err
	}))
	wantEqual(t, "the formats: registered, corrected and inherited", len(formats), 3)
}
