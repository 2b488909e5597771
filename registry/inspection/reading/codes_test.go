package reading

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// foxPro returns 目录.dbf with its memo file, and a text for each name. fields are as "DH:C ND:I BZ:M", and rows have commas between cells.
func foxPro(names, fields string, rows ...string) files {
	const block, backlink, textBytes, memoBlock = 32, 263, 40, 512
	table, kinds, size := make([]byte, block), "", 1
	for field := range strings.FieldsSeq(fields) {
		name, kind, _ := strings.Cut(field, ":")
		description := make([]byte, block)
		copy(description, name)
		description[11], description[16] = kind[0], 4
		if kind == "C" {
			description[16] = textBytes
		}
		table, kinds, size = append(table, description...), kinds+kind, size+int(description[16])
	}
	table = append(append(table, '\r'), make([]byte, backlink)...)
	copy(table, []byte{0x30, 9, 5, 6, byte(len(rows))})
	binary.LittleEndian.PutUint16(table[8:], uint16(len(table)))
	binary.LittleEndian.PutUint16(table[10:], uint16(size))

	memos := make([]byte, memoBlock)
	memos[7] = 1 // blocks of one byte
	for _, row := range rows {
		table = append(table, ' ')
		for i, cell := range strings.Split(row, ",") {
			switch kinds[i] {
			case 'C':
				table = append(table, cell+strings.Repeat(" ", textBytes-len(cell))...)
			case 'I':
				n, _ := strconv.Atoi(cell)
				table = binary.LittleEndian.AppendUint32(table, uint32(n))
			case 'M':
				table = binary.LittleEndian.AppendUint32(table, uint32(len(memos)))
				memos = append(binary.BigEndian.AppendUint64(memos, 1<<32|uint64(len(cell))), cell...)
			}
		}
	}

	all := files{"目录.dbf": string(table)}
	if strings.Contains(kinds, "M") {
		all["目录.fpt"] = string(memos)
	}
	for name := range strings.FieldsSeq(names) {
		all[name] = "正文 " + name
	}
	return all
}

// findingsOf inspects a package under a scheme that fails what breaks its rules, and returns each finding as "RESULT code".
func findingsOf(t *testing.T, p fournature.Package) (all []string, report *fournature.Report) {
	t.Helper()
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	must(t, err)
	strict, err := fournature.ParseMetadataScheme([]byte(`{name: strict, version: "1", approval: test, elements: [
  {name: 年度, type: year}, {name: 件号, pattern: "[0-9]{4}"}, {name: 密级, values: [公开]}, {name: 保管期限, values: [永久, 30年]}]}`))
	must(t, err)

	must(t, Add(t.Context(), &p))
	report, err = fournature.Inspect(t.Context(), p, scheme, fournature.Options{Metadata: strict})
	must(t, err)
	for _, item := range report.Items {
		for _, f := range item.Findings {
			all = append(all, string(f.Result)+" "+f.Code)
		}
	}
	return all, report
}

func TestBinaryFieldsRefuseNothing(t *testing.T) {
	for _, tt := range []struct {
		name string
		give files
		want string // among the findings
	}{
		{"zeros", foxPro("A1.txt", "DH:C TM:C ND:I YS:I RQ:I", "A1,通知,0,0,0"), "PASS row_read"},
		{"an unused code behind the real one", foxPro("A1.txt A2.txt", "DH:C TM:C 档号:I", "A1,通知,0", "A2,批复,0"), "PASS row_read"},
		{"an unused code before it", foxPro("A1.txt", "DH:I 档案号:C TM:C", "0,A1,通知"), "PASS row_read"},
		{"no year and no count", foxPro("A1.txt", "DH:C TM:C ND:I YS:I", "A1,通知,7,-1"), "WARN cell_value"},
		{"term codes", foxPro("A1.txt A2.txt", "DH:C TM:C BGQX:I", "A1,通知,0", "A2,批复,9999"), "WARN retention_code"},
		{"a counter with gaps", foxPro("A1.txt A2.txt", "序号:I DH:C TM:C", "4,A1,通知", "9,A2,批复"), "WARN cell_sequence"},
		{"a rule of the scheme", foxPro("A1.txt", "DH:C TM:C 件号:I", "A1,通知,1"), "WARN element_format"},
		{"a memo that is too long in UTF-8", foxPro("A1.txt", "DH:C TM:C BZ:M", "A1,通知,"+strings.Repeat("\xb1\xb8", intake.MaxTextBytes/2)), "WARN cell_long"},
		{"a blank record", foxPro("A1.txt", "DH:C TM:C RQ:I", "A1,通知,19980301", ",,0"), "PASS rows_unused"},
		{"a counter beside each file", foxPro("a.txt b.txt", "序号:I DH:C TM:C 文件名:C", "1,A1,通知,a.txt", "2,A1,通知,b.txt"), "PASS row_read"},
		{"a number that leads to one file", foxPro("1.txt 2.txt", "序号:C TM:C 件号:I", "1,通知,2", "2,批复,3"), "PASS row_read"},
	} {
		got, _ := findingsOf(t, packageOf("table", tt.give))
		if !slices.Contains(got, tt.want) || strings.Contains(fmt.Sprint(got), "FAIL") {
			t.Errorf("%s: findings are %v; want %s and no failure", tt.name, got, tt.want)
		}
	}

	for want, give := range map[string]files{
		"FAIL cell_value":      foxPro("A1.txt", "DH:C TM:C ND:C", "A1,通知,7"),
		"FAIL cell_content":    foxPro("A1.txt", "DH:C TM:C ND:I", "A1,通知,0", "A2,批复,0"),
		"FAIL cell_code_twice": foxPro("7.txt", "DH:I TM:C", "7,通知", "7,批复"),
		"FAIL item_classified": foxPro("A1.txt", "DH:C TM:C MJ:M", "A1,通知,机密"),
	} {
		if got, _ := findingsOf(t, packageOf("table", give)); !slices.Contains(got, want) {
			t.Errorf("findings are %v; want %s", got, want)
		}
	}
}

