//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/tlog"
)

const itemsOfAYear = 5000

// yearOfItems is a unit's delivery of one year, in which one item is looked for.
type yearOfItems struct {
	year       int
	name, word string // in the title and in the text of that item alone
	files      map[string]string
}

// Rows of the catalogue that are no plain text files. The PDF is the one that is looked for.
const pdfRow, ofdRow, tiffRow = 2718, 17, 4242

func (y *yearOfItems) code(row int) string { return fmt.Sprintf("J012-WS·%d-Y-%04d", y.year, row) }

func newYearOfItems(t *testing.T, year int, name, word string) *yearOfItems {
	y := &yearOfItems{year: year, name: name, word: word, files: map[string]string{}}
	rows := [][]any{{"档号", "题名", "责任者", "日期", "保管期限"}}
	for row := 1; row <= itemsOfAYear; row++ {
		title, file, content := fmt.Sprintf("第%d号职工退休审批表", row), ".txt", fmt.Sprintf("%d年第%d号：同意退休。", year, row)
		switch row {
		case pdfRow:
			title, file, content = "关于"+name+"同志退休的批复", ".pdf", string(structuretest.TextPDF("经研究，同意退休。工龄自"+word+"起算。"))
		case ofdRow:
			file, content = ".ofd", string(structuretest.TextOFD("关于调整养老金的通知", "第二页"))
		case tiffRow:
			file, content = ".tif", string(structuretest.ScannedTIFF())
		}
		rows = append(rows, []any{y.code(row), title, "人事科", fmt.Sprintf("%d0315", year), "永久"})
		y.files[y.code(row)+file] = content
	}
	y.files["目录.xlsx"] = workbook(t, rows...)
	return y
}

func (y *yearOfItems) zipFile(t *testing.T) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(y.files)) {
		w, err := z.Create(name)
		must(t, err)
		_, err = io.WriteString(w, y.files[name])
		must(t, err)
	}
	must(t, z.Close())
	return filepath.Join(lay(t, map[string]string{"退休档案.zip": b.String()}), "退休档案.zip")
}

// TestOneItemOfFiveThousand follows one item in a real browser, in Chinese: the registrar looks at files before deciding, a custodian finds the
// item, its unit downloads it, and its proof holds without the other 4,999.
func TestOneItemOfFiveThousand(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	d := openDoors(t, "")
	s := &shift{doors: d, b: openBrowser(t), sites: map[identity.Role]string{}, credential: d.Path("registrants", d.home.Code)}
	for role, p := range d.people {
		s.sites[role] = s.b.site(p)
	}
	s.b.lang = "zh-CN"
	s.b.do(chromedp.EmulateViewport(s.b.width(), 720))
	must(t, d.CLI(t.Context(), nil, "policy", "auto-approve", "--name", "none", "--valid", "0", "--config", d.home.File))

	folder, packed := newYearOfItems(t, 2023, "欧阳明", "插队落户"), newYearOfItems(t, 2024, "司徒静", "参军入伍")
	for _, tt := range []struct {
		name, path, inside string
		year               *yearOfItems
	}{
		{"Folder", lay(t, folder.files), "", folder},
		{"ZIP", packed.zipFile(t), "退休档案.zip/", packed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s.b.t = t
			s.acceptAfterLooking(t, tt.year, tt.path, tt.inside)
			id := s.findItem(t, tt.year)
			s.downloadAndProve(t, tt.year, id)
		})
	}
}

func (s *shift) asUnit(args ...string) []string {
	return append(args, "--node", s.home.Config.Peer.Listen, "--credential", s.credential)
}

func (s *shift) acceptAfterLooking(t *testing.T, y *yearOfItems, path, inside string) {
	var submitted struct {
		Submissions []struct{ Submission struct{ ID string } }
	}
	must(t, s.CLI(t.Context(), &submitted, s.asUnit("submit", path)...))
	id := submitted.Submissions[0].Submission.ID
	network.Until(t, 5*time.Minute, "the inspection", func(ctx context.Context) error {
		r, err := s.home.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if err == nil && r.GetInspection() == "" {
			err = errors.New("not inspected yet")
		}
		return err
	})
	for row, extension := range map[int]string{pdfRow: ".pdf", ofdRow: ".ofd", tiffRow: ".tif"} {
		s.as(identity.Registrar, "submissions/"+id+"?name="+url.QueryEscape(y.code(row))).sees(inside + y.code(row) + extension).
			click("#files td a").until(`document.querySelector(".sheet img")?.naturalWidth > 100`).look("viewer" + extension)
	}
	s.b.open(s.sites[identity.Registrar] + "submissions/" + id)
	s.b.fill("[name=reason]", "已查看").click("[value=pass]").until(`!document.querySelector("[value=pass]")`) // all that no program can judge
	s.b.click("[value=accept]").click("#state a[href*=records]").sees("已发证")
	s.number = s.here()
}

