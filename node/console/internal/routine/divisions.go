package routine

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func divisionJobs() []Job {
	return []Job{
		view("divisions", "Divisions/Preview", "network division list", divisions),
		form("divisions/import", "Divisions/Import", "network division import FILE", importDivisions),
		form("divisions/edit", "Divisions/Import", "network division set CODE", editDivision),
		form("divisions/withdraw", "Divisions/Import", "network division withdraw", withdrawDivisions),
		form("divisions/consent", "Divisions/Consent", "network division consent", consentToMove),
		form("divisions/close", "Closures/Offer", "network division close", offerClosure),
		form("divisions/take-over", "Closures/Accept", "network division take-over CODE", acceptClosure),
	}
}

// divisionChoices is [Request.choicesIn] the network's table.
func (r *Request) divisionChoices(fits func(registry.Division) bool) []Choice {
	return r.choicesIn(r.KnownDivisions(), fits)
}

// choicesIn returns the divisions in use that fit: those above and below this centre, then the rest of its province, then all others.
func (r *Request) choicesIn(table *registry.DivisionTable, fits func(registry.Division) bool) []Choice {
	var line, near, far []Choice
	for _, d := range table.All() {
		switch c := (Choice{Value: d.Code, Text: table.FullName(d.Code)}); {
		case !d.InUse() || !fits(d):
		case table.Supervises(d.Code, r.Me.GetCode()) || table.Supervises(r.Me.GetCode(), d.Code):
			line = append(line, c)
		case d.Code[:2] == r.Me.GetCode()[:2]:
			near = append(near, c)
		default:
			far = append(far, c)
		}
	}
	return slices.Concat(line, near, far)
}

func canBeParent(d registry.Division) bool { return d.Level != registry.LevelCounty }

func (r *Request) showMoves(moves []*nodepb.DivisionMove) *Section {
	s := r.table("divisions.moves", "", "column.centre", "divisions.from", "divisions.to", "column.state")
	for _, m := range moves {
		state := Cell{Text: r.Text("divisions.waits"), Mood: look}
		if m.GetConsented() {
			state = Cell{Text: r.Text("divisions.consented"), Mood: good}
		}
		s.row(text(r.Centre(m.GetCode())), text(m.GetFrom()), text(m.GetTo()), state)
	}
	return s
}

func (r *Request) ownMove(list *nodepb.ListDivisionsReply) *nodepb.DivisionMove {
	return first(list.GetMoves(), func(m *nodepb.DivisionMove) bool { return m.GetCode() == r.Me.GetCode() && !m.GetConsented() })
}

// divisions shows one division and those directly below it; at first this centre's province.
func divisions(r *Request) error {
	list, err1 := r.Divisions.List(r.Ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true})
	all, err2 := r.members()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	actions := func(id string, paths ...string) []Link {
		if !strings.HasPrefix(all.GetCaHolder(), r.Me.GetCode()) {
			return nil
		}
		return r.links(id, paths...)
	}
	r.page.Actions = actions("", "divisions/import")
	if len(list.GetMoves()) > 0 {
		s := r.showMoves(list.GetMoves())
		if s.Actions = actions("", "divisions/withdraw"); r.ownMove(list) != nil {
			s.Actions = append(s.Actions, r.links("", "divisions/consent")...)
		}
	}
	if err := r.showClosures(); err != nil {
		return err
	}
	table := r.KnownDivisions()
	area := r.id()
	if path := table.Path(r.Me.GetCode()); area == "" && len(path) > 0 {
		area = path[0].Code
	}
	s := r.table("", "divisions.none", "field.division_name", "field.division_code", "column.state", "people.action")
	s.Heading = cmp.Or(table.FullName(area), r.Text("divisions.provinces"))
	if top, err := table.Of(area); err == nil {
		s.Actions = []Link{{Text: r.Text("divisions.up"), Href: href("divisions", cmp.Or(top.Parent, "all"))}}
	} else {
		area = ""
	}
	for _, d := range table.All() {
		if d.Parent != area {
			continue
		}
		name, state := text(d.Name), text(r.Text("divisions.in_use"))
		if d.Level != registry.LevelCounty {
			name.Href = href("divisions", d.Code)
		}
		if !d.InUse() {
			state = Cell{Text: r.Text("divisions.retired"), Note: table.Name(d.Successor)}
		}
		s.row(name, text(d.Code), state, Cell{Links: actions(d.Code, "divisions/edit")})
	}
	return nil
}

