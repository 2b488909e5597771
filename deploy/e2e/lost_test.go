//go:build e2e

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// TestLostRecordHandedInAgain destroys a county whose backups nobody holds. The recovery names what is lost; the unit hands
// the same folder in again, and the record comes back under its number, equal to the certificate that it had.
func TestLostRecordHandedInAgain(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes and destroys one: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170},
	})
	c := n.Centre("330282")
	all := []*delivery{deliver(t, c, "没有副本的案卷")}
	d, began := all[0], time.Now()
	handIn(t.Context(), all, 1).wait(t)
	registered(t, n, time.Minute)
	checkLog(t, n, all)
	checkCertificates(t, n, all)
	number, policy := d.number, n.Path("certificates", "policy.txt")
	before, err := os.ReadFile(n.Path("certificates", number))
	if err != nil {
		t.Fatal(err)
	}

	certified := time.Now()
	escrow := splitEscrow(t, n, c)
	c.Destroy(t)
	lost := time.Now()
	c.Replace(t, n.Centres[0])
	report, err := escrow.recover(t.Context(), n, c)
	if err == nil || !strings.Contains(err.Error(), number) || !strings.Contains(err.Error(), c.Registrant.ID) {
		t.Fatalf("recover = %v; want it to name %s and whom to ask", err, number)
	}
	if rpo := report.Achieved.RPO; rpo < lost.Sub(certified).Seconds() || rpo > time.Since(began).Seconds() {
		t.Errorf("RPO = %.1f s; want the time from the registration to the loss, at least %v", rpo, lost.Sub(certified))
	}
	status, err := c.Status(t.Context())
	if err != nil || !slices.ContainsFunc(status.GetAlarms(), func(a string) bool { return strings.Contains(a, number) }) {
		t.Errorf("alarms %q, %v; want the lost record among them", status.GetAlarms(), err)
	}

	var losses struct {
		Records []struct {
			Number string
			LostAt string `json:"lost_at"`
		}
	}
	must(t, n.CLI(t.Context(), &losses, "backup", "lost", "--config", c.File))
	if len(losses.Records) != 1 || losses.Records[0].Number != number || losses.Records[0].LostAt == "" {
		t.Errorf("backup lost lists %+v; want the loss of %s registered", losses, number)
	}
	shown, err := n.Centres[0].Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: number, Level: nodepb.ReadLevel_LINEARIZABLE})
	if err != nil || !shown.GetLost() {
		t.Errorf("the province shows %v, %v; want the record lost", shown, err)
	}

	t.Run("GivenUp", func(t *testing.T) { giveUpInBrowser(t, n, c, number) })

	reply, err := c.Registrant.Submit(t.Context(), d.Parcel)
	if err != nil || reply.GetExisting() || reply.GetReceipt() == nil {
		t.Fatalf("handed in again: %v, %v; want a receipt for new bytes", reply, err)
	}
	registered(t, n, time.Minute)
	restoreAndCompare(t, n, d, policy, "restored")
	checkFound(t, n.Centre("330000"), d, true)
	after, err := c.Registrar.Records.Certificate(t.Context(), &nodepb.ShowRecordRequest{Number: number})
	if err != nil || string(after.GetCertificate()) != string(before) {
		t.Errorf("certificate of %s afterwards: %d bytes, %v; want the same %d", number, len(after.GetCertificate()), err, len(before))
	}
	if status, err = c.Status(t.Context()); err != nil || slices.ContainsFunc(status.GetAlarms(), func(a string) bool { return strings.Contains(a, number) }) {
		t.Errorf("alarms %q, %v; want the record no longer among them", status.GetAlarms(), err)
	}
}

// lossJobs are the pages that giveUpInBrowser submits.
var lossJobs = []string{"copies/lost"}

// giveUpInBrowser has two officers give a lost record up.
func giveUpInBrowser(t *testing.T, n *network.Network, c *network.Centre, number string) {
	needs(t, "chromium")
	s := &shift{doors: &doors{Network: n, home: c, people: map[identity.Role]*person{}}, b: openBrowser(t), sites: map[identity.Role]string{},
		looked: map[string]bool{}, contents: map[string]string{}}
	s.b.lang = "zh-CN"
	for _, role := range []identity.Role{identity.Registrar, identity.Custodian} {
		s.people[role] = s.load(t, c.Config.Path("credentials"), string(role))
		s.sites[role] = s.b.site(s.people[role])
	}

	s.as(identity.Custodian, "due").sees("档案已丢失")
	s.byTwo(identity.Custodian, lossJobs[0], "given_up_records", number, "reason", "原件已不存在")
	s.as(identity.Custodian, lossJobs[0]).sees(number).sees("已放弃")
}
