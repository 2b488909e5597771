package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/alarm"
	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
)

type copiesPage struct {
	verdict.Safety
	Rule                string   // what the class of the weakest repository asks for
	Lacks               []string // shortfalls that neither the figures nor a row show
	Alarms              []alarmsOfKind
	Rows                []copyRow
	Notices             []driveNotice
	Actions             []routine.Link
	Volumes, OwnVolumes []volume
	Charts              []picture.Chart
	Own                 []ownRepository
	Held                []*nodepb.Repository
}

// SetsCounted is how many sets of carriers count.
func (p copiesPage) SetsCounted() int {
	return len(slices.DeleteFunc(slices.Clone(p.GetSets()), func(x *nodepb.CopyStanding) bool { return x.GetObstacle() != "" }))
}

type driveNotice struct {
	Text  string
	Links []routine.Link
}

type volume struct{ *nodepb.Volume }

// Bucket reports whether it is in an object store.
func (v volume) Bucket() bool { return strings.HasPrefix(v.GetLocation(), "s3:") }

// copyRow is a copy, for all repositories of which the same is to be said.
type copyRow struct {
	verdict.Standing
	Note, Place     string
	Own, ByOperator bool
	CheckedAtMillis int64 // of the repository that was checked longest ago
	Remedies        []routine.Link

	classes []string
}

// ownRepository is a repository of this centre with what other centres have of it.
type ownRepository struct {
	*nodepb.Repository
	Copies []verdict.OffsiteCopy
}

func (c *console) copies(v *visit) error {
	g := c.gather(v)
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p := copiesPage{Safety: verdict.SafetyOf(need(g, c.Operation.Safety, nil), alarms)}
	if g.err != nil {
		return g.err
	}
	p.Alarms = slices.DeleteFunc(byKind(alarms), func(a alarmsOfKind) bool {
		return a.Kind == alarm.Shortfall || verdict.Alarms(a.Alarms, alarm.Warning, alarm.Records, alarm.Copies, alarm.Node) == 0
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
	p.Rows, p.Actions = c.copyRows(v, repositories, p.GetSets()), c.jobLinks(v, "", []string{"agreements/propose", "copies/place", "copies/guard"})
	for _, n := range verdict.DriveNotices(jobConsole{c, v}, c.me.GetCode(), p.GetDrives()) {
		p.Notices = append(p.Notices, driveNotice{n.Text, c.jobLinks(v, n.ID, n.Jobs)})
	}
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
			p.Own = append(p.Own, ownRepository{r, verdict.CopiesOf(r.GetId(), asked, holders)})
		}
	}
	growth, lag := overTime(v.l, p.GetDays())
	p.Charts = []picture.Chart{growth, lag}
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
	row := copyRow{Standing: verdict.StandingOf(jobConsole{c, v}, x), Place: x.GetSite(), Own: x.GetKind() == "own",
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
	for _, path := range verdict.Remedies(x) {
		links := c.jobLinks(v, "", []string{path})
		if path == "drills" && c.may("Drills/Run") || path == "recovery" || path == "volumes" && c.opens(path) {
			links = []routine.Link{{Text: v.l.word("menu", path), Href: path}}
		}
		if path == "agreements/propose" && len(links) > 0 {
			links[0].Text = v.l.text("copies.another")
		}
		row.Remedies, row.ByOperator = append(row.Remedies, links...), row.ByOperator || len(links) == 0
	}
	return row
}

// overTime goes by months once there are too many days: with the last size, and the worst lag.
func overTime(l *language, days []*nodepb.Day) (growth, lag picture.Chart) {
	growth.Title, lag.Title = "chart.growth", "chart.lag"
	for _, d := range days {
		label, worst := d.GetDay(), float64(d.GetLagSeconds())
		if len(days) > picture.MostColumns {
			label = fmt.Sprintf("%.7s", label)
		}
		if last := len(lag.Columns) - 1; last >= 0 && lag.Columns[last].Label == label {
			worst = max(worst, lag.Columns[last].Value)
			growth.Columns, lag.Columns = growth.Columns[:last], lag.Columns[:last]
		}
		growth.Columns = append(growth.Columns, picture.Column{Label: label, Text: size(d.GetSizeBytes()), Value: float64(d.GetSizeBytes())})
		if lag.Columns = append(lag.Columns, picture.Column{Label: label, Text: "–", Value: worst}); worst > 0 { // 0 may mean that there was no holder
			lag.Columns[len(lag.Columns)-1].Text = l.span(worst)
		}
	}
	return growth, lag
}

func (c *console) safety(g *gathering) verdict.Safety {
	reply := want(g, "Operation/Safety", c.Operation.Safety, nil)
	return verdict.SafetyOf(reply, want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms())
}

// copiesOfDelivery divides the copies at other centres as the page of its first record does. All its records are in one backup.
func (c *console) copiesOfDelivery(v *visit, s *nodepb.Submission) (remote, others uint32) {
	if s.GetOffsiteCopies() == 0 || len(s.GetNumbers()) == 0 {
		return 0, 0
	}
	for _, x := range want(c.gather(v), "Records/Show", c.Records.Show, &nodepb.ShowRecordRequest{Number: s.GetNumbers()[0]}).GetCopies() {
		if standing := x.GetStanding(); standing != nil && !x.GetOwner() && standing.GetObstacle() == "" && len(standing.GetNear()) == 0 {
			remote++
		}
	}
	return remote, max(s.GetOffsiteCopies(), remote) - remote
}
