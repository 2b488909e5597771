package appraisal

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	paper "dengbei/registry/papers/page"
)

func group() []Member {
	return []Member{{"鉴定员甲", "市档案馆", Archive}, {"鉴定员乙", "市人力社保局", Unit}}
}

func TestReportNeedsBothSides(t *testing.T) {
	records := []Verdict{{Number: "330100-2026-000001-2"}}
	for _, tt := range []struct {
		name string
		r    Report
		want string
	}{
		{"nobody of the unit", Report{Group: group()[:1], Opinion: "期满", Records: records}, "somebody of the unit"},
		{"no opinion", Report{Group: group(), Opinion: " ", Records: records}, "why the records"},
		{"no records", Report{Group: group(), Opinion: "期满"}, "0 records"},
		{"a record twice", Report{Group: group(), Opinion: "期满", Records: append(records, records[0])}, "each number once"},
		{"a member without a name", Report{Group: append(group(), Member{"", "x", Unit}), Opinion: "期满", Records: records}, "want a name"},
	} {
		if _, err := New(tt.r.Group, tt.r.Opinion, tt.r.Records); !errors.Is(err, ErrReport) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v; want ErrReport, saying %q", tt.name, err, tt.want)
		}
	}
	r, err := New(group(), "期满", records)
	if err != nil {
		t.Fatal(err)
	}
	text, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Parse(text); err != nil {
		t.Errorf("Parse of what Encode wrote = %v", err)
	}
}

func TestReadList(t *testing.T) {
	const list = "\ufeff登记号 number,结论 verdict,理由 reason,单位\n330100-2026-000001-2,销毁,期满,甲\n" +
		"330100-2026-000002-1, 10年\n\n330100-2026-000003-9,permanent,\"史料，有价值\"\n"
	got, err := ReadList(strings.NewReader(list), 2026)
	want := []Verdict{{"330100-2026-000001-2", Destroy, "期满"}, {"330100-2026-000002-1", 2036, ""}, {"330100-2026-000003-9", Permanent, "史料，有价值"}}
	if err != nil || len(got) != len(want) {
		t.Fatalf("ReadList = %v, %v", got, err)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("row %d: %v; want %v", i, got[i], want[i])
		}
	}
	saved := "\xbc\xf8\xb6\xa8\r\nnumber;verdict\r\n330100-2026-000001-2;\xcf\xfa\xbb\xd9\r\n330100-2026-000002-1;\xca\xae\xc4\xea\r\n" // 鉴定, 销毁 and 十年 in GBK
	if got, err := ReadList(strings.NewReader(saved), 2026); err != nil || len(got) != 2 || got[0].KeepUntil != Destroy || got[1] != want[1] {
		t.Errorf("ReadList of what Excel saves = %v, %v", got, err)
	}
	for _, empty := range []string{"330100-2026-000001-2,", "330100-2026-000001-2,maybe", "330100-2026-000001-2"} {
		if _, err := ReadList(strings.NewReader(empty), 2026); !errors.Is(err, ErrReport) || !strings.Contains(err.Error(), "330100-2026-000001-2") {
			t.Errorf("ReadList(%q) = %v; want the record without a verdict named", empty, err)
		}
	}
}

func papers(t *testing.T) *Papers {
	t.Helper()
	r, err := New(group(), "保管期限已满", []Verdict{{"n-1", Destroy, ""}, {"n-2", Destroy, ""}, {"n-3", 2036, "仍在使用"}})
	if err != nil {
		t.Fatal(err)
	}
	noon := time.Date(2026, 6, 1, 4, 0, 0, 0, time.UTC)
	return &Papers{ID: "ab12", Authority: "杭州市", Report: r, Records: []Record{{Number: "n-1", Title: "名册 <一>", DestroyedAt: noon},
		{Number: "n-2", Title: "held back"}},
		Releases: []Release{{Repository: "r", Order: 3, At: noon, Witnesses: []string{"监销员甲", "监销员乙"},
			Copies: []Copy{{Centre: "330100-1", DeletedAt: noon, Files: 2, Bytes: 9}}}}}
}

