package certificate_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"dengbei/registry/certificate"
)

func TestBatchReport(t *testing.T) {
	at := time.Date(2026, 3, 1, 1, 30, 0, 0, time.UTC)
	b := &certificate.Batch{Name: "2026年第一批 <b>", Registrant: "330102/minzheng", Items: []certificate.BatchItem{
		{ID: strings.Repeat("5a", 32), Title: "婚姻登记", State: "registered", Inspection: "PASS", ReceivedAt: at, Records: 2, Files: 30, Bytes: 4000, Numbers: []string{firstNumber, secondNumber}},
		{ID: strings.Repeat("6b", 32), Title: "社会组织\u202e", State: "returned", Inspection: "WARN", ReceivedAt: at.Add(time.Minute), Records: 1, Files: 3, Bytes: 500, Reasons: []string{"缺第3页"}},
	}}
	if b.Inspection() != "WARN" || b.Complete() {
		t.Errorf("inspection %s, complete %t; want the worst result, and that one is not registered", b.Inspection(), b.Complete())
	}
	if b.Items[1].State = "registered"; !b.Complete() || (&certificate.Batch{}).Complete() {
		t.Error("want a batch complete once all of it is registered, and one of nothing never")
	}
	b.Items[1].State = "returned"
	for name, page := range map[string]certificate.Page{"batch-zh-CN.html": {}, "batch-en.html": {Lang: "en"}} {
		var out bytes.Buffer
		if err := certificate.RenderBatchHTML(&out, b, page); err != nil {
			t.Fatal(err)
		}
		if s := out.String(); strings.Contains(s, "batch.") || strings.Contains(s, "<b>") || strings.Contains(s, "\u202e") || !strings.Contains(s, "4500") {
			t.Errorf("%s: a text is missing, something hostile stands on it, or the sum is wrong", name)
		}
		checkGolden(t, name, out.Bytes())
	}
	if err := certificate.RenderBatchHTML(&bytes.Buffer{}, b, certificate.Page{Lang: "fr"}); !errors.Is(err, certificate.ErrLanguage) {
		t.Errorf("RenderBatchHTML in French = %v; want ErrLanguage", err)
	}
}

func TestBatchDoesNotPassWithWhatWasNotLookedAt(t *testing.T) {
	if b := (certificate.Batch{Items: []certificate.BatchItem{{Inspection: "PASS"}, {Inspection: "MANUAL"}}}); b.Inspection() != "MANUAL" {
		t.Errorf("inspection %s; want MANUAL", b.Inspection())
	}
}
