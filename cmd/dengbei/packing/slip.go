package packing

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// MaxSlipBytes bounds a slip.
const MaxSlipBytes = 64 << 10

// maxValueChars is how long a value of a slip may be: it has to fit on paper.
const maxValueChars = 500

// Slip is the short form that goes with a package (移交说明单). Everything is as people write it; what is empty is not known.
type Slip struct {
	Unit      string // 移交单位; required
	Fonds     string // 全宗号
	Year      string // 年度, four digits
	Retention string // 保管期限: 永久, 30年, 10年 or another number of years
	Secrecy   string // 密级: 公开 or 限制
	Opening   string // 开放利用意见: 开放 or 控制
	Name      string // 交接工作名称
	Content   string // 内容描述
	Category  string // 门类 of DA/T 13, such as WS
	Volumes   string // 案卷数
	Carriers  string // 载体编号, the first and the last
	Medium    string // 载体类型、规格; 在线 if the network carries it
	Preparer  string // 填表人
	Reviewer  string // 审核人
	Remarks   string // 备注
}

// Field is one line of the slip.
type Field struct {
	Key     string             // in English, as flags and YAML files have it
	Name    string             // in Chinese, as the form has it
	Hint    fournature.Message // for whoever fills it in
	Choices []string
	Tree    bool // required for a DA/T 93 tree, whose archival codes are made of it

	value func(*Slip) *string
	valid *regexp.Regexp
}

// Value returns where the field's value stands in s.
func (f *Field) Value(s *Slip) *string { return f.value(s) }

// Fields returns the lines of the slip in their order.
func Fields() []Field {
	return []Field{
		{Key: "unit", Name: "移交单位", Hint: fournature.Message{Zh: "单位全称，必填", En: "the unit's name, required"}, value: func(s *Slip) *string { return &s.Unit }},
		{Key: "fonds", Name: "全宗号", Hint: fournature.Message{Zh: "如 J019", En: "the fonds number, such as J019"}, Tree: true, valid: regexp.MustCompile(`^[\p{L}\p{N}]{1,16}$`), value: func(s *Slip) *string { return &s.Fonds }},
		{Key: "year", Name: "年度", Hint: fournature.Message{Zh: "四位数字", En: "four digits"}, Tree: true, valid: regexp.MustCompile(`^(19|20)[0-9]{2}$`), value: func(s *Slip) *string { return &s.Year }},
		{Key: "retention", Name: "保管期限", Hint: fournature.Message{Zh: "永久、30年、10年", En: "永久 is permanent, 30年 thirty years"}, Choices: []string{"永久", "30年", "10年"}, Tree: true, valid: regexp.MustCompile(`^(永久|[1-9][0-9]{0,2}年?)$`), value: func(s *Slip) *string { return &s.Retention }},
		{Key: "secrecy", Name: "密级", Hint: fournature.Message{Zh: "公开 或 限制；涉密档案不得在此打包", En: "公开 is public, 限制 restricted; classified records must not be packed here"}, Choices: []string{"公开", "限制"}, valid: regexp.MustCompile(`^(公开|限制)$`), value: func(s *Slip) *string { return &s.Secrecy }},
		{Key: "opening", Name: "开放利用意见", Hint: fournature.Message{Zh: "开放 或 控制", En: "开放 is open, 控制 controlled"}, Choices: []string{"开放", "控制"}, valid: regexp.MustCompile(`^(开放|控制)$`), value: func(s *Slip) *string { return &s.Opening }},
		{Key: "name", Name: "交接工作名称", Hint: fournature.Message{Zh: "如 市民政局2025年度文书档案第一批；留空则用文件夹名", En: "name of the hand-over; the folder's if empty"}, value: func(s *Slip) *string { return &s.Name }},
		{Key: "content", Name: "内容描述", Hint: fournature.Message{Zh: "收文、发文、照片等", En: "what it is"}, value: func(s *Slip) *string { return &s.Content }},
		{Key: "category", Name: "门类", Hint: fournature.Message{Zh: "DA/T 13 门类代码；留空为 WS（文书）", En: "category of DA/T 13; WS if empty"}, valid: regexp.MustCompile(`^[A-Z]{2}$`), value: func(s *Slip) *string { return &s.Category }},
		{Key: "volumes", Name: "案卷数", Hint: fournature.Message{Zh: "按卷整理时填写", En: "number of volumes, if there are any"}, valid: regexp.MustCompile(`^[0-9]{1,7}$`), value: func(s *Slip) *string { return &s.Volumes }},
		{Key: "carriers", Name: "载体起止顺序号", Hint: fournature.Message{Zh: "用光盘、硬盘移交时填写", En: "numbers of the carriers, first to last"}, value: func(s *Slip) *string { return &s.Carriers }},
		{Key: "medium", Name: "载体类型", Hint: fournature.Message{Zh: "在线、移动硬盘、光盘等", En: "kind of carrier; 在线 is on-line"}, value: func(s *Slip) *string { return &s.Medium }},
		{Key: "preparer", Name: "填表人", Hint: fournature.Message{Zh: "可打印后签名", En: "who fills it in; may be signed on paper"}, value: func(s *Slip) *string { return &s.Preparer }},
		{Key: "reviewer", Name: "审核人", Hint: fournature.Message{Zh: "可打印后签名", En: "who reviews it; may be signed on paper"}, value: func(s *Slip) *string { return &s.Reviewer }},
		{Key: "remarks", Name: "备注", Hint: fournature.Message{Zh: "可留空", En: "remarks"}, value: func(s *Slip) *string { return &s.Remarks }},
	}
}

