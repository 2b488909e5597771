package admin

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/logbook"
)

func TestEntriesAreSelected(t *testing.T) {
	e := logbook.Entry{
		At: "2026-03-01T09:31:12.480+08:00", Action: "dengbei.node.v1.Records/Show", Outcome: logbook.Refused,
		Actor: "unit@330102-2", Object: "330102-2026-000003-4",
	}
	for _, tt := range []struct {
		give entrySelection
		want bool
	}{
		{entrySelection{}, true},
		{entrySelection{actor: "unit", action: "Records/", object: e.Object, outcome: "refused", since: "2026-03-01", until: "2026-03-01"}, true},
		{entrySelection{actor: "operator"}, false},
		{entrySelection{object: "330102-2026"}, false},
		{entrySelection{outcome: "done"}, false},
		{entrySelection{since: "2026-03-02"}, false},
		{entrySelection{until: "2026-02-28"}, false},
	} {
		if err := tt.give.check(); err != nil {
			t.Fatal(err)
		}
		if got := tt.give.matches(e); got != tt.want {
			t.Errorf("%+v matches: %t; want %t", tt.give, got, tt.want)
		}
	}
	var usage *term.UsageError
	if err := (&entrySelection{outcome: "maybe"}).check(); !errors.As(err, &usage) {
		t.Errorf("--outcome maybe: %v; want wrong usage", err)
	}
}

func TestLogbookExports(t *testing.T) {
	line := []byte(`{"n":1}`)
	all := func(row func(logbook.Entry, []byte) error) error {
		return row(logbook.Entry{Number: 1, Action: "start", Outcome: logbook.Done, Object: "=1+1", Roles: []string{"centre", "voter"}}, line)
	}
	var lines, table bytes.Buffer
	if err := errors.Join(writeLines(&lines, all), writeEntriesCSV(&table, all)); err != nil {
		t.Fatal(err)
	}
	if lines.String() != "{\"n\":1}\n" {
		t.Errorf("JSON Lines %q; want the line as it was", lines.String())
	}
	if got := table.String(); !strings.Contains(got, "'=1+1") || !strings.Contains(got, "centre voter") || strings.Count(got, "\r\n") != 2 {
		t.Errorf("CSV %q; want two rows, and no formula", got)
	}
}

// A logbook that was compared with no copy is not called good, unless there is none.
func TestVerdictOnALogbook(t *testing.T) {
	away, there := comparedCopy{Centre: "a", Failure: "away"}, comparedCopy{Centre: "b", Entries: 3}
	for _, tt := range []struct {
		name     string
		copies   []comparedCopy
		findings []logbook.Finding
		good     bool
		falsity  bool
	}{
		{"no other centre", nil, nil, true, false},
		{"one of two copies", []comparedCopy{away, there}, nil, true, false},
		{"none of them", []comparedCopy{away}, nil, false, false},
		{"something was found", []comparedCopy{away}, []logbook.Finding{{Entry: 7, What: "x"}}, false, true},
	} {
		err := (&verifiedLogbook{Copies: tt.copies, Findings: tt.findings}).wrong()
		if (err == nil) != tt.good || errors.Is(err, term.ErrFalse) != tt.falsity {
			t.Errorf("%s: %v; want good %t, false %t", tt.name, err, tt.good, tt.falsity)
		}
	}
}
