package console

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/console/internal/picture"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/drill"
)

type drillRow struct {
	*nodepb.Drill
	Read *drill.Report // nil if this centre cannot open it
}

func (c *console) drills(v *visit) error {
	g := c.gather(v)
	all := need(g, c.Drills.List, &nodepb.ListDrillsRequest{Limit: picture.MostColumns})
	holders := want(g, "Backups/Holders", c.Backups.Holders, nil).GetHolders()
	var rows []drillRow
	rpo, rto := picture.Chart{Title: "chart.rpo"}, picture.Chart{Title: "chart.rto"}
	for _, d := range all.GetDrills() {
		r, unread := drill.Parse(d.GetReport())
		if rows = append(rows, drillRow{d, r}); unread != nil {
			continue
		}
		day := r.Ended.In(beijing.Zone).Format(time.DateOnly)
		if worst, ok := r.RPO(); ok {
			rpo.Columns = slices.Insert(rpo.Columns, 0, picture.Column{Label: day, Text: v.l.span(worst.Seconds()), Value: worst.Seconds()})
		}
		if took, back, ok := r.RTO(); ok && back {
			rto.Columns = slices.Insert(rto.Columns, 0, picture.Column{Label: day, Text: v.l.span(took.Seconds()), Value: took.Seconds()})
		} else if ok {
			rto.Columns = slices.Insert(rto.Columns, 0, picture.Column{Label: day, Text: v.l.word("drill", string(drill.Failed))})
		}
	}
	return c.show(v, "drills", struct {
		Rows     []drillRow
		Charts   []picture.Chart
		Possible bool
	}{rows, []picture.Chart{rpo, rto}, len(holders) > 0}, g.err)
}

func (c *console) runDrill(v *visit) error {
	stream, err := c.Drills.Run(v.ctx, &nodepb.RunDrillRequest{})
	return c.then(v, each(stream, err, func(*nodepb.RunDrillReply) error { return nil }), "drills")
}

func (c *console) drill(v *visit) error {
	d, err := c.Drills.Show(v.ctx, &nodepb.ShowDrillRequest{Id: v.part("id")})
	if err != nil {
		return err
	}
	policy, err := c.policy(v, "")
	if err != nil {
		return err
	}
	r, err := drill.Verify(d.GetReport(), policy)
	if err != nil {
		return err
	}
	if v.value("file") != "" {
		return v.give("drill-"+r.ID+".txt", d.GetReport())
	}
	if strings.Contains(r.By, "@") {
		r.By = jobConsole{c, v}.NameAt(r.By, r.Began.UnixMilli())
	}
	for i, x := range r.Trials {
		r.Trials[i].Repository = c.name(v, x.Repository)
	}
	return drill.Render(v.paper(), d.GetReport(), r, c.divisions(v).FullNameAt(r.Centre, r.Ended.UnixMilli()), v.l.lang)
}
