package console

import (
	"net/http"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

func TestTheSafetyPageProposesDrives(t *testing.T) {
	n := nodeWithANearCopy(identity.Custodian)
	need := &nodepb.HolderNeed{Holder: "330200", LackingBytes: 1e13, LineSeconds: 93 * 86400}
	drives := &nodepb.SeedingsReply{Needs: []*nodepb.HolderNeed{need}}
	n.replies["Operation/Safety"].(*nodepb.SafetyReply).Drives, n.replies["Seedings/List"] = drives, drives
	n.wantPage(t, "copies", nil, []string{"硬盘送达"})
	need.Proposed = true
	n.wantPage(t, "copies", []string{"还缺 10.0 TB", "至少需要 93 天", `href="/media/seed?id=330100-330200"`}, []string{"实测"})

	n.replies["OfflineSets/Folders"] = &nodepb.OfflineFolders{Targets: []*nodepb.OfflineFolder{{Path: "/mnt", OwnDisk: true}, {Path: "/mnt/usb"}}}
	n.wantRefusal(t, n.post("media/seed", "holder=330200&seed_drive=/mnt"), "form.choice")
	want := &nodepb.WriteDrivesRequest{Holder: "330200", Folder: "/mnt/usb", UntilMillis: 4102416000000}
	if w := n.post("media/seed", "holder=330200&seed_drive=/mnt/usb&seed_until=2099-12-31"); w.Code != http.StatusSeeOther ||
		len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
		t.Errorf("status %d after %v; want %v", w.Code, n.changes, want)
	}
}
