//go:build linux

package itemindex

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/item"
)

var (
	benchItems    = flag.Int("items", 20000, "items in the index of BenchmarkIndex")
	benchText     = flag.Bool("text", true, "index text too in BenchmarkIndex")
	benchSearches = flag.Int("searches", 100, "searches of each kind in BenchmarkIndex")
	benchDir      = flag.String("index", "", "directory in which BenchmarkIndex keeps its index; one that exists is searched as it is")
)

// corpus makes up the yearly deliveries of the offices of one city. Every fourth item has text of about 200 characters.
type corpus struct {
	*rand.Rand
	offices, actions, subjects, kinds, phrases []string
	named                                      [2]string // a name in a title, and that title's last word
	surnames, given                            []rune
}

const (
	corpusUnits    = 100
	corpusDelivery = 2000 // items
)

func newCorpus() *corpus {
	return &corpus{
		Rand:     rand.New(rand.NewPCG(1, 2)),
		offices:  strings.Fields("财政 水利 教育 民政 司法 公安 交通运输 农业农村 商务 审计 统计 林业 体育 文化旅游 卫生健康 应急管理 市场监管 生态环境 自然资源 人力社保"),
		actions:  strings.Fields("印发 开展 做好 加强 转发 报送 调整 下达 公布 成立 同意 落实 推进 规范 申请 组织"),
		subjects: strings.Fields("安全生产 防汛抗旱 预算执行 专项资金 干部任免 职称评审 政务公开 档案管理 垃圾分类 河道整治 土地征收 乡村振兴 食品安全 义务教育 社会救助 道路养护 招商引资 绩效考核 信访维稳 节能减排 数字化改革 老旧小区改造 森林防火 医疗保障 行政执法 固定资产 政府采购 人才引进 文物保护 污水治理"),
		kinds:    strings.Fields("通知 通知 通知 报告 请示 批复 函 意见 决定 通报 纪要"),
		phrases:  strings.Fields("各有关单位 根据上级要求 经研究决定 现将有关事项通知如下 请认真贯彻执行 结合本地实际 进一步提高认识 切实加强领导 明确责任分工 确保按期完成 及时报送情况 严格落实制度"),
		surnames: []rune("王李张刘陈杨黄赵吴周徐孙马朱胡郭何林罗高郑梁谢宋唐许韩冯邓曹彭曾肖田董潘袁蔡蒋余"),
		given:    []rune("伟芳娜敏静丽强磊军洋勇艳杰娟涛明超秀霞平刚桂英华玉萍红玲芬燕彬鹏辉建国志文斌宇浩凯俊帆琳雪婷慧颖晨阳欣怡博睿"),
	}
}

func pick[T any](c *corpus, list []T) T { return list[c.IntN(len(list))] }

func (c *corpus) name() string {
	return string([]rune{pick(c, c.surnames), pick(c, c.given), pick(c, c.given)})
}

func (c *corpus) unit(n int) (id, name string) {
	district := []string{"上城区", "西湖区", "滨江区", "萧山区", "余杭区"}[n/len(c.offices)]
	return fmt.Sprintf("%s/u%d", centre, n), "杭州市" + district + c.offices[n%len(c.offices)] + "局"
}

func (c *corpus) item(unit, year, ordinal int) item.Item {
	_, author := c.unit(unit)
	retention := pick(c, []string{item.Permanent, "30", "10"})
	it := item.Item{
		Title:  fmt.Sprintf("关于%s%d年度%s工作的%s", pick(c, c.actions), year, pick(c, c.subjects), pick(c, c.kinds)),
		Author: author, Year: year, Fonds: fmt.Sprintf("J%03d", unit), Volume: fmt.Sprintf("%04d", ordinal/25+1), Retention: retention,
		DocumentNumber: fmt.Sprintf("杭%s〔%d〕%d号", string([]rune(author)[6]), year, ordinal), Opening: pick(c, []string{"OPEN", "CONTROLLED"}),
		Date: fmt.Sprintf("%d-%02d-%02d", year, 1+c.IntN(12), 1+c.IntN(28)),
	}
	if c.IntN(3) == 0 {
		name, subject, kind := c.name(), pick(c, c.subjects), pick(c, c.kinds)
		it.Title, c.named = fmt.Sprintf("关于%s同志%s的%s", name, subject, kind), [2]string{name, kind}
	}
	it.Code = fmt.Sprintf("%s-WS·%d-%s-%04d", it.Fonds, year, map[string]string{item.Permanent: "Y", "30": "D30", "10": "D10"}[retention], ordinal)
	it.Metadata = []item.Element{{Name: "题名", Value: it.Title}, {Name: "档号", Value: it.Code}, {Name: "页数", Value: strconv.Itoa(1 + c.IntN(30))}}
	sum := digest.Of([]byte(it.Code)).Hex()
	it.Files = []item.File{{Path: it.Code + pick(c, []string{".pdf", ".pdf", ".ofd", ".tif"}), SizeBytes: 1 << 18, SHA256: sum, SM3: sum}}
	return it
}

