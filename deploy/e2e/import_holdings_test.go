//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/simplifiedchinese"
)

// envDigitised names a folder of at least 20 items, laid out as [digitise] does, that [TestImportInBrowser] copies in the place of its own.
const envDigitised = "DENGBEI_DIGITISED"

// oldHoldings is what a digitising firm delivers: FONDS/YEAR/CODE/001.jpg…, and one catalogue.
type oldHoldings struct {
	t    *testing.T
	dir  string
	rows [][]string // of the catalogue, with its headings
}

// The columns of the catalogue that the test changes.
const (
	codeColumn, titleColumn                            = 0, 1
	dateColumn, pagesColumn, termColumn, secrecyColumn = 4, 5, 6, 7
)

// scannedPage returns a page of grey lines at 200 dpi that no other seed gives.
func scannedPage(t *testing.T, seed int) []byte {
	page, random := image.NewGray(image.Rect(0, 0, 600, 850)), rand.New(rand.NewPCG(uint64(seed), 0))
	draw.Draw(page, page.Bounds(), image.NewUniform(color.Gray{245}), image.Point{}, draw.Src)
	for y := 100; y < 750; y += 44 {
		for x := 60; x < 520; x += 24 {
			draw.Draw(page, image.Rect(x, y, x+6+random.IntN(14), y+6+random.IntN(14)), image.NewUniform(color.Gray{30}), image.Point{}, draw.Src)
		}
	}
	var b bytes.Buffer
	must(t, jpeg.Encode(&b, page, nil))
	return slices.Insert(b.Bytes(), 2, []byte("\xff\xe0\x00\x10JFIF\x00\x01\x01\x01\x00\xc8\x00\xc8\x00\x00")...)
}

func digitise(t *testing.T, dir string) *oldHoldings {
	h := &oldHoldings{t: t, dir: dir}
	if made := os.Getenv(envDigitised); made != "" {
		must(t, os.CopyFS(dir, os.DirFS(made)))
		h.rows = slices.Concat(slices.Collect(maps.Values(sheetRows(t, filepath.Join(dir, "目录.xlsx"))))...)
		return h
	}
	h.rows = [][]string{{"档号", "题名", "责任者", "文号", "日期", "页数", "保管期限", "密级"}}
	for i := range 20 {
		year, number := 1990+i%2, i/2+1
		h.rows = append(h.rows, []string{
			fmt.Sprintf("J001-WS·%d-Y-%04d", year, number), fmt.Sprintf("关于第%d批农田水利建设的通知", i+1), "示例县人民政府",
			fmt.Sprintf("示政发〔%d〕%d号", year, number), fmt.Sprint(year, "0305"), "2", "永久", "无",
		})
		h.write(i+1, "001.jpg", scannedPage(t, 2*i))
		h.write(i+1, "002.jpg", scannedPage(t, 2*i+1))
	}
	return h
}

// sheetRows returns the rows of a workbook by the names of their sheets.
func sheetRows(t *testing.T, file string) map[string][][]string {
	all := map[string][][]string{}
	book, err := excelize.OpenFile(file)
	must(t, err)
	defer book.Close()
	for _, name := range book.GetSheetList() {
		rows, err := book.GetRows(name)
		must(t, err)
		all[name] = rows
	}
	return all
}

func (h *oldHoldings) code(row int) string { return h.rows[row][codeColumn] }

// path returns a file of the item in a row, or with no name its folder.
func (h *oldHoldings) path(row int, name string) string {
	return filepath.Join(h.dir, "J001", h.code(row)[len("J001-WS·"):][:4], h.code(row), name)
}

func (h *oldHoldings) write(row int, name string, content []byte) {
	must(h.t, os.MkdirAll(h.path(row, ""), 0o755), os.WriteFile(h.path(row, name), content, 0o644))
}

func (h *oldHoldings) save() {
	var rows [][]any
	for _, row := range h.rows {
		var cells []any
		for _, cell := range row {
			cells = append(cells, cell)
		}
		rows = append(rows, cells)
	}
	must(h.t, os.WriteFile(filepath.Join(h.dir, "目录.xlsx"), []byte(workbook(h.t, rows...)), 0o644))
}

// measure returns the files and links below the fonds, and the bytes of the files.
func (h *oldHoldings) measure() (files, size int64) {
	must(h.t, filepath.WalkDir(filepath.Join(h.dir, "J001"), func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			if files++; e.Type().IsRegular() {
				size += int64(len(textOf(h.t, path)))
			}
		}
		return err
	}))
	return files, size
}

// The rows with a mistake.
const (
	rowWithoutFiles = iota + 1
	rowRepeated
	rowMiscounted
	rowClassified
	rowMarked
	rowMarkedInTitle
	rowCutJPEG
	rowEmptyFile
	rowLinked
	rowBadDate
	rowBadTerm
	rowGBK
	rowChangedLater
)

const (
	unknownHeading  = "摘由"
	classifiedTitle = "关于战备仓库选址的请示"
	strayCode       = "J001-WS·1990-Y-9999"
)

// spoil puts the mistakes in, and returns what repairs four of them and changes a file that is registered by then.
func (h *oldHoldings) spoil() (repair func()) {
	t, good := h.t, slices.Clone(h.rows)
	set := func(row, column int, value string) {
		h.rows[row] = slices.Clone(h.rows[row])
		h.rows[row][column] = value
	}
	away, whole := filepath.Join(t.TempDir(), "away"), textOf(t, h.path(rowCutJPEG, "001.jpg"))
	gbk, err := simplifiedchinese.GBK.NewEncoder().String("第二页.jpg")
	must(t, err)
	pages, err := strconv.Atoi(h.rows[rowMiscounted][pagesColumn])
	must(t, err)

	set(0, titleColumn, unknownHeading)
	must(t, os.Rename(h.path(rowWithoutFiles, ""), away))
	h.write(rowRepeated, filepath.Join("..", strayCode+".jpg"), scannedPage(t, 1000))
	h.rows = append(h.rows, h.rows[rowRepeated])
	set(len(h.rows)-1, titleColumn, "关于修建道路的批复")
	set(rowMiscounted, pagesColumn, strconv.Itoa(pages+1))
	set(rowClassified, secrecyColumn, "机密")
	set(rowClassified, titleColumn, classifiedTitle)
	h.write(rowMarked, "说明.txt", []byte("机密★十年\n示例县人民政府文件\n"))
	set(rowMarked, pagesColumn, "")
	set(rowMarkedInTitle, titleColumn, "秘密★五年 关于粮食调拨的通知")
	h.write(rowCutJPEG, "001.jpg", []byte(whole[:len(whole)/2]))
	h.write(rowEmptyFile, "001.jpg", nil)
	must(t, os.Remove(h.path(rowLinked, "001.jpg")), os.Symlink(filepath.Join(away, "001.jpg"), h.path(rowLinked, "001.jpg")))
	set(rowBadDate, dateColumn, "19901345")
	set(rowBadTerm, termColumn, "很久")
	must(t, os.Rename(h.path(rowGBK, "002.jpg"), h.path(rowGBK, gbk)))
	h.save()

	return func() {
		must(t, os.CopyFS(h.path(rowWithoutFiles, ""), os.DirFS(away)))
		h.rows[rowMiscounted], h.rows[rowBadDate] = good[rowMiscounted], good[rowBadDate]
		h.write(rowCutJPEG, "001.jpg", []byte(whole))
		h.write(rowChangedLater, "001.jpg", scannedPage(t, 1001))
		h.save()
	}
}
