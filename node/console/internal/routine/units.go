package routine

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func unitJobs() []Job {
	return []Job{
		view("units/show", "Registrants/Show", "registrant show", showUnit),
		view("unit", "Registrants/Agree", "registrant show", showUnit),
		form("units/add", "Registrants/Change", "registrant add", addUnit),
		form("units/correct", "Registrants/Change", "registrant correct", correctUnit),
		form("units/rename", "Registrants/Change", "registrant rename", renameUnit),
		form("units/end", "Registrants/Change", "registrant end", endUnit),
		form("units/assign", "Successions/Assign", "registrant assign UNIT", assignRecords(false)),
		form("units/secrets", "Successions/Assign", "registrant assign UNIT --trade-secrets", assignRecords(true)),
		form("units/credential", "Network/AddRegistrant", "registrant add --out DIR", issueCredential),
		form("units/apply", "Registrants/Apply", "registrant apply", applyAsUnit),
		form("units/decide", "Registrants/Decide", "registrant approve", decideApplication),
		form("units/propose", "Registrants/Propose", "registrant agreement propose", proposeToUnit),
		form("units/sign", "Registrants/Agree", "registrant agreement sign", signUnitAgreement),
		form("units/withdraw", "Registrants/Withdraw", "registrant agreement end", withdrawUnitAgreement),
	}
}

func unitName(e *nodepb.UnitEntry) string {
	return cmp.Or(e.GetUnit().GetName(), e.GetPerson(), e.GetUnit().GetId())
}

// maxUnitPages bounds a list of choices.
const maxUnitPages = 20

// units returns this centre's, with those that have ended.
func (r *Request) units() (all []*nodepb.UnitEntry, err error) {
	req := &nodepb.ListUnitsRequest{Ended: true, Limit: 1000}
	for range maxUnitPages {
		page, err := r.Registrants.List(r.Ctx, req)
		if err != nil {
			return nil, err
		}
		if all, req.After = append(all, page.GetUnits()...), page.GetNextAfter(); req.GetAfter() == "" {
			break
		}
	}
	return all, nil
}

// unitChoices leaves out the units that have ended, and one more.
func unitChoices(all []*nodepb.UnitEntry, but string) (choices []Choice) {
	for _, e := range all {
		if u := e.GetUnit(); u.GetUntilMillis() == 0 && u.GetId() != but {
			choices = append(choices, Choice{Value: u.GetId(), Text: unitName(e)})
		}
	}
	return choices
}

// unitNamed returns the name of a unit, or its ID for whoever may not know more.
func (r *Request) unitNamed(id string) string {
	if !r.May("Registrants/List") {
		return id
	}
	if e, err := r.Registrants.Show(r.Ctx, &nodepb.ShowUnitRequest{Id: id}); err == nil {
		return unitName(e)
	}
	return id
}

func (r *Request) isUnit() bool { return r.Me.GetRole() == string(identity.Registrant) }

// unit returns the one that a form is about, names it on the page, and has the form lead back to it.
func (r *Request) unit() (*nodepb.UnitEntry, error) {
	e, err := r.Registrants.Show(r.Ctx, &nodepb.ShowUnitRequest{Id: r.id()})
	if err != nil {
		return nil, err
	}
	if r.page.Back = href("units/show", e.GetUnit().GetId()); r.isUnit() {
		r.page.Menu, r.page.Back = "menu.unit", "unit"
	}
	r.fact(r.section(""), "column.registrant", unitName(e))
	return e, nil
}

func (r *Request) unitState(e *nodepb.UnitEntry) string {
	switch u := e.GetUnit(); {
	case u.GetUntilMillis() != 0:
		return r.Text("unit.ended", day(u.GetUntilMillis()))
	case u.GetScope() == string(registry.Voluntary):
		return r.word("application", cmp.Or(u.GetApplication(), "none"))
	}
	return r.Text("account.active")
}

func (r *Request) unitAgreement(a *registrypb.UnitAgreement) string {
	if a == nil {
		return ""
	}
	permits := "unit.permits_nothing"
	if a.GetUse() {
		permits = "unit.permits_use"
	} else if a.GetDrills() {
		permits = "unit.permits_drills"
	}
	terms := r.Text("unit.terms", a.GetId(), r.Text(permits), r.lastDay(a.GetUntilMillis()))
	terms = r.Text("unit.custody", terms, r.custody(a.GetCustody()))
	if k := a.GetRetention(); k != nil {
		return r.Text("unit.retention", terms, k.GetDaily(), k.GetWeekly(), k.GetMonthly(), k.GetYearly())
	}
	return terms
}

