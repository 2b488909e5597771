package itemindex

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/chunkstore/digest"
	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

var (
	everything = Scope{Text: AllText}
	officer    = Scope{Text: TextWithoutTradeSecrets}
)

func unitScope(id string) Scope {
	return Scope{Unit: func(unit string) bool { return unit == id }, Text: AllText}
}

// sample has R0 and R2 of the finance office, and R4 of the water office.
func sample(t *testing.T) *archive {
	a := newArchive(t)
	a.register(finance,
		item.Item{
			Title: "关于欧阳明同志任职的通知", Code: "J012-WS·2023-Y-0456", Author: "人事处", DocumentNumber: "上财〔2023〕15号", Date: "2023-03-15", Year: 2023,
			Fonds: "J012", Volume: "2", Retention: item.Permanent, Opening: "OPEN", Files: a.file("任免/scan0042.PDF", "经研究决定，任命欧阳\n明为预算科科长。Budget Café"),
			Metadata: []item.Element{{Name: "关键词", Value: "干部；考核"}},
		},
		item.Item{Title: "ＡＢＣ项目预算", Code: "A1-1-11", Date: "2023-12", Year: 2023, Fonds: "J012", Volume: "10", Retention: "30", Files: a.file("b.tif", "")},
		item.Item{Title: "只有目录", Code: "A1-11-1", Date: "2024", Year: 2024, Fonds: "J012", Opening: "CONTROLLED"},
	)
	a.register(finance,
		item.Item{Title: "采购合同", TradeSecret: true, Restricted: true, Date: "2024-01-02", Files: a.file("c.ofd", "底价九百万元")},
		item.Item{Title: "内部纪要", Restricted: true, Files: a.file("d.txt", "讨论预算")},
		item.Item{Title: "目录.xlsx", Accompanying: true, Files: []item.File{member("目录.xlsx")}},
	)
	a.register(water, item.Item{Title: "防汛预算", Fonds: "J020", Year: 2023, Files: []item.File{member("汛.pdf")}})
	a.register("330106/other", item.Item{Title: "别的中心的预算"})
	a.fill()
	return a
}

func member(name string) item.File {
	return item.File{Path: name, Container: "all.zip", SHA256: digest.Of([]byte(name)).Hex(), SM3: digest.OfSM3([]byte(name)).Hex()}
}

func ids(r Result) string {
	var all []string
	for _, h := range r.Hits {
		all = append(all, fmt.Sprintf("%s.%d", h.ID.Record, h.ID.Ordinal))
	}
	return strings.Join(all, " ")
}

func TestMain(m *testing.M) {
	if !slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") }) {
		ramdisk.Use()
	}
	m.Run()
}

