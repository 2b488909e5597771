package packing

import (
	"archive/zip"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

var at = time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)

// office makes a folder as a clerk has it.
func office(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "2025年收文")
	for name, content := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func records() map[string]string {
	return map[string]string{
		"关于考核的通知/正文.txt": "各科室：\n", "关于考核的通知/附件 1.txt": "名单\n", "会议纪要.txt": "时间、地点\n",
		"100%.txt": "a name that a manifest has to escape\n",
	}
}

func order(folder string) Order {
	return Order{Folder: folder, Target: folder + "-移交包", Layout: Bag, Lang: "zh-CN", Now: at,
		Slip: Slip{Unit: "市民政局", Fonds: "J001", Year: "2025", Retention: "30年"}}
}

// contents returns every file below dir.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(filepath.Join(dir, p))
		out[p] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// names returns what lies in dir.
func names(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}

func TestPackMakesABagThatStockToolsAccept(t *testing.T) {
	given := records()
	given["Thumbs.db"], given["~$会议纪要.docx"] = "pictures", "open"
	folder := office(t, given)
	r, err := Pack(t.Context(), order(folder))
	if err != nil {
		t.Fatal(err)
	}
	if r.Package != folder+"-移交包" || r.Handover.Files != 4 || r.Handover.Items != 3 {
		t.Fatalf("%s holds %d files in %d items; want 4 in 3; advice: %v", r.Package, r.Handover.Files, r.Handover.Items, r.Advice)
	}
	got := contents(t, r.Package)
	for name, want := range records() {
		if got["data/"+name] != want {
			t.Errorf("%s has %q in the package; want %q", name, got["data/"+name], want)
		}
	}
	if info, err := os.Stat(filepath.Join(r.Package, "data", "会议纪要.txt")); err != nil || !info.ModTime().Equal(at) {
		t.Errorf("the copy's time: %v, %v; want that of the original", info, err)
	}
	for _, path := range []string{r.Package, r.Forms} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("others may read %s (%v)", path, err)
		}
	}
	for _, want := range []string{"Source-Organization: 市民政局\n", "Payload-Oxum: 73.4\n", "档案数量: 3\n", "保管期限: 30年\n", "Bagging-Date: 2026-03-02\n"} {
		if !strings.Contains(got["bag-info.txt"], want) {
			t.Errorf("bag-info.txt lacks %q:\n%s", want, got["bag-info.txt"])
		}
	}
	left := 0
	for _, a := range r.Advice {
		if strings.Contains(a.Text.Zh, "没有装入包内") {
			left++
		}
	}
	if left != 2 {
		t.Errorf("%d files are said to be left out; want 2: %v", left, r.Advice)
	}
	if after := contents(t, folder); len(after) != len(given) || after["会议纪要.txt"] != given["会议纪要.txt"] {
		t.Errorf("the folder was changed: %v", after)
	}
	if sum, _ := exec.LookPath("sha256sum"); sum != "" {
		// Coreutils knows nothing of the percent sign that RFC 8493 wants escaped.
		plain := strings.ReplaceAll(got["manifest-sha256.txt"], "%25", "%")
		for _, manifest := range []string{plain, got["tagmanifest-sha256.txt"]} {
			cmd := exec.CommandContext(t.Context(), sum, "--strict", "-c", "-")
			cmd.Dir, cmd.Stdin = r.Package, strings.NewReader(manifest)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("sha256sum: %v\n%s", err, out)
			}
		}
	}
	if here := names(t, filepath.Dir(folder)); !slices.Equal(here, []string{"2025年收文", "2025年收文-移交包", "2025年收文-移交包-表格.html"}) {
		t.Errorf("beside the folder lie %q", here)
	}
	page, err := os.ReadFile(r.Forms)
	if err != nil || !strings.Contains(string(page), r.Handover.Packages[0].Digests[0].Hex()) {
		t.Errorf("the forms do not name the package's digest: %v", err)
	}
	if _, err := Pack(t.Context(), order(folder)); !errors.Is(err, ErrTaken) {
		t.Errorf("packed again under the same name: %v; want ErrTaken", err)
	}
}

