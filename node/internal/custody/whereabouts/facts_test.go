package whereabouts

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestALongEvaluationIsSplitAndHasNoDiscovery(t *testing.T) {
	var found []fact
	for i := range 2000 {
		found = append(found, fact{Kind: kindMedium, Subject: fmt.Sprint(i), Value: string(Has), Number: fmt.Sprint("K-", i), Place: strings.Repeat("库", 30)})
	}

	entries := split(slices.Clone(found), 5, true)
	for i, e := range entries {
		text, _ := json.Marshal(e)
		sealed, _ := json.Marshal(string(text))
		if last := i == len(entries)-1; len(sealed) > 100<<10 || e.Complete != last {
			t.Errorf("entry %d of %d has %d bytes, and is complete: %t", i, len(entries), len(sealed), e.Complete)
		}
	}

	// The node was killed after the first entry.
	rest := split(factsOf(entries[:1]).unknown(found), 9, true)
	all := factsOf(append(entries[:1], rest...))
	if len(all.Media) != len(found) || slices.ContainsFunc(all.Media, func(m Medium) bool { return m.FoundAtMillis != 0 }) {
		t.Errorf("%d media are listed; want %d, and none as a discovery", len(all.Media), len(found))
	}
}

func TestLaterFindingsOnlyAddToAMedium(t *testing.T) {
	const absent Finding = ""
	for _, tt := range []struct {
		name     string
		findings []Finding // of one search each, at the times 1, 2, 3
		want     Medium
	}{
		{"it stays listed", []Finding{Has, absent, MayHave}, Medium{Finding: Has}},
		{"it is discovered", []Finding{absent, Has}, Medium{Finding: Has, FoundAtMillis: 2}},
		{"a doubt is confirmed", []Finding{MayHave, Has}, Medium{Finding: Has}},
		{"a doubt is cleared for good", []Finding{MayHave, absent, MayHave}, Medium{Finding: Cleared, ClearedAtMillis: 2}},
		{"proof counts after that", []Finding{MayHave, absent, Has}, Medium{Finding: Has}},
	} {
		var entries []entry
		for i, finding := range tt.findings {
			var found []fact
			if finding != absent {
				found = []fact{{Kind: kindMedium, Value: string(finding)}}
			}
			entries = append(entries, split(factsOf(entries).unknown(found), int64(i+1), i == 0)...)
		}

		if got := factsOf(entries).Media; !slices.Equal(got, []Medium{tt.want}) {
			t.Errorf("%s: the media are %+v; want %+v", tt.name, got, tt.want)
		}
	}
}

func TestALateRestoreIsListedApart(t *testing.T) {
	given := func(millis ...int64) []fact { return []fact{{Kind: kindGivenOut, Subject: "N", Millis: millis}} }
	entries := split(given(3, 3), 10, true)
	entries = append(entries, split(factsOf(entries).unknown(given(1, 3, 3, 3)), 20, false)...)

	all := factsOf(entries)
	if got := fmt.Sprint(all.GivenOut); got != "[{N [3 3] 0} {N [1 3] 20}]" || len(all.unknown(given(1, 3, 3, 3))) > 0 {
		t.Errorf("given out: %s; want two copies at first, two more later, and then nothing new", got)
	}
}
