package fournature

import (
	"slices"
	"strconv"
)

// Obstacles returns the findings that keep a policy from accepting what was inspected under a scheme: failures, what is open in an item
// that blocks, and what [Report.Doubted] reports. Damaged files are among them until [Report.AcceptDamage], since nobody reads the warnings
// of an import. A finding with record -1 stands in where an item names no finding, or not all.
func (r *Report) Obstacles(s Scheme) (all []Question) {
	for n := range r.Items {
		i := &r.Items[n]
		found, complete := i.obstacles(s)
		if !complete {
			f := Finding{Code: i.Code, Result: i.Result, Record: -1, Message: i.Name}
			if i.Omitted > 0 {
				f.Params = map[string]string{"count": strconv.Itoa(i.Omitted)}
			}
			found = append(found, f)
		}
		for _, f := range found {
			all = append(all, Question{ID: f.questionID(), Item: i.ID, Finding: f})
		}
	}
	return all
}

// obstacles returns those of an item, and whether they are all that a person has to see before the item can be passed.
func (i *ItemResult) obstacles(s Scheme) (found []Finding, complete bool) {
	listed := i.Omitted == 0
	holds := func(f Finding) bool {
		open := i.Blocking && f.Result == Open && (i.ID != "3-8" || !f.Unexamined()) // see packing
		return open || f.needsOfficer() || i.doubtsSignature() && f.Result == Warn
	}
	switch {
	case i.Settled() == Fail:
		holds, listed = func(f Finding) bool { return f.Result == Fail }, true
	case i.Settled() != Pass && slices.ContainsFunc(i.Findings, Finding.openDamage):
		holds = Finding.openDamage
	case i.Settled() != Pass && !listed && slices.ContainsFunc(i.Findings, Finding.AcceptedDamage): // more files may be damaged
	case i.Settled() == Pass || !i.doubted() && !(i.Blocking && i.Settled() == Open):
		return nil, true
	case i.blocksByQuestions(s):
		holds, listed = Finding.isQuestion, true
	}
	found = slices.DeleteFunc(slices.Clone(i.Findings), func(f Finding) bool { return !holds(f) })
	return found, listed && len(found) > 0
}

// Damaged reports the warning that a file is cut off or broken.
func (f Finding) Damaged() bool { return f.Code == "structure_damaged" && f.Result == Warn }

// blocksByQuestions reports an item that would not block without its secrecy questions.
func (i *ItemResult) blocksByQuestions(s Scheme) bool {
	return !slices.Contains(s.Blocking, i.ID) && slices.ContainsFunc(i.Findings, Finding.isQuestion)
}

// Clear notes what officers said earlier about [Report.Obstacles]. answers has a confirmation that passes for the ID of each. Nothing
// changes, and the result is false, if one is lacking or an item has failed.
func (r *Report) Clear(s Scheme, answers map[string]Confirmation) bool {
	all := r.Obstacles(s)
	if slices.ContainsFunc(all, func(q Question) bool {
		return q.Result == Fail || answers[q.ID].Result != Pass || answers[q.ID].check() != nil
	}) {
		return false
	}
	for n := range r.Items {
		i := &r.Items[n]
		var words []Confirmation
		chosen := map[Confirmation]map[string]bool{}
		for _, q := range all {
			if c := answers[q.ID]; q.Item == i.ID {
				if chosen[c] == nil {
					words, chosen[c] = append(words, c), map[string]bool{}
				}
				chosen[c][q.ID] = true
			}
		}
		if !slices.ContainsFunc(i.Findings, Finding.isQuestion) {
			i.Confirmations = append(i.Confirmations, words...)
			continue
		}
		for _, c := range words {
			i.answer(chosen[c], c)
		}
		if i.blocksByQuestions(s) { // what nobody was asked about stays open, as it does without a question
			i.Blocking = i.Settled() != Open
		} else if len(words) > 0 && i.Settled() != Pass {
			i.Confirmations = append(i.Confirmations, words[len(words)-1])
		}
	}
	r.Overall = overall(r.Items)
	return true
}
