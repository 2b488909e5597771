//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// oneItem purges the first item of a record, and kills the owner after the block and after the approval. The second item stays in use
// under its ID. [purging.after] searches the disks.
func (p *purging) oneItem(t *testing.T) {
	ctx, dir := t.Context(), p.Path("input", "items")
	catalogue := "档号,题名,责任者,日期,保管期限,文件路径\n"
	must(t, os.MkdirAll(dir, 0o700))
	for i, m := range []*marked{p.item, p.neighbour} {
		catalogue += fmt.Sprintf("J001-WS·1990-Y-000%d,%s,甲科,19900305,永久,%s.txt\n", i+1, m.title, m.file)
		must(t, os.WriteFile(filepath.Join(dir, m.file+".txt"), []byte("正文 "+m.content), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(dir, "目录.csv"), []byte(catalogue), 0o600))

	var submitted struct {
		Submissions []struct{ Submission struct{ Numbers []string } }
	}
	must(t, p.asUnit(ctx, &submitted, "submit", dir, "--title", p.item.title+" 等", "--opening", "OPEN", "--wait", "registered"))
	p.item.number = submitted.Submissions[0].Submission.Numbers[0]
	classified, other := p.item.number+"-0001", p.item.number+"-0002"
	p.awaitItems(t, p.item, 1)

	killSoon := func() {
		after := rand.N(2500 * time.Millisecond)
		t.Logf("the owner is killed after %s", after)
		time.Sleep(after)
		p.owner.Kill(t)
		p.owner.Start(t)
	}
	wantNeighbour := func() {
		t.Helper()
		p.awaitItems(t, p.item, 0)
		p.awaitItems(t, p.neighbour, 1)
		network.Until(t, time.Minute, "the neighbour's proof", func(ctx context.Context) error {
			_, err := p.owner.Registrar.Items.Proof(ctx, &nodepb.ShowItemRequest{Id: other})
			return err
		})
		must(t, p.atOwner(ctx, nil, "item", "proof", other, "-o", filepath.Join(t.TempDir(), "proof")))
		must(t, p.atOwner(ctx, nil, "item", "get", other, "--target", t.TempDir()))
		if err := p.atOwner(ctx, nil, "item", "show", classified); err == nil {
			t.Error("the classified item is shown")
		}
	}

	must(t, p.atOwner(ctx, nil, "record", "purge", classified, "--reason", "保密局通知"))
	killSoon()
	wantNeighbour()
	t.Run("Browser", func(t *testing.T) {
		needs(t, "chromium")
		b, d := openBrowser(t), &doors{Network: p.Network, home: p.owner}
		site := b.site(d.load(t, p.deputy, "client"))
		b.lang = "zh-CN"
		b.do(chromedp.EmulateViewport(b.width(), 720)).open(site + "records/approve-purge?lang=zh-CN&id=" + p.item.number).sees("1 件已重新登记于").look("purge-item")
		b.open(site + "items/" + other).sees(p.neighbour.title).look("purge-neighbour")
		for _, found := range b.barriers {
			t.Error(found)
		}
	})

	must(t, p.approve(ctx, &marked{number: classified}))
	killSoon()
	if v := p.await(t, p.item, 3); len(v.Sharing) > 0 {
		t.Errorf("the report wants %v reviewed", v.Sharing)
	}
	wantNeighbour()
}
