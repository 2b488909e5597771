package registrant

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/registry"
	"dengbei/registry/papers/annual"
)

const filledForm = "登记表: dengbei-annual/1\n年度: 2026\n案卷数: 2\n件数: 40\n电子档案件数: 30\n电子档案数据量: 1.5\n数字档案室: 是\n"

func TestReportTally(t *testing.T) {
	var tally reportTally
	for _, r := range []reportView{
		{Region: "330102", Number: "n1", Form: filledForm},
		{Region: "330102", Number: "n2"}, // its form is not for the caller
		{Region: "330102"},
		{Region: "330105"},
	} {
		tally.add(r)
	}
	rows := tally.rows(registry.BuiltinDivisions())
	want := reportTotals{Region: "330102", Name: "上城区", Units: 3, Reported: 2, Percent: 200.0 / 3, Disclosed: 1, DigitalRooms: 1, Volumes: 2, Items: 40, Electronic: 30, Gigabytes: "1.500"}
	if len(rows) != 2 || rows[0] != want || rows[1].Units != 1 || rows[1].Reported != 0 {
		t.Errorf("rows %+v; want %+v and a region without reports", rows, want)
	}
}

func TestGatherReport(t *testing.T) {
	from := t.TempDir()
	file := func(name, text string) string {
		t.Helper()
		path := filepath.Join(from, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	form, photo := file("form.txt", filledForm), file("a/照片.jpg", "photo")
	dir := t.TempDir()
	if err := gatherReport(dir, 2026, []string{form, photo}); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{annual.FileName: filledForm, "附件/照片.jpg": "photo"} {
		if b, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(name))); err != nil || string(b) != want {
			t.Errorf("%s holds %q, %v", name, b, err)
		}
	}
	if err := gatherReport(t.TempDir(), 2025, []string{form}); err == nil || !strings.Contains(err.Error(), "is for 2026, --year says 2025") {
		t.Errorf("another year: %v", err)
	}
	if err := gatherReport(t.TempDir(), 2026, []string{form, photo, file("b/照片.jpg", "another")}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("two attachments of one name: %v; want neither lost", err)
	}
	if err := gatherReport(t.TempDir(), 2026, []string{form, from}); err == nil {
		t.Error("a folder was taken for an attachment")
	}
}

func TestWriteReports(t *testing.T) {
	var b strings.Builder
	err := writeReports(&b, []reportView{{Region: "330102", Unit: unitView{ID: "330102/mzj", Name: "上城区民政局", Contact: "=1+1"}}})
	if err != nil || !strings.HasPrefix(b.String(), "\ufeff区划 region,") || !strings.Contains(b.String(), "\r\n330102,330102/mzj,上城区民政局,,,,'=1+1\r\n") {
		t.Errorf("CSV %q, %v; want the unit, and no formula", b.String(), err)
	}
}
