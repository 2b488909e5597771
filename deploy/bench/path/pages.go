package main

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"dengbei/deploy/internal/synthetic"
)

const pagesPerItem = 4

// pages is a delivery of a digitising firm: a folder of JPEG pages for each item, and a catalogue.
func pages(items int) workload {
	write := func(dir string) ([]string, error) {
		folder, r := filepath.Join(dir, "pages"), rand.New(rand.NewPCG(1, 1))
		lines, err := synthetic.NewLines(r, min(200, 20*items))
		catalogue := []byte("档号,题名,责任者,文号,日期,页数,保管期限,密级\n")
		for i := 0; i < items && err == nil; i++ {
			year, number := 1990+i%5, i/5+1
			code := fmt.Sprintf("J001-WS·%d-Y-%04d", year, number)
			catalogue = fmt.Appendf(catalogue, "%s,关于%s%s的通知,示例县人民政府,示政发〔%d〕%d号,%[4]d0305,%[6]d,永久,无\n",
				code, words[r.IntN(len(words))], words[r.IntN(len(words))], year, number, pagesPerItem)
			for p := 1; p <= pagesPerItem && err == nil; p++ {
				err = writeFile(filepath.Join(folder, fmt.Sprintf("J001/%d/%s/%03d.jpg", year, code, p)), lines.Page(r, synthetic.LinesPerPage))
			}
		}
		if err != nil {
			return nil, err
		}
		return []string{folder}, writeFile(filepath.Join(folder, "目录.csv"), catalogue)
	}
	about := fmt.Sprintf("one submission of %d JPEG pages in %d items, with a catalogue", items*pagesPerItem, items)
	return workload{name: "pages", about: about, steps: []step{{"pages", write}}}
}
