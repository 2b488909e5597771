package routine

import (
	"cmp"
	"strings"

	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
)

func (r *Request) seedings() {
	all, err := r.Seedings.List(r.Ctx, &nodepb.ListSeedingsRequest{})
	s := r.section("drives.heading")
	if s.Text, s.Actions = []string{r.Text("drives.steps")}, r.links("", "media/seed", "media/load"); err != nil {
		s.Text = append(s.Text, r.Explain(err))
	}
	for _, n := range verdict.DriveNotices(r, r.Me.GetCode(), all) {
		s.Columns = []string{r.Text("column.state"), r.Text("people.action")}
		s.row(text(n.Text), Cell{Links: r.links(n.ID, n.Jobs...)})
	}
}

// seed writes a drive, or without one only announces drives.
func seed(r *Request) error {
	all, err := r.Seedings.List(r.Ctx, &nodepb.ListSeedingsRequest{})
	var holders, drives []Choice
	for _, n := range all.GetNeeds() {
		holders = append(holders, Choice{Value: n.GetHolder(), Text: r.Text("drives.lacks", r.Centre(n.GetHolder()), r.Size(n.GetLackingBytes()))})
	}
	folders, unlisted := r.OfflineSets.Folders(r.Ctx, &nodepb.ShowOfflineSetsRequest{})
	if len(holders) == 0 || unlisted != nil {
		return r.failOrRefuse(cmp.Or(err, unlisted), "drives.no_holder")
	}
	for _, t := range folders.GetTargets() {
		if !t.GetOwnDisk() {
			drives = append(drives, Choice{Value: t.GetPath(), Text: r.Text("offline.target", t.GetPath(), r.Size(t.GetFreeBytes()))})
		}
	}
	_, chosen, _ := strings.Cut(r.id(), "-")
	f := r.form()
	req := &nodepb.WriteDrivesRequest{Holder: f.Select("holder", chosen, required, holders), Folder: f.Select("seed_drive", "", optional, drives)}
	if req.UntilMillis = f.LastDay("seed_until"); !f.Accepted() {
		return nil
	}
	if req.GetFolder() == "" {
		return r.done(failure(r.Seedings.Announce(r.Ctx, &nodepb.AnnounceDrivesRequest{Holder: req.GetHolder(), UntilMillis: req.GetUntilMillis()})))
	}
	return r.follow(r.Seedings.Write(r.Ctx, req))
}

func loadDrives(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	return r.follow(r.Seedings.Load(r.Ctx, &nodepb.LoadDrivesRequest{}))
}

func endSeeding(r *Request) error {
	owner, holder, ok := strings.Cut(r.id(), "-")
	if !ok {
		return r.refuse("form.gone")
	}
	if r.section("").Text = []string{r.Text("drives.between", r.Centre(owner), r.Centre(holder))}; !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Seedings.GiveUp(r.Ctx, &nodepb.GiveUpDrivesRequest{Owner: owner, Holder: holder})))
}
