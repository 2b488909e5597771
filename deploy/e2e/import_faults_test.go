//go:build e2e

package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
)

var importKills = flag.Int("import.kills", 2, "how often TestImportSurvivesFaults kills the node")

// TestImportSurvivesFaults kills an import at random, unmounts its source, fills its disk and destroys its centre. Every item is then
// registered exactly once.
func TestImportSurvivesFaults(t *testing.T) {
	t.Parallel()
	const itemBytes, itemsPerSecond = 16 << 10, 30
	items, nas, source := 240+40**importKills, t.TempDir(), t.TempDir()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true},
		{Code: "330000", Name: "浙江省", Voter: true, Bare: true},
		{Code: "330102", Name: "上城区", Bare: true, Holders: []string{"330100"}, More: fmt.Sprintf("import: {folders: [%q]}\n", source)},
	})
	ctx, city, c := t.Context(), n.Centres[0], n.Centres[2]
	codes := writeTextHoldings(t, nas, items, itemBytes)
	shares := splitEscrow(t, n, c)
	moveToVolumes(t, n, c)
	unmount := bindReadOnly(t, nas, source)
	run := &importRun{centre: c}
	must(t, run.call(ctx, func(imports nodepb.ImportsClient) error {
		s, err := imports.Plan(ctx, &nodepb.PlanImportRequest{Settings: &nodepb.ImportSettings{
			Folder: source, Catalogues: []string{filepath.Join(source, "目录.csv")}, MaxRecordItems: 10,
		}})
		run.id = s.GetId()
		return err
	}))
	planned := run.awaitState(t, "planned")
	slowly := &nodepb.ImportLimits{BytesPerSecond: itemBytes * itemsPerSecond}
	must(t, staff.ByTwo(ctx, c.Config, func() error {
		return run.call(ctx, func(imports nodepb.ImportsClient) error {
			_, err := imports.Start(ctx, &nodepb.StartImportRequest{
				Id: run.id, Plan: planned.GetPlan(), Name: planned.GetSettings().GetName(), Folder: source, Sums: planned.GetSums(), Limits: slowly,
			})
			return err
		})
	}))
	unfinished := func(when string, s *nodepb.ImportStatus) {
		t.Helper()
		sums := s.GetSums()
		t.Logf("%s: %d of %d items are registered. %s", when, sums.GetRegistered().GetItems(), items, s.GetWhy())
		if sums.GetWaiting().GetItems() == 0 || sums.GetMissing().GetItems()+sums.GetSetAside().GetItems() > 0 {
			t.Fatalf("%s the sums are %v; want items that wait, and none missing or set aside", when, sums)
		}
	}

	run.awaitRegistered(t, 1)
	unmount()
	unfinished("without the source", run.awaitState(t, "waiting"))
	bindReadOnly(t, nas, source)
	run.awaitState(t, "running")
	resize(t, c.Config.DataDir, 0)
	network.Until(t, time.Minute, "the import meets the full disk", func(context.Context) error {
		resize(t, c.Config.DataDir, 0)
		s, err := run.show(ctx)
		if err != nil && rpc.ReasonOf(err) == "LOGBOOK_UNWRITABLE" { // the call itself needs room in the audit log
			resize(t, c.Config.DataDir, volumeBytes)
			s, err = run.show(ctx)
		}
		if err != nil || s.GetState() != "waiting" {
			return fmt.Errorf("%s, %v", s.GetState(), err)
		}
		return nil
	})
	resize(t, c.Config.DataDir, volumeBytes)
	unfinished("after the full disk", run.awaitState(t, "running"))
	for i := range *importKills {
		time.Sleep(rand.N(1500 * time.Millisecond)) // the random moment
		c.Kill(t)
		c.Start(t)
		s := run.awaitState(t, "running")
		if unfinished(fmt.Sprint("after kill ", i+1), s); i%2 == 0 { // else the next kill may come while the run finds its place
			run.awaitRegistered(t, int(s.GetSums().GetRegistered().GetItems())+1)
		}
	}

	unfinished("before the loss", run.awaitRegistered(t, items/2))
	c.Kill(t)
	detach(t, c.Config.DataDir)
	c.Destroy(t)
	c.Replace(t, city)
	if _, err := shares.recover(ctx, n, c); err != nil {
		t.Log("the newest records had no copy:", err)
	}
	run.await(t, "the import is back", func(s *nodepb.ImportStatus) bool { return s.GetPlan() == planned.GetPlan() })
	must(t, run.call(ctx, func(imports nodepb.ImportsClient) error {
		_, err := imports.Limit(ctx, &nodepb.LimitImportRequest{Id: run.id, Limits: &nodepb.ImportLimits{}})
		return err
	}))
	if sums := run.awaitState(t, "done").GetSums(); sums.GetRegistered().GetItems() != uint64(items) || sums.GetTotal().GetItems() != uint64(items) {
		t.Errorf("in the end the sums are %v; want %d items, all registered", sums, items)
	}
	network.Until(t, 2*time.Minute, "the holdings have every item once", func(ctx context.Context) error { return heldOnce(ctx, c, codes) })
	network.Until(t, time.Minute, "every file equals its certificate", func(ctx context.Context) error {
		report, err := shares.recover(ctx, n, c)
		// The files of a backup that was half copied stay lost in the closed repository, although its records were stored again.
		lost := slices.DeleteFunc(report.Lost, func(what string) bool { return strings.HasPrefix(what, c.Code+"-standard-1 ") })
		if catalogues := report.Records; len(lost)+len(report.Mismatches) > 0 || report.Files != items+catalogues {
			return fmt.Errorf("%d files in %d records, lost %v, mismatches %v: %v", report.Files, report.Records, lost, report.Mismatches, err)
		}
		return nil
	})
}

