//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication/replicationpb"
)

var (
	killRounds = flag.Int("kills", 6, "how often owner, holder or both are killed in TestFaults")
	faultLasts = flag.Duration("lasting", 6*time.Second, "how long a line is cut, or slow, in TestFaults")
)

// TestFaults has a county hand records in while something goes wrong between it and a holder. After every row all that was acknowledged is
// registered once, comes back byte for byte, and has the copies of its class, each of them sound.
func TestFaults(t *testing.T) {
	t.Parallel()
	f := startFaults(t)
	for _, row := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"kills", f.kills}, {"partition", f.partition}, {"slow line", f.slowLine}, {"full disk", f.fullDisk},
		{"borrowing holder", f.borrowingHolder}, {"bit flips", f.bitFlips}, {"lost key", f.lostKey},
		{"store killed", f.storeKilled}, {"store slow", f.storeSlow}, {"store full", f.storeFull},
		{"volume unmounted", f.volumeUnmounted}, {"volume drained", f.volumeDrained}, {"volume lost", f.volumeLost}, {"store lost", f.storeLost},
		{"lying holder", f.lyingHolder},
	} {
		ok := t.Run(row.name, func(t *testing.T) {
			before := len(f.all)
			row.run(t)
			f.whole(t, f.all[before:])
		})
		if !ok {
			return
		}
	}
	checkWithRestic(t, f.Network, f.owner)
}

// faults is the network of that test. The other holder, the province, votes alone with a city: the registry goes on whatever is done.
type faults struct {
	*network.Network
	owner, holder, other *network.Centre
	volume               error                // why the holder's copies have no volume of their own
	store                *network.ObjectStore // of the owner; nil if there is none
	all                  []*delivery
}

func startFaults(t *testing.T) *faults {
	t.Helper()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four processes and kills them: set %s=1 to run it", network.EnvRun)
	}
	store := network.NewObjectStore(t)
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Bare: true},
		{Code: "330300", Name: "温州市", Longitude: 120.672, Latitude: 28.001, Bare: true, Cuttable: true, More: "scrub_every: 5s\n"},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Holders: []string{"330000", "330300"}, More: "audit_every: 2s\n"},
	})
	f := &faults{Network: n, other: n.Centres[0], holder: n.Centres[2], owner: n.Centres[3], store: store}
	f.spread(t)
	f.volume = mountVolume(t, f.holder.Config.Path("held"))
	if err := n.CLI(t.Context(), nil, "policy", "get", "--config", f.owner.File, "-o", n.Path("policy.txt")); err != nil {
		t.Fatal(err)
	}
	return f
}

// handIn begins to hand in a record of a size that does not compress.
func (f *faults) handIn(t *testing.T, sizeBytes int) *load {
	t.Helper()
	title := fmt.Sprintf("案卷 第%d卷", len(f.all)+1)
	p, err := f.owner.Registrant.Pack(title, map[string][]byte{"扫描件.bin": content(title, sizeBytes)})
	if err != nil {
		t.Fatal(err)
	}
	f.all = append(f.all, &delivery{Parcel: p, centre: f.owner})
	return handIn(t.Context(), f.newest(), 1)
}

func (f *faults) newest() []*delivery { return f.all[len(f.all)-1:] }

// whole is what has to hold after every row.
func (f *faults) whole(t *testing.T, fresh []*delivery) {
	t.Helper()
	registered(t, f.Network, 2*time.Minute)
	awaitOffsite(t, fresh, 2)
	atClass(t, f.owner, time.Minute)
	checkLog(t, f.Network, f.all)
	for _, d := range fresh {
		restoreAndCompare(t, f.Network, d, f.Path("policy.txt"), "restored")
	}
	for _, c := range []*network.Centre{f.holder, f.other} {
		if err := f.CLI(t.Context(), nil, "backup", "check", "--read-data", "--config", c.File); err != nil {
			t.Errorf("the copy at %s: %v", c.Code, err)
		}
	}
}

// alarmed waits until one alarm of a centre says all of some texts.
func alarmed(t *testing.T, c *network.Centre, texts ...string) {
	t.Helper()
	network.Until(t, time.Minute, fmt.Sprintf("%s has an alarm with %q", c.Code, texts), func(ctx context.Context) error {
		s, err := c.Status(ctx)
		for _, alarm := range s.GetAlarms() {
			if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(alarm, text) }) {
				return nil
			}
		}
		return fmt.Errorf("%q, %v", s.GetAlarms(), err)
	})
}

