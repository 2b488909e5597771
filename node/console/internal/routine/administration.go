package routine

import (
	"cmp"
	"fmt"

	"dengbei/node/nodepb"
	"dengbei/registry"
)

func administrationJobs() []Job {
	return []Job{
		form("settings/names", "Administration/ChangeNames", "config check", changeNames),
		form("statistics/targets", "Administration/PutTarget", "config check", putTarget),
		form("items/fonds-name", "FondsNames/Put", "item fonds", nameFonds),
		form("units/code-rule", "Administration/PutCodeRule", "config check", putCodeRule),
	}
}

func (r *Request) administered() (*nodepb.AdministeredSettings, error) {
	return r.Administration.Show(r.Ctx, &nodepb.ShowSettingsRequest{})
}

func nameFields(f *Form, old *nodepb.InstitutionNames) *nodepb.InstitutionNames {
	return &nodepb.InstitutionNames{Authority: f.Text("authority_name", old.GetAuthority(), required), Archive: f.Text("archive_name", old.GetArchive(), required)}
}

func changeNames(r *Request) error {
	all, err := r.administered()
	if err != nil {
		return err
	}
	f := r.form()
	if names := nameFields(f, all.GetNames()); f.Accepted() {
		return r.done(failure(r.Administration.ChangeNames(r.Ctx, names)))
	}
	return nil
}

func putTarget(r *Request) error {
	if r.Post && r.id() != "" {
		return r.done(failure(r.Administration.PutTarget(r.Ctx, &nodepb.CoverageTarget{Name: r.id()})))
	}
	all, err := r.administered()
	if err != nil {
		return err
	}
	s := r.table("", "targets.none", "coverage.target", "statistics.division", "coverage.by", "coverage.wanted", "people.action")
	for _, t := range all.GetTargets() {
		remove := Link{Text: r.Text("targets.remove"), Href: href(r.job.Path, t.GetName()), Post: true}
		s.row(text(t.GetName()), text(r.Centre(t.GetArea())), text(t.GetBy()), text(fmt.Sprint(t.GetPercent())), Cell{Links: []Link{remove}})
	}
	f, own := r.form(), r.Me.GetCode()
	areas := r.divisionChoices(func(d registry.Division) bool { return r.KnownDivisions().Reads(own, d.Code) })
	t := &nodepb.CoverageTarget{Name: f.Text("target_name", "", required), Area: f.Select("target_area", own, required, areas), By: day(f.Day("target_day"))}
	f.Want(t.GetBy() != "", "form.required")
	if t.Percent, t.Units = f.Decimal("target_percent", 100, 1, 100), uint64(f.Count("target_units", 1_000_000)); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Administration.PutTarget(r.Ctx, t)))
}

func putCodeRule(r *Request) error {
	_, err1 := r.unit()
	all, err2 := r.administered()
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	f, old := r.form(), first(all.GetCodeRules(), func(x *nodepb.CodeRule) bool { return x.GetUnit() == r.id() })
	if rule := f.Text("code_rule", old.GetRule(), optional); f.Accepted() {
		return r.done(failure(r.Administration.PutCodeRule(r.Ctx, &nodepb.CodeRule{Unit: r.id(), Rule: rule})))
	}
	return nil
}
