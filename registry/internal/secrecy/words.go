package secrecy

import (
	"cmp"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/internal/checkbox"
	"dengbei/registry/text/typed"
)

// Parts of the patterns, which match text from [normalise].
const (
	level      = `[绝机秘]密`
	term       = `(?:[0-9一二两三四五六七八九十半]{1,3}(?:年|个?月)|长期|永久|启用前|\d{4}年[0-9月日前]{0,7})`
	filler     = `[^\pL□☑。“”"《》?]`
	label      = `(?:密级(?:[和及与/]?(?:保密)?期限|程度|标[识志])?|[保涉秘机定]密(?:等级|级别|程度)|密等)`
	beside     = `(?:` + filler + `|` + term + `|特急|加急|紧急|平急|特提|急件|[份编]号|No|NO|第\d+[号份页]|共\d+[份页]|附件|(?:保密)?期限|内部(?:文件|资料)?|注意保[存密管]|妥善保管|[会阅]后[收退]回|(?:严禁|禁止|不得|请勿)\p{Han}{2}|已解密|(?i:confidential|(?:top)?secret))*`
	inBrackets = beside + `(?:密级:?|国家)?([绝机秘涉]密级?(?:文件|资料|材料|件)?` + beside + `)`
	fileRef    = `(?:[^\pL]\p{Han}{1,8}[〔\[(]\d{4}[〕\])]\d+号)?`
)

var (
	levelWord = regexp.MustCompile(level)
	labelWord = regexp.MustCompile(label)
	// markParts is what a report quotes of a mark.
	markParts = regexp.MustCompile(level + `级?([★*]?)\(?(` + term + `?)`)
	// ownLine is a level with nothing but what is printed beside marks: a copy number, an urgency, a handling instruction.
	ownLine = regexp.MustCompile(`^` + beside + `(?:` + level + `(?:级?(?:文件|资料|材料|件)?|级国家秘密)(?:[A-Za-z]` + term + `)?` + beside + `)+` + fileRef + `$`)
	// misread allows for any character in the star's place, and for specks at the margin.
	misread  = regexp.MustCompile(`^\P{Han}{0,10}(?:.?` + level + `.{0,3}(?:[0-9lIO]年|` + term + `)|` + level + `[太女大友支交文六丰去夫灾次妇让龙炎克]?\P{Han}{0,6}$)`)
	labelled = regexp.MustCompile(label + `[:\])】(\[【|_]*(?:国家)?(` + level + `级?(?:[★*(]?` + term + `|[★*]|[^\pL/、□☑]|$|文件$|保密期|[编份]号|紧急|缓急|共\d))`)
	subject  = regexp.MustCompile(`(?:^|[:\[(【〔<|_—-])[★*]?(` + level + `)(?:级|件|文件|邮件)?(?:$|[:\])】〕>|★*!_—-])`)
	numbered = regexp.MustCompile(`^\(?\d{1,2}[.、)]`)
	// In a numbered row of a scanned table, a cell such as 机密文件 names a subject.
	listRow = regexp.MustCompile(`^[1-9]\d{0,2}\t.*\t.*\t`)
	topic   = regexp.MustCompile(`^` + level + `(?:文件|资料|材料)$`)
	// unspecific says that a document is classified in other words than a level.
	unspecific = regexp.MustCompile(`^[\[(【]?(?:国家` + level + `|涉密(?:文件|资料|材料)?)[\])】]?$`)
	// catalogue matches the headings of a table that lists documents.
	catalogue = regexp.MustCompile(`题名|档号|文号|标题|文件名`)
	// bracketed matches a level in brackets or behind a dash, with what stands before and behind it in a title.
	bracketed = regexp.MustCompile(`^(.*?)(?:[(\[【〔〖<]` + inBrackets + `[)\]】〕〗>](.*)|(?:—|--)` + inBrackets + `)$`)
	// introduces matches the end of a sentence that goes on with a level, and of a word that it translates.
	introduces = regexp.MustCompile(`(?:[是为即指如、]|属于|[A-Za-z]{6})$`)

	// offersChoice matches a level with an empty box, and three options in a row.
	offersChoice = regexp.MustCompile(`□\|?` + level + `|` + level + `级?\|?□(?:$|\|?(?:.密|公开|内部))|(?:(?:` + level + `级?|公开|内部)[|/、]){2}(?:` + level + `|公开|内部)`)
	firstOption  = regexp.MustCompile(`([□☑R]\|?)?(?:[不非无]?[绝机秘商涉]密|[非无]密|(?:主动|依申请|不予?)?公开|内部|普通|一般|无)`)
	tickBefore   = regexp.MustCompile(`[☑R]\|?(?:国家)?([绝机秘涉]密)级?(?:$|\P{Han}|保密期)`)
	tickAfter    = regexp.MustCompile(`(?:^|\P{Han}|密级)([绝机秘涉]密)级?\|?[☑R]`)
	answeredYes  = regexp.MustCompile(`是否涉密[:|]*(?:(?:□\|?否\|?)?☑\|?是|(?:否\|?□\|?)?是\|?☑(?:$|\|?否\|?□)|是$)`)

	synonyms = strings.NewReplacer("商业秘密", "商密", "商业机密", "商密", "工作秘密", "商密", "极机密", "机密",
		"(☑)", "☑", "[☑]", "☑", "[x]", "☑", "[X]", "☑", "()", "□", "[]", "□", "(|)", "□", "[|]", "□")
	simplified = map[rune]rune{'機': '机', '絕': '绝', '絶': '绝', '祕': '秘', '級': '级', '極': '极', '長': '长', '業': '业', '國': '国', '開': '开', '內': '内', '號': '号', '別': '别', '個': '个'}
)

