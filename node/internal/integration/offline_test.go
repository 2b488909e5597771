package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// vault is a centre with a folder for media.
type vault struct {
	*servicetest.Centre
	offline.Server
	t   *testing.T
	ctx context.Context
	dir string
}

func newVault(t *testing.T) *vault {
	dir := t.TempDir()
	c := servicetest.NewCentre(t, servicetest.Waiting(0), func(c *config.Config) { c.Carriers.Folders = []string{dir} })
	return vaultOf(t, c, dir)
}

// vaultOf runs the offline service of a centre whose folder for media is dir.
func vaultOf(t *testing.T, c *servicetest.Centre, dir string) *vault {
	c.Export = func(to string) (uint64, error) { // like a node's snapshot of the registry, it has the titles in plain text
		all, err := c.Ledger.State().Records(0, 100)
		var titles []byte
		for _, rec := range all {
			hidden, _ := c.Keys.OpenRecord(rec) // a purged record has none
			title, _, _ := hidden.Title()
			titles = append(titles, title...)
		}
		return c.Ledger.State().Size(), errors.Join(err, os.WriteFile(filepath.Join(to, "titles"), titles, 0o600))
	}
	c.RewireServices(t)
	fixture.RunUntilEnd(t, func(ctx context.Context) { _, _ = c.Offline.Job().Run(ctx) })
	return &vault{c, offline.Server{Service: c.Offline}, t, c.Caller(t, "custodian", identity.Custodian), dir}
}

func (v *vault) await(run *nodepb.OfflineRun, err error) *nodepb.OfflineRun {
	v.t.Helper()
	for until := time.Now().Add(2 * time.Minute); err == nil && strings.HasSuffix(run.GetState(), "ing") && time.Now().Before(until); {
		time.Sleep(5 * time.Millisecond)
		run, err = v.Server.Run(v.ctx, nil)
	}
	fixture.Must(v.t, err)
	return run
}

func (v *vault) request(set string) *nodepb.WriteSetRequest {
	return &nodepb.WriteSetRequest{Set: set, Readable: set == "r", Medium: "drive", Folder: v.dir, OwnDisk: true, WithoutEscrow: true}
}

// fill loads drive after drive until the set is complete. Each has so much room beside the verifiers, or 0 for any.
func (v *vault) fill(set string, room uint64) (media []string, omitted map[string]uint64) {
	v.t.Helper()
	req := v.request(set)
	req.CapacityBytes = room
	for _, tool := range []string{"/usr/bin/dengbei-verify", "/usr/share/dengbei/dengbei-verify.exe"} {
		if info, err := os.Stat(tool); err == nil && room > 0 {
			req.CapacityBytes += uint64(info.Size())
		}
	}
	for {
		run := v.await(v.Write(v.ctx, req))
		if media = append(media, run.GetMedia()...); run.GetState() == "done" {
			return media, run.GetOmitted()
		} else if run.GetState() != "full" || len(run.GetMedia()) == 0 || len(media) > 10 {
			v.t.Fatalf("after %v: %v", media, run)
		}
	}
}

func (v *vault) wantSet(name string, records uint64, outdated ...string) {
	v.t.Helper()
	all, err := v.Show(v.ctx, nil)
	if err != nil || !slices.ContainsFunc(all.GetSets(), func(x *nodepb.OfflineSet) bool {
		return x.GetName() == name && x.GetRecords() == records && slices.Equal(x.GetOutdated(), outdated)
	}) {
		v.t.Fatalf("%v, %v; want %d records on set %s, and %v outdated", all, err, records, name, outdated)
	}
}

func (v *vault) join(media ...string) (string, carrier.Settled) {
	v.t.Helper()
	to := v.t.TempDir()
	j, err := carrier.NewJoin(to)
	fixture.Must(v.t, err)
	for _, number := range media {
		for _, dir := range carrier.WithParts(filepath.Join(v.dir, number)) {
			o, err := carrier.Open(dir)
			fixture.Must(v.t, err)
			_, err = j.Add(v.ctx, o, func(int) {})
			fixture.Must(v.t, errors.Join(err, o.Close()))
		}
	}
	settled, err := j.Settle()
	fixture.Must(v.t, err)
	return to, settled
}

// wantIn checks which texts the files below a directory have.
func wantIn(t *testing.T, dir string, want bool, texts ...string) {
	t.Helper()
	var all []byte
	fixture.Must(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(name); !strings.Contains(name, "/formats/") {
			all = append(all, b...)
		}
		return err
	}))
	for _, text := range texts {
		if bytes.Contains(all, []byte(text)) != want {
			t.Errorf("%.30q is on the media: %t", text, !want)
		}
	}
}

