package reading

import (
	"archive/zip"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// files are contents by their paths.
type files = map[string]string

// packageOf hands files in as one record of a form.
func packageOf(form string, all files) fournature.Package {
	r := intake.Record{Title: "收文", Form: form}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		b := []byte(all[name])
		r.Files = append(r.Files, intake.File{Path: name, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
	}
	return fournature.Package{Submission: &intake.Submission{Records: []intake.Record{r}}, Open: func(_ int, name string) (io.ReadCloser, error) {
		content, ok := all[name]
		if !ok {
			return nil, fs.ErrNotExist
		}
		return struct {
			*strings.Reader
			io.Closer
		}{strings.NewReader(content), io.NopCloser(nil)}, nil
	}}
}

func zipped(t *testing.T, all files) string {
	t.Helper()
	var b strings.Builder
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		w, err := z.Create(name)
		must(t, err)
		_, err = io.WriteString(w, all[name])
		must(t, err)
	}
	must(t, z.Close())
	return b.String()
}

func bagged(payload files) files {
	bag := files{"bagit.txt": "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"}
	for name, content := range payload {
		bag["data/"+name] = content
		bag["manifest-sha256.txt"] += digest.Of([]byte(content)).Hex() + "  data/" + name + "\n"
	}
	return bag
}

var formats fournature.Formats

// inspected returns the items of the inspection at a centre, by their numbers.
func inspected(t *testing.T, p fournature.Package) map[string]fournature.ItemResult {
	t.Helper()
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err, Add(t.Context(), &p))
	report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Now: time.Unix(0, 0), Formats: &formats, Scanner: &finder{}})
	must(t, err)
	items := map[string]fournature.ItemResult{}
	for _, i := range report.Items {
		items[i.ID] = i
	}
	return items
}

func TestNoFormIsAWayAroundSecrecy(t *testing.T) {
	for level, barred := range map[string]bool{"机密": true, "公开": false} {
		table, eep := files{"目录.csv": "题名,密级\n通知," + level + "\n", "通知.txt": "正文"}, files{"a.xml": encapsulate(level, "a.txt", "text")}
		element := "<a><密级>" + level + "</密级></a>"
		mapped := packageOf("table", table)
		mapped.Submission.Records[0].Metadata = []intake.Element{{Name: "目录列对应", Value: "密级=备注"}}
		own := packageOf("", files{"目录.csv": "题名,等级\n通知," + level + "\n", "通知.txt": "正文"})
		own.Submission.Records[0].Metadata = []intake.Element{{Name: "目录列对应", Value: "等级=密级"}}
		for name, p := range map[string]fournature.Package{
			"a catalogue":                       packageOf("table", table),
			"a catalogue in a plain folder":     packageOf("", table),
			"a catalogue called a stream":       packageOf("stream", table),
			"a column called something else":    mapped,
			"a column by the unit's own name":   own,
			"a ZIP file called a folder in one": packageOf("zip", files{"a.zip": zipped(t, table)}),
			"a ZIP file in a plain folder":      packageOf("", files{"a.zip": zipped(t, table), "b.txt": "text"}),
			"a ZIP file in a bag in one":        packageOf("bagit+zip", files{"a.zip": zipped(t, bagged(files{"附件.zip": zipped(t, table)}))}),
			"three ZIP files deep":              packageOf("", files{"a.zip": zipped(t, files{"b.zip": zipped(t, files{"c.zip": zipped(t, table)})})}),
			"a catalogue in a bag":              packageOf("bagit", bagged(table)),
			"an EEP in a bag":                   packageOf("bagit", bagged(eep)),
			"an EEP in a bag in a ZIP file":     packageOf("bagit+zip", files{"a.zip": zipped(t, bagged(eep))}),
			"a transfer package in a bag":       packageOf("bagit", bagged(files{"移交/目录文件.XML": element})),
			"its explanation in a bag":          packageOf("bagit", bagged(files{"移交/说明文件.TXT": "密级：" + level})),
			"metadata of an item":               packageOf("", files{"1/元数据.xml": element}),
			"a case beside another":             packageOf("", files{"1/办件.xml": "<a/>", "2/办件.xml": element}),
			"a bag called a folder":             packageOf("", files{"bag-info.txt": "密级: " + level}),
		} {
			var rule *intake.RuleError
			if err := Bar(t.Context(), p.Submission, p.Open); barred != (errors.As(err, &rule) && rule.Rule == intake.RuleSecrecy) {
				t.Errorf("%s, %s: Bar = %v", name, level, err)
			}
			if i := inspected(t, p)["X-1"]; barred != (i.Result == fournature.Fail) || len(i.Findings) > 1 {
				t.Errorf("%s, %s: X-1 is %s with %d findings", name, level, i.Result, len(i.Findings))
			}
		}
	}
}

