//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// TestMostVotersLost destroys two of three voters, the founder with the network's CA among them, and lets the network go on from the
// third. The numbers jump, and certificates stay valid. One of the dead comes back from an old disk and is kept out; then both centres
// are enrolled anew.
func TestMostVotersLost(t *testing.T) {
	t.Parallel()
	n := five(t, func(s *network.Spec) { s.More = network.CompareOften })
	founder, survivor, city, county := n.Centre("330000"), n.Centre("330100"), n.Centre("330200"), n.Centre("330102")
	saved := n.Path("ca")
	if err := os.CopyFS(saved, os.DirFS(founder.Config.Path("ca"))); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(saved+"/ca.key", 0o600); err != nil {
		t.Fatal(err)
	}
	before := pack(t, n.Centres, "灾前", 20)
	handIn(t.Context(), before, 20).wait(t)
	registered(t, n, time.Minute)
	checkLog(t, n, before)
	old := certificates(t, n, survivor, before)
	status := agreed(t, n)

	recover := func(args ...string) error {
		return n.Alone(t.Context(), strings.Repeat(survivor.Password+"\n", 2), nil, append([]string{"network", "recover", "--config", survivor.File}, args...)...)
	}
	refused := func(err error, why string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("network recover = %v; want a refusal that says %q", err, why)
		}
	}
	refused(recover(), "stop it first")
	survivor.Stop(t)
	refused(recover("--yes", "--lost", "330000", "--reason", "test"), "which is a majority")

	founder.Kill(t)
	city.Kill(t)
	disk := n.Path("disk")
	if err := os.CopyFS(disk, os.DirFS(city.Config.DataDir)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []*network.Centre{founder, city} {
		if err := os.RemoveAll(c.Config.DataDir); err != nil {
			t.Fatal(err)
		}
	}
	var survey struct {
		Obstacles []string `json:"obstacles"`
		Revoked   []string `json:"revoked"`
		Voters    []string `json:"voters_afterwards"`
		From      string   `json:"log_taken_from"`
		Done      bool     `json:"done"`
		Skipped   uint64   `json:"skipped_serials"`
	}
	refused(recover(), "take-ca")
	if err := n.CLI(t.Context(), nil, "network", "take-ca", saved, "--config", survivor.File); err != nil {
		t.Fatal(err)
	}
	dry := []string{"network", "recover", "--config", survivor.File}
	network.Until(t, time.Minute, "the others have noticed", func(ctx context.Context) error { return n.CLI(ctx, &survey, dry...) })
	if survey.Done || len(survey.Revoked) != 2 || len(survey.Voters) != 1 {
		t.Errorf("survey %+v; want two lost voters and one left", survey)
	}
	refused(recover("--yes", "--lost", "330000", "--reason", "火灾"), "330200")
	act := append(dry, "--yes", "--lost", "330000", "--lost", "330200", "--reason", "火灾")
	if code, _, ok := strings.Cut(survey.From, "-"); ok { // it depends on what came last
		act = append(act, "--log-from", code)
	}
	refused(n.Alone(t.Context(), survivor.Password+"\nguessed\n", nil, act...), "password or second factor is wrong") // the operator alone
	if err := n.Alone(t.Context(), strings.Repeat(survivor.Password+"\n", 2), &survey, act...); err != nil || !survey.Done || survey.Skipped == 0 {
		t.Fatalf("network recover = %+v, %v", survey, err)
	}
	if err := recover("--yes", "--lost", "330000", "--reason", "again"); err != nil {
		t.Errorf("network recover again = %v; want it to say that all is done", err)
	}

	whole := n.Centres
	t.Cleanup(func() { n.Centres = whole })
	n.Centres = []*network.Centre{survivor, county, n.Centre("330282")}
	survivor.Start(t)
	for _, c := range n.Centres[1:] {
		c.AwaitQuorum(t)
	}
	after := pack(t, n.Centres, "灾后", 9)
	handIn(t.Context(), after, 9).wait(t)
	registered(t, n, time.Minute)
	checkNumbers(t, survivor, before)
	for authority, serials := range serialsOf(t, survivor, after) {
		if slices.Min(serials) <= survey.Skipped {
			t.Errorf("new serials of %s: %v; want them beyond the jump of %d", authority, serials, survey.Skipped)
		}
	}
	network.AwaitComparison(t, n.Centres...)
	fresh := certificates(t, n, survivor, after)
	must(t, n.CLI(t.Context(), nil, "node", "later-decisions", "--entered", "1", "--config", survivor.File)) // earlier records may have lost a block
	for id, c := range certificates(t, n, survivor, before) {
		if !bytes.Equal(c, old[id]) {
			t.Errorf("the certificate of %s has changed", id)
		}
	}
	t.Logf("%d certificates from before and %d from after the loss hold", len(old), len(fresh))

	if err := os.CopyFS(city.Config.DataDir, os.DirFS(disk)); err != nil {
		t.Fatal(err)
	}
	private(t, city.Config.DataDir)
	city.Launch(t)
	network.Until(t, time.Minute, "the dead voter is told", func(ctx context.Context) error {
		s, err := city.Status(ctx)
		if err == nil && !slices.ContainsFunc(s.GetAlarms(), func(a string) bool { return strings.Contains(a, "no longer in the network") }) {
			err = fmt.Errorf("its alarms are %q", s.GetAlarms())
		}
		return err
	})
	again := pack(t, n.Centres, "归来", 3)
	handIn(t.Context(), again, 3).wait(t)
	registered(t, n, time.Minute)
	city.Destroy(t)

	for _, c := range []*network.Centre{city, founder} {
		c.Replace(t, survivor)
	}
	n.Centres = whole
	network.Until(t, time.Minute, "three centres vote again", func(ctx context.Context) error {
		r, err := survivor.Operator.Network.Members(ctx, &nodepb.MembersRequest{})
		voting := 0
		for _, m := range r.GetMembers() {
			if role := m.GetRaftRole(); role == "leader" || role == "voter" {
				voting++
			}
		}
		if err == nil && voting != 3 {
			err = fmt.Errorf("%d vote", voting)
		}
		return err
	})
	agreed(t, n)
	survivor.Stop(t)
	checkPrefix(t, survivor, status)
}

