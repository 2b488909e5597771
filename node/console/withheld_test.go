package console

import (
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

func TestTheWithheldPageSaysThatAMemberContradicts(t *testing.T) {
	warning := []string{"查明哪一方有误之前不要确认"}
	for _, unwitnessed := range []bool{false, true} {
		n := newFakeNode(identity.Operator)
		n.replies["Rollbacks/Show"] = &nodepb.RollbackReply{Unconfirmed: true, Unwitnessed: unwitnessed}

		n.replies["Operation/Alarms"] = &nodepb.AlarmsReply{Alarms: []*nodepb.Alarm{{Kind: string(alarm.Quorum)}}}
		n.wantPage(t, "members/withheld", nil, warning)

		n.replies["Operation/Alarms"] = &nodepb.AlarmsReply{Alarms: []*nodepb.Alarm{{Kind: string(alarm.Diverged)}}}
		n.wantPage(t, "members/withheld", warning, nil)
	}
}
