package fournature

import (
	"maps"
	"slices"
	"time"
)

// approverParam of a finding about damage is the second officer who has accepted it. Released readers refuse a new field.
const approverParam = "approver"

// AcceptedDamage reports a damaged file that two officers have taken in as it is.
func (f Finding) AcceptedDamage() bool { return f.Damaged() && f.Params[approverParam] != "" }

func (f Finding) openDamage() bool { return f.Damaged() && !f.AcceptedDamage() }

// AcceptDamage notes that two officers take in as it is the damaged file that one of [Report.Obstacles] is about. The finding stays a
// warning. Nobody has searched what is damaged for secrecy marks, so the file gets a question.
func (r *Report) AcceptDamage(q Question, c Confirmation, approver string) {
	at := slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == q.Item })
	if at < 0 || approver == "" || c.Result != Pass || c.check() != nil {
		return
	}

	for n := range r.Items[at].Findings {
		f := &r.Items[at].Findings[n]
		if f.Path != q.Path || !f.openDamage() || f.questionID() != q.ID {
			continue
		}
		params := map[string]string{}
		maps.Copy(params, f.Params)
		params["officer"], params[approverParam], params["reason"], params["at"] = c.Officer, approver, c.Reason, c.At.UTC().Format(time.RFC3339)
		f.Params, f.Message = params, message("variant.damage_accepted", params)
		r.askAboutDamaged(q.Record, q.Path)
	}
	r.Overall = overall(r.Items)
}

// askAboutDamaged gives X-2 one question about a damaged file, whatever the scheme.
func (r *Report) askAboutDamaged(record int, path string) {
	const marks, code = "X-2", "secrecy_damage_unread"
	at := slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == marks })
	if at < 0 {
		at, r.Items = len(r.Items), append(r.Items, ItemResult{ID: marks, Nature: Item{ID: marks}.Nature(), Name: message("item."+marks, nil)})
	}

	i := &r.Items[at]
	if !slices.ContainsFunc(i.Findings, func(f Finding) bool { return f.Code == code && f.Record == record && f.Path == path }) {
		i.find(code, Open, record, path, nil)
		i.Blocking = true
	}
}
