package routine

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/host/areacode"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/registry"
)

const regionPage = "members/region"

func regionJobs() []Job {
	return []Job{
		view(regionPage, "Regions/List", "network region show", regions),
		collected(form("members/describe-region", "Regions/Describe", "network region describe FILE", describeRegion), showRegionTokens),
		form("members/approve-region", "Regions/Approve", "network region approve CODE", approveRegion),
		form("members/decline-region", "Regions/Decline", "network region decline CODE", declineRegion),
	}
}

func regions(r *Request) error {
	all, err := r.Regions.List(r.Ctx, &nodepb.ListRegionsRequest{})
	if err != nil {
		return err
	}
	r.page.Actions = r.links("", "members/describe-region")
	if len(all.GetRegions()) == 0 {
		r.section("").Empty = r.Text("region.none")
	}

	inReview := r.waitingRequests("Regions/Approve")
	for _, x := range all.GetRegions() {
		s := r.region(x)
		switch {
		case x.GetState() != "waits":
		case x.GetSuperior() == r.Me.GetCode():
			s.Actions = r.links(x.GetId(), "members/decline-region")
		case slices.Contains(inReview, review.Describe(approvalOf(x))):
			s.Text = append(s.Text, r.Text("agreement.in_review"))
		default:
			s.Actions = slices.Concat(r.buttons(x.GetId(), "members/approve-region"), r.links(x.GetId(), "members/decline-region"))
		}
	}
	return nil
}

// region adds a section with a registered description.
func (r *Request) region(x *nodepb.RegionStatus) *Section {
	s := r.regionTable(x.GetRows(), x.GetState() == "approved")
	s.Heading = r.Text("region.of", r.Centre(x.GetSuperior()), day(x.GetDescribedAtMillis()), r.class(x.GetPlan().GetClass()))
	s.Text = []string{r.word("region_state", x.GetState())}
	if x.GetState() == "waits" {
		s.Text = []string{r.Text("region.waits_for", r.Centre(x.GetWaitsFor()))}
	}
	return s
}

// regionTable adds a section with a row for each centre. Until a plan is registered, an agreement that is missing is no fault.
func (r *Request) regionTable(rows []*nodepb.RegionRow, registered bool) *Section {
	s := r.table("", "", "column.centre", "column.state", "region.holders", "column.class")
	for _, x := range rows {
		state := Cell{Text: r.word("region_centre", x.GetState())}
		switch {
		case x.GetState() == "member":
			state.Mood = good
		case x.GetState() == "invited":
			state.Note = r.Text("region.invited_until", moment(x.GetInvitedUntilMillis()))
		case x.GetState() == "uninvited" && !registered:
			state.Text = r.Text("region.to_invite")
		default:
			state.Mood = look
		}

		class := Cell{Text: r.Text("region.class_met"), Mood: good}
		if len(x.GetLacks()) > 0 {
			class = Cell{Text: r.Text("region.class_short"), Mood: look}
		}
		for _, lack := range x.GetLacks() {
			class.Note += r.word("region_lack", lack)
		}
		s.row(Cell{Text: x.GetName(), Note: x.GetCode()}, state, r.regionHolders(x, registered), class)
	}
	return s
}

// regionHolders names a centre's holders, and who has not accepted yet.
func (r *Request) regionHolders(x *nodepb.RegionRow, registered bool) Cell {
	var names, ended, awaited []string
	for _, h := range x.GetHolders() {
		names = append(names, h.GetName())
		if h.GetState() == "none" && registered {
			ended = append(ended, h.GetName())
		}
		if slices.Contains(h.GetWaitsFor(), x.GetCode()) && !slices.Contains(awaited, x.GetName()) {
			awaited = slices.Insert(awaited, 0, x.GetName())
		}
		if slices.Contains(h.GetWaitsFor(), h.GetCode()) {
			awaited = append(awaited, h.GetName())
		}
	}

	c := Cell{Text: cmp.Or(r.list(names), r.Text("region.no_holder"))}
	if len(ended) > 0 {
		c.Note = r.Text("region.not_agreed", r.list(ended))
	}
	if len(awaited) > 0 {
		c.Note += r.Text("region.awaited", r.list(awaited))
	}
	if c.Note == "" && registered && len(names) > 0 {
		c.Note = r.Text("region.in_force")
	}
	return c
}

