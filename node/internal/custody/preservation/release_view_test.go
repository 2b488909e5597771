package preservation

import (
	"testing"

	"dengbei/registry/registrypb"
)

func TestOnlyAMachineThatHadTheFilesConfirmsTheirDeletion(t *testing.T) {
	order := &registrypb.Release{Authority: "330205", ManifestSequence: 5}
	for _, tt := range []struct {
		name, holder  string
		before, signs uint64 // serials of the last receipt before the order, and of the deletion
		want          bool
	}{
		{"the same machine", "330300", 7, 7, true},
		{"a replacement that fetched only later backups", "330300", 7, 10, false},
		{"a machine whose receipt its replacement has overwritten", "330300", 10, 7, true},
		{"a recovered owner that was once a holder", "330205", 7, 10, true},
	} {
		history := []*registrypb.Receipt{{ManifestSequence: 4, HolderSerial: tt.before}, {ManifestSequence: 5, HolderSerial: 10}}
		if got := confirms(&registrypb.Deletion{Holder: tt.holder, HolderSerial: tt.signs}, order, lastToHold(history, order)); got != tt.want {
			t.Errorf("%s: confirms = %t; want %t", tt.name, got, tt.want)
		}
	}
}

func TestALaterHolderNeverHadPurgedFiles(t *testing.T) {
	purge := &registrypb.OrderTerms{Reason: registrypb.OrderReason_ORDER_REASON_PURGE, Purge: &registrypb.PurgeTerms{}}
	order := &registrypb.Release{ManifestSequence: 5, ReleasedAtMillis: 1000, Terms: purge}
	fetchers := []*registrypb.Member{{Code: "330100"}, {Code: "330600"}}
	deletions := []*registrypb.Deletion{{Holder: "330100", Files: 4, RegisteredAtMillis: 1000}, {Holder: "330600", HolderSerial: 8, RegisteredAtMillis: 1000}}
	holders := orderHolders{order: order, fetchers: fetchers, deletions: deletions, tooEarly: []string{"330200-8"}, first: 2}

	for _, tt := range []struct {
		name, holder string
		signedAt     int64
		want         uint64
	}{
		{"a receipt before the purge", "330300", 999, 8},
		{"a later holder", "330300", 1001, 0},
		{"an earlier holder that signs again", "330100", 1001, 8},
		{"a partner that had no file then, and holds a copy now", "330600", 1001, 0},
		{"one that had given up an older backup", "330600", 999, 0},
		{"a machine that was lost before the record came", "330200", 1, 0},
	} {
		history := []*registrypb.Receipt{{ManifestSequence: 1, Holder: tt.holder, HolderSerial: 8, RegisteredAtMillis: tt.signedAt}}
		if tt.signedAt > order.GetReleasedAtMillis() {
			history[0].ManifestSequence = holders.first
		}
		if got := lastToHold(holders.relevant(history), order); got != tt.want {
			t.Errorf("%s: machine %d had the files; want %d", tt.name, got, tt.want)
		}
	}
}
