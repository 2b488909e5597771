package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

func TestWhoIsOfferedToAcknowledgeAnAlarm(t *testing.T) {
	all := []string{"operator", "security", "auditor", "registrar", "custodian"}
	for _, tt := range []struct {
		name, staffing string
		roles          []string
		kind           alarm.Kind
		first, says    string
		want           bool
	}{
		{"the auditor, about security", "separate", []string{"auditor"}, alarm.Forged, "", "", true},
		{"the auditor, an ordinary one", "separate", []string{"auditor"}, alarm.Healed, "", "", false},
		{"the operator, about security", "separate", []string{"operator"}, alarm.Forged, "", "", false},
		{"all roles, an ordinary one", "small", all, alarm.Healed, "", "", true},
		{"all roles, as the first of two", "small", all, alarm.Forged, "", "须由两人分别确认", true},
		{"all roles, once more", "small", all, alarm.Forged, "me", "还须另一人确认", false},
		{"all roles, as the second of two", "small", all, alarm.Forged, "wang", "还须另一人确认", true},
	} {
		n := newFakeNode(identity.Role(tt.roles[0]))
		me := n.replies["Accounts/Me"].(*nodepb.MeReply)
		me.Roles, me.Staffing = tt.roles, tt.staffing
		n.replies["Inbox/List"], n.replies["Inbox/Poll"], n.replies["Setup/Checklist"] = nil, nil, nil
		n.replies["Operation/Alarms"] = &nodepb.AlarmsReply{Alarms: []*nodepb.Alarm{{Id: "a1", Kind: string(tt.kind), Times: 1, AcknowledgedBy: tt.first}}}
		w, client := httptest.NewRecorder(), &rpc.Client{
			Accounts: nodepb.NewAccountsClient(n), Operation: nodepb.NewOperationClient(n), Inbox: nodepb.NewInboxClient(n), Setup: nodepb.NewSetupClient(n),
		}
		New(client, "/").ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/alarms", nil))
		if page := w.Body.String(); w.Code != http.StatusOK || strings.Contains(page, `value="a1"`) != tt.want || !strings.Contains(page, tt.says) {
			t.Errorf("%s: status %d; want a button: %t, and %q:\n%s", tt.name, w.Code, tt.want, tt.says, page)
		}
	}
}
