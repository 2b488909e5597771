package auditlog

import (
	"cmp"
	"embed"
	"regexp"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var actionFiles embed.FS

// actionCatalogue names what the audit log records, by language and [actionKey]. A review's label would not do: it names the case that
// needs a second officer, such as a restore without a request.
var actionCatalogue = locale.Embedded(actionFiles)

// actionKey is "Service/Method", or another action with its reason where that says what was done.
func actionKey(e logbook.Entry) string {
	switch withReason := e.Action + " " + e.Reason; {
	case strings.HasPrefix(e.Action, "web POST /verify"):
		return "web POST /verify"
	case strings.HasPrefix(e.Action, "web"):
		return "web"
	case actionCatalogue()["en"][withReason] != "":
		return withReason
	}
	return e.Action[strings.LastIndexByte(e.Action, '.')+1:]
}

// actionNames returns an entry's action in every language, for a search.
func actionNames(e logbook.Entry) string {
	key := actionKey(e)
	return folded(e.Action + "\n" + actionCatalogue()[certificate.DefaultLanguage][key] + "\n" + actionCatalogue()["en"][key])
}

// Row is an entry in the reader's language.
type Row struct {
	logbook.Entry
	Who, What, About string
	Record           string // the number that About begins with, if it does
	Result, Mood     string
	Approver         string
	hidden           bool
}

func rowOf(c Console, e logbook.Entry) Row {
	r := Row{Entry: e, Who: c.Name(e.Actor, e.Time()), What: cmp.Or(actionCatalogue()[c.Lang()][actionKey(e)], certificate.Printable(e.Action))}
	if e.Actor == "" && e.Address == "" && actionKey(e) != "web" {
		r.Who = c.Text("name.system")
	} else if e.Actor == "" {
		r.Who = c.Text("name.strangers")
	}
	r.About, r.Record = subject(c, e)
	if e.Actor == "" && actionKey(e) == "Accounts/SignIn" && e.Outcome == logbook.Done { // only a success proves who it was
		r.Who = cmp.Or(r.About, certificate.Printable(e.Object), r.Who)
	}
	outcome := string(e.Outcome)
	if e.Reason == "REVIEW" || e.Reason == "STORED_RESULT" && e.Outcome == logbook.Done {
		outcome = strings.ToLower(e.Reason)
	}
	r.Result = c.Word("outcome", outcome)
	r.Mood = map[string]string{"done": "good", "failed": "bad", "refused": "bad", "review": "look", "begun": "info"}[outcome]
	if account, ok := strings.CutPrefix(e.Reason, "APPROVED_BY "); ok {
		r.Approver = c.Text("audit.approver", c.Name(account, e.Time()))
	}
	return r
}

var (
	hexID           = regexp.MustCompile(`^[0-9a-f]{12,}$`)
	recordNumber    = regexp.MustCompile(`^\d{6}-\d{4}-\d{6,}-\w$`)
	viewedPage      = regexp.MustCompile(` page (\d+)(?: use \w+)?(?: item (\S+))?(?: item-page (\d+))?(?: copy)?$`)
	aboutSubmission = regexp.MustCompile(`^(Submissions/.*|Viewer/.*|receipt|accepted|turned-down|classified|view)$`)
)

// subject returns the name of what an entry is about, if it has one, and the number that finds more about it.
func subject(c Console, e logbook.Entry) (text, number string) {
	id, _, _ := strings.Cut(e.Object, " ")
	page := ""
	if m := viewedPage.FindStringSubmatch(e.Object); m != nil {
		id, page = cmp.Or(m[2], id), " · "+c.Text("audit.page", cmp.Or(m[3], m[1]))
	}
	if hexID.MatchString(id) && len(id) == 32 { // the node names what an access request or a transfer is for
		first, _, several := strings.Cut(c.LookUp(id), " ")
		if id = cmp.Or(first, id); several {
			page = " …"
		}
	}
	switch {
	case recordNumber.MatchString(id):
		return id + page, id
	case recordNumber.MatchString(recordOf(id)):
		return c.Text("audit.item", id) + page, id
	case hexID.MatchString(id) && aboutSubmission.MatchString(actionKey(e)) && actionKey(e) != "Submissions/Submit": // which has another digest
		return c.Text("audit.submission", intake.ReceiptNumber(id)) + page, intake.ReceiptNumber(id)
	case hexID.MatchString(id):
		return "", ""
	case c.Name(id, e.Time()) != id:
		return c.Name(id, e.Time()), ""
	case identity.ValidAccount(id):
		if name := c.Name(id+"@"+e.Node, e.Time()); !strings.Contains(name, id) {
			return name, ""
		}
	}
	return "", ""
}

func (r Row) searchable() string {
	cells := []string{actionNames(r.Entry), r.Who, r.About, r.Result, r.Approver, r.Actor, r.Object, r.Address, r.Via, r.Reason}
	return folded(strings.Join(cells, "\n"))
}

// translated returns the entry with words in place of codes, for a spreadsheet. Identifiers follow their names.
func (r Row) translated(c Console) logbook.Entry {
	named := func(name, id string) string {
		if name == "" || strings.Contains(name, id) {
			return cmp.Or(name, id)
		}
		return name + " (" + id + ")"
	}
	e := r.Entry
	e.Action, e.Outcome, e.Actor, e.Object, e.Roles = r.What, logbook.Outcome(r.Result), named(r.Who, r.Actor), named(r.About, r.Object), nil
	for _, role := range r.Roles {
		e.Roles = append(e.Roles, c.Word("role", role))
	}
	if c.Lang() == certificate.DefaultLanguage {
		e.Reason = named(rpc.Explain(r.Reason), r.Reason)
	}
	e.Reason = cmp.Or(r.Approver, e.Reason)
	return e
}