// lags waits until the owner sees that the holder lacks the newest record, and in which state the holder says that it is; "" is no answer.
func (f *faults) lags(t *testing.T, state string) {
	t.Helper()
	network.Until(t, time.Minute, fmt.Sprintf("the owner sees a copy in state %q", state), func(ctx context.Context) error {
		r, err := f.owner.Operator.Transport.Copies(ctx, &nodepb.CopiesRequest{})
		for _, c := range r.GetCopies() {
			if c.GetCentre() == f.holder.Code && c.GetBehindRecords() == 1 && c.GetProgress().GetState() == state {
				return nil
			}
		}
		return fmt.Errorf("%v, %v", r, err)
	})
}

// kills strike at any moment between the first byte of a delivery and the holder's receipt.
func (f *faults) kills(t *testing.T) {
	const sizeBytes = 256 << 10
	f.holder.Link.Slow(4 * sizeBytes)
	defer f.holder.Link.Slow(0)
	began := time.Now()
	f.handIn(t, sizeBytes).wait(t)
	awaitOffsite(t, f.all, 2)
	way := min(time.Since(began), 2*time.Second)
	both := []*network.Centre{f.owner, f.holder}
	for round := range *killRounds {
		delivering := f.handIn(t, sizeBytes)
		time.Sleep(rand.N(way))
		victims := [][]*network.Centre{both[:1], both[1:], both}[round%3]
		for _, c := range victims {
			c.Kill(t)
		}
		for _, c := range victims {
			c.Start(t)
		}
		delivering.wait(t)
	}
	t.Logf("%d rounds, each within %v of a delivery's beginning", *killRounds, way)
	for _, c := range both {
		alarmed(t, c, "it was killed")
	}
	wrong := func(a string) bool {
		return strings.Contains(a, "it was killed") || strings.Contains(a, f.holder.Code) && !strings.Contains(a, "keeps dropping")
	}
	if s, err := f.other.Status(t.Context()); err != nil || slices.ContainsFunc(s.GetAlarms(), wrong) {
		t.Errorf("alarms %q, %v; want nobody accused for having been killed, and nothing of a kill here", s.GetAlarms(), err)
	}
}

func (f *faults) partition(t *testing.T) {
	f.holder.Link.Cut()
	defer f.holder.Link.Mend()
	over := time.After(*faultLasts)
	f.handIn(t, 100<<10).wait(t)
	awaitOffsite(t, f.newest(), 1)
	alarmed(t, f.holder, "no quorum")
	f.lags(t, "")
	<-over
}

// slowLine has 1 Mbit/s, and breaks sooner than a record has passed.
func (f *faults) slowLine(t *testing.T) {
	const rate = 125_000
	lasts := max(*faultLasts, 12*time.Second) // a holder speaks of the third break from one source
	f.holder.Link.Slow(rate)
	defer f.holder.Link.Slow(0)
	breaks := time.NewTicker(min(10*time.Second, lasts/6))
	defer breaks.Stop()
	go func() {
		for {
			select {
			case <-breaks.C:
				f.holder.Link.Break()
			case <-t.Context().Done():
				return
			}
		}
	}()
	began := time.Now()
	f.handIn(t, int(rate*lasts.Seconds())).wait(t)
	f.lags(t, "fetching")
	atClass(t, f.owner, time.Minute+2*lasts)
	alarmed(t, f.holder, "keeps dropping")
	t.Logf("what the line carries in %v was confirmed after %.1f s", lasts, time.Since(began).Seconds())
}

func (f *faults) fullDisk(t *testing.T) {
	if f.volume != nil {
		t.Skip(f.volume)
	}
	resize(t, f.holder.Config.Path("held"), 100<<10)
	defer resize(t, f.holder.Config.Path("held"), volumeBytes)
	f.handIn(t, 1<<20).wait(t)
	f.lags(t, "full")
	alarmed(t, f.holder, "no room here", f.owner.Code)
}

