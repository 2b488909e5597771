//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/identity"
)

// offlineJobs are the pages that [TestOfflineSets] uses.
var offlineJobs = []string{"media/plan", "media/write", "media/check", "media/run", "media/stop", "media/image", "media/print", "media/destroy",
	"openings", "openings/decide", "openings/withdraw", "openings/publish"}

// shelf is a lone centre with its discs.
type shelf struct {
	*walk
	c       *started
	media   string
	numbers []string // of its records
	files   []map[string]string
}

// TestOfflineSets has a centre write discs, destroy an item and publish a catalogue in the browser. Then only the discs and shares are left.
func TestOfflineSets(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"chromium", "xorriso", "restic", "age", "python3", "script"} {
		needs(t, program)
	}
	s := &shelf{media: t.TempDir()}
	s.walk, s.c = loneCentre(t, func(*started) string {
		return fmt.Sprintf("disposal_wait: 0s\nviewer: {tesseract: 'off'}\ncarriers: {folders: [%q]}\n", s.media)
	})
	s.furnish()
	s.b.foreign = map[string]string{}

	verifier, err := os.Stat(programs.Verify)
	must(t, err)
	s.plan("", "[name=set_limit]", fmt.Sprint(verifier.Size()/1e6+10)).sees("蓝光光盘 × 3").look("offline-write").click("#job .main")
	discs := s.images(3)
	s.as(s.c, identity.Custodian, "media").sees("0 / 3 批").sees("刻录并回读全部映像后为 3 批").look("offline-images")
	for _, number := range discs {
		s.burn(number, s.as(s.c, identity.Custodian, "media").download(fmt.Sprintf("[href$='image?id=%s']", number), "*.iso"))
	}
	s.as(s.c, identity.Custodian, "media").sees("3 / 3 批")
	s.as(s.c, identity.Custodian, "media/stop").click("#job .main").sees("已完成")

	papers := s.destroyItem()
	s.as(s.c, identity.Registrar, papers).sees("离线副本尚未销毁").sees("单独销毁 1 件；共 1 个文件，12 字节")
	s.as(s.c, identity.Custodian, "due").sees("离线载体上还有已销毁的内容")
	s.as(s.c, identity.Custodian, "media").sees("不再计入的载体：" + discs[0] + "。").look("offline-outdated")
	witness := func() *browser {
		return s.as(s.c, identity.Custodian, "media").click("[href*='media/destroy']").fill("[name=witness_one]", "丙", "[name=witness_two]", "丁", "[name=destroyed_how]", "粉碎")
	}
	witness().click("#job .main").sees("还有须保留的内容").look("offline-destroy")
	s.plan("a").sees(discs[0]).click("#job .main")
	discs = append(discs, s.images(1)...)
	s.burn(discs[3], filepath.Join(s.media, discs[3]+".iso"))
	witness()
	s.byTwo(s.c, identity.Registrar)
	s.as(s.c, identity.Registrar, papers).sees("已销毁：粉碎").until(`!document.body.innerText.includes("尚有副本")`).look("offline-papers")
	s.as(s.c, identity.Custodian, "due").until(`!document.body.innerText.includes("已销毁的内容")`)
	s.as(s.c, identity.Custodian, "media").sees("3 / 3 批").click("[href*='media/print']").sees("监销人 丙 丁").sees(s.c.name + "档案馆").look("offline-register")

	s.plan("", "[name=set_kind]", "readable")
	s.byTwo(s.c, identity.Registrar)
	readable := s.images(1)
	s.burn(readable[0], filepath.Join(s.media, readable[0]+".iso"))
	s.publish(filepath.Join(s.media, readable[0], "policy.txt"))
	dossier := textOf(t, s.as(s.c, identity.Registrar, "dossier").download("#download", "*.html"))
	for _, article := range []string{"第二十一条", "第二十六条", "第二十九条", "第三十条", "第三十一条"} {
		if row := regexp.MustCompile(article + ".*").FindString(dossier); !strings.Contains(row, ">符合<") {
			t.Errorf("%s in the dossier: %s", article, row)
		}
	}
	s.c.kill()
	must(t, os.RemoveAll(s.c.dir))
	s.b.mu.Lock()
	for text, page := range s.b.foreign {
		if !strings.Contains(text, s.media) {
			t.Errorf("%s shows %s", page, text)
		}
	}
	for _, found := range s.b.troubles {
		t.Error(found)
	}
	s.b.mu.Unlock()

	s.b.open("file://" + filepath.Join(s.media, readable[0], "index.html")).sees(deliveredUnit).look("offline-index").click("td a").sees("已销毁").look("offline-record")
	t.Run("Encrypted", func(t *testing.T) { s.followInstructions(t, discs) })
	t.Run("Readable", func(t *testing.T) { s.followInstructions(t, readable) })
	t.Run("AllLost", func(t *testing.T) { s.recoverAll(t, discs) })
}