func showUnit(r *Request) error {
	e, err := r.Registrants.Show(r.Ctx, &nodepb.ShowUnitRequest{Id: r.id()})
	if err != nil {
		return err
	}
	u := e.GetUnit()
	actions := func(paths ...string) []Link {
		if u.GetUntilMillis() != 0 || r.KnownDivisions().CentreOf(u.GetAuthority()) != r.Me.GetCode() {
			return nil
		}
		return r.links(u.GetId(), paths...)
	}
	r.page.Title, r.page.Actions = unitName(e), actions("units/correct", "units/rename", "units/code-rule", "units/end")
	if u.GetUntilMillis() != 0 && r.KnownDivisions().CentreOf(u.GetAuthority()) == r.Me.GetCode() {
		r.page.Actions = r.links(u.GetId(), "units/assign", "units/secrets", "transfers/open")
	}
	if r.isUnit() {
		r.page.Menu, r.page.Back, r.page.Actions = "menu.unit", "", r.links("", "unit/report")
	}

	s := r.section("")
	r.fact(s, "column.state", r.unitState(e))
	r.fact(s, "column.scope", r.word("scope", u.GetScope()))
	r.fact(s, "column.fonds", u.GetFonds())
	r.fact(s, "field.credit_code", u.GetCreditCode())
	r.fact(s, "field.contact", e.GetContact())
	s.Facts = append(s.Facts, Fact{Name: r.Text("units.id"), Value: u.GetId(), Code: true})
	if u.GetEveryDays() > 0 {
		r.fact(s, "field.every_days", fmt.Sprint(u.GetEveryDays()))
	}
	for _, id := range u.GetSuccessors() {
		r.fact(s, "field.successors", r.unitNamed(id))
	}
	s.Actions = []Link{{Text: r.Text("menu.records"), Href: "records?" + url.Values{"registrant": {u.GetId()}}.Encode()}}
	if u.GetScope() == string(registry.Voluntary) && slices.Contains([]string{"", "refused"}, u.GetApplication()) {
		s.Actions = append(s.Actions, actions("units/apply")...)
	} else if u.GetScope() == string(registry.Voluntary) {
		s.Actions = append(s.Actions, actions("units/decide")...)
	}

	s = r.section("units.credential")
	s.Text, s.Actions = []string{r.Text("unit.no_credential")}, actions("units/credential")
	if r.May("Browsers/List") && u.GetAuthority() == r.Me.GetCode() {
		s.Actions = slices.Insert(s.Actions, 0, Link{Text: r.Text("menu.browsers"), Href: "browsers?" + url.Values{"unit": {u.GetId()}}.Encode()})
	}
	if u.GetUntilMillis() != 0 {
		s.Text[0] = r.Text("unit.has_ended")
	} else if e.GetLapsed() {
		s.Text[0] = r.Text("unit.lapsed")
	} else if e.GetRegistrant() {
		s.Text[0] = r.Text("unit.has_credential")
	}

	s = r.section("agreement.title")
	r.fact(s, "agreement.in_force", r.unitAgreement(u.GetAgreement()))
	r.fact(s, "unit.proposal", r.unitAgreement(u.GetProposal()))
	if s.Actions = actions("units/propose"); u.GetProposal() != nil {
		s.Actions = append(s.Actions, actions("units/sign")...)
	}
	if len(s.Facts) == 0 {
		s.Text = []string{r.Text("unit.no_agreement")}
	} else {
		s.Actions = append(s.Actions, actions("units/withdraw")...)
	}

	s = r.table("record.events", "", "due.when", "due.what", "column.registrant", "field.reason")
	for _, v := range slices.Backward(e.GetVersions()) {
		s.row(text(moment(v.GetUnit().GetRegisteredAtMillis())), text(r.word("change", v.GetUnit().GetChange())), text(unitName(v)), text(v.GetReason()))
	}
	return nil
}

func (r *Request) changeUnit(req *nodepb.ChangeUnitRequest) error {
	_, err := r.Registrants.Change(r.Ctx, req)
	return r.done(err)
}

// unitFields are those that a new entry and a correction share.
func unitFields(r *Request, f *Form, req *nodepb.ChangeUnitRequest, e *nodepb.UnitEntry) {
	u := e.GetUnit()
	req.Scope = new(f.Select("scope", cmp.Or(u.GetScope(), string(registry.GovUnit)), required, words(r, "scope", registry.Scopes()...)))
	req.Fonds = new(f.Text("fonds", u.GetFonds(), optional))
	req.CreditCode = new(f.Text("credit_code", u.GetCreditCode(), optional))
	if !e.GetUndisclosed() {
		req.Contact = new(f.Text("contact", e.GetContact(), optional))
	}
}