// normalise removes blanks and gives each kind of sign one form: ★, ☑, □, and * for any other symbol, which may be a star in its font.
func normalise(s string) string {
	return synonyms.Replace(strings.Map(func(c rune) rune {
		switch {
		case c < utf8.RuneSelf:
			return c
		case simplified[c] != 0:
			return simplified[c]
		case c >= '一' && c <= '鿿':
			return c
		case strings.ContainsRune("★☆⭐✩✭✯⋆\uf0ab\uf0ea", c):
			return '★'
		case checkbox.IsBox(c):
			return checkbox.Of(c)
		case unicode.In(c, unicode.Co, unicode.So), strings.ContainsRune("«ê※", c):
			return '*'
		case unicode.Is(unicode.Mn, c):
			return -1
		}
		return c
	}, typed.Compact(s)))
}

var (
	wideGap = regexp.MustCompile(`[\s\p{Z}]{2,}|[\t\n\x{3000}|│┃]`)
	anyGap  = regexp.MustCompile(`[\s\p{Z}|│┃,"]+`)
)

// fields splits a line at gaps and normalises the parts. Spaced characters, as in 机 密, stay together.
func fields(line string, gap *regexp.Regexp) (out []string) {
	spaced := false
	for _, s := range gap.Split(line, -1) {
		if s = normalise(s); s == "" {
			continue
		}
		first, size := utf8.DecodeRuneInString(s)
		if spaced && (size == len(s) && unicode.Is(unicode.Han, first) || first == '密' || first == '级') {
			out[len(out)-1] += s
		} else {
			out = append(out, s)
		}
		last, size := utf8.DecodeLastRuneInString(s)
		before, _ := utf8.DecodeLastRuneInString(s[:len(s)-size])
		spaced = unicode.Is(unicode.Han, last) && !unicode.Is(unicode.Han, before)
	}
	return out
}

// separated normalises a line with | for each gap.
func separated(line string) string { return synonyms.Replace(strings.Join(fields(line, anyGap), "|")) }

// mayMark reports whether a 密 may be part of a level or a label. It spares the patterns lines with words such as 密码 or 密切.
func mayMark(line string) bool {
	noLetter, first := func(c rune) bool { return !unicode.IsLetter(c) }, true
	var before rune
	for piece := range strings.SplitSeq(line, "密") {
		piece = strings.TrimFunc(piece, noLetter)
		if after, _ := utf8.DecodeRuneInString(piece); !first && (strings.ContainsRune("绝絕絶机機秘祕涉保定", before) || strings.ContainsRune("级級等", after)) {
			return true
		}
		before, _ = utf8.DecodeLastRuneInString(piece)
		first = false
	}
	return false
}