func TestPackMakesAZIPFile(t *testing.T) {
	o := order(office(t, records()))
	o.ZIP, o.Target = true, o.Target+".zip"
	r, err := Pack(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := os.ReadFile(r.Package)
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(r.Package); err != nil || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("others may read the ZIP file (%v)", err)
	}
	if r.Forms != o.Target+"-表格.html" { // a folder package of the same records has its own
		t.Errorf("the forms are %s", r.Forms)
	}
	if got := r.Handover.Packages[0].Digests; got[0] != digest.Of(raw) || got[1] != digest.OfSM3(raw) {
		t.Errorf("the forms say %v of a file with the digest %s", got, digest.Of(raw))
	}
	z, err := zip.OpenReader(r.Package)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	f, err := z.Open("2025年收文-移交包/data/会议纪要.txt")
	if err != nil {
		t.Fatal(err)
	}
	if b, err := io.ReadAll(f); string(b) != records()["会议纪要.txt"] || err != nil {
		t.Errorf("the ZIP file has %q, %v", b, err)
	}
	if len(z.File) != len(records())+5 {
		t.Errorf("the ZIP file has %d entries; want the files and 5 that describe them", len(z.File))
	}
}

func TestPackMakesATreeOfArchivalCodes(t *testing.T) {
	given := records()
	given["J001-WS·2025·D30-0002/公函.txt"] = "<&>"
	given["J001-WS·2025·D30-0009.txt"], given["J001-WS·2025·D30-0009.csv"] = "one item\n", "in two formats\n"
	o := order(office(t, given))
	o.Layout = Tree
	r, err := Pack(t.Context(), o)
	if err != nil || r.Package == "" {
		t.Fatalf("%+v, %v", r, err)
	}
	got := contents(t, r.Package)
	const class = "J001/WS·2025·D30/"
	for path, want := range map[string]string{
		class + "J001-WS·2025·D30-0001/100%.txt": given["100%.txt"], class + "J001-WS·2025·D30-0002/公函.txt": "<&>", // keeps the code that it has
		class + "J001-WS·2025·D30-0004/附件 1.txt": "名单\n", class + "J001-WS·2025·D30-0009/J001-WS·2025·D30-0009.csv": "in two formats\n",
	} {
		if got[path] != want {
			t.Errorf("%s has %q; want %q", path, got[path], want)
		}
	}
	var catalogue struct {
		Entries []struct {
			Code  string `xml:"档号"`
			Title string `xml:"题名"`
		} `xml:"文件"`
	}
	if err := xml.Unmarshal([]byte(got["目录文件.XML"]), &catalogue); err != nil || len(catalogue.Entries) != 5 {
		t.Fatalf("the catalogue has %d entries, %v; want 5", len(catalogue.Entries), err)
	}
	for _, e := range catalogue.Entries {
		var metadata struct {
			Title string `xml:"题名"`
			Files []struct {
				Name string `xml:"计算机文件名"`
			} `xml:"电子属性"`
		}
		if err := xml.Unmarshal([]byte(got[class+e.Code+"/电子档案元数据.XML"]), &metadata); err != nil || metadata.Title != e.Title || len(metadata.Files) == 0 {
			t.Errorf("the metadata of %s: %+v, %v", e.Code, metadata, err)
		}
	}
	if !strings.Contains(got["说明文件.TXT"], "档案数量：5\r\n") {
		t.Errorf("the explanation says:\n%s", got["说明文件.TXT"])
	}
}