// A paper claims no more than is proven.
func TestCertificateSaysWhatIsLeft(t *testing.T) {
	for _, lang := range Languages() {
		texts, err := loadTexts(lang)
		if err != nil {
			t.Fatal(err)
		}
		render := func(p *Papers) string {
			var b bytes.Buffer
			if err := Render(&b, p, lang, PaperCertificate); err != nil {
				t.Fatal(err)
			}
			return b.String()
		}
		p := papers(t)
		if page := render(p); !strings.Contains(page, "<h1>"+texts["certificate"]+"</h1>") || strings.Contains(page, "held back") ||
			!strings.Contains(page, "名册 &lt;一&gt;") ||
			!strings.Contains(page, "2026-06-01 12:00:00") {
			t.Errorf("%s: the certificate is not about the destroyed record alone", lang)
		}
		p.Releases[0].Copies = append(p.Releases[0].Copies, Copy{Centre: "330300-3"})
		if page := render(p); !strings.Contains(page, texts["certificate_open"]) || !strings.Contains(page, texts["not_deleted"]) {
			t.Errorf("%s: the certificate hides a copy that nobody has confirmed", lang)
		}
		for key, c := range map[string]Copy{"away": {Away: true}, "locked": {Locked: true}, "locked_until": {Locked: true, LockedUntil: time.Now()}} {
			p = papers(t)
			p.Releases[0].Copies = append(p.Releases[0].Copies, c)
			if page := render(p); !strings.Contains(page, texts["certificate_open"]) || !strings.Contains(page, texts[key]) {
				t.Errorf("%s: the certificate does not say why %+v may be left", lang, c)
			}
		}
		p = papers(t)
		p.Releases[0].Media = paper.Media{{Number: "K-2026-001"}}
		if page := render(p); !strings.Contains(page, texts["certificate_open"]) || !strings.Contains(page, "K-2026-001") {
			t.Errorf("%s: the certificate hides a carrier", lang)
		}
		p.Records = nil
		if err := Render(&bytes.Buffer{}, p, lang, PaperCertificate); !errors.Is(err, ErrNothingDestroyed) {
			t.Errorf("%s: certificate of nothing = %v", lang, err)
		}
		if err := Render(&bytes.Buffer{}, p, lang, PaperReport, PaperList); err != nil {
			t.Errorf("%s: report and list before it = %v", lang, err)
		}
	}
	if err := Render(&bytes.Buffer{}, papers(t), "fr", PaperReport); !errors.Is(err, ErrLanguage) {
		t.Errorf("French: %v; want ErrLanguage", err)
	}
}

func TestTheListHasRoomForTitlesAndKeepsItsSealsTogether(t *testing.T) {
	var b bytes.Buffer
	if err := Render(&b, papers(t), "zh-CN", PaperList); err != nil {
		t.Fatal(err)
	}
	page := b.String()

	// The title gets what the other columns leave of an A4 page, and a character takes 0.875 rem.
	left := 43.0
	for _, col := range regexp.MustCompile(`<col( class="(\w+)")?>`).FindAllStringSubmatch(page[strings.LastIndex(page, "<colgroup>"):], -1) {
		if width := regexp.MustCompile(`\n\.` + col[2] + ` \{ width: ([0-9.]+)rem`).FindStringSubmatch(page); width != nil {
			rem, _ := strconv.ParseFloat(width[1], 64)
			left -= rem
		}
	}
	if unsized := strings.Count(page[strings.LastIndex(page, "<colgroup>"):], "<col>"); left/float64(unsized)/0.875 < 12 {
		t.Errorf("%d columns share %.1f rem; want 12 characters for the title", unsized, left)
	}

	if !strings.Contains(page, `class="sign seals"`) || !strings.Contains(page, ".seals { break-inside: avoid; break-before: avoid; }") {
		t.Error("a page may end among the seals, or just before them")
	}
}

func TestTextsAreComplete(t *testing.T) {
	used := map[string]bool{"verdict.destroy": true, "verdict.permanent": true, "verdict.until": true, "side.archive": true, "side.unit": true,
		"scope_count": true, "scope_size": true, "not_deleted": true, "away": true, "locked": true, "locked_until": true,
		"other.former_holder": true, "other.given_up_carrier": true, "other.given_out": true, "other.conversion": true, "other.version": true,
		"incomplete": true, "other.untraced": true, "other.unlisted_packs": true, "other.volume": true, "other.unknown_media": true,
		"other.missing_key": true, "other.submission": true, "other.store": true, "other.returned": true, "had_none": true}
	for _, m := range regexp.MustCompile(`\.T "([a-z_.]+)"`).FindAllStringSubmatch(pageHTML, -1) {
		used[m[1]] = true
	}
	for _, lang := range Languages() {
		texts, err := loadTexts(lang)
		if err != nil {
			t.Fatal(err)
		}
		for key := range used {
			if texts[key] == "" {
				t.Errorf("%s lacks %s", lang, key)
			}
		}
		for key := range texts {
			if !used[key] {
				t.Errorf("%s has %s, which nothing uses", lang, key)
			}
		}
	}
}

func FuzzParse(f *testing.F) {
	r, err := New(group(), "期满", []Verdict{{Number: "1"}, {"2", Permanent, "x"}})
	if err != nil {
		f.Fatal(err)
	}
	text, err := r.Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"format":"dengbei/appraisal/v1"}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		r, err := Parse(text)
		if err != nil {
			return
		}
		again, err := json.Marshal(r)
		if err != nil {
			t.Fatal(err)
		}
		if err := Render(&bytes.Buffer{}, &Papers{Report: r}, "en", PaperReport, PaperList); err != nil {
			t.Fatalf("a report that Parse takes cannot be printed: %v\n%s", err, again)
		}
	})
}

func FuzzReadList(f *testing.F) {
	f.Add([]byte("登记号,结论\n330100-2026-000001-2,销毁\n"))
	f.Add([]byte("1,10年,\"a\nb\"\n,,,\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		records, err := ReadList(bytes.NewReader(text), 2026)
		for _, v := range records {
			if err == nil && v.Number == "" {
				t.Error("a verdict on nothing")
			}
		}
	})
}