func TestSearch(t *testing.T) {
	a := sample(t)
	for words, want := range map[string]string{
		"欧阳明": "R0.1", "阳明": "R0.1", "欧": "R0.1", "欧明": "", "明阳": "",
		"J012-WS·2023-Y-0456": "R0.1", "ｊ０１２－ｗｓ．２０２３": "R0.1", "456": "R0.1", "45": "R0.1", "6": "R0.1", "0457": "",
		"A1-1-11": "R0.2", "a1-11-1": "R0.3", "abc": "R0.2", "c项": "R0.2",
		"上财[2023]15号": "R0.1", "人事": "R0.1", "考核": "R0.1", "scan0042": "R0.1", "任免": "R0.1", "all.zip": "R4.1",
		"欧阳明为": "R0.1", "budget cafe": "R0.1", "科长 任职": "R0.1", "科长 防汛": "",
		"预算": "R4.1 R2.2 R0.1 R0.2", "水利": "R4.1", "财政局 预算": "R2.2 R0.1 R0.2", "上城": "R4.1 R2.1 R2.2 R0.1 R0.2 R0.3",
		"通知人事": "", "目录": "R0.3", "别的中心": "",
		`"`: "", "$a": "R4.1 R0.1 R0.2 R0.3", `预算" OR "合同`: "", "NOT": "", "*": "", "预算*": "R4.1 R2.2 R0.1 R0.2", "\xff\x00": "",
	} {
		if got := ids(a.search(everything, Query{Words: words})); got != want {
			t.Errorf("search for %q = %q; want %q", words, got, want)
		}
	}
	for _, tt := range []struct {
		q    Query
		want string
	}{
		{Query{}, "R4.1 R2.1 R2.2 R0.1 R0.2 R0.3"},
		{Query{Unit: water}, "R4.1"},
		{Query{Unit: water, Words: "水利"}, "R4.1"},
		{Query{Unit: centre + "/none"}, ""},
		{Query{Fonds: new("ｊ012"), Year: new(2023)}, "R0.1 R0.2"},
		{Query{Fonds: new(""), Year: new(0)}, "R2.1 R2.2"},
		{Query{Volume: new("10")}, "R0.2"},
		{Query{Retention: new(item.Permanent)}, "R0.1"},
		{Query{Retention: new(""), Year: new(2024)}, "R0.3"},
		{Query{Opening: "CONTROLLED"}, "R0.3"},
		{Query{Format: ".TIFF"}, "R0.2"},
		{Query{Format: "pdf", Words: "科长"}, "R0.1"},
		{Query{Record: new(uint64(2))}, "R2.1 R2.2"},
		{Query{Record: new(NoRecord)}, ""},
		{Query{From: "2023-03-15", To: "2023-03-15"}, "R0.1"},
		{Query{From: "2023-03-16"}, "R2.1 R0.2 R0.3"},
		{Query{To: "2023"}, "R0.1 R0.2"},
		{Query{From: "2023-12-02", To: "2024-06"}, "R2.1"},
		{Query{From: "2030"}, ""},
	} {
		if got := ids(a.search(everything, tt.q)); got != tt.want {
			t.Errorf("search %+v = %q; want %q", tt.q, got, tt.want)
		}
	}
	for _, q := range []Query{{From: "2023-02-30"}, {From: "2024", To: "2023"}, {Words: strings.Repeat("词 ", 17)}, {Words: strings.Repeat("长", 201)}} {
		if _, err := a.Search(t.Context(), everything, q); !errors.Is(err, ErrQuery) {
			t.Errorf("search %+v: %v; want ErrQuery", q, err)
		}
	}
	a.names[water] = "上城区水务局"
	if got := ids(a.search(everything, Query{Words: "水务"})); got != "R4.1" {
		t.Errorf("a unit's new name finds %q; want R4.1", got)
	}
}

// The index agrees with a plain search of the folded fields, over an alphabet so small that near misses are common.
func TestSearchIsSubstringSearch(t *testing.T) {
	a, random := newArchive(t), rand.New(rand.NewPCG(3, 4))
	text := func(most int) string {
		chars := make([]rune, 1+random.IntN(most))
		for i := range chars {
			chars[i] = []rune("0011a-档案")[random.IntN(8)]
		}
		return string(chars)
	}
	items := make([]item.Item, 40)
	for i := range items {
		items[i] = item.Item{Title: text(12), Code: text(12), Author: text(3), Files: a.file(text(8)+strings.Repeat("z", i+1), text(30))}
	}
	a.register(finance, items...)
	a.fill()
	for range 150 {
		word := text(7)
		var exact, want []string
		for i, it := range items {
			if len(folded(word)) > 0 && slices.Equal(folded(it.Code), folded(word)) {
				exact = append(exact, fmt.Sprintf("R0.%d", i+1))
			} else if slices.ContainsFunc([]string{it.Title, it.Code, it.Author, it.Files[0].Path, a.texts[it.Files[0].Path]}, func(field string) bool {
				return len(folded(word)) > 0 && strings.Contains(string(folded(field)), string(folded(word)))
			}) {
				want = append(want, fmt.Sprintf("R0.%d", i+1))
			}
		}
		want = append(exact, want...)
		r := a.search(everything, Query{Words: word, Limit: 100})
		if got := ids(r); got != strings.Join(want, " ") {
			t.Fatalf("search for %q = %s; want %s", word, got, want)
		}
		if slices.ContainsFunc(r.Hits, func(h Hit) bool { return len(h.Highlights) == 0 }) {
			t.Fatalf("a hit of %q has no highlight", word)
		}
	}
}