// Whoever receives a package finds nothing wrong with it.
func TestPackagesAreRead(t *testing.T) {
	for layout, form := range map[Layout]string{Bag: delivery.FormBag, Tree: delivery.FormTransfer} {
		o := order(office(t, records()))
		o.Layout = layout
		r, err := Pack(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		files, err := intake.ReadFolder(t.Context(), r.Package, intake.FolderOptions{})
		if err != nil {
			t.Fatal(err)
		}
		d, err := delivery.Read(t.Context(), delivery.Tree{Files: files, Open: func(path string) (io.ReadCloser, error) {
			return os.Open(filepath.Join(r.Package, path))
		}}, delivery.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if d.Form != form || len(d.Faults) > 0 {
			t.Errorf("the %s is read as %q with %+v", layout, d.Form, d.Faults)
		}
		if sha, _ := intake.PackageDigests(files); sha != r.Handover.Packages[0].Digests[0] {
			t.Errorf("the %s has the digest %s; the forms say %s", layout, sha, r.Handover.Packages[0].Digests[0])
		}
	}
}

func TestPackSaysWhatToMend(t *testing.T) {
	twice := order(office(t, map[string]string{"J001-1/J001-1.txt": "a", "J001-1.txt": "b"}))
	twice.Layout = Tree
	if r, err := Pack(t.Context(), twice); err != nil || len(r.Advice) != 1 || !strings.Contains(r.Advice[0].Text.Zh, "名称重复") {
		t.Errorf("of two files with one name in an item it says %+v, %v", r, err)
	}
	folder := office(t, records())
	if err := os.Symlink("会议纪要.txt", filepath.Join(folder, "纪要快捷方式")); err != nil {
		t.Skip(err)
	}
	r, err := Pack(t.Context(), order(folder))
	if err != nil {
		t.Fatal(err)
	}
	if r.Package != "" || len(r.Advice) != 1 || !r.Advice[0].Stops || r.Advice[0].Path != "纪要快捷方式" || !strings.Contains(r.Advice[0].Text.Zh, "副本") {
		t.Errorf("of a link it says %+v", r)
	}
	if here := names(t, filepath.Dir(folder)); len(here) != 1 {
		t.Errorf("left beside the folder are %q", here)
	}
}

// Whenever a run ends, there is no package or a whole one, and the next run succeeds.
func TestPackIsCutOffAtAnyMoment(t *testing.T) {
	folder := office(t, records())
	for _, step := range []Step{Copying, Inspecting, Compressing} {
		ctx, cancel := context.WithCancel(t.Context())
		o := order(folder)
		o.ZIP, o.Target = true, o.Target+".zip"
		o.Progress = func(p Progress) {
			if p.Step == step && p.Files == 1 {
				cancel()
			}
		}
		if r, err := Pack(ctx, o); !errors.Is(err, context.Canceled) {
			t.Errorf("cut off while %s: %v, %v", step, r, err)
		}
		if here := names(t, filepath.Dir(folder)); len(here) != 1 {
			t.Errorf("cut off while %s: left beside the folder are %q", step, here)
		}
		cancel()
	}
	// What a power loss leaves: a folder that nobody has locked, and a page without its package.
	o := order(folder)
	for _, left := range []string{o.Target + ".unfinished/package/data/half", o.Target + ".unfinished/" + lockName, o.Target + "-表格.html"} {
		if err := os.MkdirAll(filepath.Dir(left), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(left, []byte("half"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Pack(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if got := contents(t, r.Package); len(got) != len(records())+5 {
		t.Errorf("the package holds %d files", len(got))
	}
	if here := names(t, filepath.Dir(folder)); len(here) != 3 {
		t.Errorf("beside the folder lie %q", here)
	}
}

func TestPackRefuses(t *testing.T) {
	folder := office(t, records())
	inside := order(folder)
	inside.Target = filepath.Join(folder, "包")
	if _, err := Pack(t.Context(), inside); !errors.Is(err, ErrInside) {
		t.Errorf("a package in its own folder: %v; want ErrInside", err)
	}
	// People call their folders so too.
	theirs := folder + "-移交包.unfinished"
	if err := os.Rename(folder, theirs); err != nil {
		t.Fatal(err)
	}
	itself := order(folder)
	itself.Folder = theirs
	if _, err := Pack(t.Context(), itself); !errors.Is(err, ErrInside) {
		t.Errorf("a package made in the folder that is packed: %v; want ErrInside", err)
	}
	another := order(office(t, records()))
	another.Target = itself.Target
	if _, err := Pack(t.Context(), another); !errors.Is(err, ErrTaken) {
		t.Errorf("a package made in a folder of somebody else: %v; want ErrTaken", err)
	}
	if got := contents(t, theirs); len(got) != len(records()) {
		t.Errorf("the folder now holds %v", got)
	}
	if err := os.Rename(theirs, folder); err != nil {
		t.Fatal(err)
	}
	busy := order(folder)
	w, err := openWorkshop(busy.Target + ".unfinished")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Pack(t.Context(), busy); !errors.Is(err, ErrBusy) {
		t.Errorf("two make the same package: %v; want ErrBusy", err)
	}
	if err := w.remove(); err != nil {
		t.Fatal(err)
	}
	unnamed := order(folder)
	unnamed.Slip.Unit = " "
	if _, err := Pack(t.Context(), unnamed); !errors.Is(err, ErrSlip) {
		t.Errorf("a package of nobody: %v; want ErrSlip", err)
	}
}

// Every text exists in both languages, with the same places to fill in.
func TestCataloguesAreComplete(t *testing.T) {
	places := regexp.MustCompile(`\{[a-z]+\}`)
	all := texts()
	for key, zh := range all["zh-CN"] {
		en, ok := all["en"][key]
		a, b := places.FindAllString(zh, -1), places.FindAllString(en, -1)
		slices.Sort(a)
		slices.Sort(b)
		if !ok || !slices.Equal(a, b) && key != "omitted" {
			t.Errorf("%s: %q and %q do not match", key, zh, en)
		}
	}
	if len(all["en"]) != len(all["zh-CN"]) {
		t.Errorf("%d texts in English, %d in Chinese", len(all["en"]), len(all["zh-CN"]))
	}
	// What a folder can be refused for has a text.
	for _, file := range []string{"folder.go", "path.go"} {
		source, err := os.ReadFile("../../../registry/intake/" + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?:Code: |pathError\([a-zA-Z.]+, )"([a-z_]+)"`).FindAllStringSubmatch(string(source), -1) {
			if _, ok := all["en"]["refused."+m[1]]; !ok {
				t.Errorf("%s refuses with %s, which has no text", file, m[1])
			}
		}
	}
}

func TestWhatIsClassifiedIsNotPacked(t *testing.T) {
	r, err := Pack(t.Context(), order(office(t, map[string]string{"目录.csv": "题名,密级\n通知,机密\n", "通知.txt": "正文"})))
	if err != nil || r.Package != "" || len(r.Advice) == 0 || !r.Advice[0].Stops || r.Advice[0].Path != "目录.csv" {
		t.Errorf("Pack = %+v, %v; want no package, because of the catalogue", r, err)
	}
}

func TestAMarkIsPackedOnlyWithAStatement(t *testing.T) {
	for _, layout := range []Layout{Bag, Tree} {
		o := order(office(t, map[string]string{"通知.txt": "机密★10年\n通知\n"}))
		o.Layout = layout
		for _, o.Statement = range []string{"", " ", strings.Repeat("长", 501)} {
			if r, err := Pack(t.Context(), o); err != nil || r.Package != "" || !r.Asks() {
				t.Fatalf("%s with %.9q: Pack = %+v, %v; want a question, and no package", layout, o.Statement, r, err)
			}
		}
		o.Statement = "已于2020年解密"
		if r, err := Pack(t.Context(), o); err != nil || r.Package == "" || r.Report.Overall != fournature.Pending {
			t.Errorf("%s: Pack = %+v, %v; want a package whose question stays open", layout, r, err)
		}
	}
}

func TestAZIPFileHasNoNameThatLeavesItsFolder(t *testing.T) {
	o := order(office(t, map[string]string{".. /纪要.txt": "时间\n", "通知.txt": "各科室\n"}))
	o.ZIP = true
	r, err := Pack(t.Context(), o)
	if err != nil || r.Package != "" || len(r.Advice) != 1 || r.Advice[0].Path != ".. /纪要.txt" {
		t.Errorf("Pack = %+v, %v; want no package, and the one name", r, err)
	}
}

func TestAZIPFileKeepsAwkwardNamesAndWarns(t *testing.T) {
	o := order(office(t, map[string]string{"纪要10:30.txt": "时间\n", "通\u200b知.txt": "各科室\n", "A.txt": "甲\n", "a.txt": "乙\n"}))
	o.ZIP = true
	r, err := Pack(t.Context(), o)
	if err != nil || r.Package == "" {
		t.Fatalf("Pack = %+v, %v; want a package", r, err)
	}
	packed, err := os.ReadFile(r.Package)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"纪要10:30.txt", "通\u200b知.txt", "a.txt"} {
		warned := slices.ContainsFunc(r.Advice, func(a Advice) bool { return a.Path == name })
		if !warned || !strings.Contains(string(packed), "/"+name) {
			t.Errorf("%q is not packed with a warning: %+v", name, r.Advice)
		}
	}
}

func TestCodesStopNoPackageAndReachTheCentre(t *testing.T) {
	for _, layout := range []Layout{Bag, Tree} {
		o := order(office(t, map[string]string{"目录.csv": "档号,题名,密级\nJ1-1,通知,3\n", "J1-1.txt": "各科室\n"}))
		o.Layout, o.Slip.Fonds, o.Slip.Year, o.Slip.Retention = layout, "J001", "1990", "1"
		r, err := Pack(t.Context(), o)
		if err != nil || r.Package == "" {
			t.Fatalf("%v: Pack = %+v, %v; want a package", layout, r, err)
		}

		if got := r.Report.Questions(); len(got) != 1 || got[0].Params["mark"] != "密级:3" {
			t.Errorf("%v: the package raises %+v; want the question about its level", layout, got)
		}
		if !slices.ContainsFunc(r.Advice, func(a Advice) bool { return strings.Contains(a.Text.En, "may be a code") }) {
			t.Errorf("%v: no warning of the term among %+v", layout, r.Advice)
		}
	}
}