// writeTextHoldings writes a catalogue and a text file for each of its rows, and returns the codes.
func writeTextHoldings(t *testing.T, dir string, items, itemBytes int) (codes []string) {
	t.Helper()
	rows := []string{"档号,题名,日期,保管期限"}
	for i := range items {
		code := fmt.Sprintf("J001-WS·%d-Y-%04d", 1990+i%3, i/3+1)
		codes, rows = append(codes, code), append(rows, fmt.Sprintf("%s,关于第%d次会议的通知,%d0305,永久", code, i, 1990+i%3))
		line := fmt.Sprintf("第%d次会议\n", i)
		must(t, os.WriteFile(filepath.Join(dir, code+".txt"), []byte(strings.Repeat(line, itemBytes/len(line))), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(dir, "目录.csv"), []byte(strings.Join(rows, "\n")), 0o600))
	return codes
}

// heldOnce asks the search, which knows nothing of imports, whether the centre has exactly one item for each code.
func heldOnce(ctx context.Context, c *network.Centre, codes []string) error {
	times, search := map[string]int{}, &nodepb.ListItemsRequest{Limit: 1000}
	for range len(codes) {
		page, err := c.Registrar.ItemSearch.List(ctx, search)
		if err != nil || page.GetCoverage().GetIncomplete() {
			return fmt.Errorf("coverage %v, %v", page.GetCoverage(), err)
		}
		for _, hit := range page.GetHits() {
			times[hit.GetItem().GetCode()]++
		}
		if search.After = page.GetNext(); search.After == "" {
			break
		}
	}
	for _, code := range codes {
		if times[code] != 1 {
			return fmt.Errorf("%s is held %d times", code, times[code])
		}
	}
	return nil
}

// importRun follows an import across restarts of its node.
type importRun struct {
	centre *network.Centre
	id     string
}

func (r *importRun) call(ctx context.Context, do func(nodepb.ImportsClient) error) error {
	client, err := rpc.Dial(ctx, staff.Target(r.centre.Config, identity.Custodian))
	if err != nil {
		return err
	}
	defer client.Close()
	return do(client.Imports)
}

func (r *importRun) show(ctx context.Context) (s *nodepb.ImportStatus, err error) {
	err = r.call(ctx, func(imports nodepb.ImportsClient) error {
		s, err = imports.Show(ctx, &nodepb.ImportRequest{Id: r.id})
		return err
	})
	return s, err
}

func (r *importRun) await(t *testing.T, what string, done func(*nodepb.ImportStatus) bool) (s *nodepb.ImportStatus) {
	t.Helper()
	network.Until(t, 3*time.Minute, what, func(ctx context.Context) (err error) {
		if s, err = r.show(ctx); err == nil && !done(s) {
			err = fmt.Errorf("it is %s (%s) with %v", s.GetState(), s.GetWhy(), s.GetSums())
		}
		return err
	})
	return s
}

func (r *importRun) awaitState(t *testing.T, state string) *nodepb.ImportStatus {
	t.Helper()
	return r.await(t, "the import is "+state, func(s *nodepb.ImportStatus) bool { return s.GetState() == state })
}

func (r *importRun) awaitRegistered(t *testing.T, items int) *nodepb.ImportStatus {
	t.Helper()
	return r.await(t, fmt.Sprint(items, " items are registered"), func(s *nodepb.ImportStatus) bool {
		return s.GetSums().GetRegistered().GetItems() >= uint64(items)
	})
}
