package typed

import (
	"regexp"
	"strings"
)

var (
	yamlIndent  = strings.NewReplacer("\u3000", "  ", "\u00A0", " ", "－", "-")
	yamlLine    = regexp.MustCompile(`^([ \x{3000}\x{A0}]*(?:[-－][ \x{3000}\x{A0}]+)?)(.*)$`)
	yamlKey     = regexp.MustCompile(`^([\pL\pN_]+) *(?:：|:[ \x{3000}\x{A0}]|:$)[ \x{3000}\x{A0}]*(.*)$`)
	yamlComment = regexp.MustCompile(`[ \x{3000}]+[#＃].*$`)
	yamlBlock   = regexp.MustCompile(`^[|>][-+0-9]*(?: +#.*)?$`)
	// What no name or path looks like: a number with its unit, an address with a port, a day, a span of hours, a truth value.
	yamlLiteral = regexp.MustCompile(`^["']?(?:[0-9][0-9.:-]*[A-Za-z]{0,3}|[A-Za-z0-9.-]*:[0-9]+|true|false)["']?$`)
	yamlQuoted  = regexp.MustCompile(`^[“”‘’＂＇]([^“”‘’＂＇]*)[“”‘’＂＇]$`)
	// In a list or map on one line: a quoted text, a key, a sign, or a value.
	yamlFlow = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|[“‘][^”’]*[”’]|[A-Za-z_]+(?:：|: )|[,，{}｛｝\[\]［］ ]|[^,，{}｛｝\[\]［］]+`)
)

// YAML returns a YAML file as UTF-8, with the signs of ASCII where a Chinese keyboard has put full-width ones into its syntax: behind keys, in
// lists, around values and in numbers. Other text, and the numbers of lines, stay as they are. It reports false if b is text in no [Encoding].
func YAML(b []byte) (string, bool) {
	text, ok := Decode(b)
	lines, block := Lines(string(text)), -1 // indentation of the key whose block scalar is being read
	for i, line := range lines {
		m := yamlLine.FindStringSubmatch(line)
		if m == nil || m[2] == "" || block >= 0 && len(line)-len(strings.TrimLeft(line, " ")) > block {
			continue
		}
		indent, rest, key := yamlIndent.Replace(m[1]), m[2], ""
		if comment, ok := strings.CutPrefix(rest, "＃"); ok {
			rest = "#" + comment
		}
		// In a list, 注：… is a text.
		if k := yamlKey.FindStringSubmatch(rest); k != nil && (!strings.Contains(indent, "-") || isASCII(k[1]) && !yamlLiteral.MatchString(Narrow(rest))) {
			key, rest = Narrow(k[1])+": ", k[2]
		}
		if block = -1; yamlBlock.MatchString(rest) {
			block = len(indent)
		}
		lines[i] = indent + key + yamlValue(rest)
	}
	return strings.Join(lines, "\n"), ok
}

func isASCII(s string) bool { return !strings.ContainsFunc(s, func(c rune) bool { return c > '~' }) }

func yamlValue(s string) string {
	if isASCII(s) || s[0] == '#' {
		return s
	}
	if first := []rune(s)[0]; strings.ContainsRune("{[｛［", first) && (first < '~' || strings.ContainsAny(s[len(s)-3:], "｝］}]")) {
		return yamlFlow.ReplaceAllStringFunc(s, func(part string) string {
			switch narrow := Narrow(part); {
			case narrow == part:
			case strings.Contains(",{}[]", narrow):
				return narrow + " "
			case strings.HasSuffix(narrow, ":"):
				return narrow + " "
			}
			return yamlScalar(part)
		})
	}
	value := strings.TrimRight(yamlComment.ReplaceAllString(s, ""), " \u3000")
	if scalar := yamlScalar(value); scalar != value {
		return scalar
	}
	return s
}

func yamlScalar(s string) string {
	if m := yamlQuoted.FindStringSubmatch(s); m != nil {
		s = "'" + strings.ReplaceAll(m[1], "'", "''") + "'"
	}
	if narrow := strings.ReplaceAll(Narrow(s), "。", "."); yamlLiteral.MatchString(narrow) {
		return narrow
	}
	return s
}
