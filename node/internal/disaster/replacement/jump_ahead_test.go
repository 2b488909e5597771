package replacement

import (
	"testing"
	"time"
)

func TestTwoRecoveriesOfARegistryThatIsAheadJumpApart(t *testing.T) {
	now := time.Date(2027, time.March, 1, 0, 0, 0, 0, time.UTC)
	known := now.AddDate(1, 0, 0).UnixMilli()
	first, second := jumpAfter(known, now.UnixMilli()), jumpAfter(known, now.Add(time.Hour).UnixMilli())
	if first.GetYear() != 2028 || second.GetSkipped()-first.GetSkipped() != 3600*jumpPerSecond {
		t.Errorf("jumps an hour apart: %v and %v; want both in 2028, and the later one further", first, second)
	}
}
