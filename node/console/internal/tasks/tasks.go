// Package tasks says who acts on each kind of reminder and alarm, and on which page of the console.
package tasks

import "dengbei/node/status/alarm"

// dueKind says who acts on a kind of reminder, and where. Its text is "due." and its name.
type Kind struct {
	Method string     // whoever may call it acts; empty: everybody who is told
	Page   string     // {} stands for the reminder's subject
	One    string     // in the place of Page if the reminder has a target, for which {} stands
	Alarm  alarm.Kind // that has the same cause, and shares the row
	Traits Traits
}

// Traits say how the inbox shows a kind.
type Traits uint8

// The traits.
const (
	Merged     Traits = 1 << iota // all reminders with one target share a row
	Explained                     // the node's text says more than the kind's
	InBatches                     // it counts deliveries or records
	MereNotice                    // nobody is held up by the person
	SecondStep                    // of a procedure that takes two officers
)

// Kinds has the node's kinds, and the variants that the console tells apart.
func Kinds() map[string]Kind {
	const inspected, unit, delivery = "submissions?state=inspected&registrant={}", "units/show?id={}", "submissions/{}"
	return map[string]Kind{
		"decision":   {"Submissions/Confirm", inspected, delivery, "", InBatches},
		"secrecy":    {"Submissions/Confirm", inspected, delivery + "/questions", alarm.Secrecy, InBatches},
		"correction": {"Submissions/Decide", "submissions?state=returned&registrant={}", delivery, "", InBatches | MereNotice},
		"parts":      {"Submissions/Confirm", "submissions?state=announced&registrant={}", delivery, "", InBatches | MereNotice},
		"case":       {"Registrants/Change", "submissions?registrant={}", "", "", InBatches},
		"policy":     {"Network/AutoApprove", "policy", "", "", 0},
		"version":    {"SuspectVersions/Confirm", "records/{}", "", alarm.Version, 0},
		"inspection": {"Records/Inspect", "records", "records/{}", alarm.Inspection, InBatches},
		"transfer":   {"Custody/Open", "transfers", "", "", InBatches},
		"custody":    {"Custody/Accept", "transfers/show?id={}", "", "", 0},
		"mark":       {"FullText/Answer", "full-text/answer?id={}", "", "", 0},
		"classified": {"FullText/Answer", "full-text/answer?id={}", "", "", 0},
		"opening":    {"Openings/Decide", "openings", "", "", 0},
		"catalogue":  {"Openings/Publish", "openings/publish", "", "", 0},

		"lost":            {"Losses/GiveUp", "copies/lost", "", alarm.Lost, Merged},
		"silent_holder":   {"Losses/GiveUp", "copies/lost", "", "", Explained | Merged},
		"break_in":        {"LaterDecisions/Confirm", "members/later-decisions", "", "", 0},
		"stolen_keys":     {"SealingKeys/Retire", "escrow/retire", "", "", Explained},
		"later_decisions": {"LaterDecisions/Confirm", "members/later-decisions", "", "", 0},
		"withheld":        {"Rollbacks/RuleOut", "members/withheld", "", "", 0},

		"import":          {"Imports/Start", "imports/{}", "", "", Explained},
		"import_question": {"Imports/Answer", "imports/{}/problems?kind=question", "", "", Explained},

		"unregistered":        {"Purges/Block", "network", "records/{}", "", Explained | MereNotice},
		"only_here":           {"Purges/Block", "members/connections", "", "", Explained | MereNotice},
		"refused_restriction": {"Purges/Block", "units/show?id={}", "records/{}", "", Explained},

		"import_classified": {"Purges/Block", "records/purge?id={}", "", "", Explained},

		"use":          {"Uses/Decide", "uses?waiting=1", "uses/{}", "", 0},
		"request":      {"", "uses/{}", "", "", Explained | SecondStep},
		"approval":     {"", "uses/{}", "", "", 0},
		"unread":       {"Uses/Decide", "uses/{}", "", "", 0},
		"verification": {"Verifications/Decide", "verifications?waiting=1", "verifications/{}", "", 0},

		"review":       {"Reviews/Decide", "reviews?decided={}", "", "", 0},
		"cancellation": {"Records/Cancel", "records/confirm-cancellation?id={}", "", "", Explained | SecondStep},
		"lift":         {"Disposals/Lift", "records/lift?id={}", "", "", Explained | SecondStep},
		"purge":        {"Purges/Approve", "records/purge-progress?id={}", "", "", SecondStep},
		"appraisal":    {"Disposals/Approve", "disposals/show?id={}", "", "", Explained | SecondStep},
		"removal":      {"Network/Remove", "network", "members/confirm-removal?id={}", "", Explained | SecondStep},
		"protection":   {"Placement/Decide", "due/protection", "", "", SecondStep},

		"term":           {"Disposals/Appraise", "disposals", "", "", InBatches | Merged},
		"retention":      {"Disposals/Appraise", "disposals/appraise", "", "", InBatches | Merged},
		"disposal":       {"Disposals/Release", "disposals/show?id={}", "", "", 0},
		"countersign":    {"Guards/Decide", "copies/guard", "copies/countersign?id={}", "", 0},
		"guard":          {"Guards/TurnOff", "copies/guard", "", "", 0},
		"former_copy":    {"Network/PutAgreement", "agreements", "", "", Explained | Merged | MereNotice},
		"offline_copies": {"OfflineSets/Destroy", "media", "", "", Explained | Merged},

		"application":    {"Registrants/Decide", "units/decide?id={}", "", "", 0},
		"credential":     {"Network/AddRegistrant", "units/credential?id={}", "", "", 0},
		"unit_agreement": {"Registrants/Propose", "units/propose?id={}", "", "", 0},
		"succession":     {"Successions/Assign", unit, "", "", 0},
		"delivery":       {"Registrants/Change", unit, "", "", Explained | MereNotice},
		"report":         {"Registrants/Change", "reports", "", "", MereNotice},
		"supervision":    {"Supervision/Add", "matters/{}", "", "", 0},

		"signature":       {"", "units/sign", "", "", 0},
		"certificate":     {"", "records", "records/{}/certificate", "", InBatches | MereNotice},
		"blocked":         {"", "records/{}", "", "", Explained | MereNotice},
		"purged":          {"", "records/{}", "", "", Explained | MereNotice},
		"same_file":       {"", "submissions", "", "", Explained | MereNotice},
		"destroyed":       {"", "records", "", "", Explained | MereNotice},
		"own_correction":  {"", "submissions?state=returned", delivery, "", InBatches},
		"own_parts":       {"", "submissions?state=announced", delivery, "", InBatches},
		"own_delivery":    {"", "hand-in", "", "", Explained},
		"own_report":      {"", "unit/report", "", "", 0},
		"own_supervision": {"", "matters/{}", "", "", 0},

		"agreement":  {"Network/PutAgreement", "agreements", "", "", Merged}, // both directions are one proposal
		"renewal":    {"Network/PutAgreement", "agreements", "", "", Merged},
		"copies":     {"Network/PutAgreement", "copies", "", alarm.Shortfall, Merged},
		"pause":      {"Transport/Resume", "copies", "", alarm.Paused, Merged},
		"quota":      {"Settings/Change", "settings", "", alarm.Lag, Merged},
		"carrier":    {"Carriers/Report", "media", "", "", Explained},
		"offline":    {"OfflineSets/Write", "media/run", "", "", 0},
		"deletion":   {"Volumes/Drain", "volumes", "", "", MereNotice},
		"keys":       {"Drills/Open", "escrow", "", "", 0},
		"share":      {"Shares/Split", "escrow", "", alarm.Escrow, Explained | Merged},
		"own_share":  {"", "share", "", "", Explained | Merged},
		"departure":  {"SealingKeys/Retire", "escrow/retire", "", alarm.Escrow, Explained},
		"sheet":      {"RecoverySheets/Confirm", "escrow/sheet", "", "", Explained},
		"chain":      {"AuthorityChains/Install", "keys", "", "", 0},
		"time-stamp": {"Settings/Change", "settings", "", "", Explained},
		"region":     {"Regions/Approve", "members/region", "", "", 0},
		"division":   {"Divisions/Consent", "divisions", "", "", 0},
		"closure":    {"Closures/Accept", "divisions", "", "", 0},

		"recoverability": {"Shares/Split", "copies", "", "", Explained | Merged},
		"voters":         {"Network/ChangeVote", "members/promote?id={}", "", "", Explained},
		"date":           {"Network/ConfirmDate", "members/date", "", alarm.Clock, Explained},

		"password":    {"Accounts/Reset", "people/reset?id={}", "", "", 0},
		"enrolment":   {"Accounts/Add", "people/replace?id={}", "", "", 0},
		"invitation":  {"Staffing/Reset", "people/lost", "", "", 0},
		"stand-in":    {"", "people/superior", "", alarm.StandIn, Explained},
		"successor":   {"SealingKeys/Retire", "escrow/retire", "", "", Explained},
		"appointment": {"Appointments/Appoint", "people/appoint", "", "", 0},
		"proposal":    {"Reinstatement/Decide", "due/recovered", "", "", 0},
		"receipt":     {"Submissions/Confirm", "due/recovered", "", "", InBatches},
		"failure":     {"", "", "", "", Explained},
	}
}

