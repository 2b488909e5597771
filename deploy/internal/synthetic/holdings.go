package synthetic

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Holdings are generated: FONDS/YEAR/CODE/001.txt, and one catalogue.
type Holdings struct {
	Folder, Catalogue string
	Items             int
}

const (
	years      = 30
	fondsItems = 50_000
	maxLinks   = 10_000 // to one file; ext4 allows 65,000
)

var words = strings.Fields("关于 做好 全县 农田 水利 建设 工作 的 通知 各乡镇 人民政府 根据 上级 要求 结合 实际 安排 经费 验收 报告 会议 决定 修建 道路 学校 粮食 生产")

func text(random *rand.Rand, n int) string {
	var b strings.Builder
	for range n {
		b.WriteString(words[random.IntN(len(words))])
	}
	return b.String()
}

// WriteHoldings writes holdings below dir. Unless distinct is set, most files are hard links, which serve a plan as well and take no space.
func WriteHoldings(dir string, items int, distinct bool, seed uint64) (s Holdings, err error) {
	if s.Folder, err = os.MkdirTemp(dir, "source-"); err != nil {
		return s, err
	}
	s.Catalogue, s.Items = filepath.Join(s.Folder, "目录.csv"), items
	file, err := os.Create(s.Catalogue)
	if err != nil {
		return s, err
	}
	w := bufio.NewWriter(file)
	defer func() { err = errors.Join(err, w.Flush(), file.Close()) }()
	fmt.Fprintln(w, "档号,题名,责任者,文号,日期,年度,保管期限,密级,备注")
	random, linked := rand.New(rand.NewPCG(seed, uint64(items))), ""
	for i := range items {
		fonds, year, number := fmt.Sprintf("J%03d", i/fondsItems+1), 1990+i%years, i%fondsItems/years+1
		code := fmt.Sprintf("%s-WS·%d-Y-%04d", fonds, year, number)
		fmt.Fprintf(w, "%s,%s,示例县人民政府,示政发〔%d〕%d号,%d0305,%d,永久,公开,\n", code, text(random, 7), year, number, year, year)
		name := filepath.Join(s.Folder, fonds, strconv.Itoa(year), code, "001.txt")
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			return s, err
		}
		if distinct || i%maxLinks == 0 {
			linked, err = name, os.WriteFile(name, []byte(text(random, 160)), 0o600)
		} else {
			err = os.Link(linked, name)
		}
		if err != nil {
			return s, err
		}
	}
	return s, nil
}
