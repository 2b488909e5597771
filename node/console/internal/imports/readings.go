package imports

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
)

// meanings are what the form offers for the values of each field.
var meanings = map[string][]string{
	"保管期限":   {"永久", "长期", "短期", "30年", "25年", "15年", "10年", "5年", "3年", "不详"},
	"密级":     {"公开", "内部", "商业秘密", "秘密", "机密", "绝密"},
	"开放利用意见": {"开放", "控制"},
	"商业秘密":   {"是", "否"},
}

// reading is a coded value with the choices for its meaning.
type reading struct {
	*nodepb.ImportReading
	Key     string // its heading and value, escaped
	Choices []routine.Choice
}

func valueKey(heading, value string) string {
	return url.QueryEscape(heading) + "=" + url.QueryEscape(value)
}

// values returns the mappings of the form.
func (r *Request) values() (all []*nodepb.ImportValue) {
	keys, means := r.Values["coded"], r.Values["means"]
	for i := range min(len(keys), len(means)) {
		heading, value, _ := strings.Cut(keys[i], "=")
		if means[i] != "" {
			all = append(all, &nodepb.ImportValue{Heading: unescaped(heading), Value: unescaped(value), Means: strings.ToValidUTF8(means[i], "?")})
		}
	}
	return all
}

// unescaped returns "" for what the form has not written, which the node then refuses.
func unescaped(text string) string {
	text, _ = url.QueryUnescape(text)
	return strings.ToValidUTF8(text, "?")
}

func (r *Request) readings(s *nodepb.ImportSettings, preview *nodepb.ImportPreview) (all []reading) {
	for _, v := range preview.GetReadings().GetValues() {
		x := reading{ImportReading: v, Key: valueKey(v.GetHeading(), v.GetValue())}
		if !v.GetFixed() {
			x.Choices = r.meaningsOf(v, chosenMeaning(s, v))
		}
		all = append(all, x)
	}
	return all
}

// chosenMeaning also looks at the settings, since after a refusal the preview is made without them.
func chosenMeaning(s *nodepb.ImportSettings, v *nodepb.ImportReading) string {
	if v.GetMapped() {
		return v.GetMeans()
	}
	for _, given := range s.GetValues() {
		if given.GetHeading() == v.GetHeading() && given.GetValue() == v.GetValue() {
			return given.GetMeans()
		}
	}
	return ""
}

func (r *Request) meaningsOf(v *nodepb.ImportReading, chosen string) []routine.Choice {
	choices := []routine.Choice{{Text: r.Text("imports.not_mapped")}}
	if !v.GetUnread() && !v.GetMapped() {
		choices[0].Text = r.Text("imports.proposed_as", v.GetMeans())
	}

	offered := slices.Clone(meanings[v.GetField()])
	if years, err := strconv.Atoi(v.GetValue()); err == nil && years > 0 && years < 1000 && v.GetField() == "保管期限" {
		offered = append(offered, strconv.Itoa(years)+"年")
	}
	offered = append(offered, chosen)
	for i, meaning := range offered {
		if meaning != "" && slices.Index(offered, meaning) == i {
			choices = append(choices, routine.Choice{Value: meaning, Text: meaning, Chosen: meaning == chosen})
		}
	}
	return choices
}

// Unmapped counts the listed values whose rows are set aside.
func (Frame) Unmapped(readings *nodepb.ImportReadings) (n int) {
	for _, v := range readings.GetValues() {
		if v.GetUnread() {
			n++
		}
	}
	return n
}
