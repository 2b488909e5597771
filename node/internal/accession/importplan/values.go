package importplan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// The other fields with coded values, beside [fieldRetention].
const (
	fieldLevel       = "密级"
	fieldOpening     = "开放利用意见"
	fieldTradeSecret = "商业秘密"
)

// codedFields is the order in which readings are listed.
var codedFields = []string{fieldRetention, fieldLevel, fieldOpening, fieldTradeSecret}

var exampleMeanings = map[string]string{
	fieldRetention: "永久 / 30年 / 不详", fieldLevel: "公开 / 内部 / 机密", fieldOpening: "开放 / 控制", fieldTradeSecret: "是 / 否",
}

// The settings travel in the sealed profile, and the readings in the request that the second officer reads.
const (
	maxMappedValues = 100
	maxListedValues = 40 // beside the mapped ones
)

func checkValues(s *nodepb.ImportSettings) error {
	isFaulty := func(v *nodepb.ImportValue) bool {
		return slices.ContainsFunc([]string{v.GetHeading(), v.GetValue(), v.GetMeans()}, func(text string) bool { return text == "" || text != short(text) })
	}
	if len(s.GetValues()) > maxMappedValues || slices.ContainsFunc(s.GetValues(), isFaulty) {
		return invalid(message.New("import_plan.values", "n", strconv.Itoa(maxMappedValues)))
	}
	return nil
}

func compositions(s *nodepb.ImportSettings) []delivery.Composition {
	all := []delivery.Composition{{Element: fieldTitle, Pattern: s.GetTitleFrom()}, {Element: fieldFileName, Pattern: s.GetPathFrom()}}
	return slices.DeleteFunc(all, func(c delivery.Composition) bool { return c.Pattern == "" })
}

// compose makes titles and paths in the sheets that have the columns for them. A table of volumes has others.
func (c *catalogues) compose() error {
	for _, composition := range compositions(c.settings) {
		composed := false
		for _, s := range c.sheets {
			composed = !s.Guessed && s.Compose(composition) || composed
		}
		if !composed {
			return invalid(message.New("import_plan.composition_columns", "value", composition.Pattern))
		}
	}
	return nil
}

// valueKey is a value under a heading or a field, however the two were typed.
type valueKey struct{ heading, value string }

func newValueKey(heading, value string) valueKey {
	return valueKey{strings.ToLower(typed.Compact(heading)), typed.Compact(value)}
}

// mapValues puts the meanings that the settings give into the cells, and notes how each coded value is read.
func (c *catalogues) mapValues() (refused error) {
	given := map[valueKey]string{}
	for _, v := range c.settings.GetValues() {
		given[newValueKey(v.GetHeading(), v.GetValue())] = v.GetMeans()
		if !slices.Contains(codedFields, v.GetHeading()) && !slices.ContainsFunc(c.sheets, func(s *sheet) bool { return s.hasHeading(v.GetHeading()) }) {
			return invalid(message.New("import_plan.no_heading", "value", v.GetHeading()))
		}
	}

	means := func(v *delivery.CodedValue) string {
		text := cmp.Or(given[newValueKey(v.Heading, v.Value)], given[newValueKey(v.Element, v.Value)])
		meaning := v.Meaning(text)
		switch {
		case text == "":
		case meaning == "":
			refused = invalid(message.New("import_plan.value_meaning", "column", v.Heading, "value", v.Value, "text", text, "want", exampleMeanings[v.Element]))
		case v.Fixed && meaning != v.Means:
			refused = invalid(message.New("import_plan.value_fixed", "column", v.Heading, "value", v.Value, "text", v.Means))
		}
		return meaning
	}

	readings := map[[3]string]*nodepb.ImportReading{} // by field, heading and value
	for _, s := range c.sheets {
		if s.Guessed {
			continue
		}
		values := s.MapValues(means)
		if !s.Taken { // but a code that stands for a secrecy level keeps the files of its row out
			continue
		}

		for _, v := range values {
			key := [3]string{v.Element, v.Heading, v.Value}
			if readings[key] == nil {
				readings[key] = &nodepb.ImportReading{
					Field: v.Element, Heading: short(v.Heading), Value: short(v.Value), Means: v.Means, Unread: v.Unread(), Mapped: v.Mapped, Fixed: v.Fixed,
				}
				c.readings = append(c.readings, readings[key])
			}
			readings[key].Rows += uint64(v.Rows)
		}
	}
	return refused
}

