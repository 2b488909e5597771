package message

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"dengbei/registry/life"
)

var marking = Translator{Word: func(kind, value string) string { return "<" + kind + " " + value + ">" }}

func TestTranslate(t *testing.T) {
	for _, tt := range []struct {
		message, detail, note string
		complete              bool
	}{
		{"a damaged file cannot be replaced: data/1f of repository 330100-standard-1: read /srv/x: input/output error",
			"损坏的文件无法替换：<repository 330100-standard-1>，`data/1f`",
			"损坏的文件无法替换：<repository 330100-standard-1>，`data/1f`：read /srv/x：input/output error", false},
		{"repository r: class important is not met: 1 of 3 copies, the owner's among them; an agreement with 330200 or 330300 would help (`dengbei agreement propose`)",
			"<repository r>：未达到“<class important>”保护等级的要求：按现有协议，连同本中心最多有 1 份副本，应有 3 份；可与<centre 330200>或<centre 330300>订立登记备份协议", "", true},
		{"2 files, 7 bytes: all records; for 330100/a; purpose: audit: {name}; all records",
			"2 个文件，7 字节：全部档案；提供给<name 330100/a>；用途：audit: {name}; all records", "", true},
		{"1 files, 7 bytes: items 1-0001 1-0002; for 王建国; purpose: 核定工龄",
			"1 个文件，7 字节：件号 1-0001 1-0002；提供给<name 王建国>；用途：核定工龄", "", true},
		{"fonds J001; for 王建国; purpose: 核定工龄", "全宗 J001；提供给<name 王建国>；用途：核定工龄", "", true},
		{"items 1-0001; without a request for use: 法院调阅", "件号 1-0001；无利用申请，理由：法院调阅", "", true},
		{"330200-2: as registered; 330300-3: as registered", "<centre 330200-2>：与登记一致；<centre 330300-3>：与登记一致", "", true},
		{"approved by phone: see the letter", "", "approved by phone: see the letter", false},
		{"原件受潮", "原件受潮", "", true},
	} {
		if got, complete := marking.Detail(&Message{Text: tt.message}); got != tt.detail || complete != tt.complete {
			t.Errorf("Detail(%q) = %q, %t; want %q, %t", tt.message, got, complete, tt.detail, tt.complete)
		}
		if got := marking.Note(tt.message); tt.note != "" && got != tt.note {
			t.Errorf("Note(%q) = %q; want %q", tt.message, got, tt.note)
		}
	}
}

func TestCodesSurviveWrapping(t *testing.T) {
	inner := New("about.record", "record", "{record}; 7").Wrap(fs.ErrNotExist)
	err := fmt.Errorf("%w; %w", New("link.unsteady", "centre", "330200"), inner)
	if want := "the link to centre 330200 keeps dropping during copies; record {record}; 7: file does not exist"; err.Error() != want {
		t.Errorf("Error() = %q; want %q", err, want)
	}
	if errors.Unwrap(inner) != fs.ErrNotExist {
		t.Errorf("Unwrap = %v; want the cause", errors.Unwrap(inner))
	}
	const want = "与<centre 330200>之间的线路在复制时反复中断；档案 {record}; 7"
	if got, complete := marking.Detail(Of(err)); got != want || complete {
		t.Errorf("Detail = %q, %t; want %q without the cause", got, complete, want)
	}
	if m := In("internal error", err); len(m.Parts) > 0 {
		t.Errorf("a text that hides its cause has the parts %v", m.Parts)
	}
	what := New("copy.stopped")
	if err := what.Attach(fs.ErrClosed); err.Error() != fs.ErrClosed.Error() || !errors.Is(err, fs.ErrClosed) || len(In(what.Text, err).Parts) != 1 {
		t.Errorf("Attach = %v with %v; want the cause with the code", err, In(what.Text, err).Parts)
	}
	if m := Of(&life.RefusedError{Guard: life.Sound}); len(m.Parts) != 1 || m.Parts[0].Code != "decision.not_sound" {
		t.Errorf("a refused decision has the parts %v", m.Parts)
	}
}

func TestUnusablePartsLeaveTheEnglish(t *testing.T) {
	for name, p := range map[string]Part{
		"code of a later build": {Code: "later.code", Text: "new words"},
		"missing parameter":     {Code: "link.unsteady", Text: "new words"},
		"empty text":            {Code: "copy.stopped"},
		"half a part":           {Code: "copy.stopped", Text: "new"},
	} {
		if got, complete := marking.Detail(&Message{"new words", []Part{p}}); got != "" || complete {
			t.Errorf("%s: Detail = %q, %t; want nothing", name, got, complete)
		}
	}
}

// example fills a text with values that have the shapes of its placeholders.
func example(text string) (filled string, pairs []string) {
	for i, name := range names(text, true) {
		value := cmp.Or(map[string]string{"id": "0123456789abcdef", "roles": "auditor"}[name], fmt.Sprint(330100+i))
		text, pairs = strings.NewReplacer("{"+name+"}", value, "{"+name+"?}", value).Replace(text), append(pairs, name, value)
	}
	return text, pairs
}

func TestRewordingKeepsTheChinese(t *testing.T) {
	for code, text := range catalogue()[english] {
		_, pairs := example(text)
		want, _ := marking.Detail(New(Code(code), pairs...))
		if got, complete := marking.Detail(Worded("other words: for it", Code(code), pairs...)); got != want || !complete {
			t.Errorf("%s reworded = %q, %t; want %q", code, got, complete, want)
		}
	}
}

func TestReleasedTextsNeedNoCode(t *testing.T) {
	for code, text := range released() {
		stored, pairs := example(text)
		want, ok := fill(chinese, Part{Code: Code(code), Params: paramsOf(pairs)}, marking.value)
		if got, complete := marking.Detail(&Message{Text: stored}); !ok || got != want || !complete {
			t.Errorf("Detail(%q) = %q, %t; want that of %s, %q", stored, got, complete, code, want)
		}
	}
}
