package appraisal

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestItemsOfAListBecomeOneVerdict(t *testing.T) {
	const number = "330100-2026-000001-2"
	list := strings.ReplaceAll("登记号,结论\nN-0003,销毁\nN-0001,销毁\nN-0002,销毁\nN-0007,销毁\nN-0005,永久\n,,,一个 ZIP 包\n", "N", number)
	rows, err := ReadList(strings.NewReader(list), 2026)
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(group(), "期满", rows)
	want := []ItemVerdict{{Verdict{Number: number}, "1-3,7"}, {Verdict{Number: number, KeepUntil: Permanent}, "5"}}
	if err != nil || len(r.Records) > 0 || !slices.Equal(r.Items, want) || !slices.Equal(want[0].Ordinals(), []int{1, 2, 3, 7}) {
		t.Fatalf("New = %+v, %v; want %+v", r, err, want)
	}
	text, _ := r.Encode()
	for _, change := range [][2]string{{formatWithItems, format}, {`"5"`, `"3"`}, {"1-3,7", "1-2000000000"}, {"1-3,7", "7,1"}, {"1-3,7", "0"}, {"1-3,7", ""}} {
		if _, err := Parse([]byte(strings.Replace(string(text), change[0], change[1], 1))); !errors.Is(err, ErrReport) {
			t.Errorf("a report with %s for %s: %v; want ErrReport", change[1], change[0], err)
		}
	}

	var many []Verdict
	for i := range MaxItems + 1 {
		many = append(many, Verdict{Number: fmt.Sprintf("%s-%04d", number, 2*i+1)})
	}
	if r, err := New(group(), "期满", many[:MaxItems]); err != nil {
		t.Errorf("%d scattered items: %v", MaxItems, err)
	} else if _, err := r.Encode(); err != nil {
		t.Errorf("%d scattered items: %v", MaxItems, err)
	}
	for name, verdicts := range map[string][]Verdict{
		"too many":               many,
		"an item twice":          {rows[0], rows[0]},
		"a record and its items": {rows[0], {Number: number}},
	} {
		if _, err := New(group(), "期满", verdicts); !errors.Is(err, ErrReport) {
			t.Errorf("%s: %v; want ErrReport", name, err)
		}
	}
}
