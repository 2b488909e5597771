package fournature

import (
	"slices"
	"testing"

	"dengbei/registry/internal/corpus"
)

func TestMarkNew(t *testing.T) {
	cut := corpus.File(t, "image.png")[:100]
	one, two := map[string][]byte{"a.png": cut}, map[string][]byte{"a.png": cut, "b.png": cut}
	before := inspect(t, pack(t, one))
	if items, _ := inspect(t, pack(t, one)).MarkNew(before, 0); items != nil {
		t.Errorf("what was found at registration is new: %v", items)
	}
	items, first := inspect(t, pack(t, two)).MarkNew(before, 0)
	_, second := inspect(t, pack(t, two)).MarkNew(before, 1) // another record's findings say nothing of this one
	if !slices.Equal(items, []string{"3-4"}) || first == second {
		t.Errorf("new items = %v, fingerprints %s and %s", items, first, second)
	}
	p := pack(t, one)
	if one["a.png"] = cut[1:]; before.Altered() || !inspect(t, p).Altered() {
		t.Error("Altered does not tell changed bytes from damage that was registered")
	}
}

func TestPDFAIsAClaim(t *testing.T) {
	r, err := Inspect(t.Context(), pack(t, map[string][]byte{"a.pdf": corpus.File(t, "pdfa-1b.pdf")}), schemeOf(t, Archiving), Options{Now: at(), Formats: sharedFormats()})
	if err != nil {
		t.Fatal(err)
	}
	if got := found(r); !slices.Equal(got, []string{"3-5 claim_unvalidated MANUAL a.pdf"}) {
		t.Errorf("findings = %v", got)
	}
}

func TestDecimalsAreNoCardNumber(t *testing.T) {
	if personal("6200000000000005") != bankCard || personal("0.6200000000000005") != "" {
		t.Error("the decimals of a number are taken for a card, or a card is missed")
	}
}