func (c *corpus) text() string {
	var b strings.Builder
	for range 7 {
		fmt.Fprintf(&b, "%s，%s%s由%s负责，经费%d元。", pick(c, c.phrases), pick(c, c.actions), pick(c, c.subjects), c.name(), c.IntN(90000))
	}
	return b.String()
}

func usage(b *testing.B) (cpu time.Duration, peakBytes int64) {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()), int64(u.Maxrss) << 10
}

// figure prints a line that deploy/bench/items reads.
func figure(name string, value float64, unit string) {
	fmt.Printf("figure\t%s\t%g\t%s\n", name, value, unit)
}

// BenchmarkIndex fills an index once and times searches in it. Run it with -benchtime 1x, or through deploy/bench/items.
func BenchmarkIndex(b *testing.B) {
	a, c := newArchive(b), newCorpus()
	_, absent := os.Stat(*benchDir)
	if *benchDir != "" {
		a.must(a.Close())
		a.dir = *benchDir
		a.open()
	}

	var samples []item.Item
	began := time.Now()
	for n := 0; n*corpusDelivery < *benchItems; n++ {
		unit, year := n%corpusUnits, 2000+n/corpusUnits*5+n%5
		id, name := c.unit(unit)
		items := make([]item.Item, min(corpusDelivery, *benchItems-n*corpusDelivery))
		for i := range items {
			if items[i] = c.item(unit, year, i+1); i%4 == 0 {
				a.texts[items[i].Files[0].Path] = c.text()
			}
		}
		a.names[id], samples = name, append(samples, pick(c, items), pick(c, items))
		a.register(id, items...)
		if absent != nil && *benchText {
			a.fill()
		} else if absent != nil {
			a.addLists()
		}
		clear(a.lists)
		clear(a.texts)
	}
	cpu, _ := usage(b)
	figure("build: time", time.Since(began).Seconds(), "s")
	figure("build: processor time", cpu.Seconds(), "s")
	a.must(a.Close())
	info, err := os.Stat(filepath.Join(a.dir, "index.db"))
	a.must(err)
	figure("on disk for each item", float64(info.Size())/float64(*benchItems), "B")
	a.open()
	timeSearches(b, a, c, samples)
	_, peak := usage(b)
	figure("peak memory", float64(peak)/1e6, "MB")
}

