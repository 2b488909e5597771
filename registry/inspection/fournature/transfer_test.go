package fournature

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/registry/intake"
	"dengbei/registry/internal/beijing"
)

// TestCaseRules follows articles 9 and 12 of 国办发〔2023〕26号. The inspection is on 1 March 2026.
func TestCaseRules(t *testing.T) {
	lastMoment := time.Date(2025, time.June, 30, 23, 59, 59, 0, beijing.Zone)
	for _, tt := range []struct {
		name, metadata string
		options        Options
		want           string
	}{
		{"a backup in time needs no opinion", "办结时间=2025-01-02", Options{}, ""},
		{"a late backup", "办结时间=2024-12-31", Options{}, "1-5 case_late WARN"},
		{"an authority that allows a year more", "办结时间=2024-12-31", Options{CaseYears: 2}, ""},
		{"archived on the last day, submitted later", "办结时间=2024年3月1日 归档时间=2025-06-30", Options{}, ""},
		{"archived a day late", "办结时间=2024-03-01 归档时间=20250701", Options{}, "1-5 case_late WARN"},
		{"a transfer counts from the receipt", "办结时间=2024-03-01", Options{Custody: &CustodyChange{Opening: intake.OpeningOpen, ReceivedAt: lastMoment}}, ""},
		{"received a second late, and no opinion", "办结时间=2024-03-01", Options{Custody: &CustodyChange{ReceivedAt: lastMoment.Add(time.Second)}},
			"1-5 case_late WARN,X-4 case_without_opening WARN"},
		{"submitted as a case, no opinion", "", Options{Custody: &CustodyChange{Case: true}}, "X-4 case_without_opening WARN"},
		{"no case, no opinion", "", Options{Custody: &CustodyChange{}}, "X-4 transfer_without_opening WARN"},
		{"an opinion in the metadata", "办件编号=1 开放利用意见=控制", Options{Custody: &CustodyChange{}}, ""},
		{"opening what names a person", "附注=11010519491231002X", Options{Custody: &CustodyChange{Opening: intake.OpeningOpen}}, "X-3 personal_open FAIL"},
	} {
		p := pack(t, map[string][]byte{"正文.txt": []byte("准予许可\n")})
		record := &p.Submission.Records[0]
		for element := range strings.FieldsSeq(tt.metadata) {
			name, value, _ := strings.Cut(element, "=")
			record.Metadata = append(record.Metadata, intake.Element{Name: name, Value: value})
		}
		tt.options.Now, tt.options.Formats = at(), sharedFormats()
		report, err := Inspect(t.Context(), p, schemeOf(t, Transfer), tt.options)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.DeleteFunc(found(report), func(f string) bool { return strings.HasPrefix(f, "1-14 ") || strings.Contains(f, " PASS") })
		if strings.Join(got, ",") != tt.want || record.Opening != "" {
			t.Errorf("%s: findings %q, the caller's opinion %q; want %q, and the caller's record unchanged", tt.name, got, record.Opening, tt.want)
		}
	}
}