// private gives a copied data directory the modes that a node wants.
func private(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.Chmod(path, 0o700)
		}
		return os.Chmod(path, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// checkNumbers makes sure that the numbers of each authority run on without a gap.
func checkNumbers(t *testing.T, at *network.Centre, all []*delivery) {
	t.Helper()
	for authority, list := range serialsOf(t, at, all) {
		slices.Sort(list)
		for i, serial := range list {
			if serial != uint64(i+1) {
				t.Errorf("numbers of %s: %v; want them from 1 without a gap", authority, list)
				break
			}
		}
	}
}

// serialsOf gives deliveries their numbers, and returns the serials by authority.
func serialsOf(t *testing.T, at *network.Centre, all []*delivery) map[string][]uint64 {
	t.Helper()
	serials := map[string][]uint64{}
	for _, d := range all {
		r, err := at.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: d.ID})
		if err != nil {
			t.Fatalf("submission %s of %s: %v", d.ID, d.centre.Code, err)
		}
		d.number = r.GetRecord().GetNumber()
		number, err := registry.ParseNumber(d.number)
		if err != nil {
			t.Fatal(err)
		}
		serials[number.Authority] = append(serials[number.Authority], number.Serial)
	}
	return serials
}

// certificates fetches the certificates of deliveries from one centre and checks each under the policy of its time.
func certificates(t *testing.T, n *network.Network, at *network.Centre, all []*delivery) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	network.Until(t, time.Minute, "all have certificates", func(ctx context.Context) error {
		for _, d := range all {
			r, err := at.Registrar.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: d.number})
			if err != nil {
				return err
			}
			p, err := at.Operator.Network.Policy(ctx, &nodepb.PolicyRequest{Number: d.number})
			if err != nil {
				return err
			}
			policy, err := tlog.ParsePolicy(p.GetPolicy())
			if err != nil {
				return err
			}
			if v, err := certificate.Verify(r.GetCertificate(), policy); err != nil || v.Number != d.number {
				return errors.Join(fmt.Errorf("certificate of %s", d.number), err)
			}
			out[d.ID] = r.GetCertificate()
		}
		return nil
	})
	return out
}

