package registry

import (
	"bytes"
	"testing"

	"dengbei/registry/registrypb"
)

// stampYear registers a time-stamp at the start of a year, which lasts to the start of another.
func (l *log) stampYear(year, until int64) []byte {
	l.t.Helper()
	c := testTimestamp(l.t, l.s, hangzhou, started+year*365*day)
	c.ValidUntilMillis = started + until*365*day
	c.RenewAtMillis = c.ValidUntilMillis - 90*day
	if r := l.apply(cmd(started+year*365*day, c))[0]; r.Err() != nil {
		l.t.Fatal(r.Err())
	}
	return c.Token
}

func TestLinksOfAnEarlierReleaseStay(t *testing.T) {
	l, publish := publishing(t)
	l.apply(publish())
	var of [][]byte // by year
	for year := range int64(7) {
		of = append(of, l.stampYear(year, year+5))
	}
	l.wantStamped(1, of[0], of[1], of[2]) // each gains one year

	l.apply(cmd(started, l.guardStep(shangcheng, &registrypb.GuardStep{Kind: registrypb.GuardStep_ON}))) // a command of level 6
	of = append(of, l.stampYear(7, 12), l.stampYear(8, 30), l.stampYear(9, 30), l.stampYear(10, 15))
	l.wantStamped(1, of[0], of[1], of[2], of[3], of[7])
	l.stampYear(12, 40) // after the renewal was due
	l.wantStamped(1, of[0], of[1], of[2], of[3], of[7], of[8])

	chain := must(l.s.Timestamps(1, func(c *registrypb.Timestamp) bool { return !bytes.Equal(c.GetToken(), of[8]) }))(t)
	if !bytes.Equal(chain[len(chain)-1].GetToken(), of[9]) {
		t.Error("a token that does not hold is not replaced by the next one of the same certificate")
	}
}

func TestOldestTimestampsPassOverALapsedChain(t *testing.T) {
	l, publish := publishing(t)
	l.apply(publish())
	l.stampYear(0, 1)
	resumed := l.stampYear(2, 4)
	l.stampYear(3, 8)
	l.stampYear(4, 9)
	if chain := must(l.s.OldestTimestamps(func(*registrypb.Timestamp) bool { return true }))(t); len(chain) != 2 || !bytes.Equal(chain[0].GetToken(), resumed) {
		t.Errorf("OldestTimestamps = %v; want the two links after the gap", chain)
	}
}
