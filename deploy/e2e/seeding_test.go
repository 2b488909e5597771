//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// seedingJobs are the pages that [TestSeedingByDrive] uses.
var seedingJobs = []string{"media/seed", "media/load", "media/seed-end"}

// TestSeedingByDrive sends a county's first copy on two drives, and counts every byte that leaves it by cable. Then the county is lost.
func TestSeedingByDrive(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	const records, recordBytes = 2, 20 << 20
	out, in, web := t.TempDir(), t.TempDir(), webCertificate(t)
	more := func(folder string) string {
		return fmt.Sprintf("scrub_every: 0s\ndrill_every: 0s\naudit_every: 2s\ncarriers: {folders: [%q]}\nweb_certificate: %q\nweb_key: %[2]q\n", folder, web)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true, More: more(in)},
		{Code: "331127", Name: "丽水市景宁县", Longitude: 119.635, Latitude: 27.973, Cuttable: true, More: more(out)},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860, Bare: true},
	})
	holder, owner := n.Centres[0], n.Centres[1]
	run := func(c *network.Centre, into any, line string) error {
		return n.CLI(t.Context(), into, append(strings.Fields(line), "--config", c.File)...)
	}
	var all []*delivery
	stopAccepting := owner.AcceptScans(t.Context())
	defer stopAccepting()
	for i := range records {
		scan, encoded := image.NewGray(image.Rect(0, 0, 4096, recordBytes/4096)), &bytes.Buffer{}
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(scan.Pix) // never fails
		must(t, (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(encoded, scan))
		p, err := owner.Registrant.Pack(fmt.Sprint("土地登记 ", i), map[string][]byte{"图.png": encoded.Bytes()})
		must(t, err)
		all = append(all, &delivery{Parcel: p, centre: owner})
		handIn(t.Context(), all[i:], 1).wait(t)
		network.Until(t, 2*time.Minute, "the record is registered", func(ctx context.Context) error {
			s, err := owner.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: p.ID})
			if err == nil && s.GetState() != "registered" {
				err = fmt.Errorf("%v", s)
			}
			return err
		})
	}
	stopAccepting()

	b, sites := openBrowser(t), map[*network.Centre]string{}
	b.lang, b.foreign = "zh-CN", map[string]string{}
	for _, c := range n.Centres[:2] {
		sites[c] = b.site((&doors{home: c}).load(t, c.Config.Path("credentials"), "custodian"))
	}
	open := func(c *network.Centre, page string) *browser { return b.open(sites[c] + page) }
	b.open(sites[owner] + "?lang=" + b.lang)
	before := owner.Link.Sent()
	must(t, run(owner, nil, "agreement propose first --owner "+owner.Code+" --holder "+holder.Code))
	open(owner, "media/seed").look("seed-form").click("#job .main").sees("硬盘还没有写").look("seed-media")
	must(t, run(holder, nil, "agreement approve first"))
	open(holder, "media").sees("将用硬盘送来副本")

	var first, second struct {
		State string   `json:"state"`
		Media []string `json:"media"`
	}
	write := fmt.Sprint("carrier seed write ", holder.Code, " --own-disk --to ", out)
	network.Until(t, time.Minute, "the owner knows of the approval, and fills a drive", func(context.Context) error {
		if err := run(owner, &first, fmt.Sprint(write, " --max-bytes ", recordBytes*3/2)); first.State != "full" {
			return fmt.Errorf("%+v, %v", first, err)
		}
		return nil
	})
	must(t, run(owner, &second, write))
	open(owner, "media/run").sees("送交").look("seed-written")
	open(owner, "copies").sees("正用硬盘送达", "对方尚未装入").look("seed-safety")
	send := func(numbers []string) {
		for _, number := range numbers {
			must(t, os.Rename(filepath.Join(out, number), filepath.Join(in, number)))
		}
	}
	send(second.Media)
	must(t, run(holder, nil, "carrier seed load "+in))
	holder.Kill(t)
	holder.Start(t)
	open(holder, "due").sees("副本用硬盘送来").look("seed-due")
	send(first.Media)
	open(holder, "media").click("[href*='media/load']").look("seed-load").click("#job .main").sees("0 个损坏或缺失").look("seed-loaded")
	awaitOffsite(t, all, 1)
	sent := owner.Link.Sent() - before
	t.Logf("%d bytes left the owner by cable, %.3f %% of %d", sent, 100*float64(sent)/(records*recordBytes), records*recordBytes)
	if sent*100 >= records*recordBytes {
		t.Error("want under 1 %")
	}
	network.Until(t, time.Minute, "the holder passes an audit", func(ctx context.Context) error {
		r, err := owner.Registrar.Operation.Safety(ctx, &nodepb.SafetyRequest{})
		if err == nil && r.GetProvenAtMillis() == 0 {
			err = fmt.Errorf("%v", r)
		}
		return err
	})
	must(t, run(owner, nil, "carrier seed announce "+holder.Code))
	open(holder, "media").click("[href*='media/seed-end']").look("seed-end").click("#job .main").sees("已办结")
	b.mu.Lock()
	for text, page := range b.foreign {
		t.Errorf("the Chinese page %s shows %s", page, text)
	}
	for _, found := range append(b.troubles, b.barriers...) {
		t.Error(found)
	}
	b.mu.Unlock()

	escrow := splitEscrow(t, n, owner)
	owner.Destroy(t)
	owner.Replace(t, holder)
	if report, err := escrow.recover(t.Context(), n, owner); err != nil || !report.OK || report.Records != records || report.Bytes < records*recordBytes {
		t.Errorf("recovered %+v, %v; want everything", report, err)
	}
	var list struct {
		Carriers []struct{ Number string } `json:"carriers"`
	}
	if err := run(owner, &list, "carrier list"); err != nil || len(list.Carriers) != len(first.Media)+len(second.Media) {
		t.Errorf("the recovered owner knows the carriers %v, %v; want %v and %v", list, err, first.Media, second.Media)
	}
}
