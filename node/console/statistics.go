package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/sheet"
	"dengbei/registry"
)

type statisticsPage struct {
	Area    string
	Tallies []*nodepb.Tally
	Charts  []chart
}

func (c *console) statistics(v *visit) error {
	area, err1 := registry.CurrentDivision(cmp.Or(v.value("area"), c.me.GetCode()))
	target, err2 := v.number("target")
	by, err3 := v.endOfDay("by")
	if err := cmp.Or(err1, err2, err3); err != nil {
		return invalid("%v", err)
	}
	req := &nodepb.StatisticsRequest{Area: area.Code}
	if area.Level == registry.LevelProvince {
		req.Per = registry.LevelCity.String()
	}
	parts := slices.DeleteFunc(slices.Clone(registry.Divisions()), func(d registry.Division) bool { return !d.InUse() || d.Parent != area.Code && d != area })
	for _, d := range parts {
		req.Coverage = append(req.Coverage, &nodepb.CoverageQuestion{Area: d.Code, UntilMillis: cmp.Or(by, time.Now().UnixMilli())})
	}
	r, err := c.Records.Statistics(v.ctx, req)
	if err != nil {
		return err
	}
	if v.value("file") != "" {
		return v.giveTable("statistics-"+area.Code, tallyTable(v.l, r.GetTallies()))
	}
	coverage := chart{Title: "chart.coverage", Listed: true}
	for i, x := range r.GetCoverage() {
		if x.GetEnrolled() > 0 {
			percent := 100 * x.GetUnits() / x.GetEnrolled()
			coverage.Columns = append(coverage.Columns, column{parts[i].Name, fmt.Sprintf("%d%% (%d/%d)", percent, x.GetUnits(), x.GetEnrolled()),
				float64(percent), float64(min(target, 100)), mood(percent >= target)})
		}
	}
	return c.show(v, "statistics", statisticsPage{area.Code, r.GetTallies(), []chart{byYear(r.GetTallies()), coverage}}, nil)
}

func byYear(tallies []*nodepb.Tally) chart {
	c, sums := chart{Title: "chart.years"}, map[uint32]uint64{}
	for _, t := range tallies {
		sums[t.GetYear()] += t.GetRecords()
	}
	for _, year := range slices.Sorted(maps.Keys(sums)) {
		c.Columns = append(c.Columns, counted(fmt.Sprint(year), sums[year]))
	}
	return c
}

func tallyTable(l *language, tallies []*nodepb.Tally) sheet.Table {
	table := sheet.Table{Rows: func(row func([]any) error) error {
		for _, t := range tallies {
			files, bytes := any(t.GetFiles()), any(t.GetSizeBytes())
			if t.GetUndisclosed() {
				files, bytes = "", ""
			}
			if err := row([]any{centreName(t.GetCode()), t.GetYear(), l.word("class", t.GetClass()), t.GetRecords(), files, bytes, t.GetEnded()}); err != nil {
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
