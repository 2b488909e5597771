//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/deploy/e2e/network"
)

// TestShipment is scenario S-8: a county's backups go in parts to an archive of another province that has no node. One part is missing and one
// is damaged, so there is no receipt; with it the copy counts.
func TestShipment(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a process: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{{Code: "330411", Name: "嘉兴市秀洲区", Voter: true, Longitude: 120.710, Latitude: 30.765}})
	c, paths := n.Centres[0], strings.NewReplacer("@", n.Path()+"/")
	for _, d := range pack(t, n.Centres, "数字化成果", 3) {
		handIn(t.Context(), []*delivery{d}, 1).wait(t)
		registered(t, n, time.Minute)
	}
	owner := func(into any, line string) {
		t.Helper()
		must(t, n.CLI(t.Context(), into, strings.Fields(paths.Replace(line)+" --config "+c.File)...))
	}
	holder := func(line, refusal string) {
		t.Helper()
		err := n.CLI(t.Context(), nil, strings.Fields(paths.Replace("shipment "+line+" --dir @holder"))...)
		if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Fatalf("%s: %v; want %q", line, err, refusal)
		}
	}
	planned := func(want ...string) {
		t.Helper()
		var plan json.RawMessage
		err := n.CLI(t.Context(), &plan, "backup", "plan", "--config", c.File) // the class wants a third copy
		if slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(string(plan), text) }) {
			t.Errorf("the plan is %s, %v; want %q", plan, err, want)
		}
	}
	agree := func(id, more string) {
		holder("offer "+id+" --owner 330411 --holder 341000 --name 黄山市档案馆 --longitude 118.338 --latitude 29.715 -o @"+id+more, "")
		owner(nil, "shipment accept @"+id)
	}
	agree("2026-1", "")
	owner(nil, "policy get -o @policy")
	var parts []string
	write := func() bool {
		var written struct {
			Left uint64 `json:"left_bytes"`
		}
		parts = append(parts, fmt.Sprint("@K-", len(parts)+1))
		owner(&written, "carrier write --own-disk --set at-341000 --gb 0.0014 "+parts[len(parts)-1])
		return written.Left > 0 && len(parts) < 30
	}
	for write() {
	}
	owner(nil, "shipment send 341000 --seal 0047 --out @first")
	planned("1 of 3 copies", "no shipment yet")

	const list, receive = "@first/330411-standard-1.list", "receive --policy @policy -o @receipt "
	signed, err := os.ReadFile(paths.Replace(list))
	must(t, err, os.WriteFile(n.Path("forged"), bytes.Replace(signed, []byte("0047"), []byte("0048"), 1), 0o600))
	holder(receive+"@forged --seal 0048", "not signed by its sender")
	holder(receive+list+" --seal 0048", "another seal")
	holder(receive+list+" --seal 0047 "+strings.Join(parts[1:], " "), "K-1 is missing")
	config := n.Path("K-1", "data", "330411-standard-1", "config")
	whole, err := os.ReadFile(config)
	sm3, unread := os.ReadFile(n.Path("K-1", "manifest-sm3.txt"))
	if must(t, err, unread, os.WriteFile(config, whole[1:], 0o600)); !bytes.Contains(sm3, []byte(digest.OfSM3(whole).Hex()+"  data/")) {
		t.Errorf("the list with SM3 is %s", sm3)
	}
	holder(receive+list+" --seal 0047 @K-1", "K-1 is damaged")
	must(t, os.WriteFile(config, whole, 0o600))
	holder(receive+list+" --seal 0047 @K-1", "")
	owner(nil, "shipment confirm @receipt")
	planned("2 of 3 copies", `"role": "media"`, "on carriers that were read on")
	restoreWithoutUs(t, n, c, strings.Fields(paths.Replace(strings.Join(parts, " ")))...)

	// A carrier that takes the place of a lost one counts once it is there.
	holder(receive+list+" --seal 0047 --lost K-2", "K-2 is missing")
	owner(nil, "carrier give-up K-2 --reason 遗失")
	owner(nil, "carrier check --own-disk @K-2") // it has turned up, but here
	planned("1 of 3 copies")
	owner(nil, "carrier give-up K-2 --reason 受潮")
	write()
	owner(nil, "shipment confirm @receipt")
	planned("1 of 3 copies", "lost or damaged")
	owner(nil, "shipment send 341000 --seal 0048 --out @second")
	holder("receive @second/330411-standard-1.list --policy @policy --seal 0048 -o @next "+parts[len(parts)-1], "")
	owner(nil, "shipment confirm @next")
	planned("2 of 3 copies")
	agree("2026-2", " --amends 2026-1 --every 30")
	planned("2 of 3 copies")
	owner(nil, "agreement end 2026-2")
	agree("2027-1", "") // under which nothing has arrived
	planned("1 of 3 copies")
}
