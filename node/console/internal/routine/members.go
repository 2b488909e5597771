package routine

import (
	"cmp"
	"encoding/hex"
	"slices"

	"dengbei/node/console/internal/offered"
	"dengbei/node/internal/host/areacode"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/text/typed"
)

func memberJobs() []Job {
	return []Job{
		collected(form("members/invite", "Network/Invite", "network invite CODE", invite), showInvitation),
		collected(form("members/reinvite", "Network/Invite", "network invite CODE --replace", reinvite), showInvitation),
		form("members/promote", "Network/ChangeVote", "network promote CODE", func(r *Request) error { return changeVote(r, true) }),
		form("members/demote", "Network/ChangeVote", "network demote CODE", func(r *Request) error { return changeVote(r, false) }),
		form("members/remove", "Network/PrepareRemoval", "network remove CODE", prepareRemoval),
		form("members/confirm-removal", "Network/Remove", "network approve-removal CODE", confirmRemoval),
		form("members/date", "Network/ConfirmDate", "network confirm-date DAY", confirmDate),
	}
}

func (r *Request) members() (*nodepb.MembersReply, error) {
	all, err := r.Network.Members(r.Ctx, &nodepb.MembersRequest{})
	slices.SortFunc(all.GetMembers(), func(a, b *nodepb.MemberStatus) int { return cmp.Compare(a.GetServerId(), b.GetServerId()) })
	return all, err
}

// otherCentres returns the members but this one.
func (r *Request) otherCentres() (choices []Choice, err error) {
	all, err := r.members()
	for _, m := range all.GetMembers() {
		if code := m.GetMember().GetCode(); code != r.Me.GetCode() {
			choices = append(choices, Choice{Value: code, Text: r.Centre(code)})
		}
	}
	return choices, err
}

// member returns the one that the page is about, and names it there.
func (r *Request) member() (*nodepb.MemberStatus, *Section, error) {
	all, err := r.members()
	m := first(slices.Concat(all.GetMembers(), all.GetBeingReplaced()), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == r.id() })
	if m == nil {
		return nil, nil, r.failOrRefuse(err, "form.gone")
	}
	s := r.section("")
	r.fact(s, "column.centre", r.Centre(r.id()))
	r.fact(s, "network.role", r.word("role", offered.MemberRole(m)))
	return m, s, nil
}

func invite(r *Request) error {
	if r.asksForAddress() {
		return nil
	}
	all, err := r.members()
	if err != nil {
		return err
	}
	isMember := func(code string) bool {
		return first(all.GetMembers(), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == code }) != nil
	}
	f, known := r.form(), r.KnownDivisions()
	country := areacode.Beside(known)
	listed := f.Select("division", "", optional, r.choicesIn(country, func(d registry.Division) bool { return !isMember(d.Code) }))
	vote := f.Select("voter", "proposed", required, words(r, "vote", "proposed", "on", "off"))
	req := &nodepb.InviteRequest{Code: listed, ValidSeconds: invitationSeconds(f)}
	f.Heading("invitation.unlisted")
	code := typed.Code(f.Text("division_code", "", optional))
	f.Want((listed == "") != (code == ""), "invitation.one_division")
	name := f.Text("division_name", "", optional)
	parent := f.Select("parent", "", optional, r.choicesIn(country, canBeParent))
	cityCode, cityName := typed.Code(f.Text("city_code", "", optional)), f.Text("city_name", "", optional)
	if !f.Accepted() {
		return nil
	}
	if req.Name, req.Parent, req.ParentName = areacode.Entry(known, listed); listed == "" {
		req.Code, req.Name, req.Parent, req.ParentName = code, name, cmp.Or(cityCode, parent), cityName
		if cityCode == "" && cityName == "" {
			req.ParentName, _, _ = areacode.Entry(known, parent)
		}
	}
	if _, err := known.Entry(req.GetCode(), req.GetName(), req.GetParent(), req.GetParentName()); err != nil {
		return r.refuse("invitation.bad_division")
	}
	req.Voter = vote == "on" || vote == "proposed" && offered.ProposesVote(all.GetMembers(), req.GetCode())
	return showInvitation(r, req)
}

