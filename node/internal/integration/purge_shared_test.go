package integration

import (
	"bytes"
	"errors"
	"fmt"
	"image/jpeg"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/node/internal/store/payload"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
)

const classifiedText, classifiedPicture = "HILL-NUMBER-THREE", "PIXELS-OF-A-PLAN"

// shadedVolume returns a PDF whose page n has the shade 40n. The third has the classified text and picture.
func shadedVolume(pages int) string {
	var contents []string
	for n := 1; n <= pages; n++ {
		contents = append(contents, fmt.Sprintf("%.4f g 0 0 595 842 re f", float64(40*n)/255))
	}
	contents[2] += fmt.Sprintf(" BT /F 9 Tf (%s) Tj ET 99 0 0 99 0 0 cm BI /W 4/H 4/BPC 8/CS/G ID %s EI", classifiedText, classifiedPicture)
	return string(structuretest.DrawnPDF(contents...))
}

// sharedVolume has the items A, B and C in one PDF. Each row gives 页数 and 共用文件页码.
func sharedVolume(pages int, a, b, c string) map[string]string {
	return map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,文件名,页数,共用文件页码\nA,会议通知,19900305,10年,布防.pdf," + a +
			"\nB,布防方案,19900305,10年,布防.pdf," + b + "\nC,值班记录,19900305,10年,布防.pdf," + c + "\n",
		"布防.pdf": shadedVolume(pages),
	}
}

// wantShades reads an item under its first ID, and compares which pages of [shadedVolume] it shows.
func (p purging) wantShades(ordinal int, want ...int) {
	p.t.Helper()
	var got []int
	staff := p.Caller(p.t, "registrar", identity.Registrar)
	for page, pages := uint32(1), uint32(1); page <= pages; page++ {
		reply, err := p.Viewer.RecordPage(staff, &nodepb.RecordPageRequest{Number: p.rec.GetNumber(), Item: servicetest.ItemID(p.rec, ordinal), Page: page})
		must(p.t, err)
		img, err := jpeg.Decode(bytes.NewReader(reply.GetJpeg()))
		must(p.t, err)

		counts := make([]int, 8) // the watermark has other shades
		for x := range img.Bounds().Dx() {
			red, _, _, _ := img.At(x, img.Bounds().Dy()/2).RGBA()
			counts[(red>>8+20)/40]++
		}
		got, pages = append(got, slices.Index(counts, slices.Max(counts))), reply.GetPages()
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("item %d shows the pages %v; want %v", ordinal, got, want)
	}
}

// wantNoClassifiedPage searches the remainder's files, the repository and the data directory.
func (p purging) wantNoClassifiedPage(volume string) {
	p.t.Helper()
	search := func(name string, content []byte) {
		if bytes.Contains(content, []byte(classifiedText)) || bytes.Contains(content, []byte(classifiedPicture)) {
			p.t.Errorf("%s has the classified page", name)
		}
	}
	p.wantStored(false, volume)

	rest := p.remainder().rec
	bag, err := p.Repos.OpenReadableBag(p.t.Context(), rest)
	must(p.t, err)
	files := new(payload.Folders).Stored(p.t.Context(), bag, p.t.TempDir())
	defer files.Close()
	must(p.t, p.Lists.EachCurrent(p.t.Context(), rest, func(c *itemlist.Current) error {
		for _, f := range c.Item.Files {
			r, err := files.Open(f.FullPath())
			must(p.t, err)
			content, err := io.ReadAll(r)
			must(p.t, err, r.Close())
			search(f.Path, content)
		}
		return nil
	}))

	must(p.t, filepath.WalkDir(p.Config.Path(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			content, _ := os.ReadFile(path) // a job may have removed it
			search(path, content)
		}
		return nil
	}))
}