func (s *sheet) hasHeading(heading string) bool {
	for _, c := range s.Headings.Columns {
		if newValueKey(c.Heading, "") == newValueKey(heading, "") {
			return true
		}
	}
	return false
}

// listedReadings returns all that are mapped, and of the others first those that are unread, and then the most frequent.
func (c *catalogues) listedReadings() *nodepb.ImportReadings {
	var listed, unread, others []*nodepb.ImportReading
	byRows := func(a, b *nodepb.ImportReading) int { return cmp.Compare(b.Rows, a.Rows) }
	for _, r := range slices.SortedStableFunc(slices.Values(c.readings), byRows) {
		switch {
		case r.Mapped:
			listed = append(listed, r)
		case r.Unread:
			unread = append(unread, r)
		default:
			others = append(others, r)
		}
	}

	rest := slices.Concat(unread, others)
	listed = append(listed, rest[:min(len(rest), maxListedValues)]...)
	slices.SortFunc(listed, func(a, b *nodepb.ImportReading) int {
		return cmp.Or(slices.Index(codedFields, a.Field)-slices.Index(codedFields, b.Field), strings.Compare(a.Heading, b.Heading), strings.Compare(a.Value, b.Value))
	})
	return &nodepb.ImportReadings{Values: listed, MoreValues: uint64(len(c.readings) - len(listed))}
}

// toConfirm returns the mappings by which rows are no state secret, no trade secret, or open.
func (c *catalogues) toConfirm() (all []string) {
	for _, r := range c.readings {
		letsIn := r.Field == fieldLevel && !typed.ParseLevel(r.Means).Classified()
		opens := r.Field == fieldOpening && r.Means == "开放" || r.Field == fieldTradeSecret && r.Means == "否"
		if r.Mapped && (letsIn || opens) {
			all = append(all, r.Heading+":"+r.Value+"="+r.Means)
		}
	}
	slices.Sort(all)
	return all
}

// isDue reports an item whose term has ended. It ends with a year.
func isDue(f *delivery.Fields) bool {
	return f.Year > 0 && f.Retention > 0 && f.Year+int(f.Retention) < time.Now().In(beijing.Zone).Year()
}

// firstYearWithTerm is that of the Republic. What is older is kept for ever, so a term in years shows a mistyped year.
const firstYearWithTerm = 1912

// doubts returns why an item's values are not certain, also those that it has from its volume.
func (b *builder) doubts(d *draft) (all []*message.Message) {
	for _, x := range d.sheet.Doubts(int(d.entry)) {
		all = append(all, doubtMessage(x))
	}

	if volume := &b.rows[d.volume]; d.volume != 0 && !b.isClassified(volume) {
		for _, x := range volume.sheet.Doubts(int(volume.entry)) {
			inherited := x.Element == fieldLevel || (x.Element == fieldRetention || x.Element == fieldYear) && d.value(x.Element) == ""
			if inherited && x.Rival != "" {
				all = append(all, doubtMessage(x))
			} else if inherited {
				all = append(all, message.New("import_plan.volume_value", "column", short(x.Heading), "value", short(x.Value)))
			}
		}
	}

	if f := &d.fields; len(all) == 0 && f.Year > 0 && f.Year < firstYearWithTerm && f.Retention > 0 {
		all = append(all, message.New("import_plan.early_year", "n", strconv.Itoa(f.Year), "value", f.Retention.String()))
	}
	return all
}

func doubtMessage(x delivery.Doubt) *message.Message {
	switch {
	case x.Rival != "":
		return message.New("import_plan.rival_columns", "column", short(x.Heading), "value", short(x.Rival), "text", x.Element)
	case slices.Contains(codedFields, x.Element):
		return message.New("import_plan.value_unread", "column", short(x.Heading), "value", short(x.Value))
	}
	return message.New("import_plan.short_date", "column", short(x.Heading), "value", short(x.Value))
}

// badValues returns the faults of an item's row and its doubts. An unread value is named once, with the advice to map it.
func (b *builder) badValues(d *draft) (all []*message.Message) {
	for i := range d.faults {
		f := &d.faults[i]
		isUnread := func(x delivery.Doubt) bool {
			return x.Rival == "" && x.Value == f.Params["value"] && x.Element == f.Params["column"]
		}
		if !slices.ContainsFunc(d.sheet.Doubts(int(d.entry)), isUnread) {
			all = append(all, faultMessage(f))
		}
	}
	return append(all, b.doubts(d)...)
}