func invitationSeconds(f *Form) int64 { return f.Number("valid_days", 3, 1, 30) * 24 * 3600 }

func reinvite(r *Request) error {
	m, _, err := r.member()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.InviteRequest{Code: r.id(), Voter: m.GetMember().GetVoter(), Replace: true, ValidSeconds: invitationSeconds(f)}
	if f.Confirm("lost"); !f.Accepted() {
		return nil
	}
	return showInvitation(r, req)
}

func showInvitation(r *Request, req *nodepb.InviteRequest) error {
	reply, err := r.Network.Invite(r.Ctx, req)
	if err != nil {
		return err
	}
	s := r.result(good, r.Text("invitation.made", cmp.Or(req.GetName(), r.Centre(req.GetCode())), moment(reply.GetExpiresAtMillis())), r.Text("invitation.secret"))
	s.Secret, s.Files = reply.GetToken(), []File{{Name: "invitation-" + req.GetCode() + ".txt", Content: []byte(reply.GetToken() + "\n")}}
	return nil
}

func changeVote(r *Request, voter bool) error {
	if _, _, err := r.member(); err != nil || !r.form().Accepted() {
		return err
	}
	_, err := r.Network.ChangeVote(r.Ctx, &nodepb.ChangeVoteRequest{Code: r.id(), Voter: voter})
	return r.done(err)
}

// dependencies shows what goes with a centre, and returns the repositories that no other centre has.
func dependencies(r *Request, s *Section) (only []Choice, err error) {
	d, err := r.Network.PrepareRemoval(r.Ctx, &nodepb.PrepareRemovalRequest{Code: r.id()}) // without a reason it prepares nothing
	r.fact(s, "column.records", r.Text("removal.records", d.GetRecords()))
	for _, c := range d.GetCopies() {
		name := r.Text("removal.copy", r.Name(c.GetRepository()), r.Centre(c.GetOwner()), c.GetElsewhere())
		if r.fact(s, "copies.repository", name); c.GetElsewhere() == 0 {
			only = append(only, Choice{Value: c.GetRepository(), Text: name})
		}
		if c.GetLastOffsite() {
			s.Mood, s.Text = bad, append(s.Text, r.Text("removal.last_offsite", r.Name(c.GetRepository()), r.Centre(c.GetOwner())))
		}
	}
	return only, err
}

func prepareRemoval(r *Request) error {
	_, s, err := r.member()
	if err != nil {
		return err
	}
	only, err := dependencies(r, s)
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.PrepareRemovalRequest{Code: r.id(), Reason: f.Text("reason", "", required)}
	if len(only) > 0 {
		req.GiveUp = f.Several("give_up", nil, only)
	}
	if !f.Accepted() {
		return nil
	}
	_, err = r.Network.PrepareRemoval(r.Ctx, req)
	return r.prepared(err)
}

func confirmRemoval(r *Request) error {
	m, s, err := r.member()
	if err != nil {
		return err
	}
	if !offered.RemovalWaits(m) {
		return r.refuse("form.gone")
	}
	if _, err := dependencies(r, s); err != nil {
		return err
	}
	removal := m.GetMember().GetRemoval()
	r.fact(s, "column.by", r.NameAt(removal.GetOfficer(), removal.GetPreparedAtMillis()))
	r.fact(s, "field.reason", removal.GetReason())
	r.fact(s, "field.give_up", r.list(removal.GetGivenUp()))
	f := r.form()
	seen, err := hex.DecodeString(f.Hidden("seen", hex.EncodeToString(removal.GetId())))
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	if err != nil {
		return r.refuse("form.gone")
	}
	_, err = r.Network.Remove(r.Ctx, &nodepb.RemoveRequest{Code: r.id(), Id: seen})
	return r.done(err)
}
