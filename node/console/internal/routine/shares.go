package routine

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/console/internal/offered"
	"dengbei/node/console/internal/sharefile"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
)

// split adds a section that says who holds the shares of a split.
func (r *Request) split(heading, never string, x *nodepb.SplitStatus) *Section {
	s := r.table(heading, "", "escrow.holder", "column.state", "escrow.tried_own")
	if x == nil {
		s.Mood, s.Text = bad, []string{r.Text(never)}
		return s
	}
	s.Mood, s.Text = good, []string{r.Text("escrow.state", day(x.GetMadeAtMillis()), x.GetShares(), x.GetThreshold())}
	for i, h := range x.GetHolders() {
		var state Cell
		switch downloads := h.GetDownloads(); {
		case h.GetClosed():
			s.Mood, state = look, Cell{Text: r.Text("escrow.holder_closed"), Mood: bad}
		case h.GetLost():
			s.Mood, state = look, Cell{Text: r.Text("escrow.lost"), Mood: bad}
		case len(downloads) > 0:
			state = Cell{Text: r.Text("escrow.collected"), Mood: good, Note: moment(downloads[0].GetAtMillis()) + " · " + downloads[0].GetAddress()}
		case h.GetAccount() != "":
			s.Mood, state = look, Cell{Text: r.Text("escrow.uncollected"), Mood: look}
		}
		name := text(r.word("role", holderName(r.Console, h.GetName())))
		if note := outsideNote(r.Console, h.GetAccount()); note != "" && !r.page.says(note) {
			s.Text = append(s.Text, note)
		}
		tried := first(x.GetTrials(), func(t *nodepb.ShareTrial) bool { return int(t.GetIndex()) == i+1 })
		trial := text(day(tried.GetAtMillis()))
		if tried == nil && state.Mood == good {
			trial = Cell{Text: r.Text("escrow.untried"), Mood: look}
		}
		s.row(name, state, trial)
	}
	if len(x.GetHolders()) == 0 { // split by command
		for _, t := range x.GetTrials() {
			s.row(text(r.Text("escrow.numbered", t.GetIndex(), r.NameAt(t.GetBy()+"@"+r.Me.GetCode(), t.GetAtMillis()))), Cell{}, text(day(t.GetAtMillis())))
		}
	}
	if x.GetKeepEarlier() {
		s.Mood, s.Text = look, slices.Insert(s.Text, 0, r.Text("escrow.keep_earlier"))
	} else if s.Mood == look && x.GetEarlierHeld() {
		s.Text = append(s.Text, r.Text("escrow.earlier_held"))
	}
	if sets := x.GetEarlierSets(); len(sets) > 0 {
		s.Mood, s.Text = look, slices.Insert(s.Text, 0, r.Text("escrow.earlier_sets", strings.ToUpper(r.list(sets))))
	}
	return s
}

// allHolders has a person twice if she also holds a share of the CA.
func allHolders(all *nodepb.SharesReply) []*nodepb.ShareHolder {
	if !all.GetCaHere() {
		return all.GetCentre().GetHolders()
	}
	return slices.Concat(all.GetCentre().GetHolders(), all.GetCa().GetHolders())
}

func holderLeft(all *nodepb.SharesReply) bool {
	return slices.ContainsFunc(allHolders(all), (*nodepb.ShareHolder).GetClosed)
}

func (r *Request) adviseRetirement(s *Section) {
	s.Mood, s.Text, s.Actions = look, append(s.Text, r.Text("escrow.departed")), r.links("", "escrow/retire")
}

func (p *Page) says(text string) bool {
	return slices.ContainsFunc(p.Sections, func(s *Section) bool { return slices.Contains(s.Text, text) })
}

func holderName(c Console, name string) string {
	if name == escrow.Envelope {
		return c.Text("escrow.envelope")
	}
	return name
}

// outsideNote says what it means that a holder has no account at this centre. It is empty for any other.
func outsideNote(c Console, holder string) string {
	switch {
	case holder == escrow.Envelope:
		return c.Text("escrow.envelope_means")
	case strings.Contains(holder, "@"):
		return c.Text("escrow.superior_means")
	}
	return ""
}

