package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"dengbei/deploy/internal/synthetic"
)

const (
	linesPerItem = 7 // about 100 kB
	itemsPerYear = 2000
	firstYear    = 1960
	years        = 60
)

// source is generated holdings: FONDS/YEAR/CODE/001.jpg, and one catalogue.
type source struct {
	folder, catalogue string
	items             int
	sizeBytes         int64
}

// place is where an item is filed.
type place struct {
	fonds        string
	year, number int
}

func placeOf(item int) place {
	return place{fmt.Sprintf("J%03d", item/itemsPerYear/years+1), firstYear + item/itemsPerYear%years, item%itemsPerYear + 1}
}

func (p place) code() string { return fmt.Sprintf("%s-WS·%d-Y-%04d", p.fonds, p.year, p.number) }

func writeSource(dir string, items int) (s source, err error) {
	if s.folder, err = os.MkdirTemp(dir, "source-"); err != nil {
		return s, err
	}
	s.catalogue, s.items = filepath.Join(s.folder, "目录.csv"), items
	random := rand.New(rand.NewPCG(1, uint64(items)))
	lines, err := synthetic.NewLines(random, 200)
	if err != nil {
		return s, err
	}

	subjects := []string{"农田水利", "粮食生产", "道路修建", "学校经费", "退休待遇", "土地确权", "林业保护"}
	catalogue := []byte("档号,题名,责任者,文号,日期,页数,保管期限,密级\n")
	for i := range items {
		p := placeOf(i)
		catalogue = fmt.Appendf(catalogue, "%s,关于%s的通知,示例县人民政府,示政发〔%d〕%d号,%[3]d0305,1,永久,公开\n",
			p.code(), subjects[random.IntN(len(subjects))], p.year, p.number)

		folder, page := filepath.Join(s.folder, p.fonds, fmt.Sprint(p.year), p.code()), lines.Page(random, linesPerItem)
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return s, err
		}
		if err := os.WriteFile(filepath.Join(folder, "001.jpg"), page, 0o600); err != nil {
			return s, err
		}
		s.sizeBytes += int64(len(page))
	}
	return s, os.WriteFile(s.catalogue, catalogue, 0o600)
}
