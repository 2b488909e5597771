// Package copies has the rows and charts of the page that says where a centre's records have copies.
package copies

import (
	"fmt"
	"slices"
	"strings"

	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/page"
)

// Page is what the template shows.
type Page struct {
	verdict.Safety
	Rule                string   // what the class of the weakest repository asks for
	Lacks               []string // shortfalls that neither the figures nor a row show
	Rows                []Row
	Notices             []DriveNotice
	Actions             []routine.Link
	Volumes, OwnVolumes []Volume
	Charts              []picture.Chart
	Own                 []OwnRepository
	Held                []*nodepb.Repository
}

// SetsCounted is how many sets of carriers count.
func (p Page) SetsCounted() int {
	return len(slices.DeleteFunc(slices.Clone(p.GetSets()), func(x *nodepb.CopyStanding) bool { return x.GetObstacle() != "" }))
}

// DriveNotice is about a drive that somebody waits for.
type DriveNotice struct {
	Text  string
	Links []routine.Link
}

// Volume is a place for repositories.
type Volume struct{ *nodepb.Volume }

// Bucket reports whether it is in an object store.
func (v Volume) Bucket() bool { return strings.HasPrefix(v.GetLocation(), "s3:") }

// Row is a copy, for all repositories of which the same is to be said.
type Row struct {
	verdict.Standing
	Note, Place     string
	Own, ByOperator bool
	CheckedAtMillis int64 // of the repository that was checked longest ago
	Remedies        []routine.Link

	classes []string
}

// OwnRepository is a repository of this centre with what other centres have of it.
type OwnRepository struct {
	*nodepb.Repository
	Copies []verdict.OffsiteCopy
}

// Rows returns the copies of repositories and sets. opens reports whether the person has a page of the menu.
func Rows(c routine.Console, opens func(path string) bool, repositories []*nodepb.RepositorySafety, sets []*nodepb.CopyStanding) (rows []Row) {
	var classes []string
	for _, r := range append(slices.Clone(repositories), &nodepb.RepositorySafety{Standings: sets}) {
		for _, x := range r.GetStandings() {
			row := rowOf(c, opens, x, r)
			i := slices.IndexFunc(rows, func(other Row) bool { return other.Standing == row.Standing })
			if i < 0 {
				i, rows = len(rows), append(rows, row)
			}
			rows[i].CheckedAtMillis = min(rows[i].CheckedAtMillis, row.CheckedAtMillis)
			if class := word(c, "class", r.GetClass()); class != "" {
				rows[i].classes, classes = append(rows[i].classes, class), append(classes, class)
			}
		}
	}
	distinct := func(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }
	for i, row := range rows {
		if own := distinct(row.classes); len(own) > 0 && len(own) < len(distinct(classes)) {
			rows[i].Note = strings.TrimSpace(row.Note + " " + c.Text("copies.classes", strings.Join(own, c.Text("list.separator"))))
		}
	}
	return rows
}

// rowOf offers a remedy only while the repository lacks something.
func rowOf(c routine.Console, opens func(path string) bool, x *nodepb.CopyStanding, r *nodepb.RepositorySafety) Row {
	row := Row{Standing: verdict.StandingOf(c, x), Place: x.GetSite(), Own: x.GetKind() == "own",
		CheckedAtMillis: x.GetCheckedAtMillis()}
	if x.GetKind() != "centre" {
		row.Note = word(c, "kept", x.GetKind())
	}
	if !row.Own && x.GetDistanceKm() >= 0 {
		row.Place = strings.TrimPrefix(row.Place+" · "+c.Text("copies.distance", x.GetDistanceKm()), " · ")
	}
	if x.GetObstacle() == "" && (r.GetRemote() >= r.GetRemoteWanted() || r.GetAcknowledgedUntilMillis() != 0) && len(x.GetNear()) > 0 {
		row.Mood = "info"
	}
	if r.GetMet() || row.Mood == "info" {
		return row
	}
	for _, path := range verdict.Remedies(x) {
		links := routine.Links(c, "", path)
		if path == "drills" && c.May("Drills/Run") || path == "recovery" || path == "volumes" && opens(path) {
			links = []routine.Link{{Text: word(c, "menu", path), Href: path}}
		}
		if path == "agreements/propose" && len(links) > 0 {
			links[0].Text = c.Text("copies.another")
		}
		row.Remedies, row.ByOperator = append(row.Remedies, links...), row.ByOperator || len(links) == 0
	}
	return row
}

// OverTime goes by months once there are too many days: with the last size, and the worst lag.
func OverTime(span func(seconds float64) string, days []*nodepb.Day) (growth, lag picture.Chart) {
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
		growth.Columns = append(growth.Columns, picture.Column{Label: label, Text: page.Size(d.GetSizeBytes()), Value: float64(d.GetSizeBytes())})
		if lag.Columns = append(lag.Columns, picture.Column{Label: label, Text: "–", Value: worst}); worst > 0 { // 0 may mean that there was no holder
			lag.Columns[len(lag.Columns)-1].Text = span(worst)
		}
	}
	return growth, lag
}

// word names a code of a family. One that has no text stands for itself.
func word(c routine.Console, family, code string) string {
	if key := family + "." + code; c.Text(key) != key {
		return c.Text(key)
	}
	return certificate.Printable(code)
}
