package itemlist

import (
	"fmt"
	"testing"

	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func TestInheritOnlyClosesAndExtends(t *testing.T) {
	corrected := func(it, before item.Item) item.Item {
		it.Correction = &item.Correction{Revisions: []item.Revision{{Before: &before}}}
		return it
	}
	tenYears := item.Item{Retention: "10", Year: 1990}
	closed := item.Item{Retention: item.Permanent, Year: 1990, Restricted: true, Opening: intake.OpeningControlled}

	for name, c := range map[string]struct {
		it         item.Item
		term, want string
	}{
		"permanent":           {tenYears, "永久", "permanent true CONTROLLED"},
		"longer":              {tenYears, "30年", "30 true CONTROLLED"},
		"without an end":      {tenYears, "长期", "长期 true CONTROLLED"},
		"shorter":             {item.Item{Retention: "30", Year: 1990}, "10年", "30 true CONTROLLED"},
		"no deadline":         {item.Item{Year: 1990}, "10年", " true CONTROLLED"},
		"corrected title":     {corrected(tenYears, tenYears), "永久", "permanent true CONTROLLED"},
		"extended unseen":     {corrected(item.Item{Retention: "30", Year: 1990}, tenYears), "永久", "permanent true CONTROLLED"},
		"lifted by officers":  {corrected(tenYears, closed), "永久", "10 false "},
		"its own term's code": {item.Item{Retention: "1", Year: 1990}, "1", "1 true CONTROLLED"},
	} {
		inherit(&c.it, []item.Element{{Name: "保管期限", Value: c.term}, {Name: "案卷级密级", Value: "内部"}, {Name: "开放利用意见", Value: "控制"}})
		if got := fmt.Sprintf("%s %t %s", c.it.Retention, c.it.Restricted, c.it.Opening); got != c.want {
			t.Errorf("%s: item = %q; want %q", name, got, c.want)
		}
	}
}

func TestCorrectionLiftsOnlyTheLabelThatWasSeen(t *testing.T) {
	for name, c := range map[string]struct {
		before item.Item
		want   bool
	}{
		"public":       {item.Item{}, true},
		"trade secret": {item.Item{Restricted: true, TradeSecret: true}, false},
	} {
		it := item.Item{Restricted: true, Correction: &item.Correction{Revisions: []item.Revision{{Before: &c.before}}}}
		if inherit(&it, []item.Element{{Name: "案卷级密级", Value: "商业秘密"}}); it.TradeSecret != c.want {
			t.Errorf("corrected from %s to restricted: trade secret = %t; want %t", name, it.TradeSecret, c.want)
		}
	}
}