func TestUnknownSecrecyCodeIsOneQuestion(t *testing.T) {
	all := foxPro("A1.txt A2.txt A3.txt", "DH:C TM:C MJ:I", "A1,通知,0", "A2,批复,0", "A3,报告,3")
	all["登记.csv"] = "文号,密级\n1号,绝密\n"  // which must still be found
	all["地块.csv"] = "DKH,MJ\n1,120\n" // an area, in a table that is no catalogue

	for name, p := range map[string]fournature.Package{
		"folder": packageOf("table", all), "bag": packageOf("bagit", bagged(all)), "ZIP": packageOf("table+zip", files{"包.zip": zipped(t, all)}),
	} {
		findings, report := findingsOf(t, p)
		var got []string
		for _, q := range report.Questions() {
			got = append(got, q.Params["cell"]+" "+q.Params["mark"])
		}
		slices.Sort(got)

		if want := []string{"B2 绝密", "C2 密级:0", "C4 密级:3"}; !slices.Equal(got, want) || strings.Contains(fmt.Sprint(findings), "FAIL") {
			t.Errorf("%s: questions are %q, findings %v; want %q and no failure", name, got, findings, want)
		}
	}
}

func TestSecrecyCodeAboveTheHeadingsIsAQuestion(t *testing.T) {
	for code, want := range map[string]int{"3": 1, "JM": 1, "GK": 0} {
		_, report := findingsOf(t, packageOf("table", files{"目录.csv": "密级：" + code + "\n档号,题名\nA1,通知\n", "A1.txt": "正文"}))
		if got := report.Questions(); len(got) != want {
			t.Errorf("%s raises %+v; want %d questions", code, got, want)
		}
	}
}

func TestAmbiguousTermGivesNoDeadline(t *testing.T) {
	for _, tt := range []struct {
		code, cell, ofRecord string
		want                 int
	}{
		{"A1", "1", "", 0},
		{"A1", "０２", "", 0},
		{"A1", "D1", "", 0},
		{"A1", "25", "", 0},
		{"A1", "-10", "", 0},
		{"J001-WS·1998·D1-0001", "1", "", 0},
		{"J001-WS·1998·D1-0001", "", "", 0},
		{"J001-WS·1998·D5-0001", "", "", 5},
		{"A1", "1", "1年", 0}, // as a client of 0.5 describes it
		{"A1", "", "1", 0},
		{"A1", "10年", "50", 0},
		{"A1", "1年", "", 1},
		{"A1", "D15", "", 15},
		{"A1", "30", "", 30},
		{"J001-WS·1998·Y-0001", "1", "", intake.Permanent},
		{"J001-WS·1998·D25-0001", "25", "", 25},
		{"J001-WS·1998·D10-0001", "50", "", 0},
	} {
		p := packageOf("table", files{"目录.csv": "档号,题名,年度,保管期限\n" + tt.code + ",清册,1998," + tt.cell + "\n", tt.code + ".txt": "正文"})
		r := &p.Submission.Records[0]
		r.Metadata = []intake.Element{{Name: "保管期限", Value: tt.ofRecord}}

		got, err := Terms(t.Context(), r, func(path string) (io.ReadCloser, error) { return p.Open(0, path) })
		if err != nil || got.Retention != tt.want {
			t.Errorf("Terms(%+v) = %d years, %v", tt, got.Retention, err)
		}
	}
}