func TestReadableSetLeavesOutSecretsAndSpansMedia(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	if media, _ := v.fill("r", 0); len(media) > 0 {
		t.Errorf("an empty centre has written %v", media)
	}
	scans := map[string]string{}
	for i, mb := range []int{1, 1, 1, 1, 1, 5} {
		b := make([]byte, mb<<20)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(b)
		scans[fmt.Sprint(i, ".bin")] = string(b)
	}
	v.Delivered(t, intake.Record{Title: "录像"}, map[string]string{"5.bin": scans["5.bin"]})
	delete(scans, "5.bin")
	v.Delivered(t, intake.Record{Title: "<b>扫描件"}, scans)
	v.Delivered(t, intake.Record{Title: "采购", Form: "table"}, servicetest.CataloguedDelivery())
	blocked := v.Delivered(t, intake.Record{Title: "不宜公开"}, map[string]string{"甲.txt": "封存的正文"})
	v.ListItems(t)
	v.Block(t, blocked.GetNumber())
	v.Delivered(t, intake.Record{Title: "刚登记"}, map[string]string{"乙.txt": "新的正文"})

	media, omitted := v.fill("r", 4<<20)
	if want := map[string]uint64{"blocked": 1, "not_ready": 1, "too_large": 1, "trade_secret": 1}; len(media) != 3 || !maps.Equal(omitted, want) {
		t.Fatalf("%v without %v; want three media without %v", media, omitted, want)
	}
	v.wantSet("r", 1)
	wantIn(t, v.dir, false, "单价", "采购报价", "不宜公开", "封存的正文", "<b>扫描件")
	joined, _ := v.join(media[2], media[0], media[1])
	wantIn(t, joined, true, slices.Collect(maps.Values(scans))...)
	if _, s := v.join(media[0], media[2]); !slices.Equal(s.Media, media[1:2]) {
		t.Errorf("without the second medium: %+v", s)
	}
	if _, s := v.join(media[:2]...); !s.NoLists {
		t.Errorf("without the last medium: %+v", s)
	}

	v.ListItems(t)
	later, _ := v.fill("r", 0)
	v.wantSet("r", 3)
	wantIn(t, filepath.Join(v.dir, later[0]), false, scans["0.bin"], "单价")
	secrets := v.await(v.WriteTradeSecrets(v.ctx, v.request("r"))).GetMedia()
	wantIn(t, filepath.Join(v.dir, secrets[0]), true, "单价")
	v.wantSet("r", 4)
	if _, s := v.join(append(media, later...)...); s.NoLists || len(s.Missing) > 0 {
		t.Errorf("two whole runs: %+v", s)
	}
}

// said follows part A of a set's instructions up to the list of what is missing, and returns what the shell has printed.
func (v *vault) said(media ...string) string {
	text, err := os.ReadFile(filepath.Join(v.dir, media[0], "说明.txt"))
	fixture.Must(v.t, err)
	steps := regexp.MustCompile(`(?ms)^ 1\. (.*?)^ 2\. (.*?)^ 3\. `).FindStringSubmatch(string(text))
	commands := func(step string) string {
		return strings.Join(regexp.MustCompile(`(?m)^ {8}.*\n`).FindAllString(step, -1), "")
	}
	var script string
	for _, number := range media {
		script += strings.ReplaceAll(commands(steps[1]), "MEDIUM", strconv.Quote(filepath.Join(v.dir, number)))
	}
	shell := exec.CommandContext(v.ctx, "sh", "-c", script+commands(steps[2]))
	shell.Dir = v.t.TempDir()
	out, _ := shell.CombinedOutput() // a stranger sees only the output
	return string(out)
}

func TestInstructionsNoticeEveryMissingMedium(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	v.Delivered(t, intake.Record{Title: "通知"}, map[string]string{"甲.txt": "正文"})
	v.ListItems(t)
	media, _ := v.fill("r", 0)
	scans := map[string]string{}
	for i := range 5 {
		scans[fmt.Sprint(i, ".txt")] = strings.Repeat(fmt.Sprint(i), 1<<20)
	}
	v.Delivered(t, intake.Record{Title: "扫描件"}, scans)
	v.ListItems(t)
	later, _ := v.fill("r", 4<<20)
	if media = append(media, later...); len(later) < 2 || v.said(media...) != "" {
		t.Fatalf("with all of %v: %s", media, v.said(media...))
	}
	for i, absent := range media {
		want := "media/" + absent
		if i == len(media)-1 {
			want = "The last medium is missing"
		}
		if got := v.said(slices.Delete(slices.Clone(media), i, i+1)...); !strings.Contains(got, want) {
			t.Errorf("without %s: %q; want %q", absent, got, want)
		}
	}
}