// PresentedShares returns a section that says who has presented a share of a split at a centre, and how many are missing.
func PresentedShares(c Console, centre string, x *nodepb.SplitStatus) *Section {
	s := &Section{Heading: c.Text("escrow.presented_so_far"), Mood: good, Text: []string{c.Text("escrow.enough")}}
	if x == nil {
		s.Mood, s.Text[0] = bad, c.Text("escrow.never")
	} else if x.GetMissing() > 0 {
		s.Mood, s.Text[0] = look, c.Text("escrow.missing", x.GetThreshold(), x.GetMissing())
	}
	var names []string
	for _, h := range x.GetHolders() {
		names = append(names, holderName(c, h.GetName()))
	}
	if len(names) > 0 {
		s.Facts = []Fact{{Name: c.Text("escrow.holder"), Value: strings.Join(names, c.Text("list.separator"))}}
	}
	s.Columns = []string{c.Text("escrow.share"), c.Text("column.state")}
	for _, p := range x.GetPresented() {
		share, state := text(c.Text("escrow.numbered", p.GetIndex(), holderName(c, p.GetHolder()))), Cell{Text: c.Text("escrow.received"), Mood: good}
		if p.GetBy() != "" && outsideNote(c, p.GetBy()) == "" {
			share.Note = c.Text("escrow.presented_by", c.Name(p.GetBy()+"@"+centre))
		}
		if p.GetOutdated() {
			state = Cell{Text: c.Text("escrow.outdated"), Mood: bad, Note: c.Text("escrow.outdated_why")}
		}
		s.row(share, state)
	}
	return s
}

// holdersForm asks among whom to split. It proposes the holders and the threshold of the last split.
func (r *Request) holdersForm() (*Form, *nodepb.SplitAmongRequest, error) {
	all, err1 := r.Shares.Show(r.Ctx, &nodepb.ShowSharesRequest{WithSuperior: true})
	officers, err2 := r.officers(func(*nodepb.Named) bool { return true })
	if err := cmp.Or(err1, err2); err != nil {
		return nil, nil, err
	}
	if r.job.Method == "Shares/Split" && holderLeft(all) {
		r.adviseRetirement(r.section(""))
	}
	proposed := offered.ShareHolders(all.GetCentre().GetHolders(), officers)
	note := r.Text("escrow.superior_means") // beside the first of them
	for _, o := range all.GetSuperiorOfficers() {
		_, code, _ := strings.Cut(o.GetAccount(), "@")
		name := r.Text("name.visitor", cmp.Or(o.GetName(), o.GetAccount()), r.Centre(code))
		officers, note = append(officers, Choice{Value: o.GetAccount(), Text: name, Note: note}), ""
	}
	threshold := uint32(3)
	if r.Me.GetStaffing() == "small" {
		officers = append(officers, Choice{Value: escrow.Envelope, Text: r.Text("escrow.envelope"), Note: r.Text("escrow.envelope_means")})
		threshold = 2
	}
	f := r.form()
	req := &nodepb.SplitAmongRequest{Holders: f.Several("holders", proposed, officers)}
	n := len(req.GetHolders())
	f.Want(n >= 3 && n <= identity.MaxShares, "escrow.holder_count", identity.MaxShares)
	req.Threshold = uint32(f.Number("threshold", int64(cmp.Or(all.GetCentre().GetThreshold(), threshold)), 2, int64(max(2, n-1))))
	return f, req, nil
}

func splitAmong(r *Request) error {
	f, req, err := r.holdersForm()
	if err != nil || !f.Accepted() {
		return err
	}
	return r.done(failure(r.Shares.Split(r.Ctx, req)))
}

func retireKeys(r *Request) error {
	f, req, err := r.holdersForm()
	if err != nil || !f.Accepted() {
		return err
	}
	return r.done(failure(r.SealingKeys.Retire(r.Ctx, req)))
}

func replaceCA(r *Request) error {
	f, req, err := r.holdersForm()
	if err != nil || !f.Accepted() {
		return err
	}
	return r.done(failure(r.Shares.ReplaceCA(r.Ctx, req)))
}

// presentCA takes the shares of a lost CA holder's officers, one after the other.
func presentCA(r *Request) error {
	all, err := r.Shares.Show(r.Ctx, &nodepb.ShowSharesRequest{})
	switch {
	case err != nil:
		return err
	case all.GetCaHere():
		return r.refuse("escrow.ca_here")
	case all.GetCa() == nil:
		return r.refuse("escrow.ca_by_copy")
	}
	s := PresentedShares(r.Console, "", all.GetCa())
	if r.page.Sections = append(r.page.Sections, s); all.GetCa().GetMissing() == 0 {
		r.page.Actions = r.links("", "escrow/replace-ca")
	}
	r.page.Actions = append(r.page.Actions, r.links("", "members/lost")...)
	f := r.form()
	upload := shareUpload(f, true)
	if f.Submit = r.Text("share.present"); !f.Accepted() {
		return nil
	}
	shares, problem := upload.Shares(true)
	if problem != "" {
		return r.refuse(problem)
	}
	r.page.Redirect = r.job.Path
	return sharefile.PresentEach(shares, func(encoded []byte) error {
		return failure(r.Shares.PresentCA(r.Ctx, &nodepb.PresentCARequest{Share: encoded}))
	})
}
