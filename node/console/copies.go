package console

import (
	"fmt"
	"slices"

	"dengbei/node/nodepb"
)

type copiesPage struct {
	Safety          *nodepb.SafetyReply // nil if the person may not see it
	Safe            verdict
	Own             []ownRepository
	Held            []*nodepb.Repository
	Charts          []chart
	Content, OnDisk uint64 // bytes of the records, and what they take after deduplication and compression
}

// ownRepository is a repository of this centre with what other centres have of it.
type ownRepository struct {
	*nodepb.Repository
	Copies []offsiteCopy
}

type offsiteCopy struct {
	*nodepb.OffsiteCopy
	Holder *nodepb.Holder // nil before its first receipt
}

// Left is in how many seconds it will be whole; 0 if nobody can say.
func (c offsiteCopy) Left() float64 {
	if p := c.GetProgress(); p.GetState() == "fetching" && p.GetBytesPerSecond() > 0 {
		return float64(p.GetLeftBytes()) / float64(p.GetBytesPerSecond())
	}
	return 0
}

func (c *console) copies(v *visit) error {
	g := c.gather(v)
	all, holders := need(g, c.Backups.List, &nodepb.ListBackupsRequest{Registered: true}), need(g, c.Backups.Holders, nil).GetHolders()
	asked := need(g, c.Transport.Copies, &nodepb.CopiesRequest{AtOnce: true}).GetCopies()
	p := copiesPage{Safety: want(g, "Operation/Safety", c.Operation.Safety, nil)}
	p.Safe = safety(p.Safety, want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms())
	for _, r := range all.GetRepositories() {
		if r.GetHeld() {
			p.Held = append(p.Held, r)
		} else {
			p.Own, p.OnDisk = append(p.Own, ownRepository{r, copiesOf(r.GetId(), asked, holders)}), p.OnDisk+r.GetSizeBytes()
		}
	}
	for _, t := range want(g, "Records/Statistics", c.Records.Statistics, &nodepb.StatisticsRequest{Area: c.me.GetCode()}).GetTallies() {
		if t.GetCode() == c.me.GetCode() {
			p.Content += t.GetSizeBytes()
		}
	}
	growth, lag := overTime(v.l, p.Safety.GetDays())
	classes := chart{Title: "chart.copies"}
	for _, r := range p.Safety.GetRepositories() {
		classes.Columns = append(classes.Columns, column{v.l.word("class", r.GetClass()), fmt.Sprint(r.GetCopies(), " / ", r.GetWanted()),
			float64(r.GetCopies()), float64(r.GetWanted()), mood(r.GetCopies() >= r.GetWanted())})
	}
	p.Charts = []chart{classes, growth, lag}
	return c.show(v, "copies", p, g.err)
}

// copiesOf has those that agreements ask for, and those that stay after theirs has ended.
func copiesOf(repository string, asked []*nodepb.OffsiteCopy, holders []*nodepb.Holder) (all []offsiteCopy) {
	for _, x := range asked {
		if x.GetRepository() == repository {
			all = append(all, offsiteCopy{OffsiteCopy: x})
		}
	}
	for _, h := range holders {
		switch i := slices.IndexFunc(all, func(x offsiteCopy) bool { return x.GetCentre() == h.GetCentre() }); {
		case h.GetRepository() != repository:
		case i >= 0:
			all[i].Holder = h
		default:
			all = append(all, offsiteCopy{&nodepb.OffsiteCopy{Centre: h.GetCentre(), Sequence: h.GetSequence(), Newest: h.GetNewest()}, h})
		}
	}
	return all
}

// overTime goes by months once there are too many days: with the last size, and the worst lag.
func overTime(l *language, days []*nodepb.Day) (growth, lag chart) {
	growth.Title, lag.Title = "chart.growth", "chart.lag"
	for _, d := range days {
		label, worst := d.GetDay(), float64(d.GetLagSeconds())
		if len(days) > mostColumns {
			label = fmt.Sprintf("%.7s", label)
		}
		if last := len(lag.Columns) - 1; last >= 0 && lag.Columns[last].Label == label {
			worst = max(worst, lag.Columns[last].Value)
			growth.Columns, lag.Columns = growth.Columns[:last], lag.Columns[:last]
		}
		growth.Columns = append(growth.Columns, column{Label: label, Text: size(d.GetSizeBytes()), Value: float64(d.GetSizeBytes())})
		lag.Columns = append(lag.Columns, column{Label: label, Text: l.span(worst), Value: worst})
	}
	return growth, lag
}