func timeSearches(b *testing.B, a *archive, c *corpus, samples []item.Item) {
	officer := Scope{Text: TextWithoutTradeSecrets}
	search := func(q Query) int { return len(a.search(officer, q).Hits) }
	words := func(words ...string) int { return search(Query{Words: strings.Join(words, " ")}) }
	people := 0
	person := func() []string { // a small index has few of all names
		if people++; (people-1)%*benchSearches == 0 {
			return c.named[:]
		}
		return []string{c.name(), pick(c, c.kinds)}
	}
	browse := func(branch Branch) int {
		branch.Limit = 200
		g, err := a.Browse(b.Context(), officer, branch)
		a.must(err)
		return len(g.Groups)
	}
	// screen asks what a page of the console's holdings does: the tree down to the chosen year, and 50 items.
	screen := func(q Query) int {
		if browse(Branch{}); q.Fonds != nil {
			browse(Branch{Fonds: q.Fonds})
		}
		if q.Fonds != nil && q.Year != nil {
			browse(Branch{Fonds: q.Fonds, Year: q.Year, Terms: true})
		}
		q.Limit = 50
		return search(q)
	}
	sorted := func(q Query) int {
		q.Order, q.Descending = pick(c, orders), c.IntN(2) == 0
		return screen(q)
	}
	type kind struct {
		name string
		run  func(it item.Item) (found int)
	}
	var byOrder []kind
	for _, order := range orders {
		byOrder = append(byOrder, kind{"screen, all by " + order, func(item.Item) int { return screen(Query{Order: order, Descending: c.IntN(2) == 0}) }})
	}
	for _, kind := range append(byOrder, []kind{
		{"screen, first page", func(item.Item) int { return screen(Query{}) }},
		{"screen, a node of the tree", func(it item.Item) int {
			return screen(Query{Fonds: &it.Fonds, Year: &it.Year, Retention: &it.Retention})
		}},
		{"screen, a fonds sorted", func(it item.Item) int { return sorted(Query{Fonds: &it.Fonds}) }},
		{"screen, a term of all fonds sorted", func(it item.Item) int { return sorted(Query{Retention: &it.Retention}) }},
		{"screen, a deep page sorted", func(item.Item) int { return sorted(Query{After: Position{pick(c, a.log.records).GetSeq(), 1}}) }},
		{"screen, a document number", func(it item.Item) int { return screen(Query{Words: it.DocumentNumber}) }},
		{"screen, a common word sorted", func(item.Item) int { return sorted(Query{Words: pick(c, c.subjects)}) }},
		{"a person's name", func(item.Item) int { return words(person()[0]) }},
		{"an archival code", func(it item.Item) int { return words(it.Code) }},
		{"a document number", func(it item.Item) int { return words(it.DocumentNumber) }},
		{"a whole title", func(it item.Item) int { return words(it.Title) }},
		{"one character", func(it item.Item) int { return words(string(pick(c, []rune(it.Title+it.Author)))) }},
		{"a common word", func(item.Item) int { return words(pick(c, c.subjects)) }},
		{"three common words", func(item.Item) int { return words(pick(c, c.subjects), pick(c, c.actions), pick(c, c.kinds)) }},
		{"a name and a common word", func(item.Item) int { return words(person()...) }},
		{"filters", func(it item.Item) int {
			return search(Query{Fonds: &it.Fonds, Year: &it.Year, Retention: &it.Retention, Opening: it.Opening, Format: "pdf"})
		}},
		{"a word and dates", func(it item.Item) int {
			return search(Query{Words: pick(c, c.subjects), From: it.Date, To: fmt.Sprintf("%d-06-15", it.Year+1)})
		}},
		{"a word, by a unit", func(it item.Item) int {
			n, _ := strconv.Atoi(it.Fonds[1:])
			id, _ := c.unit(n)
			return len(a.search(Scope{Unit: func(unit string) bool { return unit == id }, Text: AllText}, Query{Words: pick(c, c.subjects)}).Hits)
		}},
		{"a late page", func(item.Item) int {
			return search(Query{Words: "关于", After: Position{c.Uint64N(a.log.size), 1}})
		}},
		{"browsing", func(it item.Item) int {
			return browse(pick(c, []Branch{{}, {Fonds: &it.Fonds}, {Fonds: &it.Fonds, Year: &it.Year}}))
		}},
	}...) {
		var wall, cpu []time.Duration
		found := 0
		for range *benchSearches {
			before, _ := usage(b)
			began := time.Now()
			found += kind.run(pick(c, samples))
			after, _ := usage(b)
			wall, cpu = append(wall, time.Since(began)), append(cpu, after-before)
		}
		if found == 0 {
			b.Errorf("%s: no search found anything", kind.name)
		}
		slices.Sort(wall)
		slices.Sort(cpu)
		for _, p := range []int{50, 95} {
			figure(fmt.Sprintf("%s: p%d", kind.name, p), wall[len(wall)*p/100].Seconds()*1000, "ms")
			figure(fmt.Sprintf("%s: p%d of processor time", kind.name, p), cpu[len(cpu)*p/100].Seconds()*1000, "ms")
		}
	}
}
