package node

import (
	"fmt"
	"image"
	"image/png"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/people/settings"
	"dengbei/registry/intake"
)

// archiveWithFile has a configuration file, which is where a standing statement is kept.
func archiveWithFile(t *testing.T) *smallArchive {
	return newSmallArchive(t, func(c *config.Config) {
		file := filepath.Join(t.TempDir(), "node.yaml")
		fixture.Must(t, os.WriteFile(file, fmt.Appendf(nil, "data_dir: %q\ncentre: %s\nreserve_bytes: 0\n", c.DataDir, c.Centre), 0o600))
		loaded, err := config.Load(file)
		fixture.Must(t, err)
		loaded.Peer, loaded.Gossip, loaded.Web = c.Peer, c.Gossip, c.Web
		*c = loaded.Reloadable()
	})
}

// receive has two items of one page each arrive, of which one is a scan. It returns the delivery's page.
func (a *smallArchive) receive(title string) (digest.Digest, string) {
	var scan strings.Builder
	fixture.Must(a.t, png.Encode(&scan, image.NewGray(image.Rect(0, 0, 8, 8))))
	files := map[string]string{
		"目录.csv": "档号,题名,页数,文件名\n" + title + "-0001,通知,1,一.txt\n" + title + "-0002,请示,1,二.png\n",
		"一.txt":  "正文", "二.png": scan.String(),
	}
	rec, contents := intake.Record{Title: title, Form: "table", Metadata: []intake.Element{{Name: "页数", Value: "1"}}}, []string{}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		b := []byte(files[path])
		rec.Files = append(rec.Files, intake.File{Path: path, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
		contents = append(contents, files[path])
	}
	sub := &intake.Submission{Registrant: "330000/unit", Authority: "330000", Records: []intake.Record{rec}}
	id, signature := a.Sign(a.t, sub)
	in, err := a.Quarantine.Receive(sub, signature, time.Now())
	fixture.Must(a.t, err)
	for i, f := range rec.Files {
		fixture.Must(a.t, in.Put(a.t.Context(), 0, f.Path, strings.NewReader(contents[i])))
	}
	fixture.Must(a.t, in.Commit(a.t.Context()))
	return id, "submissions/" + id.Hex()
}

func (a *smallArchive) inspected(title string) (digest.Digest, string) {
	id, page := a.receive(title)
	fixture.Must(a.t, a.Pipeline.Inspect(a.t.Context(), id))
	return id, page
}

func (p *colleague) wantNoText(page string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if strings.Contains(page, text) {
			p.t.Errorf("%q is in\n%s", text, page)
		}
	}
}

// seen is what the form sends for a tick at X-2.
func seen(more ...string) []string {
	return append([]string{"check", "X-2", "routine", "X-2", "seen", "未见密级标志"}, more...)
}

