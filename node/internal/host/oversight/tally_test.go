package oversight

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestReadsAddUpForOneHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := &New(Config{Reads: 10}).reads
		reads.add("registrar", 9)

		time.Sleep(time.Hour)
		if reads.add("registrar", 9) {
			t.Error("the reads of two hours have reached the limit")
		}
		time.Sleep(59 * time.Minute)
		if !reads.add("registrar", 1) {
			t.Error("ten reads within an hour have not reached the limit")
		}
	})
}