func TestTheNeighboursInASharedFileAreDrawnAnew(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	files := sharedVolume(5, "2,1-2", "1,3-3", "2,4-5")
	files["目录.csv"], files["附件.txt"] = strings.Replace(files["目录.csv"], "布防.pdf", "布防.pdf|附件.txt", 1), "名单"
	c, rec := newCorrectable(t, files)
	p, staff := purging{c.Centre, t, rec}, c.Caller(t, "registrar", identity.Registrar)
	c.Corrected(t, servicetest.ItemID(rec, 1), "题名=开会通知", "密级=商业秘密")
	must(t, errorOf(c.Decide(appraisal.Permanent, servicetest.ItemID(rec, 1))))
	c.ListItems(t)
	proof, err := c.Items().Proof(staff, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 3)})
	must(t, err)

	openings := opening.Server{Service: c.Openings}
	due, err := openings.List(staff, &nodepb.ListOpeningsRequest{Ids: p.ids([]int{3})})
	must(t, err)
	must(t, errorOf(openings.Decide(staff, &nodepb.DecideOpeningRequest{
		Decision: "opened", Reason: "期满", Items: []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()},
	})))

	c.RealReports = true
	must(t, p.block(2), p.approve(false, 2))
	p.finish()
	must(t, errorOf(c.Purge.Jobs()[1].Run(t.Context())))
	p.wantTitles("开会通知", "-", "值班记录")
	wantWork(t, c.Centre, p.remainder().rec, "开会通知 10 secret appraised 1.pdf 附件.txt", "值班记录 10 1.pdf")
	if x, err := c.Items().Show(staff, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 3)}); !x.GetOpened() {
		t.Errorf("the opened item is %v, %v", x, err)
	}
	p.wantShades(3, 4, 5)
	p.wantNoClassifiedPage(files["布防.pdf"])

	moved, err := c.Lists.FindCurrent(t.Context(), p.remainder().rec, 2)
	must(t, err)
	if text := fmt.Sprint(moved[0].Description); !strings.Contains(text, "第 4-5 页重新绘制") || strings.Contains(text, item.SharedPagesElement) || strings.Contains(text, "布防") {
		t.Errorf("the new version is %s; want it to say where its pages are from, and nothing else of that file", text)
	}

	texts, err := certificate.LoadTexts("en")
	must(t, err)
	paper := papercheck.Question{Proof: proof.GetProof(), File: digest.Of([]byte(files["布防.pdf"]))}
	answer, err := paperCentre{c.Centre, t}.checker().Check(t.Context(), paper, texts)
	if err != nil || !strings.Contains(fmt.Sprint(answer.Parts()), texts.Text("web.file_replaced")) {
		t.Errorf("an earlier proof with the shared file: %+v, %v; want the file replaced", answer, err)
	}

	report, err := purge.Server{Service: c.Purge}.Report(staff, &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
	must(t, err)
	if want := "其中页面重新绘制的件</th><td>" + strings.Join(p.ids([]int{1, 3}), "<br>"); !strings.Contains(string(report.GetFile()), want) {
		t.Errorf("the report says %s; want %s", report.GetFile(), want)
	}

	open := func(int, string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(files["布防.pdf"])), nil
	}
	if kept, err := c.Exclusions.InDelivery(t.Context(), fixture.Submission(files["布防.pdf"]), open); err != nil || len(kept) != 1 {
		t.Errorf("of a delivery with the shared file, %v are kept out, %v; want it", kept, err)
	}
}

func TestPagesThatAreNotSurelyANeighboursAreNotDrawn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		files       map[string]string
		inseparable []int
	}{
		"unknown pages":                        {sharedVolume(5, ",不详", ",不详", ",不详"), []int{1, 3}},
		"nothing says where the last one ends": {sharedVolume(5, ",1-2", ",3-3", ",4-5"), []int{1, 3}},
		"the file has a further page":          {sharedVolume(6, "2,1-2", "1,3-3", "2,4-5"), []int{1, 3}},
		"a page in common":                     {sharedVolume(4, "3,1-3", "1,3-3", "1,4-4"), []int{1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, rec := newCorrectable(t, tt.files)
			p := purging{c.Centre, t, rec}
			must(t, p.block(2))
			p.move()

			v := p.show()
			if !slices.Equal(v.GetInseparableItems(), p.ids(tt.inseparable)) || int(v.GetMovedItems()) != 2-len(tt.inseparable) {
				t.Errorf("the purge is %v; want the items %v inseparable, and the other moved", v, tt.inseparable)
			}
			if err := p.approve(false, 2); !errors.Is(err, rpc.ErrState) {
				t.Errorf("an approval that does not give them up: %v; want it refused", err)
			}
		})
	}
}

func TestARepeatedImportDoesNotBringASharedFileBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.register()
	volume, rows := shadedVolume(6), "档号,题名,责任者,日期,保管期限,密级,文件名,页号,页数\n"
	for n, pages := range []string{"1,2", "3,1", "4,2", "6,1"} {
		rows += fmt.Sprintf("%s,题名%d号,示例县人民政府,19900305,永久,无,卷.pdf,%s\n", holdingCode(n+1), n+1, pages)
	}
	h.put("目录.csv", rows, "卷.pdf", volume)
	h.again()
	h.awaitLists()

	p := purging{h.Centre, t, h.newest()}
	h.scanByHand(3, false, "漏页")
	h.scanByHand(4, true, "重扫")
	must(t, p.block(2), p.approve(false, 2))
	fixture.Until(t, "the purge is ordered", func() bool {
		p.submitRemainders()
		return p.order().GetPurgedAtMillis() != 0
	})
	p.wantShades(1, 1, 2)
	wantWork(t, h.Centre, p.remainder().rec, "题名1号 permanent 1.pdf", "题名3号 permanent 1.pdf a.txt", "题名4号 permanent a.txt")
	rescanned, err := h.Lists.FindCurrent(h.ctx, p.remainder().rec, 3)
	must(t, err)
	wantEqual(t, "the fit of a replacing scan", rescanned[0].Merge, pagemerge.Clean)

	h.forget("")
	h.plan("")
	h.want("planned 0/0/4/0 after_deletion:3 changed:2 changed:4 changed:5")
	h.takeOver("0/0 row row row")
	p.wantStored(false, volume)
}