// findItem finds the one item in three ways, and returns its ID.
func (s *shift) findItem(t *testing.T, y *yearOfItems) (id string) {
	network.Until(t, 5*time.Minute, "the text of all items", func(ctx context.Context) error {
		var found foundItems
		err := s.CLI(ctx, &found, s.asUnit("item", "list", "--text", y.word)...)
		if err == nil && len(found.Items) == 0 {
			err = fmt.Errorf("not found yet: %+v", found)
		}
		return err
	})
	for _, words := range []string{y.name, y.code(pdfRow), y.word} {
		s.as(identity.Custodian, "items").fill("[name=text]", words).click("#search .main").until(`document.querySelectorAll("td.title").length == 1`).
			press("td a").until(`document.querySelector("tbody[aria-current]") && location.search.includes("item=")`).click("#details").sees(y.name).sees(y.code(pdfRow))
		if id = s.here(); id != fmt.Sprintf("%s-%04d", s.number, pdfRow) {
			t.Fatalf("a search for %s leads to %s", words, id)
		}
	}
	return id
}

func (s *shift) downloadAndProve(t *testing.T, y *yearOfItems, id string) {
	b := s.as(identity.Registrant, "items/"+id).look("item").click(".main").fill("[name=purpose]", "核定工龄").click(".main").
		choose("#key", filepath.Join(s.credential, "signing.key")).until(`document.querySelector("[name=signature]").value`).click(".main")
	s.as(identity.Custodian, "uses?waiting=1").sees("按件申请").click("td a").sees(y.name).sees(s.home.Name+"登记单位").look("use-of-items").
		fill("[name=restores]", "3").click("[value=approve]")
	s.as(identity.Registrant, "items/"+id).click("td a").until(pageIsShown)
	s.as(identity.Registrant, "").findFromOverview(y.code(pdfRow), "关于"+y.name+"同志退休的批复").until(`document.querySelector("#preview img")?.naturalWidth > 100`)
	s.as(identity.Registrant, "items/"+id).look("item-approved")
	name := y.code(pdfRow) + ".pdf"
	file, proof := b.download("[value=file]", "*.pdf"), b.download("[href$='proof.txt']", "*.item-proof")
	if filepath.Base(file) != name || textOf(t, file) != y.files[name] {
		t.Errorf("downloaded %s with %d bytes; want %s as it was submitted", file, len(textOf(t, file)), name)
	}
	if text := textOf(t, proof); len(text) > 8<<10 || strings.Count(text, "J012-WS") != strings.Count(text, y.code(pdfRow)) {
		t.Errorf("the proof has %d bytes, or names other items:\n%s", len(text), text)
	}
	packed, err := zip.OpenReader(s.as(identity.Registrant, "items/"+id).download("[value=zip]", "*.zip"))
	must(t, err)
	defer packed.Close()
	if len(packed.File) != 2 || packed.File[0].Name != id+".item-proof" || packed.File[1].Name != id+"/"+name {
		t.Errorf("the ZIP file has %+v; want the proof and the file", packed.File)
	}

	policy, target, saved := filepath.Join(t.TempDir(), "policy.txt"), filepath.Join(t.TempDir(), "item"), filepath.Join(t.TempDir(), "proof")
	must(t, s.CLI(t.Context(), nil, s.asUnit("policy", "get", "-o", policy)...), s.CLI(t.Context(), nil, s.asUnit("item", "get", id, "--target", target)...),
		s.CLI(t.Context(), nil, s.asUnit("item", "proof", id, "-o", saved)...))
	for _, page := range []string{"items/" + id, "records/" + s.number} {
		if got := s.as(identity.Registrant, page).download("[href$='policy.txt']", "policy*.txt"); textOf(t, got) != textOf(t, policy) {
			t.Errorf("the policy file at %s is %q; want that of `policy get`", page, textOf(t, got))
		}
	}
	verify := func(proof, dir string) (string, int) {
		cmd := exec.CommandContext(t.Context(), s.Programs.Verify, proof, "--policy", policy, "--files", dir)
		out, _ := cmd.CombinedOutput() // the exit status says it
		return string(out), cmd.ProcessState.ExitCode()
	}
	for proof, dir := range map[string]string{proof: filepath.Dir(file), saved: target} {
		if out, status := verify(proof, dir); status != 0 || !strings.Contains(out, y.name) || !strings.Contains(out, s.number) {
			t.Errorf("dengbei-verify on %s: %d, %s", dir, status, out)
		}
	}
	changed := []byte(y.files[name])
	changed[len(changed)/2] ^= 1
	must(t, os.WriteFile(file, changed, 0o600))
	if out, status := verify(proof, filepath.Dir(file)); status != 1 {
		t.Errorf("dengbei-verify after one changed byte: %d, %s", status, out)
	}

	printed := s.as(identity.Registrant, "items/"+id+"/proof").sees(y.name).look("item-proof").get(chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize()))
	if pages := len(regexp.MustCompile(`/Type /Page\b`).FindAll(printed, -1)); pages != 1 {
		t.Errorf("the printed proof has %d pages; want one", pages)
	}
}