func TestHighlights(t *testing.T) {
	a := sample(t)
	a.register(water, item.Item{Title: "长文", Files: a.file("e.txt", strings.Repeat("前", 100)+"𠮷野家"+strings.Repeat("后", 200)+"末尾")})
	a.fill()
	for words, want := range map[string]string{
		"欧阳 阳明":      "title:关于[欧阳明]同志任职的通知 text:经研究决定，任命[欧阳 明]为预算科科长。Budget Café",
		"ws-2023 财政": "code:J012-[WS·2023]-Y-0456 unit_name:上城区[财政]局",
		"abc":        "title:[ＡＢＣ]项目预算",
		"0042 考核":    "file:任免/scan[0042].PDF metadata关键词:干部；[考核]",
		"𠮷野 末尾":      "text:…" + strings.Repeat("前", 30) + "[𠮷野]家" + strings.Repeat("后", 67) + "… text:…" + strings.Repeat("后", 30) + "[末尾]",
	} {
		var got []string
		for _, h := range a.search(everything, Query{Words: words}).Hits[0].Highlights {
			chars := []rune(h.Text)
			for _, r := range slices.Backward(h.Ranges) {
				chars = slices.Insert(slices.Insert(chars, r.End, ']'), r.Start, '[')
			}
			got = append(got, string(h.Field)+h.Name+":"+string(chars))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("highlights of %q = %q; want %q", words, got, want)
		}
	}
}

func (a *archive) browse(scope Scope, b Branch) string {
	a.t.Helper()
	b.Limit = 100
	g, err := a.Browse(a.t.Context(), scope, b)
	a.must(err)
	var groups []string
	for _, group := range g.Groups {
		groups = append(groups, fmt.Sprintf("{%s %d}", group.Name, group.Items))
	}
	return fmt.Sprint(groups)
}

func TestScope(t *testing.T) {
	a := sample(t)
	a.log.record(finance) // without a list, and not seen by the index
	for _, tt := range []struct {
		name                       string
		scope                      Scope
		all, budget, price, groups string
		status                     Status
	}{
		{"the unit", unitScope(finance), "R2.1 R2.2 R0.1 R0.2 R0.3", "R2.2 R0.1 R0.2", "R2.1", "[{ 2} {J012 3}]", Status{Unindexed: 1, Due: 1, WithoutText: 2}},
		{"another unit", unitScope(water), "R4.1", "R4.1", "", "[{J020 1}]", Status{WithoutText: 1}},
		{"a unit without items", unitScope(centre + "/new"), "", "", "", "[]", Status{}},
		{"an officer", officer, "R4.1 R2.1 R2.2 R0.1 R0.2 R0.3", "R4.1 R2.2 R0.1 R0.2", "", "[{ 2} {J012 3} {J020 1}]", Status{Unindexed: 1, Due: 1, WithoutText: 3}},
		{"public only", Scope{PublicOnly: true, Text: AllText}, "R4.1 R0.1 R0.2 R0.3", "R4.1 R0.1 R0.2", "", "[{J012 3} {J020 1}]", Status{Unindexed: 1, Due: 1, WithoutText: 3}},
		{"metadata only", Scope{}, "R4.1 R2.1 R2.2 R0.1 R0.2 R0.3", "R4.1 R0.2", "", "[{ 2} {J012 3} {J020 1}]", Status{Unindexed: 1, Due: 1}},
	} {
		for words, want := range map[string]string{"": tt.all, "预算": tt.budget, "底价": tt.price, "合同 底价": tt.price} {
			if r := a.search(tt.scope, Query{Words: words}); ids(r) != want || r.Count != len(strings.Fields(want)) || r.Status != tt.status {
				t.Errorf("%s searches %q: %q, count %d, %+v; want %q, %+v", tt.name, words, ids(r), r.Count, r.Status, want, tt.status)
			}
		}
		if got := a.browse(tt.scope, Branch{}); got != tt.groups {
			t.Errorf("%s browses %s; want %s", tt.name, got, tt.groups)
		}
	}
	a.register(finance, item.Item{Title: "报价单", TradeSecret: true, Files: a.file("f.txt", "报价十万")})
	a.fill()
	for scope, want := range map[*Scope]int{&everything: 2, &officer: 1, {}: 1} {
		if got := a.search(*scope, Query{Words: "报价"}).Hits[0].Highlights; len(got) != want {
			t.Errorf("a trade secret found by its title, with text access %d: %+v; want %d highlights", scope.Text, got, want)
		}
	}
	if got := a.browse(officer, Branch{Fonds: new("J012")}) + a.browse(officer, Branch{Fonds: new("J012"), Year: new(2023)}) +
		a.browse(officer, Branch{Fonds: new("")}); got != "[{2023 2} {2024 1}][{2 1} {10 1}][{ 3}]" {
		t.Errorf("years and volumes = %s", got)
	}
}

