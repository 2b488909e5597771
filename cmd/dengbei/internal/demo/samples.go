package demo

import (
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/registry/intake"
)

// sampleTable has a line for each unit (short name, 全宗号, prefix of its 文号, name), and below it a line for each title with its 保管期限.
//
//go:embed samples.txt
var sampleTable string

// sampleUnit is an office with the documents that it writes every year.
type sampleUnit struct {
	*demoRegistrant
	prefix   string
	subjects [][2]string // 保管期限, and the title with a place for the year
	numbers  []string    // of its records
}

func sampleUnits(centre string) (units []*sampleUnit) {
	for line := range strings.Lines(sampleTable) {
		if f := strings.Fields(line); len(f) == 4 {
			units = append(units, &sampleUnit{demoRegistrant: &demoRegistrant{code: centre, short: f[0], fonds: f[1], name: f[3]}, prefix: f[2]})
		} else {
			units[len(units)-1].subjects = append(units[len(units)-1].subjects, [2]string(f))
		}
	}
	return units
}

// sampleYear is one delivery: a unit's documents of a year.
type sampleYear struct {
	year     int
	subjects [][2]string
	formats  []string // extensions, taken in turn
}

// write makes the documents and their catalogue below root. Without a font all documents are DOCX files.
func (u *sampleUnit) write(root string, y sampleYear, ttf []byte) (*demoDelivery, error) {
	dir := filepath.Join(root, fmt.Sprint(u.fonds, "-", y.year))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	writers := map[string]func(io.Writer, []paragraph, []byte) error{".pdf": writePDF, ".jpg": writeScan, ".docx": writeDOCX}
	catalogue, filed := "\ufeff档号,全宗号,年度,保管期限,题名,文号,责任者,日期,页数,密级\n", map[string]int{}
	for i, subject := range y.subjects {
		term, title, ext := subject[0], fmt.Sprintf(subject[1], y.year), y.formats[i%len(y.formats)]
		if filed[term]++; ttf == nil {
			ext = ".docx"
		}
		month, day := 1+i*5%12, 1+(i*11+y.year)%28
		code := fmt.Sprintf("%s-WS·%d·%s-%04d", u.fonds, y.year, map[string]string{"永久": "Y", "30年": "D30", "10年": "D10"}[term], filed[term])
		number := fmt.Sprintf("%s〔%d〕%d号", u.prefix, y.year, 8*month-day%8)
		catalogue += fmt.Sprintf("%s,%s,%d,%s,%s,%s,%s,%d%02d%02d,1,公开\n", code, u.fonds, y.year, term, title, number, u.name, y.year, month, day)
		var file bytes.Buffer
		if err := writers[ext](&file, u.page(title, number, fmt.Sprintf("%d年%d月%d日", y.year, month, day)), ttf); err != nil {
			return nil, fmt.Errorf("sample %s%s: %w", code, ext, err)
		}
		if err := os.WriteFile(filepath.Join(dir, code+ext), file.Bytes(), 0o644); err != nil {
			return nil, err
		}
	}
	return &demoDelivery{registrant: u.demoRegistrant, delivery: upload.Request{
		Folders: []string{dir}, Titles: []string{fmt.Sprintf("%s%d年度文书档案（示例）", u.name, y.year)},
		Class: upload.DefaultClass, Opening: intake.OpeningOpen,
	}}, os.WriteFile(filepath.Join(dir, "目录.csv"), []byte(catalogue), 0o644)
}

// page is an official document with a red head, which says at its foot that it is made up.
func (u *sampleUnit) page(title, number, date string) []paragraph {
	_, matter, _ := strings.Cut(title[:strings.LastIndex(title, "的")], "关于")
	return []paragraph{
		{u.name + "文件", 36, 14, "center", true},
		{number, 14, -12, "center", false},
		{strings.Repeat("─", 32), 14, 14, "center", true},
		{title, 18, 16, "center", false},
		{"各有关单位：", 14, 0, "left", false},
		{"　　现就" + matter + "说明如下。", 14, 0, "left", false},
		{"　　一、各单位要结合实际制定具体办法，明确承办科室和完成时限，遇到问题及时与我局联系。", 14, 0, "left", false},
		{"　　二、所需经费按现行渠道解决，专款专用，并接受监督检查。", 14, 0, "left", false},
		{"　　三、工作中形成的文件材料应收集齐全，于次年六月前整理归档。", 14, 40, "left", false},
		{u.name, 14, 0, "right", false},
		{date, 14, 110, "right", false},
		{"演示用示例文件，文号和内容均为虚构", 10, 0, "center", false},
	}
}