// What is too deep, or unpacks to too much, is not searched, and a person has to look at it.
func TestNestedContainersAreSearchedWithinBounds(t *testing.T) {
	secret := "<a><密级>机密</密级></a>"
	deep := zipped(t, files{"元数据.xml": secret})
	for range 3 {
		deep = zipped(t, files{"b.zip": deep})
	}
	bomb := zipped(t, files{"b.zip": zipped(t, files{"元数据.xml": secret + strings.Repeat(" ", 8<<20)})})
	for name, content := range map[string]string{"four deep": deep, "a bomb": bomb} {
		p := packageOf("zip", files{"a.zip": content})
		if err := Bar(t.Context(), p.Submission, p.Open); err != nil {
			t.Errorf("%s was searched: %v", name, err)
		}
		if items := inspected(t, p); items["X-1"].Result != fournature.Open {
			t.Errorf("%s: X-1 is %s; want it left to a person", name, items["X-1"].Result)
		}
	}
}

func TestEmbeddedDocumentsInAnyForm(t *testing.T) {
	eep := encapsulate("公开", "a.txt", malicious)
	for name, p := range map[string]fournature.Package{
		"a folder":            packageOf("", files{"a.xml": eep}),
		"a bag":               packageOf("bagit", bagged(files{"a.xml": eep})),
		"a bag in a ZIP file": packageOf("bagit+zip", files{"a.zip": zipped(t, bagged(files{"a.xml": eep}))}),
	} {
		if i := inspected(t, p)["4-2"]; i.Result != fournature.Fail {
			t.Errorf("in %s: 4-2 is %s", name, i.Result)
		}
	}
	for name, broken := range map[string]string{
		"with data twice": strings.Replace(eep, "</编码>", "<编码数据>YWJj</编码数据></编码>", 1),
		"with no Base64":  strings.Replace(eep, "</编码数据>", "#</编码数据>", 1),
		"without its end": strings.TrimSuffix(eep, "</电子文件封装包>"),
	} {
		items := inspected(t, packageOf("bagit", bagged(files{"a.xml": broken})))
		if items["3-8"].Result != fournature.Open || items["4-2"].Result != fournature.Open {
			t.Errorf("%s: 3-8 is %s, 4-2 is %s; want both left to a person", name, items["3-8"].Result, items["4-2"].Result)
		}
	}
}

func TestTextsOfAPackageInAZIPFileAreRead(t *testing.T) {
	for _, form := range []string{"zip", ""} {
		for text, want := range map[string]fournature.Result{"正文": fournature.Pass, "机密": fournature.Open, "机密★": fournature.Open} {
			if i := inspected(t, packageOf(form, files{"a.zip": zipped(t, files{"a.txt": text})}))["X-2"]; i.Result != want || len(i.Findings) > 1 {
				t.Errorf("%s as %q: X-2 is %s with %d findings; want %s", text, form, i.Result, len(i.Findings), want)
			}
		}
	}
}
