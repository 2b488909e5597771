package imports

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
)

// noVolumeTables says in the settings that no table has volumes.
const noVolumeTables = "-"

// volumeTables returns the ticked tables, or nil while they are the proposed ones.
func (r *Request) volumeTables() (ticked []string) {
	if slices.Equal(r.Values["volume"], r.Values["proposed_volume"]) {
		return nil
	}
	for _, name := range r.Values["volume"] {
		ticked = append(ticked, strings.ToValidUTF8(name, "?"))
	}
	if len(ticked) == 0 {
		return []string{noVolumeTables}
	}
	return ticked
}

// volumeChoices gives the page a check box for each sheet. applied is false if the preview was made without the settings.
func (p *mappingPage) volumeChoices(applied bool) {
	named := p.Settings.GetVolumeTables()
	p.Volumes = p.Field("checkboxes", "volume", "imports.volume_tables")
	for _, sheet := range p.Sheets {
		name := strings.TrimSuffix(sheet.GetCatalogue()+" "+sheet.GetName(), " ")
		ticked := sheet.GetVolumes()
		if !applied && len(named) > 0 {
			ticked = slices.Contains(named, name)
		}

		p.Volumes.Choices = append(p.Volumes.Choices, routine.Choice{Value: name, Text: p.Base(sheet.GetCatalogue()) + " " + sheet.GetName(), Chosen: ticked})
		if ticked {
			p.ProposedVolumes = append(p.ProposedVolumes, name)
		}
	}
	if len(named) > 0 {
		p.ProposedVolumes = []string{notProposed}
	}
}

// NeedsFiles is false for a table of volumes beside one of items, which have the files.
func (p mappingPage) NeedsFiles(sheet *nodepb.ImportSheet) bool {
	return !sheet.GetVolumes() || !slices.ContainsFunc(p.Sheets, func(other *nodepb.ImportSheet) bool { return !other.GetVolumes() })
}

// notProposed stands in the form for the proposal once staff have chosen. It is the name of no table.
const notProposed = "chosen"

func (f Frame) numbersField(s *nodepb.ImportSettings) routine.Field {
	x := f.Field("select", "numbers", "imports.numbers")
	for _, c := range [][2]string{{"", "imports.proposed"}, {"pages", "imports.numbers_pages"}, {"items", "imports.numbers_items"}} {
		x.Choices = append(x.Choices, routine.Choice{Value: c[0], Text: f.r.Text(c[1]), Chosen: c[0] == s.GetNumbers()})
	}
	return x
}

// ways are the labels for how a row finds its files.
var ways = map[string]string{"code": "imports.by_code", "path": "imports.by_path", "pattern": "imports.by_pattern"}

var formatLabels = map[string]string{
	"image": "imports.format_image", "tiff": "imports.format_tiff", "pdf": "imports.format_pdf", "document": "imports.format_document", "text": "imports.format_text",
}

// RuleLines says how the plan has found the files.
func (p statusPage) RuleLines() []string {
	rule := p.GetRule()
	lines := []string{strings.TrimSpace(p.r.Text(ways[rule.GetMatch()]) + " " + cmp.Or(rule.GetPattern(), p.GetSettings().GetPattern()))}
	add := func(key string, names []string, label func(string) string) {
		var labels []string
		for _, name := range names {
			labels = append(labels, label(name))
		}
		if len(labels) > 0 {
			lines = append(lines, p.r.Text(key, strings.Join(labels, " / ")))
		}
	}

	format := func(name string) string { return p.r.Text(formatLabels[name]) }
	add("imports.rule_pages", rule.GetPageFormats(), format)
	add("imports.rule_items", rule.GetItemFormats(), format)
	add("imports.rule_volumes", rule.GetVolumeTables(), p.Base)
	return lines
}