// furnish registers three records, each with more than half of a disc.
func (s *shelf) furnish() {
	axe := s.b.axe
	s.b.axe = ""
	defer func() { s.b.axe = axe }()
	s.as(s.c, identity.Registrar, "units/add").fill("[name=unit_name]", deliveredUnit, "[name=short_name]", "minzheng").click("#job .main")
	s.as(s.c, identity.Registrar, "browsers?unit="+s.c.code+"/minzheng").click("#invite-browser")
	s.follow("#enrol-link").until(`document.querySelector("[name=code]").value`).click(".main").until(`document.querySelector("#hand-in")`)
	s.files = []map[string]string{{
		"目录.csv": "档号,题名,责任者,日期,保管期限,文件名\nA,社会团体章程,办公室,19950305,永久,章程.txt;照片.png\nB,值班记录,办公室,19950305,10年,值班.txt\n" +
			"C,救助人员名册,救助科,19950305,永久,名册.txt\nD,地名规划,地名科,19950305,永久,规划.txt\n",
		"章程.txt": "第一章", "值班.txt": "当夜无事", "名册.txt": "身份证号 11010519491231002X", "规划.txt": "总则",
	}, {"完成率100%.txt": "一", "甲;乙?.txt": "二", strings.Repeat("0", 120) + ".txt": "三"}, {}}
	for i, files := range s.files {
		picture, encoded := image.NewGray(image.Rect(0, 0, 2000, 3000)), &bytes.Buffer{}
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(picture.Pix)
		must(s.t, png.Encode(encoded, picture))
		files["照片.png"] = encoded.String()
		page := "submissions/" + s.handIn(s.c, fmt.Sprint("文书档案第 ", i+1, " 批"), lay(s.t, files))
		s.b.sees("完整检测报告")
		s.as(s.c, identity.Registrar, page).fill("[name=acknowledgement]", "已当面核对").click("[value=accept]")
		s.numbers = append(s.numbers, path.Base(s.reload(s.c, identity.Registrar, page, `document.querySelector("#state a[href*=records]")?.pathname`)))
	}
	s.reload(s.c, identity.Registrar, "items/"+s.numbers[2]+"-0001/proof", `!document.querySelector("nav")`)
}

func (s *shelf) plan(set string, fields ...string) *browser {
	return s.as(s.c, identity.Custodian, "media/plan?id="+set).fill("[name=set_medium]", "bd25", "[name=set_folder]", s.media).fill(fields...).
		look("offline-plan").click("#job .main").fill("[name=place]", "三号库房")
}

// ended waits for the end of a run, and returns what its page says.
func (s *shelf) ended() string {
	said := s.reload(s.c, identity.Custodian, "media/run", `document.querySelector("#progress.mood") && document.querySelector("main").textContent`)
	if !strings.Contains(said, "已完成") || strings.Contains(said, "未写入") {
		s.t.Fatal(said)
	}
	return said
}

func (s *shelf) images(want int) []string {
	numbers := regexp.MustCompile(`[A-Z]-\d{8}-\d{3}`).FindAllString(s.ended(), -1)
	if s.b.look("offline-run"); len(numbers) != want {
		s.t.Fatalf("%v were written; want %d", numbers, want)
	}
	return numbers
}

// burn loads a disc with the names that Windows would see, and has it read back.
func (s *shelf) burn(number, image string) {
	dir := filepath.Join(s.media, number)
	chunktest.Run(s.t, exec.Command("xorriso", "-local_charset", "UTF-8", "-osirrox", "on", "-read_fs", "norock", "-indev", "stdio:"+image,
		"-chmod_r", "u+w", "/", "--", "-extract", "/", dir, "-rollback_end"))
	s.as(s.c, identity.Custodian, "media/check").fill("[name=loaded]", dir).click("#job .main")
	s.ended()
	if _, err := os.Stat(dir + ".iso"); err == nil {
		s.t.Errorf("the image of %s is still there", number)
	}
}

