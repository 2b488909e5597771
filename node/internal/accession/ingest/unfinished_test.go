package ingest

import (
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

func TestOverstaying(t *testing.T) {
	now := time.Now()
	entry := func(id, registrant string, sizeBytes int64, age time.Duration) intake.Unfinished {
		return intake.Unfinished{ID: digest.Of([]byte(id)), Registrant: registrant, SizeBytes: sizeBytes, At: now.Add(-age)}
	}
	all := []intake.Unfinished{
		entry("too old", "a", 1, 3*time.Hour), entry("of one with many", "a", 50, time.Hour), entry("of another", "b", 100, time.Hour),
		entry("newer", "a", 60, time.Minute), entry("newest", "a", 40, time.Second), entry("larger than all", "c", 101, time.Second),
	}
	var got []string
	for _, u := range overstaying(all, now.Add(-2*time.Hour), 100) {
		for _, name := range []string{"too old", "of one with many", "of another", "newer", "newest", "larger than all"} {
			if u.ID == digest.Of([]byte(name)) {
				got = append(got, name)
			}
		}
	}
	if want := "larger than all, of one with many, too old"; strings.Join(got, ", ") != want {
		t.Errorf("removed are %q; want %q", got, want)
	}
}
