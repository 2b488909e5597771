package console

import (
	"net/url"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// dueKind says who acts on a kind of reminder, and where. Its text is "due." and its name.
type dueKind struct {
	method string     // whoever may call it acts; empty: everybody who is told
	page   string     // {} stands for the reminder's subject
	one    string     // in the place of page if the reminder has a target, for which {} stands
	alarm  alarm.Kind // that has the same cause, and shares the row
	traits dueTraits
}

type dueTraits uint8

const (
	merged     dueTraits = 1 << iota // all reminders with one target share a row
	explained                        // the node's text says more than the kind's
	inBatches                        // it counts deliveries or records
	mereNotice                       // nobody is held up by the person
	secondStep                       // of a procedure that takes two officers
)

// dueKinds has the node's kinds, and the variants that [console.kindOf] tells apart.
func dueKinds() map[string]dueKind {
	const inspected, unit, delivery = "submissions?state=inspected&registrant={}", "units/show?id={}", "submissions/{}"
	return map[string]dueKind{
		"decision":   {"Submissions/Confirm", inspected, delivery, "", inBatches},
		"secrecy":    {"Submissions/Confirm", inspected, delivery + "/questions", alarm.Secrecy, inBatches},
		"correction": {"Submissions/Decide", "submissions?state=returned&registrant={}", delivery, "", inBatches | mereNotice},
		"parts":      {"Submissions/Confirm", "submissions?state=announced&registrant={}", delivery, "", inBatches | mereNotice},
		"case":       {"Registrants/Change", "submissions?registrant={}", "", "", inBatches},
		"policy":     {"Network/AutoApprove", "policy", "", "", 0},
		"version":    {"SuspectVersions/Confirm", "records/{}", "", alarm.Version, 0},
		"inspection": {"Records/Inspect", "records", "records/{}", alarm.Inspection, inBatches},
		"transfer":   {"Custody/Open", "transfers", "", "", inBatches},
		"custody":    {"Custody/Accept", "transfers/show?id={}", "", "", 0},
		"opening":    {"Openings/Decide", "openings", "", "", 0},

		"use":          {"Uses/Decide", "uses?waiting=1", "uses/{}", "", 0},
		"request":      {"", "uses/{}", "", "", explained | secondStep},
		"approval":     {"", "uses/{}", "", "", 0},
		"verification": {"Verifications/Decide", "verifications?waiting=1", "verifications/{}", "", 0},

		"review":       {"Reviews/Decide", "reviews?decided={}", "", "", 0},
		"cancellation": {"Records/Cancel", "records/confirm-cancellation?id={}", "", "", explained | secondStep},
		"lift":         {"Disposals/Lift", "records/lift?id={}", "", "", explained | secondStep},
		"purge":        {"Purges/Approve", "records/purge-progress?id={}", "", "", secondStep},
		"appraisal":    {"Disposals/Approve", "disposals/show?id={}", "", "", explained | secondStep},
		"removal":      {"Network/Remove", "network", "members/confirm-removal?id={}", "", explained | secondStep},
		"protection":   {"Placement/Decide", "due/protection", "", "", secondStep},

		"term":           {"Disposals/Appraise", "disposals", "", "", inBatches | merged},
		"retention":      {"Disposals/Appraise", "disposals/appraise", "", "", inBatches | merged},
		"disposal":       {"Disposals/Release", "disposals/show?id={}", "", "", 0},
		"offline_copies": {"OfflineSets/Destroy", "media", "", "", explained | merged},

		"application":    {"Registrants/Decide", "units/decide?id={}", "", "", 0},
		"credential":     {"Network/AddRegistrant", "units/credential?id={}", "", "", 0},
		"unit_agreement": {"Registrants/Propose", "units/propose?id={}", "", "", 0},
		"succession":     {"Successions/Assign", unit, "", "", 0},
		"delivery":       {"Registrants/Change", unit, "", "", explained | mereNotice},
		"report":         {"Registrants/Change", "reports", "", "", mereNotice},
		"supervision":    {"Supervision/Add", "matters/{}", "", "", 0},

		"signature":       {"", "units/sign", "", "", 0},
		"certificate":     {"", "records", "records/{}/certificate", "", inBatches | mereNotice},
		"own_correction":  {"", "submissions?state=returned", delivery, "", inBatches},
		"own_parts":       {"", "submissions?state=announced", delivery, "", inBatches},
		"own_delivery":    {"", "hand-in", "", "", explained},
		"own_report":      {"", "unit/report", "", "", 0},
		"own_supervision": {"", "matters/{}", "", "", 0},

		"agreement":  {"Network/PutAgreement", "agreements", "", "", merged}, // both directions are one proposal
		"renewal":    {"Network/PutAgreement", "agreements", "", "", merged},
		"copies":     {"Network/PutAgreement", "copies", "", alarm.Shortfall, merged},
		"pause":      {"Transport/Resume", "copies", "", alarm.Paused, merged},
		"quota":      {"Settings/Change", "settings", "", alarm.Lag, merged},
		"carrier":    {"Carriers/Report", "media", "", "", explained},
		"offline":    {"OfflineSets/Write", "media/run", "", "", 0},
		"deletion":   {"Volumes/Drain", "volumes", "", "", mereNotice},
		"keys":       {"Drills/Open", "escrow", "", "", 0},
		"share":      {"Shares/Split", "escrow", "", alarm.Escrow, explained | merged},
		"own_share":  {"", "share", "", "", explained | merged},
		"chain":      {"AuthorityChains/Install", "keys", "", "", 0},
		"time-stamp": {"Settings/Change", "settings", "", "", explained},
		"division":   {"Divisions/Consent", "divisions", "", "", 0},
		"closure":    {"Closures/Accept", "divisions", "", "", 0},

		"password":    {"Accounts/Reset", "people/reset?id={}", "", "", 0},
		"enrolment":   {"Accounts/Add", "people/replace?id={}", "", "", 0},
		"invitation":  {"Staffing/Reset", "people/lost", "", "", 0},
		"stand-in":    {"", "people/superior", "", alarm.StandIn, explained},
		"appointment": {"Appointments/Appoint", "people/appoint", "", "", 0},
		"proposal":    {"Reinstatement/Decide", "due/recovered", "", "", 0},
		"receipt":     {"Submissions/Confirm", "due/recovered", "", "", inBatches},
		"failure":     {"", "", "", "", explained},
	}
}

// kindOf returns the name of a reminder's entry in kinds.
func (c *console) kindOf(i *nodepb.DueItem, kinds map[string]dueKind) string {
	kind, subject := i.GetKind(), i.GetSubject()
	_, hasOwn := kinds["own_"+kind]
	switch {
	case hasOwn && (c.is(identity.Registrant) || subject == c.me.GetAccount()+"@"+c.me.GetCode()):
		return "own_" + kind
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
func (c *console) actsOn(k dueKind) bool {
	return k.method == "" || c.is(identity.Registrant) || c.may(k.method)
}

// pageOf returns the address below the console at which a reminder is settled.
func (c *console) pageOf(k dueKind, i *nodepb.DueItem) string {
	if k.one != "" && i.GetTarget() != "" {
		return strings.Replace(k.one, "{}", url.QueryEscape(i.GetTarget()), 1)
	}
	return strings.Replace(k.page, "{}", url.QueryEscape(strings.TrimSuffix(i.GetSubject(), "@"+c.me.GetCode())), 1)
}

// handles reports whether an alarm is for the person to act on.
func (c *console) handles(a alarmsOfKind) bool {
	switch k := a.Kind; {
	case k == alarm.StandIn, k == alarm.Secrecy, k == alarm.Version: // who can act has a reminder
		return false
	case k == alarm.Conversion:
		return c.may("Conversions/Stop")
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