func TestPaging(t *testing.T) {
	a := newArchive(t)
	items := make([]item.Item, MaxCount+150)
	for i := range items {
		if items[i].Title = "甲"; i%50 == 0 {
			items[i] = item.Item{Title: "乙", Files: a.file("t", "甲")}
		}
	}
	a.register(finance, items...)
	a.fill()
	q, seen := Query{Words: "甲", Limit: 230}, 0
	for more := true; more; {
		r := a.search(everything, q)
		if r.Count != MaxCount || !r.Capped || len(r.Hits) != q.Limit {
			t.Fatalf("after %d: %d hits, count %d, capped %t", seen, len(r.Hits), r.Count, r.Capped)
		}
		for _, h := range r.Hits {
			if seen++; h.ID != (item.ID{Record: "R0", Ordinal: seen}) {
				t.Fatalf("hit %d is %s", seen, h.ID)
			}
		}
		var err error
		q.After, err = ParsePosition(r.Hits[len(r.Hits)-1].Position.String())
		a.must(err)
		more = r.More
		a.register(water, item.Item{Title: "甲"}) // changes nothing in what follows
		a.fill()
	}
	if seen != len(items) {
		t.Errorf("the pages have %d hits; want %d", seen, len(items))
	}
	for _, token := range []string{"x", "1.0", "1.2.3", "-1.1", "999999999999999.1"} {
		if _, err := ParsePosition(token); !errors.Is(err, ErrQuery) {
			t.Errorf("ParsePosition(%q): %v; want ErrQuery", token, err)
		}
	}
}

func (a *archive) onDisk(text string) bool {
	names, err := filepath.Glob(filepath.Join(a.dir, "*"))
	a.must(err)
	return slices.ContainsFunc(names, func(name string) bool {
		b, err := os.ReadFile(name)
		a.must(err)
		return bytes.Contains(b, []byte(text))
	})
}

func TestEndedRecords(t *testing.T) {
	a := sample(t)
	traces := []string{"欧阳明", "科长", "欧", "can0", "0456"}
	for _, text := range traces[:3] {
		if !a.onDisk(text) {
			t.Fatalf("%s is not in the files to begin with", text)
		}
	}
	a.log.end(0, tlog.LeafCancellation)
	if a.search(everything, Query{}).Status.Complete() {
		t.Error("an answer counts as complete before the index has seen a notice")
	}
	a.fill()
	if got := ids(a.search(everything, Query{Words: "预算"})) + "; " + ids(a.search(everything, Query{Words: "科长", Record: new(uint64(0))})) + "; " +
		a.browse(everything, Branch{}); got != "R4.1 R2.2; R0.1; [{ 2} {J020 1}]" {
		t.Errorf("after a cancellation: %s", got)
	}
	a.log.end(0, tlog.LeafDestruction)
	a.must(a.Follow(t.Context()))
	if got := ids(a.search(everything, Query{Record: new(uint64(0))})); got != "" {
		t.Errorf("a destroyed record has items %s before they are purged", got)
	}
	a.fill()
	for _, text := range traces {
		if a.onDisk(text) {
			t.Errorf("%s of a destroyed record is still in the files", text)
		}
	}
	if r := a.search(everything, Query{Words: "预算"}); ids(r) != "R4.1 R2.2" || r.Status != (Status{WithoutText: 1}) || a.damages > 0 {
		t.Errorf("after a destruction: %s, %+v, %d damages", ids(r), r.Status, a.damages)
	}
}

