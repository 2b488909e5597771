package integration

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
)

func TestEveryFormPassesItsInspectionWithoutDestroyedItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	eep := func(code, term, content string) string {
		return fmt.Sprintf(`<电子文件封装包><封装包格式描述>DA/T 48-2009</封装包格式描述><版本>2009</版本><被签名对象><封装包类型>原始型</封装包类型>
<封装包创建时间>2001-03-05T08:00:00</封装包创建时间><封装包创建单位>某局</封装包创建单位><封装内容><文件实体块><文件实体><档号>%s</档号><年度>2001</年度>
<保管期限>%s</保管期限><题名>通知</题名><编码><计算机文件名>正文.txt</计算机文件名><反编码关键字>base64</反编码关键字><编码数据>%s</编码数据></编码>
</文件实体></文件实体块></封装内容></被签名对象></电子文件封装包>`, code, term, base64.StdEncoding.EncodeToString([]byte(content)))
	}
	entry := func(n int, term string) string {
		return fmt.Sprintf("<文件><顺序号>%d</顺序号><档号>T-%[1]d</档号><题名>通知</题名><日期>20010305</日期><保管期限>%s</保管期限></文件>", n, term)
	}
	const metadata = "<元数据><格式信息>TXT</格式信息><计算机文件名>正文.txt</计算机文件名><计算机文件大小>6</计算机文件大小></元数据>"
	long := "L-1/" + strings.Repeat("长", 90) + ".txt"
	for _, tt := range []struct {
		form, gone string // the first item has that file
		files      map[string]string
	}{
		{"eep", "1.xml", map[string]string{"1.xml": eep("E-1", "10年", "期满"), "2.xml": eep("E-2", "永久", "长存")}},
		{"dat93", "T-1/正文.txt", map[string]string{
			"说明文件.TXT": "移交单位：某局\n内容描述：收文\n档案数量：2\n", "目录文件.XML": "<文件目录>" + entry(1, "10年") + entry(2, "永久") + "</文件目录>",
			"T-1/元数据.xml": metadata, "T-1/正文.txt": "收文", "T-2/元数据.xml": metadata, "T-2/正文.txt": "发文",
		}},
		{"table", long, map[string]string{"目录.csv": "档号,题名,日期,保管期限\nL-1,甲,20010305,10年\nL-2,乙,20010305,永久\n", long: "长名", "L-2.txt": "短名"}},
	} {
		rec := c.Listed(tt.form, tt.files)
		before, err := c.Preservation.Reinspect(t.Context(), rec, "test", time.Now(), nil)
		if err != nil {
			t.Fatal(err)
		}
		c.Destroy(servicetest.ItemID(rec, 1))
		own := c.Sound(t)
		for path, content := range tt.files {
			if servicetest.Has(own, content) == (path == tt.gone) {
				t.Errorf("%s: the repository has %s: %t", tt.form, path, servicetest.Has(own, content))
			}
		}
		after, err := c.Preservation.Reinspect(t.Context(), c.Current(rec), "test", time.Now(), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, result := range []fournature.Result{fournature.Fail, fournature.Warn, fournature.Open} {
			for _, id := range preservation.ItemsWith(after, result) {
				if !slices.Contains(preservation.ItemsWith(before, result), id) {
					t.Errorf("%s: item %s of the inspection has become %s", tt.form, id, result)
				}
			}
		}
	}
}

func TestNoRecordIsDestroyedBeforeItsLastItem(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	table := func(terms ...string) map[string]string {
		files := map[string]string{"目录.csv": "档号,题名,日期,保管期限\n"}
		for i, term := range terms {
			files["目录.csv"] += fmt.Sprintf("A%d,第%[1]d件,%s\n", i+1, term)
			files[fmt.Sprintf("A%d.txt", i+1)] = fmt.Sprint(i, terms)
		}
		return files
	}
	const old = "20010305,10年"
	nextYear := registry.Year(time.Now().UnixMilli()) + 1

	extended := c.Listed("table", table(old, old, old, old, old, old, old))
	whole, err := c.Decide(appraisal.Destroy, extended.GetNumber())
	if _, errItem := c.Decide(nextYear, servicetest.ItemID(extended, 7)); err != nil || errItem != nil {
		t.Fatal(err, errItem)
	}
	if _, err := c.Release(whole); !errors.Is(err, rpc.ErrState) {
		t.Errorf("release of a record of which an item has got a longer term: %v; want ErrState", err)
	}
	if got := c.Due(0); len(got) != 6 || got[5] != "第6件 shares 0" {
		t.Errorf("due are %q; want six items, over two pages", got)
	}
	c.Destroy(servicetest.ItemID(extended, 1), servicetest.ItemID(extended, 2), servicetest.ItemID(extended, 3), servicetest.ItemID(extended, 4), servicetest.ItemID(extended, 5), servicetest.ItemID(extended, 6))

	packed := c.Listed("table+zip", servicetest.Zipped(t, table(old, "20010305,永久")))
	if _, err := c.Decide(appraisal.Destroy, servicetest.ItemID(packed, 1)); err == nil || !strings.Contains(err.Error(), "cannot be cut") {
		t.Errorf("destruction of an item in a ZIP file: %v; want it refused", err)
	}
	c.Listed("table", table(old, "20020305,10年"), intake.Element{Name: "保管期限", Value: "永久"})
	if got, want := c.Due(0), []string{"1 in 移交.zip until -1"}; !slices.Equal(got, want) {
		t.Errorf("due are %q; want %q, and nothing of a record that is permanent by its own metadata", got, want)
	}

	// One unknown term leaves the record's unknown, and an appraisal may give that one a short term.
	unknown := c.Listed("table", table("20010305,长期", "20200305,30年"))
	if _, err := c.Decide(registry.Year(time.Now().UnixMilli())+11, unknown.GetNumber()); err != nil {
		t.Fatal(err)
	}
	if got := c.Due(13 * 366); slices.Contains(got, unknown.GetNumber()) || got[0] != "第1件 shares 0" {
		t.Errorf("due in 13 years are %q; want the first item, and not %s", got, unknown.GetNumber())
	}
}
