package console

import (
	"cmp"
	"slices"

	"dengbei/node/console/internal/copies"
	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

type copiesPage struct {
	copies.Page
	Alarms []alarmsOfKind
}

func (c *console) copies(v *visit) error {
	g := c.gather(v)
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	p := copiesPage{Page: copies.Page{Safety: verdict.SafetyOf(need(g, c.Operation.Safety, nil), alarms)}}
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
	p.Rows, p.Actions = copies.Rows(jobConsole{c, v}, c.opens, repositories, p.GetSets()), c.jobLinks(v, "", []string{"agreements/propose", "copies/place", "copies/guard"})
	for _, n := range verdict.DriveNotices(jobConsole{c, v}, c.me.GetCode(), p.GetDrives()) {
		p.Notices = append(p.Notices, copies.DriveNotice{Text: n.Text, Links: c.jobLinks(v, n.ID, n.Jobs)})
	}
	volumes := want(g, "Volumes/List", c.Volumes.List, nil)
	for _, x := range volumes.GetVolumes() {
		p.Volumes = append(p.Volumes, copies.Volume{Volume: x})
		if find(volumes.GetRepositories(), func(r *nodepb.StoredRepository) bool { return !r.GetHeld() && r.GetVolume() == x.GetName() }) != nil {
			p.OwnVolumes = append(p.OwnVolumes, copies.Volume{Volume: x})
		}
	}
	holders := want(g, "Backups/Holders", c.Backups.Holders, nil).GetHolders()
	asked := want(g, "Transport/Copies", c.Transport.Copies, &nodepb.CopiesRequest{AtOnce: true}).GetCopies()
	for _, r := range want(g, "Backups/List", c.Backups.List, &nodepb.ListBackupsRequest{Registered: true}).GetRepositories() {
		if r.GetHeld() {
			p.Held = append(p.Held, r)
		} else {
			p.Own = append(p.Own, copies.OwnRepository{Repository: r, Copies: verdict.CopiesOf(r.GetId(), asked, holders)})
		}
	}
	growth, lag := copies.OverTime(v.l.span, p.GetDays())
	p.Charts = []picture.Chart{growth, lag}
	return c.show(v, "copies", p, g.err)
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