func TestListsWaitAndAreReplaced(t *testing.T) {
	a, ctx := sample(t), t.Context()
	seq := a.register(water, item.Item{Title: "初稿", Fonds: "J020", Files: a.file("g", "正文")})
	a.must(a.Follow(ctx))
	lists, err := a.Waiting(ctx, time.Now(), 10)
	a.must(err)
	err = a.Add(ctx, lists[0], func(add func(item.ID, Row) error) error {
		return errors.Join(add(item.ID{Ordinal: 1}, Row{Item: item.Item{Title: "伪造"}}), digest.ErrMismatch)
	})
	a.must(a.Postpone(ctx, seq, time.Now().Add(time.Hour)))
	a.fill()
	if r := a.search(everything, Query{Record: &seq}); !errors.Is(err, digest.ErrMismatch) || len(r.Hits) > 0 || r.Status.Unindexed != 1 || r.Status.Due != 0 {
		t.Errorf("a list that does not match its root: %v, %+v", err, r)
	}
	a.must(a.Postpone(ctx, seq, time.Time{}))
	a.addLists()
	pending, err := a.Pending(ctx, time.Now(), 10)
	a.must(err)
	pending[0].Failures, pending[0].RetryAt = 1, time.Now().Add(time.Hour)
	a.must(a.PutText(ctx, pending))
	a.fill()
	later, err := a.Pending(ctx, time.Now().Add(2*time.Hour), 10)
	if r := a.search(everything, Query{Words: "初稿"}); err != nil || len(later) != 1 || later[0].Failures != 1 || len(r.Hits) != 1 || r.Status.PendingText != 1 {
		t.Errorf("an item whose text has failed: %+v, %v, %+v", later, err, r)
	}
	a.lists[seq][0].Title = "定稿"
	a.log.root(seq)
	a.fill()
	if got := ids(a.search(everything, Query{Words: "初稿"})) + ids(a.search(everything, Query{Words: "定稿 正文"})) + a.browse(unitScope(water), Branch{}); got != "R8.1[{J020 2}]" {
		t.Errorf("after the list was replaced: %s", got)
	}
}

func TestAnIndexFarBehindTheLogSaysSo(t *testing.T) {
	a := sample(t)
	for range logBatch {
		a.log.record("330106/other")
	}
	a.register(water)
	if s, err := a.Status(t.Context(), unitScope(water)); err != nil || s.Complete() {
		t.Errorf("Status far behind the log = %+v, %v; want it incomplete", s, err)
	}
	a.must(a.Follow(t.Context()))
	if s, err := a.Status(t.Context(), unitScope(water)); err != nil || s.Unindexed != 1 || s.Behind {
		t.Errorf("Status = %+v, %v; want the one record without a list", s, err)
	}
}

// answers are those of a few searches, or nil if one says that it is incomplete.
func (a *archive) answers() (all []Result) {
	for _, q := range []Query{{}, {Words: "预算"}, {Words: "j012 欧"}, {From: "2023"}} {
		r := a.search(everything, q)
		if !r.Status.Complete() {
			return nil
		}
		all = append(all, r)
	}
	return all
}

func TestRebuildGivesTheSameAnswers(t *testing.T) {
	a := sample(t)
	a.log.end(2, tlog.LeafSupersession)
	a.fill()
	want := a.answers()
	check := func(what string) {
		t.Helper()
		if got := a.answers(); got != nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: wrong answers that claim to be complete: %+v", what, got)
		}
		a.fill() // which may be the first to meet the damage
		if a.fill(); !reflect.DeepEqual(a.answers(), want) {
			t.Errorf("%s: %+v; want %+v", what, a.answers(), want)
		}
	}
	a.must(a.Close())
	if a.open(); !reflect.DeepEqual(a.answers(), want) || a.damages > 0 {
		t.Errorf("opened again: %+v and %d damages; want the answers without a rebuild", a.answers(), a.damages)
	}
	a.must(os.RemoveAll(a.dir))
	check("deleted while open")
	a.must(a.Close())
	sound, err := os.ReadFile(a.path())
	a.must(err)
	const pageBytes = 4096
	for at := 2000; at < len(sound); at += pageBytes {
		damaged := slices.Clone(sound)
		damaged[at] ^= 1
		a.must(errors.Join(os.RemoveAll(a.dir), os.Mkdir(a.dir, 0o700), os.WriteFile(a.path(), damaged, 0o600)))
		a.open()
		check(fmt.Sprintf("byte %d flipped", at))
		a.must(a.Close())
	}
	if a.damages < 10 {
		t.Errorf("%d damages were reported; want one for each page that is read", a.damages)
	}
	a.must(os.Truncate(a.path(), 0))
	a.open()
	check("truncated")
}

func TestAnotherLogEmptiesTheIndex(t *testing.T) {
	for name, records := range map[string]int{"shorter": 1, "longer": 9} {
		a := sample(t)
		a.log = memoryLog{size: 1}
		for range records {
			a.register(water, item.Item{Title: "新"})
		}
		if r := a.search(everything, Query{}); len(r.Hits) > 0 || r.Status.Complete() {
			t.Errorf("a %s log: %s, %+v; want nothing, and incomplete", name, ids(r), r.Status)
		}
		if a.fill(); a.search(everything, Query{}).Count != records || a.damages > 0 {
			t.Errorf("a %s log: %s and %d damages; want %d items", name, ids(a.search(everything, Query{})), a.damages, records)
		}
	}
}
