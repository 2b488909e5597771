//go:build e2e

package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/replication/placement"
)

var (
	cityFiles = flag.Int("files", 200, "how many files the city has in TestCityBurns")
	cityMB    = flag.Int("size", 5, "MB of these files together; the disk needs seven times as much")
)

// ten are a province and nine of its cities. The last one hands in important records, and has agreements with all that do not vote.
func ten() []network.Spec {
	var specs []network.Spec
	var holders []string
	for i, c := range []struct {
		code, name, basin   string
		longitude, latitude float64
	}{
		{"330000", "浙江省", "钱塘江", 120.153, 30.267}, {"330100", "杭州市", "钱塘江", 120.209, 30.246}, {"330400", "嘉兴市", "太湖", 120.756, 30.746},
		{"330300", "温州市", "瓯江", 120.672, 28.001}, {"330500", "湖州市", "太湖", 120.087, 30.894}, {"330600", "绍兴市", "钱塘江", 120.580, 30.030},
		{"330700", "金华市", "钱塘江", 119.647, 29.079}, {"330800", "衢州市", "钱塘江", 118.859, 28.970}, {"330900", "舟山市", "东海沿岸", 122.207, 29.985},
		{"330200", "宁波市", "东海沿岸", 121.622, 29.860},
	} {
		specs = append(specs, network.Spec{Code: c.code, Name: c.name, Voter: i < 3, Longitude: c.longitude, Latitude: c.latitude, Bare: true,
			More: "hazard_zone: " + c.basin + "\n"})
		holders = append(holders, c.code)
	}
	city := &specs[9]
	city.Bare, city.Class, city.Holders = false, "important", holders[3:9]
	return specs
}

// TestCityBurns loses a city for good, with one of the two centres that hold its copies. Nobody does anything: the others notice, and the
// copies are at their class again, without a byte more than that takes. Then the city is recovered on an empty machine, and one record
// is wanted before that is over.
func TestCityBurns(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts ten processes and destroys two: set %s=1 to run it", network.EnvRun)
	}
	store := network.NewObjectStore(t)
	n := network.Start(t, programs, ten())
	province, city := n.Centres[0], n.Centres[9]
	useVolumes(t, n, city, threeDisks(t, n, city)...)
	limit := time.Minute + time.Duration(*cityMB)*time.Second/5
	began := time.Now()
	records, urgent := fill(t, city)
	registered(t, n, limit)
	escrow := splitEscrow(t, n, city)
	plan := atClass(t, city, limit, placement.LackMedium)
	t.Logf("%d records are at their holders after %.1f s; the class lacks: %s", records, time.Since(began).Seconds(), plan.GetShortfalls()[0].GetText())
	discs := writeDiscs(t, n, city)
	plan = atClass(t, city, limit)
	t.Logf("with %d discs they are at their class: %v", discs, plan.GetSets())
	for _, c := range plan.GetCopies() {
		t.Logf("%s %s: %s", c.GetCentre(), c.GetRole(), c.GetReason())
	}
	awaitOffsite(t, []*delivery{urgent}, 2)
	deputy, policy := n.Path("deputy"), n.Path("policy.txt")
	province.AddOfficer(t, "deputy", identity.Registrar, deputy)
	for _, args := range [][]string{
		{"policy", "get", "-o", policy, "--config", city.File},
		{"protection", "change", "--patience", "5s", "--reason", "演练", "--config", province.File},
		{"protection", "approve", "--node", province.Config.Peer.Listen, "--credential", deputy},
	} {
		if err := n.CLI(t.Context(), nil, args...); err != nil {
			t.Fatal(err)
		}
	}
	lost := n.Centre(plan.GetCopies()[0].GetCentre())
	left := slices.DeleteFunc(slices.Clone(n.Centres), func(c *network.Centre) bool { return c == city || c == lost })
	if survivor := n.Centre(plan.GetCopies()[1].GetCentre()); store == nil {
		t.Log(noStore)
	} else { // everything comes back from there
		store.Await(t)
		useVolumes(t, n, survivor, store.Volume("s3", survivor.Code, storeCapacity))
		if x := settled(t, survivor, city.Code); x.GetVolume() != "s3" {
			t.Fatalf("the last copy is on %s", x.GetVolume())
		}
	}
	one, whole := held(t.Context(), left, plan.GetSequence())
	if whole != 1 {
		t.Fatalf("%d of the others have everything; want 1", whole)
	}

	gone := time.Now()
	city.Destroy(t)
	must(t, os.RemoveAll(n.Path("disks", city.Code)))
	lost.Destroy(t)
	var all uint64
	network.Until(t, limit, "three other centres have all of it", func(ctx context.Context) error {
		bytes, whole := held(ctx, left, plan.GetSequence())
		if all = bytes; whole != 3 {
			return fmt.Errorf("%d of 3, %d bytes", whole, bytes)
		}
		return nil
	})
	t.Logf("%s and %s were lost: after %.1f s three centres have everything, %d bytes were moved, the least is %d", city.Code, lost.Code,
		time.Since(gone).Seconds(), all-one, 2*one)
	if all-one != 2*one {
		t.Errorf("%d bytes were moved; the least is %d", all-one, 2*one)
	}

	city.Replace(t, province)
	useVolumes(t, n, city, threeDisks(t, n, city)...)
	var report recovered
	ended := make(chan error, 1)
	began = time.Now()
	must(t, city.AwaitGap(t.Context()))
	go func() {
		var err error
		report, err = escrow.recover(t.Context(), n, city)
		ended <- err
	}()
	network.Until(t, time.Minute, "the recovery has the keys", func(context.Context) error {
		_, err := os.Stat(city.Config.Path("keys", "repository-"+plan.GetRepository()+".password"))
		return err
	})
	restoreAndCompare(t, n, urgent, policy, "urgent")
	back := time.Since(began).Seconds()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	t.Logf("the urgent record was back after %.1f s; recovered: %+v", back, report)
	if *cityMB >= 1000 && back > report.Seconds/2 { // less is recovered before anybody has asked
		t.Error("the urgent record waited for its turn")
	}
	if !report.OK || report.Records != records || report.Files != *cityFiles+1 || len(report.Sources) < 2 {
		t.Errorf("want %d records with %d files, from several centres", records, *cityFiles+1)
	}
	if a := report.Achieved; a.RPO != 0 || a.RTO <= report.Seconds || a.RTO > time.Since(gone).Seconds() {
		t.Errorf("want an RPO of 0, and an RTO from the loss on, at most %v", time.Since(gone))
	}
	atClass(t, city, limit)
}

