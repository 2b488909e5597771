package console

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/supervision"
)

type unitsPage struct {
	*nodepb.ListUnitsReply
	entered  // its problem is with the file, or why the import stopped
	Imported []sheet.Imported
}

func (c *console) units(v *visit) error { return c.showUnits(v, unitsPage{}, nil) }

func (c *console) showUnits(v *visit, p unitsPage, refused error) error {
	if refused != nil && !c.atField(refused, "Registrants/Change") && len(p.Imported) == 0 {
		return refused
	}
	r, err := c.Registrants.List(v.ctx, &nodepb.ListUnitsRequest{Text: v.value("text"), After: v.value("after"), Limit: shownRows})
	if err == nil && v.value("file") != "" {
		return v.giveTable("units", sheet.Table{Header: sheet.UnitColumns(), Rows: func(func([]any) error) error { return nil }})
	}
	p.ListUnitsReply, p.entered = r, c.entered(v, refused, "file")
	return c.showForm(v, "units", p, p.entered, err)
}

func (c *console) importUnits(v *visit) error {
	parts, err := v.upload(sheet.MaxUnitsBytes)
	if err != nil {
		return c.showUnits(v, unitsPage{}, err)
	}
	_, dry := parts["dry"]
	rows, err := sheet.ImportUnits(v.ctx, c.Registrants, c.me.GetCode(), parts["file"].name, parts["file"].content, dry)
	return c.showUnits(v, unitsPage{Imported: rows}, err)
}

type mattersPage struct {
	*nodepb.ListMattersReply
	Title string
	Form  stepForm
}

// stepForm is the form for one kind of step, with what was typed into it if that was refused.
type stepForm struct {
	Kind, Text, Until, Evidence, Problem string
}

func stepFormOf(v *visit, kind string, e entered) stepForm {
	if e.failed == nil || kind != v.value("kind") {
		return stepForm{Kind: kind}
	}
	return stepForm{kind, v.value("text"), v.value("until"), v.value("evidence"), e.Problem}
}

func (c *console) checks(v *visit) error      { return c.matters(v, supervision.Plan, entered{}) }
func (c *console) assessments(v *visit) error { return c.matters(v, supervision.Assessment, entered{}) }

func (c *console) matters(v *visit, kind string, e entered) error {
	r, err := c.Supervision.List(v.ctx, &nodepb.ListMattersRequest{Kind: kind, After: v.value("after")})
	p := mattersPage{r, "menu.supervision", stepFormOf(v, kind, e)}
	if kind == supervision.Assessment {
		p.Title = "menu.assessments"
	}
	return c.showForm(v, "matters", p, e, err)
}

type matterPage struct {
	*nodepb.Matter
	Title   string
	Sheet   []requirement // of an assessment
	Open    string        // the first that is not rated
	Results []string
	OfUnit  bool // and not of a centre
	Forms   []stepForm
}

type requirement struct {
	ID, Heading string
	Rating      *nodepb.MatterStep // the last; nil if there is none
}

func (c *console) matter(v *visit) error { return c.showMatter(v, v.part("id"), entered{}) }

func (c *console) showMatter(v *visit, id string, e entered) error {
	m, err := c.Supervision.Show(v.ctx, &nodepb.ShowMatterRequest{Id: id})
	if e.failed != nil && !slices.Contains(m.GetNext(), v.value("kind")) { // the page no longer has that form
		return e.failed
	}
	p := matterPage{Matter: m, Title: "menu.supervision", Results: supervision.Results(), OfUnit: strings.Contains(m.GetUnit(), "/")}
	if err == nil && m.GetSteps()[0].GetKind() == supervision.Assessment {
		p.Title = "menu.assessments"
		ratings := map[string]*nodepb.MatterStep{}
		for _, s := range m.GetSteps() {
			ratings[s.GetRequirement()] = s
		}
		for _, id := range supervision.Requirements() {
			if p.Sheet = append(p.Sheet, requirement{id, id[:1], ratings[id]}); ratings[id] == nil {
				p.Open = cmp.Or(p.Open, id)
			}
		}
	}
	for _, kind := range m.GetNext() {
		if kind != supervision.Closure || p.Open == "" {
			p.Forms = append(p.Forms, stepFormOf(v, kind, e))
		}
	}
	return c.showForm(v, "matter", p, e, err)
}

func (c *console) addStep(v *visit) error {
	id, err := c.sendStep(v)
	switch kind := v.value("kind"); {
	case err == nil:
		return c.then(v, nil, "matters", id)
	case !c.atField(err, "Supervision/Add"):
	case v.value("id") != "":
		return c.showMatter(v, v.value("id"), c.entered(v, err, "text"))
	case kind == supervision.Plan, kind == supervision.Assessment:
		return c.matters(v, kind, c.entered(v, err, "text"))
	}
	return err
}

func (c *console) sendStep(v *visit) (id string, _ error) {
	seen, err1 := v.number("seen")
	until, err2 := v.endOfDay("until")
	if err := cmp.Or(err1, err2); err != nil {
		return "", err
	}
	m, err := c.Supervision.Add(v.ctx, &nodepb.AddStepRequest{Id: v.value("id"), Unit: v.value("unit"), Seen: uint32(seen), Step: &nodepb.MatterStep{
		Kind: v.value("kind"), Text: v.value("text"), UntilMillis: until, Requirement: v.value("requirement"), Result: v.value("result"),
		Evidence: strings.Fields(v.value("evidence")),
	}})
	return m.GetId(), err
}
