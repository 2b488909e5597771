package routine

import (
	"cmp"
	"strings"

	"dengbei/node/nodepb"
)

// decideOnObjection lists the objections at other centres, and takes the decision on one.
func decideOnObjection(r *Request) error {
	r.page.Menu, r.page.Back = "menu.network", "network"
	all, err := r.Successors.ListObjections(r.Ctx, &nodepb.ListObjectionsRequest{})
	if err != nil {
		return err
	}

	var choices []Choice
	s := r.table("", "objection.none", "column.centre", "objection.replaced", "objection.successor", "objection.by", "objection.at")
	for _, x := range all.GetObjections() {
		centre, replaced := r.Centre(x.GetCentre()), cmp.Or(x.GetReplacedName(), x.GetReplaced())
		s.row(text(centre), text(replaced), text(cmp.Or(x.GetSuccessorName(), x.GetSuccessor())), text(cmp.Or(x.GetByName(), x.GetBy())),
			text(moment(x.GetObjectedAtMillis())))
		choices = append(choices, Choice{Value: x.GetSuccessor() + "@" + x.GetCentre(), Text: centre + " · " + replaced})
	}
	if codes := all.GetUnanswered(); len(codes) > 0 {
		silent := r.section("")
		silent.Mood, silent.Text = look, []string{r.Text("objection.unanswered", r.centreNames(codes))}
	}
	if len(choices) == 0 {
		return nil
	}

	f := r.form()
	f.Submit = r.Text("objection.decide")
	successor := f.Select("objection", "", required, choices)
	ruling := f.Select("ruling", "", required, []Choice{
		{Value: "uphold", Text: r.Text("objection.uphold")}, {Value: "dismiss", Text: r.Text("objection.dismiss")},
	})
	if f.Confirm("asked_director"); !f.Accepted() {
		return nil
	}

	decide := r.Successors.Confirm
	if ruling == "uphold" {
		decide = r.Successors.Undo
	}
	name, code, _ := strings.Cut(successor, "@")
	return r.done(failure(decide(r.Ctx, &nodepb.UndoSuccessorRequest{Centre: code, Successor: name})))
}
