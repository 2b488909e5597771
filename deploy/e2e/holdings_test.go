//go:build e2e

package e2e

import (
	"archive/zip"
	"io/fs"

	"github.com/chromedp/chromedp"

	"dengbei/node/identity"
)

// findFromOverview types into the header's search box, and wants an item's preview on the screen after two clicks.
func (b *browser) findFromOverview(text, title string) *browser {
	b.t.Helper()
	const count = `sessionStorage.clicks = 0; addEventListener("click", () => sessionStorage.clicks++, true); ""`
	b.text(count)
	b.press("header [name=q]").fill("header [name=q]", text).click("header [role=search] [type=submit]").
		until(`(h => h?.innerText == %q && h.getBoundingClientRect().bottom < innerHeight)(document.querySelector("#preview h2"))`, title)
	if clicks := b.text("sessionStorage.clicks"); clicks != "2" {
		b.t.Errorf("%s is seen after %s clicks; want 2", text, clicks)
	}
	return b
}

// useHoldings finds an item of the thirty by its document number, and proves all of them at once.
func (w *walk) useHoldings(c *started, d *delivered) {
	w.reload(c, identity.Registrar, "records/"+d.number, `document.querySelector("#item-count")?.innerText == "30 件"`)
	b := w.as(c, identity.Registrar, "").do(chromedp.EmulateViewport(1366, 768)).findFromOverview("武民发[2024]1号", firstItemTitle)
	w.as(c, identity.Registrar, "items?fonds=0056&year=2024&sort=code&item="+d.number+"-0001").sees("共 30 件").
		until(`[...document.querySelectorAll("td.code")].filter(td => {
			const box = td.getBoundingClientRect();
			return box.height < 32 && td.contains(document.elementFromPoint(box.left + 2, box.bottom - 2));
		}).length >= 15`)
	proofs, err := zip.OpenReader(b.press("#all").download("[value=prove]", "*.zip"))
	must(w.t, err)
	defer proofs.Close()
	if found, _ := fs.Glob(proofs, "*/*.item-proof"); len(found) != 30 || len(proofs.File) != 90 {
		w.t.Errorf("%d proofs among %d files; want 30, each with its page and its policy", len(found), len(proofs.File))
	}
	b.do(chromedp.EmulateViewport(b.width(), 720)).look("holdings")
}
