//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// envBrowserFiles is how many files an enrolled browser submits in one folder.
const envBrowserFiles = "DENGBEI_BROWSER_FILES"

// largeZip returns a package that is too large to be sent whole for its description.
func largeZip(t *testing.T) string {
	var content bytes.Buffer
	z := zip.NewWriter(&content)
	scan := make([]byte, 5<<20)
	rand.Read(scan)
	catalogue := workbook(t, []any{"档号", "题名", "文件名"}, []any{"Q001-2026-1", "地方志初稿", "甲.bin"}, []any{"Q001-2026-2", "地方志定稿", "乙.bin"})
	for _, f := range [][2]string{{"甲.bin", string(scan)}, {"目录.xlsx", catalogue}, {"乙.bin", string(scan[1:])}} {
		w, err := z.CreateHeader(&zip.FileHeader{Name: f[0], Method: zip.Store})
		must(t, err)
		_, err = w.Write([]byte(f[1]))
		must(t, err)
	}
	must(t, z.Close())
	return filepath.Join(lay(t, map[string]string{"地方志.zip": content.String()}), "地方志.zip")
}

// enrolledBrowser is a unit that never has a key file. Its browser reaches the web port directly.
func (s *shift) enrolledBrowser(t *testing.T) {
	b, unit, registrar := s.b, s.home.Code+"/fangzhi", s.people[identity.Registrar]
	site := registrar.site + "/unit/"
	invite := func() string {
		return b.click("#invite-browser").look("browser-invitation").text(`document.querySelector("#enrol-link").href`)
	}
	registrar.form(t, "browsers", "name=市方志办&unit="+unit).want(t, http.StatusOK, "/unit/enrol#fangzhi-")
	s.as(identity.Registrar, "units/show?id="+unit+"&lang="+b.lang).click("main [href*=browsers]")
	link := invite()

	b.open(site+"?lang="+b.lang).until(`!document.querySelector("#enrol").hidden`).fill("[name=code]", "fangzhi-AAAAA-AAAAA-AAAAA-AAAAA").
		press(".main").sees("绑定码不正确").look("browser-enrol")
	b.open(link).until(`document.querySelector("[name=code]").value`).fill("[name=name]", "档案室 1 号机").click(".main").
		until(`document.querySelector("#hand-in") && !document.querySelector("#key[type=file]")`).look("hand-in-enrolled")
	if got := b.text(`import("/unit/static/browser-key.js").then(m => m.enrolled()).then(e => String(e.key.extractable))`); got != "false" {
		t.Errorf("the browser's key is extractable: %s", got)
	}
	registrar.form(t, "browsers", "unit="+unit).want(t, http.StatusConflict) // one officer alone adds no second browser

	b.choose("#zip", largeZip(t)).fill("[name=secrecy]", "GK").click(".main").sees("完整检测报告").sees("地方志")
	id := s.here()
	registrar.form(t, "submissions/"+id+"/decide", accepting).want(t, http.StatusSeeOther)
	b.click("#state a[href*=records]").sees("已发证")
	number, policy := s.here(), s.Path("browser-policy.txt")
	certificate := b.download("[href$='.txt']", "*.tlog-proof")
	must(t, s.CLI(t.Context(), nil, "policy", "get", "--config", s.home.File, "-o", policy))
	verdicts, err := s.Verify(t.Context(), policy, []string{certificate})
	if v := verdicts[certificate]; err != nil || !v.Holds || v.Proven.Number != number {
		t.Errorf("dengbei-verify of the certificate of %s: %+v, %v", number, v, err)
	}

	s.enrolledTransfer(t, site, unit)

	b.open(site+"uses").fill("[name=numbers]", number, "[name=purpose]", "编修").click("form[method=post] .main").
		until(`document.querySelector("[name=signature]").value`).click(".main").sees("编修")
	s.people[identity.Custodian].form(t, "uses/"+s.here(), "verdict=approve").want(t, http.StatusSeeOther)
	b.open(site + "records/" + s.number).until(`document.querySelector(".mood.bad")`) // another unit's

	s.manyFiles(t, site)

	b.open(site + "browsers").sees("当前浏览器").look("browsers")
	unused := invite()
	s.as(identity.Registrar, "browsers?unit="+unit).sees("档案室 1 号机").click("td button").sees("还没有绑定浏览器")
	b.open(site + "submissions").sees("它已被撤销")
	for _, void := range []string{link, unused} {
		_, code, _ := strings.Cut(void, "#")
		b.open(site+"enrol").until(`!document.querySelector("#enrol").hidden`).fill("[name=code]", code).press(".main").sees("绑定码不正确")
	}
}

// manyFiles submits a folder with empty and small files, and returns them.
func (s *shift) manyFiles(t *testing.T, site string) map[string]string {
	count, err := strconv.Atoi(cmp.Or(os.Getenv(envBrowserFiles), "30"))
	must(t, err)
	files := map[string]string{}
	for i := range count {
		files[fmt.Sprintf("卷%03d/第%05d件.txt", i/500, i)] = strings.Repeat(fmt.Sprintln("正文", i), i%20)
	}
	dir, began := lay(t, files), time.Now()
	limit := browserWait + time.Duration(count)*30*time.Millisecond
	s.b.open(site+"hand-in").choose("#folder", dir)
	network.Until(t, limit, "the browser has listed the folder", func(context.Context) error {
		chosen, err := s.b.try(chromedp.Evaluate[string](`document.querySelector("#chosen").innerText`))
		if err == nil && !strings.Contains(chosen, fmt.Sprint(count, " 个文件")) {
			err = fmt.Errorf("the page says %q", chosen)
		}
		return err
	})
	s.b.fill("[name=secrecy]", "GK").press(".main")
	var faults string
	network.Until(t, limit, "the folder is received", func(context.Context) error {
		state, err := s.b.try(chromedp.Evaluate[string](`location.pathname.includes("/submissions/") ? "received" : "at " + document.querySelector("#faults").innerText`))
		if faults = strings.TrimPrefix(state, "at "); err == nil && faults == "" {
			err = errors.New("still sending")
		}
		return err
	})
	if faults != "received" {
		t.Fatal(faults)
	}
	t.Logf("%d files were hashed and received in %s", count, time.Since(began).Round(time.Second))
	s.people[identity.Registrar].json(t, "GET Submissions/Show?id="+s.here(), "").want(t, http.StatusOK, fmt.Sprintf(`"%d"`, count))
	return files
}
