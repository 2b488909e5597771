package offsite

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/nodepb"
)

func TestEstimateClaimsOnlyWhatIsSetOrMeasured(t *testing.T) {
	const lacking = 1e9
	fetching := func(rate uint64, seconds uint32) *nodepb.ProgressReply {
		return &nodepb.ProgressReply{Copies: []*nodepb.CopyProgress{{State: "fetching", BytesPerSecond: rate, MeasuredSeconds: seconds}}}
	}
	byDay, closedByDay := config.Link{Hours: "8-20", BytesPerSecond: 1000}, config.Link{Hours: "8-20", Closed: true}
	for name, tt := range map[string]struct {
		rules  []config.Link
		holder *nodepb.ProgressReply
		want   *nodepb.HolderNeed
	}{
		"nothing known":       {nil, nil, &nodepb.HolderNeed{}},
		"a limit":             {[]config.Link{{BytesPerSecond: 1000}}, nil, &nodepb.HolderNeed{LineSeconds: 1e6}},
		"another's limit":     {[]config.Link{{Centre: "330300", BytesPerSecond: 1000}}, nil, &nodepb.HolderNeed{}},
		"half the hours":      {[]config.Link{closedByDay, {BytesPerSecond: 1000}}, nil, &nodepb.HolderNeed{LineSeconds: 2e6}},
		"the holder's limit":  {nil, &nodepb.ProgressReply{Limits: weekOf(nil, "", 500)}, &nodepb.HolderNeed{LineSeconds: 2e6}},
		"no common hour":      {[]config.Link{{Hours: "20-8", Closed: true}}, &nodepb.ProgressReply{Limits: weekOf([]config.Link{closedByDay}, "", 0)}, &nodepb.HolderNeed{Closed: true}},
		"a rate":              {nil, fetching(100, 60), &nodepb.HolderNeed{LineSeconds: 1e7, Measured: true}},
		"a rate of a moment":  {nil, fetching(100, 2), &nodepb.HolderNeed{}},
		"a rate at the limit": {[]config.Link{byDay}, fetching(990, 60), &nodepb.HolderNeed{}},
	} {
		got := &nodepb.HolderNeed{LackingBytes: lacking}
		estimate(got, weekOf(tt.rules, "330200", 0), tt.holder, monday.Add((5*hoursPerWeek+12)*time.Hour))
		if tt.want.LackingBytes = lacking; !proto.Equal(got, tt.want) {
			t.Errorf("%s: %v; want %v", name, got, tt.want)
		}
	}
}