var shortName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`)

func addUnit(r *Request) error {
	all, err := r.units()
	if err != nil {
		return err
	}
	taken := map[string]bool{}
	for _, e := range all {
		taken[strings.TrimPrefix(e.GetUnit().GetId(), r.Me.GetCode()+"/")] = true
	}
	free := "u001"
	for n := 2; taken[free]; n++ {
		free = fmt.Sprintf("u%03d", n)
	}
	f, req := r.form(), &nodepb.ChangeUnitRequest{Change: registry.UnitEntered}
	name := f.Text("unit_name", "", required)
	unitFields(r, f, req, nil)
	short := f.Text("short_name", free, required)
	f.Want(shortName.MatchString(short), "form.short_name")
	f.Want(!taken[short], "form.taken")
	if req.Name = &name; f.Check("person", false) {
		req.Name, req.Person = nil, &name
	}
	if !f.Accepted() {
		return nil
	}
	req.Id = r.Me.GetCode() + "/" + short
	if _, err = r.Registrants.Change(r.Ctx, req); err == nil {
		r.page.Back = href("units/show", req.GetId())
	}
	return r.done(err)
}

func correctUnit(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	f, req := r.form(), &nodepb.ChangeUnitRequest{Id: r.id(), Change: registry.UnitCorrected}
	if e.GetUnit().GetName() != "" {
		req.Name = new(f.Text("unit_name", e.GetUnit().GetName(), required))
	}
	unitFields(r, f, req, e)
	req.EveryDays = new(uint32(f.Number("every_days", int64(e.GetUnit().GetEveryDays()), 0, 3660)))
	if req.Reason = f.Text("reason", "", optional); !f.Accepted() {
		return nil
	}
	return r.changeUnit(req)
}

func renameUnit(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ChangeUnitRequest{Id: r.id(), Change: registry.UnitRenamed, Name: new(f.Text("new_name", "", required)), OnMillis: f.Day("on"),
		Reason: f.Text("reason", "", optional)}
	if !f.Accepted() {
		return nil
	}
	if e.GetUnit().GetName() == "" { // a natural person's name is sealed
		req.Name, req.Person = nil, req.Name
	}
	return r.changeUnit(req)
}

func endUnit(r *Request) error {
	_, err1 := r.unit()
	all, err2 := r.units()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ChangeUnitRequest{Id: r.id(), Change: registry.UnitEnded, Reason: f.Text("reason", "", required), OnMillis: f.Day("on")}
	if others := unitChoices(all, r.id()); len(others) > 0 {
		req.Successors = f.Several("successors", nil, others)
	}
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	return r.changeUnit(req)
}

func applyAsUnit(r *Request) error {
	if _, err := r.unit(); err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ApplicationRequest{Id: r.id(), Reason: f.Text("reason", "", required)}
	if !f.Accepted() {
		return nil
	}
	_, err := r.Registrants.Apply(r.Ctx, req)
	return r.done(err)
}

func decideApplication(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	r.fact(r.page.Sections[0], "column.state", r.unitState(e))
	r.fact(r.page.Sections[0], "field.reason", e.GetReason())
	f := r.form()
	req := &nodepb.ApplicationRequest{Id: r.id(), Approve: f.Select("decision", "", required, words(r, "change", "approved", "refused")) == "approved"}
	req.Reason = f.Text("reason", "", optional)
	if f.Want(req.GetApprove() || req.GetReason() != "", "form.required"); !f.Accepted() {
		return nil
	}
	_, err = r.Registrants.Decide(r.Ctx, req)
	return r.done(err)
}

func proposeToUnit(r *Request) error {
	if _, err := r.unit(); err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ProposeUnitAgreementRequest{Id: r.id(), Agreement: f.Text("agreement", "", required), Drills: f.Check("drills", true),
		Use: f.Check("use", false), UntilMillis: f.LastDay("until")}
	req.Custody = f.Select("custody", registry.CustodyDistributed, required,
		words(r, "custody", registry.CustodyDistributed, registry.CustodyAtRegistration, registry.CustodyAtTerm))
	f.Heading("unit.retention_rule")
	keep := &registrypb.RetentionRule{Daily: f.Count("keep_daily", registry.MaxKeepDays)}
	daily := f.Fields[len(f.Fields)-1]
	keep.Weekly, keep.Monthly = f.Count("keep_weekly", registry.MaxKeepWeeks), f.Count("keep_monthly", registry.MaxKeepMonths)
	keep.Yearly = f.Count("keep_yearly", registry.MaxKeepYears)
	if f.Mark(daily, keep.GetDaily() > 0 || keep.GetWeekly()+keep.GetMonthly()+keep.GetYearly() == 0, "form.required"); !f.Accepted() {
		return nil
	}
	if keep.GetDaily() > 0 {
		req.Retention = keep
	}
	_, err := r.Registrants.Propose(r.Ctx, req)
	return r.done(err)
}

func signUnitAgreement(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	proposal := e.GetUnit().GetProposal()
	if proposal == nil {
		return r.refuse("form.gone")
	}
	r.fact(r.page.Sections[0], "unit.proposal", r.unitAgreement(proposal))
	f := r.form()
	signature, err := base64.StdEncoding.DecodeString(f.Signature(registry.UnitAgreementStatement(e.GetUnit().GetId(), proposal)))
	if f.Want(err == nil, "form.required"); !f.Accepted() {
		return nil
	}
	_, err = r.Registrants.Agree(r.Ctx, &nodepb.AgreeRequest{Signature: signature})
	return r.done(err)
}

func withdrawUnitAgreement(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	r.fact(r.page.Sections[0], "agreement.in_force", r.unitAgreement(e.GetUnit().GetAgreement()))
	r.fact(r.page.Sections[0], "unit.proposal", r.unitAgreement(e.GetUnit().GetProposal()))
	f := r.form()
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	_, err = r.Registrants.Withdraw(r.Ctx, &nodepb.ApplicationRequest{Id: r.id()})
	return r.done(err)
}
