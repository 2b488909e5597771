package picture

import (
	"testing"

	"dengbei/registry"
)

func TestEveryDivisionHasAPlaceOfItsOwn(t *testing.T) {
	taken := map[[2]int]bool{}
	for _, d := range registry.Divisions() {
		if s := spots()[d.Code]; d.InUse() {
			if taken[[2]int{s.X, s.Y}] || s.X < 10 || s.X > 470 || s.Y < 10 || s.Y > 430 {
				t.Errorf("%s lies at %d, %d", d.Code, s.X, s.Y)
			}
			taken[[2]int{s.X, s.Y}] = true
		}
	}
}

func TestAPercentageIsDrawnOfAHundred(t *testing.T) {
	if d := (Chart{Top: 100, Columns: []Column{{Value: 20}}}).Drawn()[0]; d.Height != 25 {
		t.Errorf("%+v; want a fifth of the height", d)
	}
}
