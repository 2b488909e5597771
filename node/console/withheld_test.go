package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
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

func TestTheWithheldPageNamesAContradictingCertificate(t *testing.T) {
	n := newFakeNode(identity.Operator)
	n.replies["Rollbacks/Show"] = &nodepb.RollbackReply{Unconfirmed: true, Unwitnessed: true, ContradictedByPaper: true}
	n.replies["Operation/Alarms"] = &nodepb.AlarmsReply{}
	n.wantPage(t, "members/withheld", []string{"请向持证人索取该证书"}, []string{"失去联系期间运行过"})
}

func TestARestrictionThatIsOnlyHereSaysSo(t *testing.T) {
	for _, onlyHere := range []bool{false, true} {
		n := newFakeNode(identity.Registrar)
		n.replies["Purges/Block"] = &nodepb.RecordPurge{OnlyHere: onlyHere}

		next := n.post("members/restrict", "restriction=block&reason=x&restricted_number="+formRecord).Header().Get("Location")
		_, outcome, _ := strings.Cut(next, "?")
		page := n.serve(httptest.NewRequest(http.MethodGet, "/members/restrict?"+outcome, nil)).Body.String()
		if strings.Contains(page, "其他中心还不知道这项限制") != onlyHere {
			t.Errorf("the page %s after the block; want the warning: %t\n%s", next, onlyHere, page)
		}
	}
}
