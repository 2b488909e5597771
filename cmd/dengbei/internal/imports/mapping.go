package imports

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
)

// applyMappings changes settings by the columns file, and then by --column and --value.
func (s *settingsFlags) applyMappings(out *nodepb.ImportSettings) error {
	listed, err := submission.ReadColumns(s.columnsFile)
	if err != nil {
		return err
	}
	for _, left := range slices.Sorted(maps.Keys(listed)) {
		applyLine(out, left, listed[left])
	}

	for _, pair := range s.columns {
		left, right, ok := cutMapping(pair)
		if !ok {
			return term.Usage(message.New("usage.import_column", "value", fmt.Sprintf("%q", pair)))
		}
		applyLine(out, left, right)
	}

	for _, pair := range s.values {
		if left, means, ok := cutMapping(pair); !ok || !mapValue(out, left, means) {
			return term.Usage(message.New("usage.import_value", "value", fmt.Sprintf("%q", pair)))
		}
	}

	slices.SortFunc(out.Columns, func(a, b *nodepb.ImportColumn) int { return strings.Compare(a.GetHeading(), b.GetHeading()) })
	return nil
}

func cutMapping(pair string) (left, right string, ok bool) {
	at := strings.LastIndex(pair, "=")
	if at < 1 {
		return "", "", false
	}
	return strings.TrimSpace(pair[:at]), strings.TrimSpace(pair[at+1:]), true
}

// applyLine takes HEADING=FIELD, {HEADING}{HEADING}=FIELD or HEADING:VALUE=MEANING. A heading may have a colon too, so a field decides.
func applyLine(out *nodepb.ImportSettings, left, right string) {
	composed := strings.Contains(left, "{") && strings.Contains(left, "}")
	switch {
	case composed && right == "题名":
		out.TitleFrom = left
	case composed && right == "档号":
		out.CodeFrom = left
	case composed && right == "计算机文件名":
		out.PathFrom = left
	case right != "" && !slices.Contains(delivery.Elements(), right) && mapValue(out, left, right):
	default:
		out.Columns = slices.DeleteFunc(out.Columns, func(c *nodepb.ImportColumn) bool { return c.GetHeading() == left })
		out.Columns = append(out.Columns, &nodepb.ImportColumn{Heading: left, Field: right})
	}
}

// mapValue gives HEADING:VALUE a meaning, or with "" takes its mapping away. It reports whether key has that form.
func mapValue(out *nodepb.ImportSettings, key, means string) bool {
	heading, value, _ := strings.Cut(strings.Replace(key, "：", ":", 1), ":")
	if heading, value = strings.TrimSpace(heading), strings.TrimSpace(value); heading == "" || value == "" {
		return false
	}

	out.Values = slices.DeleteFunc(out.Values, func(v *nodepb.ImportValue) bool {
		return strings.EqualFold(v.GetHeading(), heading) && v.GetValue() == value
	})
	if means != "" {
		out.Values = append(out.Values, &nodepb.ImportValue{Heading: heading, Value: value, Means: means})
	}
	return true
}
