package console

import (
	"net/http"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func TestADeadVolumeIsGivenUpWithItsLossOnlyIfThatIsTicked(t *testing.T) {
	for tick, acceptLoss := range map[string]bool{"": false, "&accept_loss=on": true} {
		n := newFakeNode(identity.Operator)
		n.replies["Volumes/List"] = &nodepb.VolumesReply{Volumes: []*nodepb.Volume{{Name: "disk2", State: "unreachable"}}}
		n.wantPage(t, "volumes/change?id=disk2", []string{"仍要放弃"}, []string{" checked"})

		w := n.post("volumes/change?id=disk2", "seen=unreachable&final=on"+tick)
		want := &nodepb.GiveUpVolumeRequest{Name: "disk2", AcceptLoss: acceptLoss}
		if w.Code != http.StatusSeeOther || len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
			t.Errorf("status %d after %v; want %v", w.Code, n.changes, want)
		}
	}
}