func TestDeliveryHasOnePage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a := archiveWithFile(t)
	li := a.li
	id, page := a.receive("J001")
	li.wantText(li.visit(http.StatusOK, page), "正在做四性检测", `<li aria-current="step">四性检测`, " data-live>")
	fixture.Must(t, a.Pipeline.Inspect(t.Context(), id))
	a.receive("J002")

	shown := li.visit(http.StatusOK, page)
	li.wantText(shown, `<b id="items">2</b>`, `target="_blank">二.png</a>`, `name="seen"`, `name="declare"`)
	li.wantNoText(shown, "页数</dt>", " data-live>", `target="_blank">一.txt`)
	list := li.visit(http.StatusOK, "submissions")
	if li.wantText(list, "2 件", "decision/batch"); strings.Index(list, "J001") > strings.Index(list, "J002") || strings.Count(list, "J001") != 1 {
		t.Errorf("what waits is not first, and once:\n%s", list)
	}
	for _, desk := range []string{"inspection", "decision"} {
		li.wantText(li.visit(http.StatusOK, desk), "J001")
		li.wantNoText(li.visit(http.StatusOK, desk), "J002")
	}
	li.wantText(li.visit(http.StatusConflict, "submissions?receipt=x"), `value="x" inputmode="numeric" aria-invalid="true"`, "12 位数字")

	refused := li.visit(http.StatusConflict, page+"/decide", seen("check", "4-7", "grounds 4-7", "两人经办", "verdict", "return")...)
	li.wantText(refused, `name="reasons" rows="2" aria-invalid="true"`, "请填写理由", `value="两人经办"`, `未见密级标志或其他问题" checked`)
	refused = li.visit(http.StatusConflict, page+"/decide", "reasons", "缺附件", "verdict", "accept")
	li.wantText(refused, `maxlength="100" aria-invalid="true"`, "尚未确认", "缺附件</textarea>")
	li.wantText(li.visit(http.StatusConflict, page+"/questions", "result", "pass"), "四性检测")

	li.visit(http.StatusSeeOther, page+"/decide", seen("acknowledgement", "另行查杀", "verdict", "accept")...)
	a.Register(t)
	a.Certify(t)
	li.wantText(li.visit(http.StatusOK, page), `<b id="items">2</b>`, `/certificate">登记证书`, `main" href="/`+page+`/forms"`,
		`<li aria-current="step">异地副本<small>还没有`, "未见密级标志")
}

func TestStandingStatementIsAskedOnce(t *testing.T) {
	t.Parallel()
	a := archiveWithFile(t)
	li, zhang := a.li, a.zhang
	first, firstPage := a.inspected("J001")
	_, waiting := a.inspected("J002")
	before := a.State(t, first).Inspection
	li.wantText(li.visit(http.StatusConflict, firstPage+"/decide", "declare", "on", "scanner", " ", "verdict", "accept"), "常设声明须写")
	li.visit(http.StatusSeeOther, firstPage+"/decide", seen("declare", "on", "scanner", "另机查杀", "process", "两人经办", "verdict", "accept")...)
	if s := a.Phase(t, first, intake.Accepted); s.Inspection != before {
		t.Errorf("the statement has made the result %s of %s", s.Inspection, before)
	}
	cited := "本中心常设声明（李明，" + time.Now().In(beijing.Zone).Format("2006-")
	li.wantText(li.visit(http.StatusOK, firstPage+"/report"), cited, "：另机查杀", "<td>未检测</td>")
	li.wantText(li.visit(http.StatusOK, "policy"), "另机查杀", "李明", "policy/withdraw")
	if log := zhang.visit(http.StatusOK, "audit"); !strings.Contains(log, "常设声明") {
		t.Errorf("the audit log lacks the statement:\n%s", log)
	}

	// It is in the file, of which a recovery proposes every entry.
	entries, err := a.services.Settings.Entries()
	if !slices.ContainsFunc(entries, func(e settings.Entry) bool { return strings.Contains(e.Value, "另机查杀") }) {
		t.Errorf("entries %v, %v; want the statement", entries, err)
	}

	_, later := a.inspected("J003")
	for _, page := range []string{waiting, later} {
		li.wantText(li.visit(http.StatusOK, page), "3 项未检测", cited)
		li.wantNoText(li.visit(http.StatusOK, page), `name="declare"`, "grounds 4-")
	}
	li.visit(http.StatusSeeOther, later+"/decide", seen("verdict", "accept")...)

	zhang.visit(http.StatusSeeOther, "policy/statement", "scanner", "入库前查杀", "process", "两人经办")
	li.wantText(li.visit(http.StatusOK, waiting+"/report"), "（张敏，", "入库前查杀")
	zhang.visit(http.StatusSeeOther, "policy/withdraw", "", "")
	li.wantText(li.visit(http.StatusConflict, waiting+"/decide", seen("verdict", "accept")...), "4-1 4-2 4-7 尚未确认", `name="declare"`)
	li.wantText(li.visit(http.StatusOK, firstPage+"/report"), cited, "：另机查杀")
}