func TestNamesThatAMediumWouldChangeAreReplaced(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	long := strings.Repeat("关", 83)
	kept := map[string]bool{long + ".txt": true, long + "1.txt": false, long + "12.txt": false, long + "12345/甲.txt": false,
		"a\uFFFF.txt": false, "e\u0301.txt": false}
	files := map[string]string{}
	for name := range kept {
		files[name] = name
	}
	v.Delivered(t, intake.Record{Title: "批复"}, files)
	v.ListItems(t)
	media, _ := v.fill("r", 0)
	bags, _ := filepath.Glob(filepath.Join(v.dir, media[0], "data/records/*/*/bag"))
	mapping, _ := os.ReadFile(filepath.Join(bags[0], "renamed.txt"))
	for name, want := range kept {
		_, err := os.Stat(filepath.Join(bags[0], "data", name))
		if (err == nil) != want || bytes.Contains(mapping, []byte("\tdata/"+name+"\n")) == want {
			t.Errorf("a name of %d bytes: %v; want it kept: %t\n%s", len(name), err, want, mapping)
		}
	}
}

func TestDamagedMediumIsWrittenAgain(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.Delivered(t, intake.Record{Title: "退休人员名册"}, map[string]string{"甲.txt": "名册的正文"})
	v.ListItems(t)
	for name, change := range map[string]func(*nodepb.WriteSetRequest){
		"not all in escrow": func(r *nodepb.WriteSetRequest) { r.WithoutEscrow = false },
		"own disk":          func(r *nodepb.WriteSetRequest) { r.OwnDisk = false },
		"carriers.folders":  func(r *nodepb.WriteSetRequest) { r.Folder = v.Config.DataDir },
		"want a set":        func(r *nodepb.WriteSetRequest) { r.Set = "../a" },
	} {
		req := v.request("a")
		change(req)
		if _, err := v.Write(v.ctx, req); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v; want a refusal with %q", err, name)
		}
	}
	unknown := &nodepb.DestroyCarrierRequest{Number: "A-20260101-001", Witnesses: []string{"甲", "乙"}, Method: "粉碎"}
	wantErrors(t, []refusal{
		{"an unknown medium", errorOf(v.Plan(v.ctx, &nodepb.WriteSetRequest{Set: "a", Medium: "floppy", Folder: v.dir})), rpc.ErrInvalid},
		{"trade secrets on an encrypted set", errorOf(v.WriteTradeSecrets(v.ctx, v.request("a"))), rpc.ErrInvalid},
		{"a set for another centre's officer", errorOf(v.Write(officerOf(t, "330100"), v.request("a"))), rpc.ErrDenied},
		{"the check of a folder without a medium", errorOf(v.Check(v.ctx, &nodepb.CheckMediumRequest{Folder: v.dir})), rpc.ErrNotFound},
		{"the destruction of an unknown medium", errorOf(v.Destroy(v.ctx, unknown)), rpc.ErrNotFound},
	})
	for _, pattern := range []string{"*.1/data/*/data/*/*", "data/proofs/*/*.age", "policy.txt", "manifest-sha256.txt"} {
		media, _ := v.fill("a", 0)
		v.wantSet("a", 1)
		dir := filepath.Join(v.dir, media[0])
		files, _ := filepath.Glob(filepath.Join(dir, pattern))
		servicetest.Rot(t, files[0])
		if run := v.await(v.Check(v.ctx, &nodepb.CheckMediumRequest{Folder: dir})); run.GetState() != "damaged" {
			t.Fatalf("with a flipped bit in %s: %v", pattern, run)
		}
		v.wantSet("a", 0)
	}
	wantIn(t, v.dir, false, "退休人员名册", "名册的正文")
}