// item looks at the item that handIn has brought, and at its proof.
func (s *shift) item(t *testing.T) {
	b := s.as(identity.Custodian, "items/"+s.number+"-0001").sees("J001-2026-" + s.b.lang).look("item")
	if proof := textOf(t, b.download("[href$='proof.txt']", "*.item-proof")); !strings.Contains(proof, "结婚登记审查处理表") {
		t.Errorf("the proof is %q", proof)
	}
	s.policyFile(t)
	order := s.sites[identity.Custodian] + "records/" + s.number + "/order.txt"
	if got := b.text(fmt.Sprintf(`fetch(%q).then(r => r.ok ? "an order" : r.text())`, order)); !strings.Contains(got, "no item of record "+s.number) {
		t.Errorf("the order of a record without destroyed items: %s; want it refused", got)
	}
	b.click("[href$=proof]").sees("单件登记证明", "Proof of Registration").look("item-proof")
	s.serveReader(t, s.number+"-0001")
}

// serveReader has the only custodian serve a reader with an item that is not opened.
func (s *shift) serveReader(t *testing.T, id string) {
	b := s.as(identity.Custodian, "items/"+id).until(`!document.querySelector("td a[href*=view]")`).click("#reader").sees("未开放", "not opened").
		look("reader").fill("[name=recipient]", "王建国", "[name=purpose]", "核定工龄").click(".main").
		until(`document.querySelector("#approvers b") && !document.querySelector("[value=approve]")`)
	request := s.here()
	s.as(identity.Custodian, "reviews").sees("等待同事审批", "waits for a colleague").sees("可由", "can approve it")
	s.as(identity.Registrar, "uses/"+request).sees("结婚登记审查处理表").click("[value=approve]")
	packed, err := zip.OpenReader(s.as(identity.Custodian, "uses/"+request).download("#download", "*.zip"))
	must(t, err)
	defer packed.Close()
	if len(packed.File) < 2 || packed.File[0].Name != id+".item-proof" {
		t.Errorf("the reader gets %+v; want the proof and the files", packed.File)
	}
	b.fill("[name=pages]", "1").click("form.copy button").until(`document.querySelector(".printed img")?.naturalWidth > 1000`).
		sees("盖章处", "(stamp)").sees("王建国").look("item-print")
	s.as(identity.Custodian, "items/"+id+"/view").click("#rotate").
		until(`(page => page?.naturalWidth > page?.naturalHeight)(document.querySelector(".sheet img"))`).look("item-view")
	var served struct{ Use string }
	must(t, s.CLI(t.Context(), &served, "item", "serve", id, "--recipient", "王建国", "--purpose", "核定工龄", "--target", filepath.Join(t.TempDir(), "copies"),
		"--config", s.home.File))
	s.as(identity.Custodian, "uses/"+served.Use).fill("[name=reason]", "不再需要").click("[value=refuse]")
}

// policyFile downloads the keys that the page offers for its certificate or proof.
func (s *shift) policyFile(t *testing.T) {
	t.Helper()
	if _, err := tlog.ParsePolicy([]byte(textOf(t, s.b.download("[href$='policy.txt']", "policy*.txt")))); err != nil {
		t.Errorf("the policy file: %v", err)
	}
}