// ErrSlip is matched by every [*SlipError].
var ErrSlip = errors.New("packing slip")

// SlipError is what is wrong with one line of a slip, or with a text that is none.
type SlipError struct {
	Line  int    // from 1; 0 if the slip did not come as a text
	Field *Field // nil if it is about none of them
	Code  string // of the explanation: see [SlipError.Text]
	Given string
}

// Text says in one language what to write.
func (e *SlipError) Text(lang string) string {
	name, hint := "", ""
	if e.Field != nil {
		name, hint = e.Field.Name, e.Field.Hint.Zh
		if lang == "en" {
			name, hint = e.Field.Key+" ("+name+")", e.Field.Hint.En
		}
	}
	return say(lang, "slip."+e.Code, "line", fmt.Sprint(e.Line), "name", name, "hint", hint, "given", clip(e.Given))
}

// Error implements error.
func (e *SlipError) Error() string { return ErrSlip.Error() + ": " + e.Text("en") }

// Is reports that every SlipError is an [ErrSlip].
func (e *SlipError) Is(target error) bool { return target == ErrSlip }

// Check reports the first value that cannot be meant, and what l needs and is missing. Blanks around values do not count.
func (s *Slip) Check(l Layout) error {
	for _, f := range Fields() {
		v := f.value(s)
		*v = spelled(f.Key, strings.TrimSpace(*v))
		fail := func(code string) error { return &SlipError{Field: &f, Code: code, Given: *v} }
		switch {
		case *v == "" && (f.Key == "unit" || f.Tree && l == Tree):
			return fail("missing")
		case *v == "":
		case f.Key == "secrecy" && intake.CheckRecordSecrecy(0, &intake.Record{Metadata: []intake.Element{{Name: f.Name, Value: *v}}}) != nil:
			return fail("classified")
		case utf8.RuneCountInString(*v) > maxValueChars:
			return fail("long")
		case strings.ContainsFunc(*v, func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }) || !utf8.ValidString(*v):
			return fail("character")
		case f.valid != nil && !f.valid.MatchString(*v):
			return fail("value")
		}
	}
	return nil
}

// spelled returns a value in the spelling of the slip if it is understood as catalogues are, and else as it is.
func spelled(key, v string) string {
	switch key {
	case "fonds":
		return typed.Code(v)
	case "category":
		return typed.CodeKey(v)
	case "year":
		if year, ok := typed.ParseYear(v); ok {
			return strconv.Itoa(year)
		}
	case "volumes":
		if n, ok := typed.ParseCount(v); ok {
			return strconv.Itoa(n)
		}
	case "retention":
		term, _ := typed.ParseTerm(v)
		if term > 0 && typed.StatedTerm(v) == typed.Ambiguous { // 年 behind it would hide that from the centre
			return strconv.Itoa(int(term))
		}
		if term > 0 || term == typed.Permanent {
			return term.String()
		}
	case "secrecy":
		if level := typed.ParseLevel(v); level == typed.Public && v != "" {
			return "公开"
		} else if level == typed.Restricted {
			return "限制"
		}
	case "opening":
		return typed.Compact(v)
	}
	return v
}

// BlankSlip returns the slip to fill in, with hints, as [ParseSlip] reads it.
func BlankSlip() []byte {
	var b strings.Builder
	b.WriteString("# 移交说明单 packing slip. 在冒号后填写，不填的留空。 Write behind the colons.\r\n")
	for _, f := range Fields() {
		fmt.Fprintf(&b, "\r\n# %s %s\r\n%s:\r\n", f.Hint.Zh, f.Hint.En, f.Name)
	}
	return []byte(b.String())
}

// ParseSlip reads a slip as people save it: in UTF-8, UTF-16 or GBK, with any line ends, with Chinese or English names and colons of either
// width. A YAML file with one value to a line is read too. An error is a [*SlipError].
func ParseSlip(b []byte) (*Slip, error) {
	if len(b) > MaxSlipBytes {
		return nil, &SlipError{Code: "large"}
	}
	text, ok := delivery.Text(b)
	if !ok || strings.ContainsAny(text, "\x00\ufffd") {
		return nil, &SlipError{Code: "encoding"}
	}
	s, seen, fields := &Slip{}, map[string]bool{}, Fields()
	for i, row := range typed.Lines(text) {
		row = strings.TrimSpace(row)
		if row == "" || row == "---" || strings.HasPrefix(typed.Narrow(row), "#") {
			continue
		}
		name, value, ok := typed.CutLabel(row)
		if !ok {
			return nil, &SlipError{Line: i + 1, Code: "line", Given: row}
		}
		name, value = typed.Heading(name), unquote(value)
		n := slices.IndexFunc(fields, func(f Field) bool { return f.Name == name || strings.EqualFold(f.Key, name) })
		if n < 0 {
			return nil, &SlipError{Line: i + 1, Code: "line", Given: row}
		}
		if seen[fields[n].Key] {
			return nil, &SlipError{Line: i + 1, Field: &fields[n], Code: "twice"}
		}
		seen[fields[n].Key] = true
		*fields[n].value(s) = value
	}
	return s, nil
}

// unquote takes off what YAML may have around a value.
func unquote(s string) string {
	s = strings.TrimSpace(s)
	if len(s) >= 2 && (s[0] == '"' || s[0] == '\'') && s[len(s)-1] == s[0] {
		return s[1 : len(s)-1]
	}
	return s
}

// clip keeps what somebody wrote short enough for a message.
func clip(s string) string {
	if r := []rune(s); len(r) > 60 {
		return string(r[:60]) + "…"
	}
	return s
}