func importDivisions(r *Request) error {
	if r.Values.Has("change") {
		return confirmDivisions(r)
	}
	f := r.form()
	f.Submit = r.Text("divisions.preview")
	req := &nodepb.PreviewDivisionsRequest{List: f.File("division_list", required).Content,
		Area: f.Select("area", "", optional, r.divisionChoices(func(d registry.Division) bool { return d.Level == registry.LevelProvince }))}
	if !f.Accepted() {
		return nil
	}
	return previewDivisions(r, req)
}

func editDivision(r *Request) error {
	if r.Values.Has("change") {
		return confirmDivisions(r)
	}
	d, err := r.KnownDivisions().Of(r.id())
	if err != nil {
		return r.refuse("form.gone")
	}
	r.fact(r.section(""), "field.division", r.KnownDivisions().Place(d.Code))
	f, row := r.form(), d.Row()
	f.Submit = r.Text("divisions.preview")
	row.Name = f.Text("division_name", d.Name, required)
	if d.Level != registry.LevelProvince {
		row.Parent = f.Select("parent", d.Parent, required, r.divisionChoices(canBeParent))
	}
	row.Until = uint32(f.Number("retired_in", int64(d.Until), 0, int64(now().Year()+1)))
	row.Successor = f.Select("successor", d.Successor, optional, r.divisionChoices(func(o registry.Division) bool { return o.Code != d.Code }))
	if !f.Accepted() {
		return nil
	}
	return previewDivisions(r, &nodepb.PreviewDivisionsRequest{Rows: []*registrypb.Division{row}})
}

// shownDivisions bounds the new ones in a preview. Every change of an existing one is shown.
const shownDivisions = 50

// previewDivisions shows what would change, above a form that carries the change.
func previewDivisions(r *Request, req *nodepb.PreviewDivisionsRequest) error {
	p, err := r.Divisions.Preview(r.Ctx, req)
	if err != nil {
		return err
	}
	if p.GetRequest() == nil {
		r.result(good, r.Text("divisions.up_to_date"))
		return nil
	}
	s := r.result(look, r.Text("divisions.summary", len(p.GetAdded()), len(p.GetChanged())))
	r.fact(s, "divisions.absent", r.list(p.GetAbsent()))
	r.fact(s, "divisions.split", r.list(p.GetSplit()))
	if len(p.GetMoves()) > 0 {
		r.showMoves(p.GetMoves())
	}
	s = r.table("", "", "field.division_name", "field.division_code", "field.parent", "field.retired_in", "field.successor")
	rows := slices.Concat(p.GetChanged(), p.GetAdded())
	name := func(code string) string {
		return cmp.Or(first(rows, func(d *registrypb.Division) bool { return d.GetCode() == code }).GetName(), r.KnownDivisions().Name(code))
	}
	for _, d := range rows[:min(len(rows), len(p.GetChanged())+shownDivisions)] {
		var until Cell
		if d.GetUntil() != 0 {
			until.Text = strconv.Itoa(int(d.GetUntil()))
		}
		s.row(text(d.GetName()), text(d.GetCode()), text(name(d.GetParent())), until, text(name(d.GetSuccessor())))
	}
	change, err := proto.Marshal(p.GetRequest())
	f := r.form()
	f.Upload = true // which may be larger than a plain form
	f.Fields = []*Field{{Kind: "hidden", Name: "change", Value: base64.StdEncoding.EncodeToString(change)}}
	return err
}

func confirmDivisions(r *Request) error {
	req := &nodepb.ImportDivisionsRequest{}
	if change, err := base64.StdEncoding.DecodeString(r.value("change")); !r.Post || err != nil || proto.Unmarshal(change, req) != nil {
		return r.refuse("form.gone")
	}
	return r.done(failure(r.Divisions.Import(r.Ctx, req)))
}

func withdrawDivisions(r *Request) error {
	list, err := r.Divisions.List(r.Ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true})
	if len(list.GetMoves()) == 0 {
		return r.failOrRefuse(err, "form.gone")
	}
	if r.showMoves(list.GetMoves()); !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Divisions.Import(r.Ctx, &nodepb.ImportDivisionsRequest{Withdraw: true})))
}

func consentToMove(r *Request) error {
	list, err := r.Divisions.List(r.Ctx, &nodepb.ListDivisionsRequest{RegisteredOnly: true})
	move := r.ownMove(list)
	if move == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	r.showMoves([]*nodepb.DivisionMove{move})
	f := r.form()
	req := &nodepb.ConsentDivisionsRequest{Sequence: list.GetSequence(), Place: f.Hidden("seen", move.GetTo())}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Divisions.Consent(r.Ctx, req)))
}