// destroyItem returns the page with the papers.
func (s *shelf) destroyItem() string {
	c := s.c
	s.as(c, identity.Operator, "people/add").fill("[name=full_name]", "王芳", "[name=account]", "wangfang", "[name=role]", "registrar")
	s.byTwo(c, identity.Security)
	link := s.collect(c, identity.Operator)
	s.as(c, identity.Custodian, "people/reset").fill("[name=account]", "wangfang")
	s.byTwo(c, identity.Security)
	s.enrol(c, secondRegistrar, link, s.collect(c, identity.Custodian))
	field := fmt.Sprintf("[name='%s-0002']", s.numbers[0])
	s.reload(c, identity.Registrar, "disposals/appraise", fmt.Sprintf("document.querySelector(%q)", field))
	id := s.b.fill(field, "destroy", "[name=archive_name]", "市档案馆", "[name=archive_people]", "甲", "[name=unit_name]", deliveredUnit, "[name=unit_people]", "乙",
		"[name=opinion]", "期满").click("#job .main").sees("已提出：").text(`new URLSearchParams(location.search).get("id")`)
	s.as(c, secondRegistrar, about("disposals/approve", id)).click("#job .main")
	s.as(c, identity.Registrar, about("disposals/destroy", id)).fill("[name=witness_one]", "丙", "[name=witness_two]", "丁").press("[name=final]").click("#job .main").sees("已办结：")
	delete(s.files[0], "值班.txt")
	return about("disposals/print", id)
}

func (s *shelf) transfer() {
	c, unit := s.c, s.c.code+"/minzheng"
	s.as(c, identity.Registrar, about("units/propose", unit)).fill("[name=agreement]", "协议一号", "[name=custody]", "central-at-registration")
	s.byTwo(c, secondRegistrar)
	sign := func(page string) {
		s.b.open(c.site + "/unit/" + page).until(`document.querySelector("[name=signature]").value`).click("#job .main").sees("已办结：")
	}
	sign("units/sign")
	id := s.as(c, identity.Custodian, about("transfers/open", unit)).fill("[name=transfer_numbers]", s.numbers[0]).click("#job .main").
		text(`new URLSearchParams(location.search).get("id")`)
	s.b.open(c.site+"/unit/"+about("transfers/opinion", id)).fill("[name=opening_opinion]", "CONTROLLED", "[name=control_reason]", "名册涉及个人信息",
		"[name=disclosure]", "依申请公开", "[name=reclassification]", "从未定密").look("offline-opinion").click("#job .main")
	s.reload(c, identity.Custodian, about("transfers/show", id), `document.querySelector("[href*='transfers/inspect']")`)
	sign(about("transfers/sign", id))
	s.as(c, identity.Custodian, about("transfers/accept", id))
	s.byTwo(c, identity.Registrar)
}

// publish opens two items, withdraws one, and verifies the catalogue as its own page says.
func (s *shelf) publish(policy string) {
	s.transfer()
	s.reload(s.c, identity.Registrar, "openings", `document.body.innerText.includes("正文中有个人号码")`)
	s.b.sees("依申请公开 · 从未定密").look("openings")
	for _, decision := range [][]string{{"closed", "-0003"}, {"opened", "-0001", "-0004"}} {
		s.as(s.c, identity.Registrar, "openings").click("[href*='openings/decide']").fill("[name=decision]", decision[0], "[name=reason]", "已逐件查看")
		for _, ordinal := range decision[1:] {
			s.b.press(fmt.Sprintf("[value^='%s']", s.numbers[0]+ordinal))
		}
		s.b.look("openings-decide").click("#job .main").sees("已提交复核")
		s.as(s.c, identity.Custodian, "reviews").sees("移交单位意见为控制").look("openings-confirm").click("[value=approve]")
	}
	s.as(s.c, identity.Custodian, "openings?state=opened").fill("[name=opening_only]", s.numbers[0]+"-0004").click("#job .main").click("[href*=withdraw]").
		press("[name=opening_items]").fill("[name=reason]", "尚有争议").click("#job .main").sees("已撤回 1 件").sees("无法收回")
	z, err := zip.OpenReader(s.b.click("[href$=publish]").look("openings-publish").download("#job .main", "*.zip"))
	must(s.t, err)
	site := s.t.TempDir()
	must(s.t, os.CopyFS(site, z), z.Close(), os.Symlink(policy, filepath.Join(site, "policy.txt")))
	s.b.open("file://" + site + "/index.html").sees("社会团体章程").until(`document.querySelectorAll("td").length == 3`).look("openings-catalogue")
	s.b.fill("[type=search]", "尚有 争议").press("button").sees("找到 0 件").until(`!document.querySelector("td")`).
		fill("[type=search]", "团体 章程").press("button").sees("找到 1 件").sees("社会团体章程")
	check := exec.Command("sh", "-ec", s.b.click("[href^=signature]").text(`document.querySelector("pre:last-of-type").innerText`))
	check.Dir, check.Env = site, append(os.Environ(), "PATH="+filepath.Dir(programs.Dengbei)+":/usr/bin:/bin")
	chunktest.Run(s.t, check)
}
