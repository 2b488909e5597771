package reading

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// encapsulate returns a signed package with documents inside, given as names and contents.
func encapsulate(secrecy string, documents ...string) string {
	var all strings.Builder
	for d := range slices.Chunk(documents, 2) {
		data := base64.StdEncoding.EncodeToString([]byte(d[1]))
		fmt.Fprintf(&all, "<编码><计算机文件名>%s</计算机文件名><反编码关键字>base64</反编码关键字><编码数据>\n\t%s \r\n%s</编码数据></编码>", d[0], data[:3], data[3:])
	}
	return `<?xml version="1.0" encoding="UTF-8"?><电子文件封装包><封装包格式描述>EEP</封装包格式描述><版本>2009</版本><封装包类型>原始型</封装包类型>
<封装包创建时间>2025-03-01T08:00:00</封装包创建时间><封装包创建单位>某局</封装包创建单位><题名>通知</题名><密级>` + secrecy + `</密级>` + all.String() +
		`<签名结果>xxxx</签名结果></电子文件封装包>`
}

func oneFile(form, name, content string) fournature.Package {
	r := intake.Record{Title: "通知", Form: form, Files: []intake.File{{Path: name, SizeBytes: int64(len(content))}}}
	return fournature.Package{Submission: &intake.Submission{Records: []intake.Record{r}}, Open: func(int, string) (io.ReadCloser, error) {
		return struct {
			*strings.Reader
			io.Closer
		}{strings.NewReader(content), io.NopCloser(nil)}, nil
	}}
}

// finder is a scanner that knows one file, and decodes nothing.
type finder struct{ bytes.Buffer }

const malicious = "a malicious program"

func (*finder) Version(context.Context) (fournature.Tool, time.Time, error) {
	return fournature.Tool{Name: "finder"}, time.Unix(0, 0), nil
}
func (*finder) Scan(context.Context) (fournature.Scan, error) { return &finder{}, nil }
func (*finder) Close() error                                  { return nil }
func (f *finder) Verdict() (string, error) {
	return map[string]string{malicious: "Test"}[f.String()], nil
}

func TestEmbeddedDocumentsAreLookedAt(t *testing.T) {
	eep := encapsulate("公开", "长.txt", strings.Repeat("正文\n", 50_000), `C:\收文\通知.txt`, "机密★10年\n关于某事的通知\n",
		"实体.xml", `<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "other.xml">]><a>&x;</a>`, "..", malicious)
	gb, err := simplifiedchinese.GB18030.NewEncoder().String(strings.Replace(eep, "UTF-8", "GB18030", 1))
	must(t, err)
	var packed strings.Builder
	z := zip.NewWriter(&packed)
	w, err := z.CreateHeader(&zip.FileHeader{Name: "a.xml"})
	must(t, err)
	_, err = io.WriteString(w, eep)
	must(t, err, z.Close())

	for at, p := range map[string]fournature.Package{
		"a.xml": oneFile("eep", "a.xml", eep), "gb.xml": oneFile("eep", "gb.xml", gb), "a.zip/a.xml": oneFile("eep+zip", "a.zip", packed.String()),
	} {
		scheme, err := fournature.SchemeOf(fournature.Transfer)
		must(t, err, Add(t.Context(), &p))
		report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Now: time.Unix(0, 0), Scanner: &finder{}})
		must(t, err)
		var got []string
		for _, i := range report.Items {
			got = append(got, fmt.Sprint(i.ID, " of ", i.Files))
			for _, f := range i.Findings {
				got = append(got, fmt.Sprint(i.ID, " ", f.Result, " ", strings.TrimPrefix(f.Path, at)))
			}
		}
		for _, f := range report.Files {
			got = append(got, fmt.Sprint(strings.TrimPrefix(f.Path, at), " ", f.ID, " ", f.Size))
		}
		for _, want := range []string{"/长.txt x-fmt/111 350000", "X-2 MANUAL /通知.txt", "3-8 FAIL /实体.xml", "4-2 FAIL /4", "1-1b MANUAL ", "2-11 of 4"} {
			if !slices.Contains(got, want) {
				t.Errorf("%s: no %q in %q", at, want, got)
			}
		}
	}
}

func TestAPlainFolderIsNoWayAroundTheGate(t *testing.T) {
	var rule *intake.RuleError
	p := oneFile("", "a.xml", encapsulate("机密", "a.txt", "text"))
	if err := Bar(t.Context(), p.Submission, p.Open); !errors.As(err, &rule) || rule.Rule != intake.RuleSecrecy {
		t.Errorf("Bar of a classified item = %v", err)
	}
	p = oneFile("", "a.xml", strings.Replace(encapsulate("公开", "a.txt", "text"), "?>", "?><!DOCTYPE a>", 1))
	if err := Bar(t.Context(), p.Submission, p.Open); err != nil {
		t.Errorf("Bar of what is only malformed = %v", err)
	}
}

func TestXMLFilesAreAskedOnceWhetherTheyAreEncapsulated(t *testing.T) {
	all := files{"封装.xml": encapsulate("公开", "正文.txt", "正文")}
	for i := range 16 {
		all[fmt.Sprintf("%d.xml", i)] = "<a/>"
	}
	p := packageOf("", all)
	open, opened := p.Open, 0
	p.Open = func(record int, path string) (io.ReadCloser, error) {
		if path == "0.xml" {
			opened++
		}
		return open(record, path)
	}
	must(t, Add(t.Context(), &p))
	opened-- // as a possible catalogue
	_, err := p.Classified(t.Context(), 0)
	var inside []string
	must(t, err, p.Inside(t.Context(), 0, func(f fournature.Inner) error {
		inside = append(inside, f.Path)
		return nil
	}))
	if opened != 1 || len(inside) != 1 {
		t.Errorf("a plain file was opened %d times, and %v found inside; want once, and the one document", opened, inside)
	}
}
