package reading

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/internal/corpus"
)

var folders = flag.String("folders", "", "list of `directories`, whose files and folders TestSameBytesGetTheSameReport inspects in place of the corpus")

// rounds returns how often each delivery is inspected.
func rounds() int {
	if os.Getenv(chunktest.EnvLong) == "1" || *folders != "" || corpus.Dir() != "" {
		return 20
	}
	return 5
}

// reportOf inspects files as a sender does, and returns the whole report or the error.
func reportOf(t *testing.T, all files, workers int) string {
	t.Helper()
	p := packageOf("", all)
	d, err := delivery.Read(t.Context(), tree(0, &p.Submission.Records[0], p.Open), delivery.Options{Skim: true})
	if err != nil {
		return err.Error()
	}
	if d.Form != delivery.FormFolder {
		p.Submission.Records[0].Form = d.Form
	}
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err)
	if err := Add(t.Context(), &p); err != nil {
		return err.Error()
	}
	p.Local = workers%2 == 0
	report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Now: time.Unix(0, 0), Formats: &formats, Workers: workers})
	if err != nil {
		return err.Error()
	}
	text, err := json.MarshalIndent(report, "", "")
	must(t, err)
	return string(text)
}

// cellPictures is a catalogue as WPS saves it with a picture in a cell: two lists of relationships have the same ID.
func cellPictures(t *testing.T) string {
	const office = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	related := func(kind, target string) string {
		return `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">` +
			`<Relationship Id="rId1" Type="` + office + "/" + kind + `" Target="` + target + `"/></Relationships>`
	}
	row := func(a, b string) string {
		return `<row><c t="inlineStr"><is><t>` + a + `</t></is></c><c t="inlineStr"><is><t>` + b + `</t></is></c></row>`
	}
	return zipped(t, files{
		"_rels/.rels": related("officeDocument", "xl/workbook.xml"),
		"xl/workbook.xml": `<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="` + office + `">` +
			`<sheets><sheet name="目录" sheetId="1" r:id="rId1"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels":   related("worksheet", "worksheets/sheet1.xml"),
		"xl/_rels/cellimages.xml.rels": related("image", "media/image1.png"),
		"xl/media/image1.png":          string(corpus.File(t, "image.png")),
		"xl/worksheets/sheet1.xml":     "<worksheet><sheetData>" + row("档号", "题名") + row("A-1", "通知") + "</sheetData></worksheet>",
	})
}

// generatedDeliveries have every kind of sample, also with several damaged places: which fault is named first shows an order.
func generatedDeliveries(t *testing.T) map[string]files {
	sound := files{
		"目录.xlsx": cellPictures(t), "A-1.pdf": string(structuretest.TextPDF("机密★10年", "通知")), "A-1.ofd": string(structuretest.TextOFD("通知")),
		"A-1.tif": string(structuretest.ScannedTIFF()), "A-1.txt": "正文", "a.TXT": "a", "A.txt": "b",
	}
	for _, name := range corpus.Names() {
		sound[name] = string(corpus.File(t, name))
	}
	damaged := files{}
	for name, content := range sound {
		for seed := range uint64(3) {
			b, random := []byte(content), rand.New(rand.NewPCG(seed, uint64(len(content))))
			for range 3 {
				b[random.IntN(len(b))] ^= 0x10
			}
			damaged[fmt.Sprint(seed, "/", name)] = string(b)
		}
	}
	all := map[string]files{
		"sound": sound, "damaged": damaged, "changed bag": changedBag(), "transfer": transferred(),
		"encapsulated": {"a.xml": encapsulate("公开", "甲", "乙")},
	}
	for _, ending := range corpus.ArchiveEndings() {
		all[ending] = files{"a" + ending: string(corpus.Archive(t, ending, changedBag()))}
	}
	return all
}

// deliveriesBelow returns each file below some directories, and each folder with all that is in it. With outermost, a file is in one only.
func deliveriesBelow(t *testing.T, dirs []string, outermost bool) map[string]files {
	all := map[string]files{}
	for _, dir := range dirs {
		must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return err
			}
			content, err := os.ReadFile(filepath.Join(dir, name))
			for at := name; at != "."; at = path.Dir(at) {
				if outermost && path.Dir(at) != "." {
					continue
				}
				key := filepath.Join(dir, at)
				if all[key] == nil {
					all[key] = files{}
				}
				all[key][cmp.Or(strings.TrimPrefix(name[len(at):], "/"), path.Base(name))] = string(content)
			}
			return err
		}))
	}
	return all
}

func TestSameBytesGetTheSameReport(t *testing.T) {
	var deliveries map[string]files
	switch {
	case *folders != "":
		deliveries = deliveriesBelow(t, filepath.SplitList(*folders), false)
	case corpus.Dir() != "":
		deliveries = deliveriesBelow(t, []string{corpus.Dir()}, true)
	default:
		deliveries = generatedDeliveries(t)
	}
	if len(deliveries) == 0 {
		t.Fatal("there is nothing to inspect")
	}
	for name, all := range deliveries {
		first := reportOf(t, all, 1)
		for round := 1; round < rounds(); round++ {
			if again := reportOf(t, all, 1+round%4); again != first {
				a, b, line := strings.Split(first+"\n", "\n"), strings.Split(again+"\n", "\n"), 0
				for line < min(len(a), len(b))-1 && a[line] == b[line] {
					line++
				}
				t.Errorf("%s: line %d of the report is %s, and in round %d %s", name, line+1, a[line], round+1, b[line])
				break
			}
		}
	}
	t.Logf("%d deliveries, each inspected %d times", len(deliveries), rounds())
}
