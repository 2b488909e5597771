package console

import (
	"net/url"
	"strings"
	"time"

	"dengbei/node/console/internal/tasks"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

// kindOf returns the name of a reminder's entry in kinds.
func (c *console) kindOf(i *nodepb.DueItem, kinds map[string]tasks.Kind) string {
	kind, subject := i.GetKind(), i.GetSubject()
	_, hasOwn := kinds["own_"+kind]
	switch {
	case hasOwn && (c.is(identity.Registrant) || subject == c.me.GetAccount()+"@"+c.me.GetCode()):
		return "own_" + kind
	case kind == "share" && i.GetTarget() != "":
		return "departure"
	case kind == "agreement" && unitID.MatchString(subject):
		return "unit_agreement"
	case kind == "agreement" && i.GetUntilMillis() != 0:
		return "renewal"
	case kind == "retention" && i.GetUntilMillis() > time.Now().UnixMilli():
		return "term"
	case kind == "disposal" && repositoryID.MatchString(subject):
		return "offline_copies"
	case kind == "enrolment" && c.me.GetStaffing() == "small":
		return "invitation"
	}
	return kind
}

// actsOn reports whether the person has the role for a kind. The node tells a unit only of what is its own.
func (c *console) actsOn(k tasks.Kind) bool {
	return k.Method == "" || c.is(identity.Registrant) || c.may(k.Method)
}

// pageOf returns the address below the console at which a reminder is settled.
func (c *console) pageOf(k tasks.Kind, i *nodepb.DueItem) string {
	if k.One != "" && i.GetTarget() != "" {
		return strings.Replace(k.One, "{}", url.QueryEscape(i.GetTarget()), 1)
	}
	return strings.Replace(k.Page, "{}", url.QueryEscape(strings.TrimSuffix(i.GetSubject(), "@"+c.me.GetCode())), 1)
}

// handles reports whether an alarm is for the person to act on.
func (c *console) handles(a alarmsOfKind) bool {
	switch k := a.Kind; {
	case k == alarm.StandIn, k == alarm.Secrecy, k == alarm.Version: // who can act has a reminder
		return false
	case k == alarm.Conversion:
		return c.may("Conversions/Stop")
	case k == alarm.Import && c.may("Imports/Limit"), k == alarm.Classified && c.may("Imports/Answer"):
		return true
	case k == alarm.Inspection:
		return c.is(identity.Custodian)
	case k == alarm.Lost, k == alarm.Stuck:
		return c.is(identity.Operator) || c.may("Submissions/Confirm")
	case k.Subject() == alarm.Security && k != alarm.Collector:
		return c.acknowledges(a) || (c.is(identity.Auditor) || c.is(identity.Security)) && a.AcknowledgedBy() != c.me.GetAccount()
	}
	return c.is(identity.Operator)
}

// acknowledges reports whether the node would take the person's acknowledgement of some incidents.
func (c *console) acknowledges(a alarmsOfKind) bool {
	security := a.Subject() == alarm.Security
	return len(a.Incidents()) > 0 && c.may("Operation/Acknowledge") &&
		(security == c.onlyAuditor() || security && c.me.GetStaffing() == "small" && a.AcknowledgedBy() != c.me.GetAccount())
}

func (c *console) onlyAuditor() bool { return c.is(identity.Auditor) && len(c.roles()) == 1 }