// fill hands in as much as the flags say, which does not compress, and before it a small record that lies in packs of its own.
func fill(t *testing.T, c *network.Centre) (records int, small *delivery) {
	t.Helper()
	small = deliver(t, c, "养老保险")
	handIn(t.Context(), []*delivery{small}, 1).wait(t)
	awaitOffsite(t, []*delivery{small}, 2)
	each := min(max(*cityFiles/10, 1), 2000)
	g, ctx := errgroup.WithContext(t.Context())
	g.SetLimit(2)
	for from := 0; from < *cityFiles; from += each {
		records++
		g.Go(func() error {
			files := map[string][]byte{}
			for i := from; i < min(from+each, *cityFiles); i++ {
				name := fmt.Sprintf("扫描/%06d.bin", i)
				files[name] = content(name, *cityMB*1e6 / *cityFiles)
			}
			p, err := c.Registrant.Pack(fmt.Sprintf("案卷 第%d卷", from/each+1), files)
			if err == nil {
				_, err = c.Registrant.Submit(ctx, p)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	return records + 1, small
}

// writeDiscs writes everything that a centre has to a set of DVDs, which is kept in another town, and returns how many it took.
func writeDiscs(t *testing.T, n *network.Network, c *network.Centre) (discs int) {
	t.Helper()
	const discGB = 4.7
	for discs <= int(float64(*cityMB)/1000/discGB)+1 {
		discs++
		var disc struct {
			Left uint64 `json:"left_bytes"`
		}
		err := n.CLI(t.Context(), &disc, "carrier", "write", "--own-disk", n.Path(fmt.Sprintf("K-2026-%03d", discs)), "--medium", "optical", "--gb", fmt.Sprint(discGB),
			"--place", "异地库房", "--config", c.File)
		if err != nil {
			t.Fatal(err)
		}
		if disc.Left == 0 {
			return discs
		}
	}
	t.Fatalf("%d MB are not on %d discs", *cityMB, discs)
	return discs
}

// atClass waits until the one repository in which a centre has records has what its class asks for, but for exactly these things, and returns its plan.
func atClass(t *testing.T, c *network.Centre, limit time.Duration, but ...placement.Lack) (plan *nodepb.RepositoryPlan) {
	t.Helper()
	network.Until(t, limit, c.Code+" has its copies", func(ctx context.Context) error {
		r, err := c.Operator.Placement.Plan(ctx, &nodepb.PlanRequest{})
		i := slices.IndexFunc(r.GetRepositories(), func(p *nodepb.RepositoryPlan) bool { return p.GetSequence() > 0 })
		if i < 0 {
			return fmt.Errorf("%v, %v", r, err)
		}
		plan = r.GetRepositories()[i]
		behind := func(c *nodepb.PlannedCopy) bool {
			return c.GetRole() == "holds" && c.GetSequence() < plan.GetSequence()
		}
		same := func(s *nodepb.PlanShortfall, lack placement.Lack) bool { return s.GetLack() == string(lack) }
		if slices.ContainsFunc(plan.GetCopies(), behind) || !slices.EqualFunc(plan.GetShortfalls(), but, same) {
			return fmt.Errorf("%v", plan)
		}
		return nil
	})
	return plan
}

// held returns how much some centres hold for others, and how many of them have confirmed a backup.
func held(ctx context.Context, centres []*network.Centre, sequence uint64) (bytes uint64, whole int) {
	for _, c := range centres {
		r, err := c.Operator.Backups.List(ctx, &nodepb.ListBackupsRequest{})
		if err != nil {
			continue
		}
		for _, x := range r.GetRepositories() {
			if bytes += x.GetSizeBytes(); x.GetSequence() == sequence {
				whole++
			}
		}
	}
	return bytes, whole
}
