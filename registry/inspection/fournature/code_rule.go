package fournature

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"dengbei/registry/internal/clip"
	"dengbei/registry/text/typed"
)

// codeParts are what a rule for archival codes is made of, with the expression for each (DA/T 13-2022).
var codeParts = map[string]string{
	"全宗号": `[A-Z0-9]{1,8}`, "门类": `[A-Z]{2}`, "年度": `[12][0-9]{3}`, "保管期限": `(?:[YCD]|D?[0-9]{1,3}年?|永久|长期|短期)`,
	"机构": `[^·.-]+`, "问题": `[^·.-]+`, "类别": `[^·.-]+`, "项目号": `[^·.-]+`,
	"目录号": `[0-9]{1,6}`, "案卷号": `[0-9]{1,6}`, "件号": `[0-9]{1,6}`, "页号": `[0-9]{1,6}`,
}

const codeSeparators = "·.-"

var codeToken = regexp.MustCompile(`[·.-]|[^·.-]+`)

// WithCodeRule returns m with another rule for archival codes: names of parts between separators, as in 全宗号-门类·年度-保管期限-件号.
// Errors match [ErrMetadataScheme].
func (m MetadataScheme) WithCodeRule(rule string) (_ *MetadataScheme, err error) {
	const maxRuleBytes = 200
	if m.CodeRule, m.ArchivalCode = typed.Code(rule), ""; len(rule) > maxRuleBytes || strings.Trim(m.CodeRule, codeSeparators) == "" {
		return nil, fmt.Errorf("%w: code_rule: want its parts in at most %d bytes", ErrMetadataScheme, maxRuleBytes)
	}
	for _, token := range codeToken.FindAllString(m.CodeRule, -1) {
		if codeParts[token] == "" && !strings.Contains(codeSeparators, token) {
			return nil, fmt.Errorf("%w: code_rule: %q is none of %s", ErrMetadataScheme, token, slices.Sorted(maps.Keys(codeParts)))
		}
		m.ArchivalCode += cmp.Or(codeParts[token], regexp.QuoteMeta(token))
	}
	m.Version += " + " + m.CodeRule // the digest stays that of the file
	m.code, err = whole(m.ArchivalCode)
	return &m, err
}

// codeFault returns the parameters of the finding about a code that does not follow the rule. Its segment is where no valid code goes on
// in this way, and empty if the code ends too early.
func (m *MetadataScheme) codeFault(code string) map[string]string {
	params := map[string]string{"code": clip.Bytes(code), "rule": cmp.Or(m.CodeRule, m.Name+" "+m.Version)}
	at := viablePrefix(m.ArchivalCode, code)
	if at == len(code) {
		return params
	}
	for _, token := range codeToken.FindAllStringIndex(code, -1) {
		if from, to := token[0], token[1]; from <= at && at < to {
			if strings.Contains(codeSeparators, code[from:to]) { // the part before may be too short
				from = len(strings.TrimRightFunc(code[:from], func(r rune) bool { return !strings.ContainsRune(codeSeparators, r) }))
			}
			params["segment"] = clip.Bytes(code[from:to])
		}
	}
	return params
}

// viablePrefix returns how many bytes of a text some match of a valid expression begins with. Package regexp has no partial matches.
func viablePrefix(expression, text string) int {
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return 0
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return 0
	}
	states := []uint32{uint32(program.Start)}
	for at, r := range text {
		var next []uint32
		for seen := map[uint32]bool{}; len(states) > 0; states = states[1:] {
			if seen[states[0]] {
				continue
			}
			seen[states[0]] = true
			switch i := &program.Inst[states[0]]; i.Op {
			case syntax.InstAlt, syntax.InstAltMatch:
				states = append(states, i.Out, i.Arg)
			case syntax.InstCapture, syntax.InstNop, syntax.InstEmptyWidth:
				states = append(states, i.Out)
			default:
				if i.MatchRune(r) {
					next = append(next, i.Out)
				}
			}
		}
		if states = next; len(states) == 0 {
			return at
		}
	}
	return len(text)
}