func namesLevel(s string) bool { return countLevels(s) > 0 || strings.Contains(s, "涉密") }

// ticked returns the level whose box is ticked. The first option shows whether boxes stand before or behind their words.
func ticked(row string) string {
	if answeredYes.MatchString(row) {
		return "涉密"
	}
	options := row
	if at := labelWord.FindStringIndex(row); at != nil && levelWord.MatchString(row[at[1]:]) {
		options = row[at[1]:]
	}
	patterns := []*regexp.Regexp{tickBefore, tickAfter}
	if first := firstOption.FindStringSubmatch(options); first != nil && strings.Contains(options, "□") {
		if patterns = patterns[:1]; first[1] == "" {
			patterns[0] = tickAfter
		}
	}
	for _, p := range patterns {
		if m := p.FindStringSubmatch(options); m != nil {
			return m[1]
		}
	}
	return ""
}

// countLevels returns how many different levels a text names.
func countLevels(s string) (n int) {
	for _, word := range []string{"绝密", "机密", "秘密"} {
		if strings.Contains(s, word) {
			n++
		}
	}
	return n
}

var (
	starred  = regexp.MustCompile(level + `(?:★` + term + `?|\*` + term + `)`)
	specimen = regexp.MustCompile(`(?:如:?"?|“|(?:应当?|须)标[注明]为?|(?:标注?为?|写[作成为]|或者?|[、”])")` + level + `[★*]`)
	bullet   = regexp.MustCompile(`\n\s*[★☆]\s*\p{Han}{4}`)
)

// Starred returns the first level with a star anywhere in a text, or "". One that is quoted as an example does not count.
func Starred(text string) string {
	return starred.FindString(specimen.ReplaceAllString(normalise(bullet.ReplaceAllString(text, "|")), "|"))
}

// markText returns what a report quotes of a normalised text: its first level with star and term.
func markText(s string) string { return strings.Replace(markParts.FindString(s), "(", "", 1) }

// labelledMark returns the first level behind a label, or "". The end of 机密级 is no label.
func labelledMark(s string) string {
	for _, at := range labelled.FindAllStringSubmatchIndex(s, -1) {
		if before, _ := utf8.DecodeLastRuneInString(s[:at[0]]); !strings.HasPrefix(s[at[0]:], "密级") || !strings.ContainsRune("绝机秘精加", before) {
			return markText(s[at[2]:at[3]])
		}
	}
	return ""
}

// maxTitleBytes tells a title from a paragraph.
const maxTitleBytes = 300

// titled returns the level that a title has in brackets, as in 储备物资分布表（机密）, or "". Only at the head of a document may it stand in the
// middle.
func titled(title string, atHead bool) string {
	if len(title) > maxTitleBytes || !strings.ContainsAny(title, "([【〔〖<（［＜—-") {
		return ""
	}
	whole := normalise(title)
	m := bracketed.FindStringSubmatch(whole)
	if m == nil || countLevels(whole) > 1 {
		return ""
	}
	before, level, behind := m[1], m[2]+m[4], m[3]
	isProse := strings.ContainsAny(before+behind, "。;?!") || strings.Contains(behind, ",") || introduces.MatchString(before)
	inMiddle := before != "" && strings.ContainsFunc(behind, unicode.IsLetter) && !strings.ContainsAny(string([]rune(behind)[0]), "([【.")
	if before+behind == "" || inMiddle && !atHead || isProse {
		return ""
	}
	return cmp.Or(markText(level), "涉密")
}

// Named returns the mark in a title, a name or a cell: a level with a star, in brackets or beside an urgency. Without one it returns "".
func Named(s string) string {
	if !mayMark(s) {
		return ""
	}
	if mark := Starred(s); mark != "" {
		return mark
	}
	for line := range strings.Lines(s) {
		if mark := cmp.Or(titled(line, true), sharedLevel(separated(line), false)); mark != "" {
			return mark
		}
	}
	return ""
}

var graded = regexp.MustCompile(`[绝机秘精加]密级([^别]|$)`)

// hasLabel tells the label 密级 from the end of words such as 机密级.
func hasLabel(s string) bool { return labelWord.MatchString(graded.ReplaceAllString(s, "$1")) }
