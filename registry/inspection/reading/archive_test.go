package reading

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/internal/corpus"
)

// recognised hands files in under the form that a sender finds.
func recognised(t *testing.T, all files) fournature.Package {
	t.Helper()
	p := packageOf("", all)
	d, err := delivery.Read(t.Context(), tree(0, &p.Submission.Records[0], p.Open), delivery.Options{Skim: true})
	must(t, err)
	if d.Form != delivery.FormFolder {
		p.Submission.Records[0].Form = d.Form
	}
	return p
}

func below(folder string, all files) files {
	out := files{}
	for name, content := range all {
		out[folder+name] = content
	}
	return out
}

func changedBag() files {
	bag := bagged(files{"a.txt": "正文"})
	bag["data/a.txt"] = "改过"
	return bag
}

func TestPackagesInEveryArchive(t *testing.T) {
	for _, ending := range corpus.ArchiveEndings() {
		name := "a" + ending
		packed := func(all files) string { return string(corpus.Archive(t, ending, all)) }
		sound := packed(bagged(files{"a.txt": "正文"}))
		for what, row := range map[string]struct {
			all  files
			item string
			want fournature.Result
		}{
			"a bag":                            {files{name: sound}, "1-13", fournature.Pass},
			"a changed bag":                    {files{name: packed(changedBag())}, "1-1a", fournature.Fail},
			"a changed bag beside a file":      {files{name: packed(changedBag()), "b.txt": "b"}, "1-1a", fournature.Fail},
			"cut off":                          {files{name: sound[:len(sound)/2-10]}, "3-7", fournature.Fail},
			"cut off, beside a file":           {files{name: sound[:len(sound)/2-10], "b.txt": "b"}, "X-1", fournature.Open},
			"a classified item under any name": {files{"a.bak": packed(files{"元数据.xml": "<a><密级>机密</密级></a>"})}, "X-1", fournature.Fail},
		} {
			if i := inspected(t, recognised(t, row.all))[row.item]; i.Result != row.want {
				t.Errorf("%s, %s: %s is %s; want %s: %v", ending, what, row.item, i.Result, row.want, i.Findings)
			}
		}
		p := recognised(t, files{name: packed(files{"../a.txt": "a"})})
		if rule := new(*intake.RuleError); !errors.As(Bar(t.Context(), p.Submission, p.Open), rule) {
			t.Errorf("%s: a path that leads out is not barred", ending)
		}
	}
}

func TestArchiveWithoutAReaderHoldsTheDeliveryUp(t *testing.T) {
	items := inspected(t, recognised(t, files{"a.7z": string(corpus.SevenZip("\x01\x7f", files{"a.txt": "a"}))}))
	for _, id := range []string{"3-4", "3-8", "4-2", "X-1", "X-2"} {
		if items[id].Result != fournature.Open {
			t.Errorf("%s is %s; want it left to a person", id, items[id].Result)
		}
	}
	if !items["3-8"].Blocking {
		t.Error("3-8 does not block")
	}
}

func TestBagsAnywhere(t *testing.T) {
	beside := func(bag files) files {
		all := below("一/二/", bag)
		all["说明.txt"] = "说明"
		return all
	}
	sound := bagged(files{"a%.txt": "一", "a%25.txt": "二", strings.Repeat("长", 95) + ".txt": "三"})
	sound["manifest-sha256.txt"] = strings.ReplaceAll(sound["manifest-sha256.txt"], "%", "%25")
	undeclared := maps.Clone(sound)
	delete(undeclared, "bagit.txt")
	altered := bagged(bagged(files{"a.txt": "一"}))
	altered["data/data/a.txt"] = "二"
	backslashes := files{}
	for name, content := range changedBag() {
		backslashes[`.\b\`+strings.ReplaceAll(name, "/", `\`)] = content
	}
	for name, row := range map[string]struct {
		p    fournature.Package
		item string
		want fournature.Result
	}{
		"sound, in a folder":           {recognised(t, beside(sound)), "1-13", fournature.Pass},
		"sound, in a ZIP file":         {recognised(t, files{"a.zip": zipped(t, sound)}), "1-1a", fournature.Pass},
		"long names in a ZIP file":     {recognised(t, files{"a.zip": zipped(t, sound)}), "X-7", fournature.Pass},
		"changed, in a folder":         {recognised(t, beside(changedBag())), "1-1a", fournature.Fail},
		"changed, in another bag":      {recognised(t, bagged(changedBag())), "1-1a", fournature.Warn},
		"changed, zipped in a bag":     {recognised(t, bagged(files{"a.zip": zipped(t, changedBag())})), "1-1a", fournature.Warn},
		"changed, two bags deep":       {recognised(t, beside(bagged(changedBag()))), "1-1a", fournature.Warn},
		"changed after both were made": {recognised(t, altered), "1-1a", fournature.Fail},
		"changed, with backslashes":    {recognised(t, files{"a.zip": zipped(t, backslashes)}), "1-1a", fournature.Fail},
		"changed, called a folder":     {packageOf("", changedBag()), "1-1a", fournature.Warn},
		"without its declaration":      {recognised(t, undeclared), "1-13", fournature.Warn},
		"a file that macOS added":      {recognised(t, files{"a.zip": zipped(t, files{"bagit.txt": sound["bagit.txt"], "manifest-sha256.txt": "", "data/._a": "a"})}), "2-11", fournature.Fail},
	} {
		if i := inspected(t, row.p)[row.item]; i.Result != row.want {
			t.Errorf("%s: %s is %s; want %s: %v", name, row.item, i.Result, row.want, i.Findings)
		}
	}
}

func TestMembersBeyondTheScannersLimit(t *testing.T) {
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err)
	for size, want := range map[int]fournature.Result{1000: fournature.Pass, 1001: fournature.Open} {
		inner := zipped(t, files{"a.txt": strings.Repeat("a", size)})
		for _, all := range []files{{"a.zip": inner}, {"a.zip": zipped(t, files{"b.zip": inner})}, {"a.zip": inner, "b.txt": "b"}} {
			p := recognised(t, all)
			must(t, Add(t.Context(), &p))
			r, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Formats: &formats, Scanner: &finder{}, ScanLimitBytes: 1000})
			must(t, err)
			if i := r.Items[slices.IndexFunc(r.Items, func(i fournature.ItemResult) bool { return i.ID == "4-2" })]; i.Result != want {
				t.Errorf("a member of %d bytes: 4-2 is %s; want %s", size, i.Result, want)
			}
		}
	}
}

// TestUnexaminedFilesHideNoDamage: however many files have no reader, they block nothing and leave room for a finding.
func TestUnexaminedFilesHideNoDamage(t *testing.T) {
	all := files{"z.png": string(corpus.File(t, "image.png")[:100])}
	for i := range 150 {
		all[fmt.Sprint(i)] = "\x01\x00"
	}
	items := inspected(t, packageOf("", all))
	found := items["3-4"].Findings
	if len(found) != 102 || found[100].Code != "structure_damaged" || found[101].Params["count"] != "50" {
		t.Errorf("3-4 has %d findings, the last %v", len(found), found[len(found)-1])
	}
	if i := items["3-8"]; i.Result != fournature.Open || i.Blocking {
		t.Errorf("3-8 is %s, blocking %t; want it open and not blocking", i.Result, i.Blocking)
	}
}