func TestDestructionReachesMedia(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	d := servicetest.NewItemDisposal(t, v.Centre)
	mixed := d.Listed("table", servicetest.MixedDelivery())
	a1, _ := v.fill("a", 0)
	r1, _ := v.fill("r", 0)
	other := d.Listed("", map[string]string{"甲.txt": "另一份正文"})
	a2, _ := v.fill("a", 0)
	r2, _ := v.fill("r", 0)
	for _, ordinal := range []int{3, 2} { // the first disposal moves the other item into a pack that no medium has
		disposal := d.Destroy(servicetest.ItemID(mixed, ordinal))
		if got := disposal.GetReleases()[0].GetCarriers(); !slices.Equal(got, slices.Concat(a1, r1)) {
			t.Fatalf("the disposal of item %d lists %v; want %v and %v", ordinal, got, a1, r1)
		}
	}
	destroy := func(number string, witnesses ...string) error {
		_, err := v.Destroy(v.ctx, &nodepb.DestroyCarrierRequest{Number: number, Witnesses: witnesses, Method: "粉碎"})
		return err
	}
	for _, number := range slices.Concat(a1, r1) {
		if err := destroy(number, "甲", "乙"); !errors.Is(err, rpc.ErrState) {
			t.Errorf("%s has no replacement: %v", number, err)
		}
	}
	_, err := offsite.CarriersServer{Service: v.Offsite}.Report(v.ctx, &nodepb.ReportCarrierRequest{Number: r1[0], GivenUp: "不再使用"})
	fixture.Must(t, err)
	a3, _ := v.fill("a", 0)
	r3, _ := v.fill("r", 0)
	v.wantSet("a", 2, a1...)
	v.wantSet("r", 2, r1...)
	for _, media := range [][]string{slices.Concat(a3, a2, a1), slices.Concat(r3, r2, r1)} {
		joined, s := v.join(media...)
		if wantIn(t, joined, false, "周一开会"); s.Deleted == 0 || len(s.Missing)+len(s.Media) > 0 {
			t.Errorf("%v with the outdated one: %+v", media, s)
		}
	}
	if err := destroy(a1[0], "甲", "甲"); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("one witness: %v", err)
	}
	fixture.Must(t, errors.Join(destroy(a1[0], "甲", "乙"), destroy(r1[0], "甲", "乙")))
	if due, err := v.Preservation.DueDisposals(time.Now(), time.Now()); err != nil || len(due) > 0 {
		t.Errorf("still due: %v, %v", due, err)
	}

	report := v.FinishPurge(t, v.Block(t, other.GetNumber())) // the later media have its title in their registry export
	if got, want := report.GetPurge().GetCarriers(), slices.Concat(a2, a3, r2, r3); !slices.Equal(got, want) || !bytes.Contains(report.GetFile(), []byte("离线副本尚未销毁")) {
		t.Errorf("the purge lists %v; want %v, and a report that says so", got, want)
	}
}

func TestInterruptedMediumIsFinishedOrRemoved(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.Delivered(t, intake.Record{Title: "名册"}, map[string]string{"甲.txt": "名册的正文"})
	v.ListItems(t)
	v.FailProposals(rpc.ErrState)
	if run := v.await(v.Write(v.ctx, v.request("r"))); run.GetState() != "failed" {
		t.Fatalf("without a registry: %v", run)
	}
	wantIn(t, v.dir, false, "名册的正文")
	v.FailProposals(nil)

	media, _ := v.fill("r", 0) // and now as if the power had failed before its rename
	source, target := filepath.Join(v.dir, ".dengbei-unfinished-330000"), filepath.Join(v.dir, media[0])
	fixture.Must(t, os.Rename(target, source))
	fixture.Must(t, datadir.WriteFile(v.Config.Path("offline-scratch", "unfinished.json"), fmt.Appendf(nil, `{"number":%q,"source":%q,"target":%q}`, media[0], source, target)))
	v.fill("r", 0)
	wantIn(t, target, true, "名册的正文")
}

func TestCarrierPassesOverFilesThatAnOrderDeletesMeanwhile(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	expired := v.Expired(t, "one", "two")
	destroy := sync.OnceFunc(func() { v.Destroyed(t, expired[0]) })
	first := carrier.Mark{Manifest: 1}
	end, err := v.Offsite.Fill(v.ctx, fixture.Owned, carrier.Gap{From: first}, offsite.Target{
		Fits: func(carrier.Mark, manifest.File) (bool, error) { destroy(); return true, nil },
		Add:  func(manifest.File, io.Reader) error { return nil },
	})
	if err != nil || end.Manifest <= first.Manifest {
		t.Errorf("Fill ends at %v: %v", end, err)
	}
}
