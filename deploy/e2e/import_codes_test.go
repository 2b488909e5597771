//go:build e2e

package e2e

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// foxProTable returns a table of Visual FoxPro in GBK. fields are as "DH:C TM:C SFSM:L", and rows have their cells between commas.
func foxProTable(t *testing.T, fields string, rows ...string) []byte {
	const blockBytes, backlinkBytes, textBytes, codePageGBK = 32, 263, 40, 0x7a
	var descriptions []byte
	var widths []int
	recordBytes := 1
	for field := range strings.FieldsSeq(fields) {
		name, kind, _ := strings.Cut(field, ":")
		width := map[string]int{"C": textBytes, "N": 4, "L": 1}[kind]
		description := make([]byte, blockBytes)
		copy(description, name)
		description[11], description[16] = kind[0], byte(width)
		binary.LittleEndian.PutUint32(description[12:], uint32(recordBytes))
		descriptions, widths, recordBytes = append(descriptions, description...), append(widths, width), recordBytes+width
	}

	table := make([]byte, blockBytes)
	table[0], table[1], table[2], table[3], table[29] = 0x30, 9, 5, 6, codePageGBK
	binary.LittleEndian.PutUint32(table[4:], uint32(len(rows)))
	binary.LittleEndian.PutUint16(table[8:], uint16(blockBytes+len(descriptions)+1+backlinkBytes))
	binary.LittleEndian.PutUint16(table[10:], uint16(recordBytes))
	table = append(append(append(table, descriptions...), '\r'), make([]byte, backlinkBytes)...)

	for _, row := range rows {
		table = append(table, ' ')
		for i, cell := range strings.Split(row, ",") {
			text, err := simplifiedchinese.GBK.NewEncoder().String(cell)
			must(t, err)
			table = append(table, text+strings.Repeat(" ", widths[i]-len(text))...)
		}
	}
	return append(table, 0x1a)
}

// codedVolumes writes two volumes of four pages each, with the terms and levels of the volumes as codes.
func codedVolumes(t *testing.T, dir string) {
	for page := range 8 {
		file := filepath.Join(dir, fmt.Sprintf("J012-1-00%d/00%d.jpg", page/4+1, page%4+1))
		must(t, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, scannedPage(t, page), 0o644))
	}

	volumes := foxProTable(t, "AJDH:C AJTM:C ND:N BGQX:N MJ:N", "J012-1-001,东村土地承包卷,1985,1,0", "J012-1-002,会议通知卷,1985,3,0")
	items := foxProTable(t, "DH:C AJDH:C TM:C YH:C SFSM:L",
		"J012-1-001-001,J012-1-001,某甲承包合同,1-2,F", "J012-1-001-002,J012-1-001,某乙承包合同,3-4,F",
		"J012-1-002-001,J012-1-002,春耕会议通知,1-3,F", "J012-1-002-002,J012-1-002,秋收会议通知,4-4,F")
	must(t, os.WriteFile(filepath.Join(dir, "AJ.dbf"), volumes, 0o644), os.WriteFile(filepath.Join(dir, "WJ.dbf"), items, 0o644))
}

// TestImportOfCodesInBrowser maps the codes of FoxPro tables, and has the second officer look at their readings and at some pages.
func TestImportOfCodesInBrowser(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a node and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	x, dir := newImporting(t), filepath.Join(t.TempDir(), "农业局")
	codedVolumes(t, dir)
	b := x.as(identity.Operator, "settings/change").fill("[name=import_folders]", dir).click("#job .main").sees("已保存。")

	x.as(identity.Custodian, "imports/new").click(".folder").click("[value=all]").press("#this-folder").click(".main").sees("有 3 个取值").
		until(`[...document.querySelectorAll("[name=volume]:checked")].map(x => x.value.split("/").pop()).join() == "AJ.dbf"`).click(".main")
	x.page = "imports/" + x.here()
	x.awaitState("planned").sees("有 3 个取值").until(`document.querySelector("#progress .figures b").innerText == "0"`)
	x.look("import-unmapped").click("#map-values")

	meaning := func(key string) string { return fmt.Sprintf("[name=coded][value=%q] + select", key) }
	b.fill(meaning("BGQX=1"), "永久", meaning("BGQX=3"), "10年", meaning("MJ=0"), "公开").click("#preview").
		until(`!document.querySelector("#readings .badge.look") && document.querySelector(%q).value == "永久"`, meaning("BGQX=1"))
	x.look("import-values").click(".main")
	x.awaitState("planned").sees("有 2 件的保管期限已经届满").sees("案卷级目录：AJ.dbf")
	x.look("import-readings").click("#start").sees("已提交复核")

	x.as(identity.Registrar, "reviews").sees("读作“永久”").click("a[href$=examples]").sees("某甲承包合同").sees("J012-1-002/003.jpg").
		until(`[...document.querySelectorAll(".sheet img")].filter(x => x.naturalWidth > 0).length == 7`)
	x.look("import-examples")
	x.as(identity.Registrar, "reviews").click("[value=approve]").sees("请先确认")
	x.look("import-confirm").press("[name=confirmed]").click("[value=approve]")
	x.as(identity.Custodian, x.page)
	x.awaitState("done").until(`document.querySelector("#progress .figures b").innerText == "4"`)

	var item string
	network.Until(t, browserWait, "the index has an item of the first volume", func(context.Context) error {
		x.as(identity.Custodian, "items?text=J012-1-001-002")
		if item = b.text(`document.querySelector("#hits tbody:has(.badge.info) [name=items]")?.value ?? ""`); item == "" {
			return errors.New(b.text("document.body.innerText"))
		}
		return nil
	})
	x.as(identity.Custodian, "items/"+item).sees("某乙承包合同").sees("永久").sees("003.jpg").until(`document.body.textContent.includes("BGQX=1")`)
	x.wantNoFlaws()
}
