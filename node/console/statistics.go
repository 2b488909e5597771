package console

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"dengbei/node/client/coverage"
	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/picture"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

type statisticsPage struct {
	*nodepb.StatisticsReply
	Area     string
	Coverage []coverage.Standing // the targets, and then each division as it is today
	Charts   []picture.Chart
	Holdings *nodepb.BrowseItemsReply // of the area's own centre, by fonds; nil if it does not answer the person
}

// Items is the sum of the holdings.
func (p statisticsPage) Items() (n uint64) {
	for _, g := range p.Holdings.GetGroups() {
		n += g.GetItems()
	}
	return n
}

func (c *console) statistics(v *visit) error {
	divisions := c.divisions(v)
	area, err := divisions.Current(cmp.Or(v.value("area"), c.me.GetCode()))
	if err != nil {
		return invalid("%v", err)
	}
	req, now := &nodepb.StatisticsRequest{Area: area.Code, Targets: true}, time.Now()
	if area.Level == registry.LevelProvince {
		req.Per = registry.LevelCity.String()
	}
	parts := slices.DeleteFunc(divisions.All(), func(d registry.Division) bool { return !d.InUse() || d.Parent != area.Code && d != area })
	for _, d := range parts {
		req.Coverage = append(req.Coverage, &nodepb.CoverageQuestion{Area: d.Code, UntilMillis: now.UnixMilli()})
	}
	r, err := c.Records.Statistics(v.ctx, req)
	if err != nil {
		return err
	}
	p, today := statisticsPage{StatisticsReply: r, Area: area.Code}, picture.Chart{Title: "chart.coverage", Top: 100}
	for _, t := range r.GetTargets() {
		p.Coverage = append(p.Coverage, coverage.Of(t, now))
	}
	for i, x := range r.GetCoverage() {
		if x.GetInScope() > 0 {
			s := coverage.Of(&nodepb.Target{Area: parts[i].Code, By: now.In(beijing.Zone).Format(time.DateOnly), Coverage: x}, now)
			p.Coverage = append(p.Coverage, s)
			today.Columns = append(today.Columns, picture.Column{Label: parts[i].Name, Text: fmt.Sprint(tenths(s.Percent), "%"), Value: s.Percent})
		}
	}
	switch {
	case v.value("file") == "":
		if divisions.Reads(c.me.GetCode(), area.Code) {
			p.Holdings = want(c.gather(v), "ItemSearch/Browse", c.ItemSearch.Browse, &nodepb.BrowseItemsRequest{Centre: area.Code, Limit: 1000})
		}
		p.Charts = []picture.Chart{byYear(r.GetTallies()), today}
		return c.show(v, "statistics", p, nil)
	case v.value("of") != "coverage":
		return v.giveTable("statistics-"+area.Code, tallyTable(v.l, divisions, r.GetTallies()))
	case r.GetTargetsProblem() != "": // the file would not say that they are lacking
		return invalid("coverage_targets: %s", r.GetTargetsProblem())
	}
	return v.giveTable("coverage-"+area.Code, coverageTable(v.l, divisions, p.Coverage))
}

// tenths rounds down: what falls short of a target does not look as if it were there.
func tenths(percent float64) float64 { return math.Floor(percent*10+1e-9) / 10 }

func coverageTable(l *language, divisions *registry.DivisionTable, all []coverage.Standing) sheet.Table {
	table := sheet.Table{Rows: func(row func([]any) error) error {
		for _, s := range all {
			cells := []any{centreName(divisions, s.Area), s.By, s.Units, s.InScope, tenths(s.Percent), "", "", ""}
			if s.State != "" {
				copy(cells[5:], []any{s.Name, s.Target, l.word("target", s.State)})
			}
			if err := row(cells); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, key := range []string{"statistics.division", "coverage.by", "coverage.units", "coverage.scope", "coverage.percent", "coverage.target",
		"coverage.wanted", "column.result"} {
		table.Header = append(table.Header, l.text(key))
	}
	return table
}

func byYear(tallies []*nodepb.Tally) picture.Chart {
	c, sums := picture.Chart{Title: "chart.years"}, map[uint32]uint64{}
	for _, t := range tallies {
		sums[t.GetYear()] += t.GetRecords()
	}
	for _, year := range slices.Sorted(maps.Keys(sums)) {
		c.Columns = append(c.Columns, picture.Counted(fmt.Sprint(year), sums[year]))
	}
	return c
}

func tallyTable(l *language, divisions *registry.DivisionTable, tallies []*nodepb.Tally) sheet.Table {
	table := sheet.Table{Rows: func(row func([]any) error) error {
		for _, t := range tallies {
			files, bytes := any(t.GetFiles()), any(t.GetSizeBytes())
			if t.GetUndisclosed() {
				files, bytes = "", ""
			}
			if err := row([]any{centreName(divisions, t.GetCode()), t.GetYear(), l.word("class", t.GetClass()), t.GetRecords(), files, bytes, t.GetEnded()}); err != nil {
				return err
			}
		}
		return nil
	}}
	for _, key := range []string{"statistics.division", "column.year", "column.class", "column.records", "column.files", "column.bytes", "statistics.ended"} {
		table.Header = append(table.Header, l.text(key))
	}
	return table
}
