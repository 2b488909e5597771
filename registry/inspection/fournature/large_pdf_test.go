package fournature

import (
	"slices"
	"testing"

	"dengbei/registry/internal/corpus"
)

func TestALargePDFMayClaimPDFAAnywhere(t *testing.T) {
	small := corpus.File(t, "pdfa-1b.pdf")
	header, body := small[:len("%PDF-1.4\n")], small[len("%PDF-1.4\n"):]
	filler, end := make([]byte, 2*edgeBytes), []byte("%%EOF\n")

	for place, file := range map[string][]byte{
		"beginning": slices.Concat(header, body, filler, end),
		"middle":    slices.Concat(header, filler, body, filler, end),
		"end":       slices.Concat(header, filler, body),
	} {
		report := inspect(t, pack(t, map[string][]byte{"a.pdf": file}))
		if got := report.Files[0]; got.ID != "fmt/354" {
			t.Errorf("with the claim at the %s, the format is %s %s; want PDF/A-1b", place, got.Name, got.Version)
		}
	}
}
