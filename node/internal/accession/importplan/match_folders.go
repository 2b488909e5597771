package importplan

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/text/typed"
)

// Names of folders that state a fonds, a year or a retention term, with their words joined.
var (
	fondsFolder = regexp.MustCompile(`^(?:全宗)?([A-Z]{1,2}[0-9]{1,4})(?:全宗)?$|^全宗号?([0-9]{1,4})$|^([0-9]{1,4})号?全宗$`)
	yearFolder  = regexp.MustCompile(`^((?:18|19|20)[0-9]{2})(?:年|年度)?$`)
	termFolder  = regexp.MustCompile(`^(?:永久|长期|短期|Y|D(?:10|30)|(?:定期)?[0-9]{1,3}年)$`)
	fondsParts  = regexp.MustCompile(`^([A-Z]*)0*([0-9]+)$`)
)

// folderSays returns the field that the name of a folder states, and the value in one spelling.
func folderSays(name string) (field, value string) {
	if m := yearFolder.FindStringSubmatch(name); m != nil {
		return fieldYear, m[1]
	}
	if term, ok := typed.ParseTerm(name); ok && termFolder.MatchString(name) {
		return fieldRetention, term.String()
	}
	if m := fondsFolder.FindStringSubmatch(name); m != nil {
		return fieldFonds, m[1] + m[2] + m[3]
	}
	return "", ""
}

// says returns a field of a row, or else of its volume, as [folderSays] spells it.
func (m *matcher) says(r *row, field string) string {
	cell := r.value(field)
	if cell == "" && r.volume != 0 {
		cell = m.rows[r.volume].value(field)
	}

	switch field {
	case fieldYear:
		if year, ok := typed.ParseYear(cell); ok {
			return strconv.Itoa(year)
		}
	case fieldRetention:
		if term, ok := typed.ParseTerm(cell); ok {
			return term.String()
		}
	case fieldFonds:
		if parts := fondsParts.FindStringSubmatch(typed.CodeKey(cell)); parts != nil {
			return parts[1] + parts[2]
		}
	}
	return ""
}

// contradiction returns one of some folders that states another fonds, year or term than a row, unless another folder agrees with it.
func (m *matcher) contradiction(r *row, folders [][]string) string {
	var contradicting [][2]string // field and name
	var agreed []string
	for _, words := range folders {
		name := strings.Join(words, "")
		field, value := folderSays(name)
		if first := slices.IndexFunc(words, isNumber); field == "" || slices.ContainsFunc(words[first+1:], isNumber) { // J12-1-7 is not the fonds J1217
			continue
		}

		own := m.says(r, field)
		otherScheme := field == fieldFonds && own != "" && isNumber(own) != isNumber(value) // as the box A1 in the fonds 12
		if own == value {
			agreed = append(agreed, field)
		} else if own != "" && !otherScheme {
			contradicting = append(contradicting, [2]string{field, name})
		}
	}

	for _, c := range contradicting {
		if !slices.Contains(agreed, c[0]) {
			return c[1]
		}
	}
	return ""
}