// lyingHolder throws away what it has confirmed, fetches nothing, and says nothing. The row ends with another centre in its place.
func (f *faults) lyingHolder(t *testing.T) {
	spare := f.Centres[1]
	cli := func(c *network.Centre, args ...string) {
		must(t, f.CLI(t.Context(), nil, append(args, "--config", c.File)...))
	}
	plan := func(what, want string) {
		network.Until(t, time.Minute, what, func(ctx context.Context) error {
			r, err := f.owner.Operator.Placement.Plan(ctx, &nodepb.PlanRequest{})
			if err == nil && !strings.Contains(r.String(), want) {
				err = fmt.Errorf("%v", r)
			}
			return err
		})
	}
	lie := func() {
		for _, c := range []*network.Centre{f.owner, f.other} {
			cli(f.holder, "backup", "pause", c.Code, "--reason", "it keeps nothing")
		}
		for _, p := range packs(t, f.Network, f.holder, f.owner.Code) {
			must(t, os.Remove(p.path))
		}
		alarmed(t, f.owner, f.holder.Code, "failed the audit")
		plan("its copy does not count", "has failed its audits")
		alarmed(t, f.owner, "is not met")
	}
	lie()
	cli(f.holder, "backup", "resume", f.owner.Code)
	atClass(t, f.owner, time.Minute) // it has fetched all of it again, and shown that

	lie()
	cli(f.owner, "agreement", "propose", "in-its-place", "--owner", f.owner.Code, "--holder", spare.Code, "--class", "standard")
	cli(spare, "agreement", "approve", "in-its-place")
	plan("it is let go", "others have made up for it")
	f.holder = spare
	atClass(t, f.owner, time.Minute)
}

// borrowingHolder is a program with the holder's credential that keeps nothing, and passes the question of an audit on to the other holder.
func (f *faults) borrowingHolder(t *testing.T) {
	f.handIn(t, 100<<10).wait(t)
	awaitOffsite(t, f.newest(), 2)
	agreed(t, f.Network)
	cred, err := identity.Load(f.holder.Config.Path("credentials"), "node")
	if err != nil {
		t.Fatal(err)
	}
	peers := rpc.NewPeers(identity.NewCurrent(cred), identity.NewTrust(cred.Subject.Network, cred.CA), "", func(string) (string, error) {
		return f.other.Config.Peer.Listen, nil
	})
	defer peers.Close()
	conn, err := peers.Conn(f.other.ServerID())
	if err == nil {
		_, err = replicationpb.NewTransferClient(conn).Prove(t.Context(), &replicationpb.ProveRequest{
			Repository: atClass(t, f.owner, time.Minute).GetRepository(), Name: "data/" + packs(t, f.Network, f.holder, f.owner.Code)[0].name(),
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	alarmed(t, f.other, f.holder.Code, "answers audits with the bytes of others")
}

// bitFlips spoil one in a hundred of the holder's packs.
func (f *faults) bitFlips(t *testing.T) {
	f.handIn(t, 100<<10).wait(t)
	awaitOffsite(t, f.newest(), 2)
	all := packs(t, f.Network, f.holder, f.owner.Code)
	spoilt := all[:(len(all)+99)/100] // their names are random
	for _, p := range spoilt {
		flip(t, p.path)
	}
	for _, p := range spoilt {
		alarmed(t, f.holder, "disk is corrupt", p.name())
		network.Until(t, time.Minute, "the pack is as it was", func(context.Context) error { return p.sound() })
	}
	t.Logf("%d of %d packs were spoilt and mended", len(spoilt), len(all))
}

// lostKey takes the password of its repository from the owner, and nothing else. Two officers bring it back.
func (f *faults) lostKey(t *testing.T) {
	f.handIn(t, 100<<10).wait(t)
	awaitOffsite(t, f.newest(), 2)
	escrow, own := splitEscrow(t, f.Network, f.owner), repositories(t, f.Network, f.owner, f.owner.Code)
	f.owner.Kill(t)
	if err := os.Remove(own[0].Password); err != nil {
		t.Fatal(err)
	}
	f.owner.Start(t)
	alarmed(t, f.owner, "dengbei recover")
	if report, err := escrow.recover(t.Context(), f.Network, f.owner); err != nil || report.Records != len(f.all) || len(report.Sources) > 0 {
		t.Fatalf("recover = %+v, %v; want all %d records, and nothing fetched", report, err, len(f.all))
	}
	f.handIn(t, 100<<10).wait(t)
}

// sound returns an error unless the pack has what its name says.
func (p packFile) sound() error {
	b, err := os.ReadFile(p.path)
	if err == nil && fmt.Sprintf("%x", sha256.Sum256(b)) != p.name() {
		err = fmt.Errorf("%s is damaged", p.path)
	}
	return err
}
