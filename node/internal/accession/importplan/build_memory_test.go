package importplan

import (
	"fmt"
	"runtime"
	"testing"

	"dengbei/node/nodepb"
)

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The test measures the heap of the process, so it must not be parallel.
func TestAPlanHoldsLittleOfEachRow(t *testing.T) {
	heldBytes := func(rows int) (held int64) {
		catalogue := []byte("档号,题名,责任者,文号,日期,年度,保管期限,密级\n")
		for i := range rows {
			year := 1990 + i%30
			catalogue = fmt.Appendf(catalogue, "J001-WS·%d-Y-%04d,关于做好第%d期农田水利建设工作的通知,示例县人民政府,示政发〔%d〕%d号,%d0305,%d,永久,公开\n",
				year, i+1, i, year, i, year, year)
		}
		h := newHoldings(t, string(catalogue), "J001-WS·1990-Y-0001.txt")

		before := liveBytes()
		h.must(h.build(func(*nodepb.ImportCount) {
			if held == 0 {
				held = liveBytes() - before
			}
		}))
		return held
	}

	heldBytes(10) // tables that are made once
	const few, many, most = 1000, 7000, 280
	if each := (heldBytes(many) - heldBytes(few)) / (many - few); each > most {
		t.Errorf("%d bytes for each row; want at most %d, so that a million are planned in 600 MB", each, most)
	}
}