// describeRegion takes two submissions: the first shows the plan, and the second sends the plan that was shown for review.
func describeRegion(r *Request) error {
	if r.asksForAddress() {
		return nil
	}
	r.page.Back = regionPage
	classes, err := r.protectionClasses()
	if err != nil {
		return err
	}

	f := r.form()
	f.Submit = r.Text("region.show")
	req := &nodepb.PreviewRegionRequest{List: f.Area("region_list", r.lowerDivisions(), required)}
	req.Class = f.Select("class", "standard", required, words(r, "class", classes...))
	req.ValidSeconds = f.Number("valid_days", 14, 1, 30) * 24 * 3600
	req.Again = f.Check("invite_again", false)
	seen := f.Hidden("seen", "")
	if !f.Accepted() {
		return nil
	}

	preview, err := r.Regions.Preview(r.Ctx, req)
	if err != nil {
		return err
	}
	describe := &nodepb.DescribeRegionRequest{Plan: preview.GetPlan()}
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(review.Describe(describe))))
	if preview.GetChanges() && seen == digest {
		return showRegionTokens(r, describe)
	}

	s := r.regionTable(preview.GetRows(), false)
	s.Heading = r.Text("region.plan")
	if !preview.GetChanges() {
		s.Text = []string{r.Text("region.unchanged")}
		return nil
	}
	s.Text = []string{r.Text("region.check")}
	if ca := preview.GetWaitsFor(); ca != "" {
		s.Text = append(s.Text, r.Text("region.needs_ca", r.Centre(ca)))
	}
	f.Fields[len(f.Fields)-1].Value, f.Submit = digest, r.Text("form.prepare")
	return nil
}

// lowerDivisions returns a line for each division directly below this centre.
func (r *Request) lowerDivisions() string {
	var b strings.Builder
	for _, d := range areacode.Beside(r.KnownDivisions()).All() {
		if d.Parent == r.Me.GetCode() && d.InUse() {
			fmt.Fprintln(&b, d.Code, d.Name)
		}
	}
	return b.String()
}

// HasRegion reports whether any division lies below a centre.
func HasRegion(known *registry.DivisionTable, code string) bool {
	return slices.ContainsFunc(areacode.Beside(known).All(), func(d registry.Division) bool { return d.Parent == code })
}

func showRegionTokens(r *Request, req *nodepb.DescribeRegionRequest) error {
	reply, err := r.Regions.Describe(r.Ctx, req)
	if err != nil {
		return err
	}
	r.page.Back = regionPage
	x := reply.GetRegion()
	if len(reply.GetTokens()) == 0 {
		r.result(good, r.Text("region.proposed"))
		r.region(x)
		return nil
	}

	s := r.result(good, r.Text("region.tokens", len(reply.GetTokens())))
	if ca := x.GetWaitsFor(); ca != "" {
		s.Mood, s.Text = look, append(s.Text, r.Text("region.needs_ca", r.Centre(ca)))
	}

	var all strings.Builder
	table := r.table("", "", "column.centre", "region.token")
	for _, t := range reply.GetTokens() {
		name := first(x.GetRows(), func(row *nodepb.RegionRow) bool { return row.GetCode() == t.GetCode() }).GetName()
		fmt.Fprintf(&all, "%s\t%s\t%s\n", t.GetCode(), name, t.GetToken())
		table.row(Cell{Text: name, Note: t.GetCode()}, Cell{Secret: t.GetToken()})
	}
	s.Files = []File{{Name: "invitations-" + r.Me.GetCode() + ".txt", Content: []byte(all.String())}}
	return nil
}

// waitingRegion returns the description that the page is about, and shows it.
func (r *Request) waitingRegion() (*nodepb.RegionStatus, error) {
	r.page.Back = regionPage
	all, err := r.Regions.List(r.Ctx, &nodepb.ListRegionsRequest{})
	x := first(all.GetRegions(), func(x *nodepb.RegionStatus) bool { return x.GetId() == r.id() && x.GetState() == "waits" })
	if x == nil {
		return nil, r.failOrRefuse(err, "form.gone")
	}
	r.region(x)
	return x, nil
}

func approvalOf(x *nodepb.RegionStatus) *nodepb.ApproveRegionRequest {
	return &nodepb.ApproveRegionRequest{Superior: x.GetSuperior(), Id: x.GetId(), Plan: x.GetPlan()}
}

func approveRegion(r *Request) error {
	x, err := r.waitingRegion()
	if err != nil || !r.form().Accepted() {
		return err
	}
	_, err = r.Regions.Approve(r.Ctx, approvalOf(x))
	return r.done(err)
}

func declineRegion(r *Request) error {
	x, err := r.waitingRegion()
	if err != nil {
		return err
	}
	f := r.form()
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	_, err = r.Regions.Decline(r.Ctx, &nodepb.DeclineRegionRequest{Superior: x.GetSuperior(), Id: x.GetId()})
	return r.done(err)
}