// AlarmPage returns the path of the page where alarms of a kind are remedied, or "" if the remedy is an act at the server or on the telephone.
func AlarmPage(k alarm.Kind) string {
	return map[alarm.Kind]string{
		alarm.Shortfall: "copies", alarm.Holder: "copies", alarm.Lag: "copies", alarm.Damaged: "copies", alarm.MassDamage: "copies", alarm.Lost: "media",
		alarm.Escrow: "escrow", alarm.Recovering: "recovery", alarm.Space: "volumes", alarm.Volume: "volumes",
		alarm.Inspection: "records", alarm.Version: "series", alarm.Conversion: "conversions",
		alarm.Stuck: "submissions", alarm.Secrecy: "submissions", alarm.Import: "imports", alarm.Classified: "imports",
		alarm.Line: "members/connections", alarm.Quorum: "members/connections", alarm.Unreachable: "members/connections",
		alarm.Diverged: "network", alarm.LeftOut: "network", alarm.Keys: "keys", alarm.Address: "addresses", alarm.Web: "addresses",
		alarm.Uncertified: "members/certify-alone", alarm.Withheld: "members/withheld", alarm.LowerCentre: "network",
		alarm.Deletion: "copies/guard", alarm.Purge: "copies/guard",
		alarm.PutBack: "members/put-back", alarm.PeerPutBack: "members/lost",
		alarm.Undelivered: "recipients", alarm.Forged: "audit", alarm.Logbook: "audit", alarm.Strangers: "audit",
	}[k]
}
