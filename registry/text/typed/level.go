package typed

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/internal/checkbox"
)

// Level is a secrecy level (密级).
type Level int

// The levels, from the least to the most strict.
const (
	UnknownLevel Level = iota
	Public
	Restricted   // 限制, 内部
	TradeSecret  // 商业秘密, a label and no state secret
	Secret       // 秘密, and 涉密 without a level
	Confidential // 机密
	TopSecret    // 绝密
)

// Classified reports a state secret.
func (l Level) Classified() bool { return l >= Secret }

var (
	traditional  = strings.NewReplacer("機", "机", "絕", "绝", "絶", "绝", "祕", "秘", "級", "级", "開", "开", "內", "内", "業", "业", "國", "国", "無", "无", "別", "别", "_", "")
	levelMark    = regexp.MustCompile(`^[\[(【★☆*]*(?:绝密|机密|秘密)级?[\])】]*(?:[★☆*(].{0,12})?$`)
	notState     = regexp.MustCompile(`商业[秘机绝]密|工作秘密|(?:非|不|未|无)(?:涉及|属于|属|是|含)?(?:国家)?(?:[秘机绝涉保]?密)`)
	levelOfState = []struct {
		level      Level
		word, code string
		english    string
	}{{TopSecret, "绝密", "UM", "TOPSECRET"}, {Confidential, "机密", "JM", "CONFIDENTIAL"}, {Secret, "秘密", "MM", "SECRET"}}
)

// maxLevelRunes tells a level with a remark, such as 定为机密（10年）, from a sentence about levels.
const maxLevelRunes = 20

// ParseLevel reads the value of a secrecy level. An empty one and a placeholder are [Public]. A value that names a state secret is one, whatever
// else it says. Of options with boxes only the ticked ones count.
func ParseLevel(s string) Level {
	if s == "公开" {
		return Public
	}
	if s = checkbox.Chosen(Compact(s)); IsPlaceholder(s) {
		return Public
	}
	if s = strings.ToUpper(s); !isASCII(s) {
		s = traditional.Replace(s)
	}
	s = strings.TrimFunc(s, func(c rune) bool { return !unicode.IsLetter(c) })
	rest := s
	if strings.Contains(s, "密") {
		rest = notState.ReplaceAllString(s, " ")
	}
	for _, l := range levelOfState {
		if s == l.code || s == l.english || strings.HasPrefix(s, l.word) || strings.Contains(rest, l.word) && utf8.RuneCountInString(s) <= maxLevelRunes {
			return l.level
		}
	}
	if strings.Contains(s, "商业秘密") || strings.Contains(s, "商业机密") || strings.Contains(s, "商业绝密") || strings.Contains(s, "商密") {
		return TradeSecret
	}
	if s == "密" {
		return Secret
	}
	for _, suffix := range []string{"级", "文件", "资料", "事项", "信息"} {
		s = strings.TrimSuffix(s, suffix)
	}
	switch s {
	case "涉密", "密件", "保密":
		return Secret
	case "GK", "公开", "主动公开", "非密", "非涉密", "不涉密", "未涉密", "无密", "不保密", "非保密", "非秘密", "否", "F", "FALSE", "普通", "一般", "平件", "PUBLIC":
		return Public
	case "XZ", "限制", "内部", "国内", "内部使用", "内部公开", "不公开", "不予公开", "依申请公开", "工作秘密", "敏感", "已解密", "解密", "未定密", "INTERNAL", "RESTRICTED":
		return Restricted
	}
	return UnknownLevel
}

// Mark returns the level of a text that is nothing but the mark of a state secret, such as 机密 or 秘密★10年, and else [UnknownLevel].
func Mark(s string) Level {
	if len(s) > maxValueBytes || !strings.Contains(s, "密") || !levelMark.MatchString(traditional.Replace(Compact(s))) {
		return UnknownLevel
	}
	return ParseLevel(s)
}

var (
	levelName  = regexp.MustCompile(`密级|(?:保密|涉密|秘密|机密|定密)(?:等级|级别|程度|情况|标识|标志|属性|类别|类型)|^[^a-z]*(?:secrecy(?:level)?|securitylevel|securityclassification|secretlevel|(?:wj|aj|da)?mj(?:dm)?|[bsm]m(?:dj|jb))[^a-z]*$`)
	secretFlag = regexp.MustCompile(`是否(?:为|属于|涉及)?(?:涉密|保密|密件|国家秘密)|^[^\pL]*涉密(?:与否|否)?[^\pL]*$|涉密标记|^[^a-z]*(?:sf[sb]m|smb[zs]|is(?:secret|classified))[^a-z]*$`)
)

// maxNameRunes tells a heading with a hint from a sentence.
const maxNameRunes = 40

// levelKind reports whether a name stands for the secrecy level, or asks whether something is secret.
func levelKind(name string) (level, flag bool) {
	if name == "密级" {
		return true, false
	}
	if !strings.ContainsAny(name, "密sSmMｓＳｍＭ") {
		return false, false
	}
	name = traditional.Replace(strings.ToLower(Compact(name)))
	if utf8.RuneCountInString(name) > maxNameRunes {
		return false, false
	}
	flag = secretFlag.MatchString(name)
	return flag || levelName.MatchString(name), flag
}

// NamesLevel reports whether a heading or the name of an element stands for the secrecy level: 密级, 密级*, 保密等级, 是否涉密 and the like.
func NamesLevel(name string) bool {
	level, _ := levelKind(name)
	return level
}

// LevelOf reads value if name [NamesLevel], and else returns false. 是 under 是否涉密 is [Secret].
func LevelOf(name, value string) (Level, bool) {
	level, flag := levelKind(name)
	if !level {
		return UnknownLevel, false
	}
	if strings.Contains(name, "变更") && slices.Contains([]string{"从未定密", "未变更", "无变更", "无变化"}, Compact(value)) { // 密级变更情况
		return Public, true
	}
	if yes, ok := ParseYesNo(checkbox.Chosen(Compact(value))); flag && ok {
		if yes {
			return Secret, true
		}
		return Public, true
	}
	return ParseLevel(value), true
}

// ParseYesNo reads 是 and 否, and what people and databases write for them. Access writes -1 for 是.
func ParseYesNo(s string) (yes, ok bool) {
	switch strings.ToUpper(Compact(s)) {
	case "是", "有", "√", "✓", "Y", "YES", "TRUE", "T", ".T.", "1", "-1":
		return true, true
	case "否", "不是", "无", "没有", "×", "N", "NO", "FALSE", "F", ".F.", "0":
		return false, true
	}
	return false, false
}
