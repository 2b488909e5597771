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

	firstA, firstB := f.idOf("A"), f.idOf("B")
	f.correct("A", "题名=简章", "保管期限=永久")
	f.correct("B", "题名=处分决定", "密级=内部")
	f.amend()
	f.amend() // the version between has no correction of its own

	a := f.shownProof(f.idOf("A"))
	for _, text := range []string{a.page, a.byFile, a.byCode} {
		want(text, true, "<th>Title</th><td>简章</td>", "<th>Retention</th><td>permanent</td>", "registered as “章程”", "earlier version "+firstA)
	}
	wantEqual(t, "the certified title", f.ProvedItem(t, f.staff, f.idOf("A")).Item.Title, "章程")

	labelled := f.shownProof(f.idOf("B"))
	want(labelled.page, true, "处分决定")
	want(labelled.byCode, true, "处分决定")
	want(labelled.byFile, false, "处分决定")
	want(labelled.byFile, true, "earlier version "+firstB)

	untouched := f.shownProof(f.idOf("C"))
	want(untouched.page+untouched.byFile+untouched.byCode, false, "earlier version")

	// A correction of its own takes the earlier one into the proof.
	f.correct("A", "责任者=乙科")
	a = f.shownProof(f.idOf("A"))
	want(a.byFile, true, "<th>Title</th><td>简章</td>")
	want(a.page+a.byFile, false, "earlier version")
}
