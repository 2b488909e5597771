package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/alarm"
	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
)

type copiesPage struct {
	safetySummary
	Rule                string   // what the class of the weakest repository asks for
	Lacks               []string // shortfalls that neither the figures nor a row show
	Alarms              []alarmsOfKind
	Rows                []copyRow
	Actions             []routine.Link
	Volumes, OwnVolumes []volume
	Charts              []chart
	Own                 []ownRepository
	Held                []*nodepb.Repository
}

// SetsCounted is how many sets of carriers count.
func (p copiesPage) SetsCounted() int {
	return len(slices.DeleteFunc(slices.Clone(p.GetSets()), func(x *nodepb.CopyStanding) bool { return x.GetObstacle() != "" }))
}

type volume struct{ *nodepb.Volume }

// Bucket reports whether it is in an object store.
func (v volume) Bucket() bool { return strings.HasPrefix(v.GetLocation(), "s3:") }

// copyRow is a copy, for all repositories of which the same is to be said.
type copyRow struct {
	routine.Standing
	Note, Place     string
	Own, ByOperator bool
	CheckedAtMillis int64 // of the repository that was checked longest ago
	Remedies        []routine.Link

	classes []string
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
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p := copiesPage{safetySummary: summaryOf(need(g, c.Operation.Safety, nil), alarms)}
	if g.err != nil {
		return g.err
	}
	p.Alarms = slices.DeleteFunc(byKind(alarms), func(a alarmsOfKind) bool {
		return a.Kind == alarm.Shortfall || count(a.Alarms, alarm.Warning, alarm.Records, alarm.Copies, alarm.Node) == 0
	})
	repositories, r := p.GetRepositories(), cmp.Or(p.Weakest, p.GetOutlook())
	p.Rule = v.l.text("copies.rule", v.l.word("class", r.GetClass()), r.GetWanted()+1, r.GetRemoteWanted())
	if len(repositories) == 0 {
		repositories, p.Rule = []*nodepb.RepositorySafety{r}, v.l.text("copies.outlook")+p.Rule
	}
	for _, x := range r.GetShortfalls() {
		if x.GetLack() == "medium" || x.GetLack() == "certificates" {
			p.Lacks = append(p.Lacks, v.l.text("lack."+x.GetLack(), x.GetHave(), x.GetWant()))
		}
	}
	p.Rows, p.Actions = c.copyRows(v, repositories, p.GetSets()), c.jobLinks(v, "", []string{"agreements/propose", "copies/place"})
	volumes := want(g, "Volumes/List", c.Volumes.List, nil)
	for _, x := range volumes.GetVolumes() {
		p.Volumes = append(p.Volumes, volume{x})
		if find(volumes.GetRepositories(), func(r *nodepb.StoredRepository) bool { return !r.GetHeld() && r.GetVolume() == x.GetName() }) != nil {
			p.OwnVolumes = append(p.OwnVolumes, volume{x})
		}
	}
	holders := want(g, "Backups/Holders", c.Backups.Holders, nil).GetHolders()
	asked := want(g, "Transport/Copies", c.Transport.Copies, &nodepb.CopiesRequest{AtOnce: true}).GetCopies()
	for _, r := range want(g, "Backups/List", c.Backups.List, &nodepb.ListBackupsRequest{Registered: true}).GetRepositories() {
		if r.GetHeld() {
			p.Held = append(p.Held, r)
		} else {
			p.Own = append(p.Own, ownRepository{r, copiesOf(r.GetId(), asked, holders)})
		}
	}
	growth, lag := overTime(v.l, p.GetDays())
	p.Charts = []chart{growth, lag}
	return c.show(v, "copies", p, g.err)
}

func (c *console) copyRows(v *visit, repositories []*nodepb.RepositorySafety, sets []*nodepb.CopyStanding) (rows []copyRow) {
	var classes []string
	for _, r := range append(slices.Clone(repositories), &nodepb.RepositorySafety{Standings: sets}) {
		for _, x := range r.GetStandings() {
			row := c.copyRow(v, x, r)
			i := slices.IndexFunc(rows, func(other copyRow) bool { return other.Standing == row.Standing })
			if i < 0 {
				i, rows = len(rows), append(rows, row)
			}
			rows[i].CheckedAtMillis = min(rows[i].CheckedAtMillis, row.CheckedAtMillis)
			if class := v.l.word("class", r.GetClass()); class != "" {
				rows[i].classes, classes = append(rows[i].classes, class), append(classes, class)
			}
		}
	}
	distinct := func(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }
	for i, row := range rows {
		if own := distinct(row.classes); len(own) > 0 && len(own) < len(distinct(classes)) {
			rows[i].Note = strings.TrimSpace(row.Note + " " + v.l.text("copies.classes", strings.Join(own, v.l.text("list.separator"))))
		}
	}
	return rows
}

// copyRow offers a remedy only while the repository lacks something.
func (c *console) copyRow(v *visit, x *nodepb.CopyStanding, r *nodepb.RepositorySafety) copyRow {
	row := copyRow{Standing: routine.StandingOf(jobConsole{c, v}, x), Place: x.GetSite(), Own: x.GetKind() == "own",
		CheckedAtMillis: x.GetCheckedAtMillis()}
	if x.GetKind() != "centre" {
		row.Note = v.l.word("kept", x.GetKind())
	}
	if !row.Own && x.GetDistanceKm() >= 0 {
		row.Place = strings.TrimPrefix(row.Place+" · "+v.l.text("copies.distance", x.GetDistanceKm()), " · ")
	}
	if x.GetObstacle() == "" && r.GetRemote() >= r.GetRemoteWanted() && len(x.GetNear()) > 0 {
		row.Mood = "info"
	}
	if r.GetMet() || row.Mood == "info" {
		return row
	}
	for _, path := range remediesOf(x) {
		links := c.jobLinks(v, "", []string{path})
		if path == "drills" && c.may("Drills/Run") || path == "recovery" {
			links = []routine.Link{{Text: v.l.word("menu", path), Href: path}}
		}
		if path == "agreements/propose" && len(links) > 0 {
			links[0].Text = v.l.text("copies.another")
		}
		row.Remedies, row.ByOperator = append(row.Remedies, links...), row.ByOperator || len(links) == 0
	}
	return row
}

// remediesOf returns the pages on which a copy that does not count is put right or replaced.
func remediesOf(x *nodepb.CopyStanding) (paths []string) {
	near := func(codes ...string) bool {
		return slices.ContainsFunc(x.GetNear(), func(code string) bool { return slices.Contains(codes, code) })
	}
	switch code := x.GetObstacle(); {
	case code == "" || code == "spare":
	case x.GetKind() == "own":
		return []string{"recovery"}
	case x.GetKind() != "centre":
		paths = append(paths, "media")
	case code == "failed":
		paths = append(paths, "drills")
	case code == "no_receipt" || code == "behind" || code == "unheard":
		paths = append(paths, "members/connections")
	default:
		return []string{"agreements/propose"}
	}
	if near("same_city", "too_near", "same_zone", "zone_taken") {
		paths = append(paths, "agreements/propose")
	}
	if near("own_place", "own_zone") {
		paths = append(paths, "copies/place")
	}
	return paths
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
		if lag.Columns = append(lag.Columns, column{Label: label, Text: "–", Value: worst}); worst > 0 { // 0 may mean that there was no holder
			lag.Columns[len(lag.Columns)-1].Text = l.span(worst)
		}
	}
	return growth, lag
}