// checkPrefix makes sure that a stopped centre's public log begins with what it was once.
func checkPrefix(t *testing.T, c *network.Centre, once *nodepb.StatusReply) {
	t.Helper()
	fsm, err := registry.NewFSM(c.Config.Path("state"), registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := fsm.Close(); err != nil {
			t.Error(err)
		}
	}()
	root, err := fsm.State().Root(once.GetLogSize())
	if err != nil || !bytes.Equal(root[:], once.GetLogRoot()) {
		t.Errorf("root of the first %d entries is %x, %v; before the loss it was %x", once.GetLogSize(), root, err, once.GetLogRoot())
	}
	if fsm.State().Size() <= once.GetLogSize() {
		t.Error("the public log has not grown")
	}
}

// TestRegistryCarriedAway exports the registry of a running and of a stopped node, lets a new centre begin with it, and then, when every
// centre is gone, begins the network again from it.
func TestRegistryCarriedAway(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four processes and destroys them: set %s=1 to run it", network.EnvRun)
	}
	specs := network.Five()[:3]
	for i := range specs {
		specs[i].Holders = nil
	}
	n := network.Start(t, programs, specs)
	founder, city := n.Centres[0], n.Centres[1]
	before := pack(t, n.Centres, "导出前", 9)
	handIn(t.Context(), before, 9).wait(t)
	registered(t, n, time.Minute)
	checkLog(t, n, before)
	certificates(t, n, city, before)
	do := func(into any, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), into, args...); err != nil {
			t.Fatal(err)
		}
	}

	running := n.Path("running")
	do(nil, "network", "snapshot", "export", running, "--config", city.File)
	joined, err := n.Join(t.Context(), network.Spec{Code: "330300", Name: "温州市", Longitude: 120.70, Latitude: 28.00, Registry: running, Bare: true})
	if err != nil {
		t.Fatal(err)
	}
	agreed(t, n)
	log, err := os.ReadFile(n.Path("logs", joined.Code+".log"))
	if err != nil || !bytes.Contains(log, []byte("restored from snapshot")) || bytes.Contains(log, []byte("nstalled remote snapshot")) {
		t.Errorf("the new centre did not begin with what it was given: %v", err)
	}

	escrow := splitEscrow(t, n, city)
	opened := []string{"--share", escrow.shares[0], "--identity", escrow.officers[0], "--share", escrow.shares[1], "--identity", escrow.officers[1]}
	certificate := n.Path("certificate")
	do(nil, "certificate", "get", before[0].number, "--config", founder.File, "-o", certificate)
	status := agreed(t, n)
	stopped, ca := n.Path("stopped"), n.Path("ca")
	city.Stop(t)
	var exported struct {
		Digest string `json:"digest"`
	}
	do(&exported, "network", "snapshot", "export", stopped, "--config", city.File)
	do(nil, "network", "snapshot", "check", stopped, "--digest", exported.Digest, "--scratch", n.Path())
	if err := os.CopyFS(ca, os.DirFS(founder.Config.Path("ca"))); err != nil {
		t.Fatal(err)
	}
	private(t, ca)

	for _, c := range n.Centres {
		c.Destroy(t)
	}
	do(nil, append([]string{"network", "snapshot", "import", stopped, "--config", city.File, "--all-lost", "--ca", ca, "--reason", "洪水",
		"--digest", exported.Digest, "--certificate", certificate}, opened...)...)
	whole := n.Centres
	t.Cleanup(func() { n.Centres = whole })
	n.Centres = []*network.Centre{city}
	city.Start(t)
	if _, err := escrow.recover(t.Context(), n, city); !strings.Contains(fmt.Sprint(err), "losses") {
		t.Errorf("recover: %v; want it to name the records that nobody has", err)
	}
	city.AutoApprove(t)
	after := pack(t, n.Centres, "重建后", 3)
	handIn(t.Context(), after, 3).wait(t)
	registered(t, n, time.Minute)
	checkNumbers(t, city, before)
	if serials := serialsOf(t, city, after)[city.Code]; slices.Min(serials) <= 1_000_000 || slices.Max(serials)-slices.Min(serials) != 2 {
		t.Errorf("new serials %v; want three in a row after the jump", serials)
	}
	certificates(t, n, city, after)
	county, err := n.Join(t.Context(), network.Spec{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, Bare: true})
	if err != nil {
		t.Fatal(err)
	}
	whole = append(whole, county)
	agreed(t, n)
	city.Stop(t)
	checkPrefix(t, city, status)
}
