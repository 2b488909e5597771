package console

import (
	"slices"
)

// checklist is what a centre still lacks.
type checklist struct {
	Steps    []checklistStep
	ShareDue bool // the person has a share to collect or to present
}

type checklistStep struct {
	Kind string
	Done bool
	Page string // where the person can do it; empty: it is for somebody else
}

// Open reports whether a step is not done.
func (l checklist) Open() bool {
	return l.ShareDue || slices.ContainsFunc(l.Steps, func(s checklistStep) bool { return !s.Done })
}

// Done counts the steps that are.
func (l checklist) Done() (n int) {
	for _, s := range l.Steps {
		if s.Done {
			n++
		}
	}
	return n
}

func (c *console) checklist(g *gathering) checklist {
	reply := want(g, "Setup/Checklist", c.Setup.Checklist, nil)
	type target struct{ page, method string }
	targets := map[string]target{
		"officers": {"people", "Accounts/List"}, "escrow": {"escrow", "Backups/Split"}, "ca": {"escrow", "Shares/Split"},
		"unit": {"units/add", "Registrants/Change"}, "address": {"settings/change", "Settings/Change"},
		"copies": {"copies", "Network/PutAgreement"}, "notifications": {"recipients", "Settings/ChangeNotifications"},
		"stand_in": {"people/appoint", "Appointments/Appoint"}, "guard": {"copies/guard-on", "Guards/TurnOn"},
	}
	l := checklist{ShareDue: reply.GetShare() == "ready" || reply.GetShare() == "wanted"}
	for _, s := range reply.GetSteps() {
		if s.GetKind() == "sheet" { // the set-up pages have made the archive a unit
			targets["record"] = target{"browsers?unit=" + c.me.GetCode() + "/archive", "Browsers/Invite"}
		}
		step := checklistStep{Kind: s.GetKind(), Done: s.GetDone()}
		if t, ok := targets[step.Kind]; ok && !step.Done && c.may(t.method) {
			step.Page = t.page
		}
		l.Steps = append(l.Steps, step)
	}
	return l
}
