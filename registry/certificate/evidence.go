package certificate

import (
	"strconv"
	"strings"
	"time"
)

// Evidence says what lies in an evidence bundle (证据包) beside the record, its certificate and its history.
type Evidence struct {
	Policies []string // names of the policy files
	Status   bool     // the status file, which says that the record ended
	Report   bool     // the inspection report
	Roots    bool     // root certificates of time-stamping authorities
	Chain    bool     // a CA's certificates for the authority
	Order    string   // name of the [Order] file, if items were destroyed
}

// EvidenceRoots is the name of the file with root certificates in a bundle.
const EvidenceRoots = "tsa-roots.pem"

// EvidenceTimes returns the time-stamps of v as files for other software: each token as time-N.tst, and what it is over as time-N.txt.
func EvidenceTimes(v *Verified) map[string][]byte {
	files := map[string][]byte{}
	for i, t := range v.Times {
		name := "time-" + strconv.Itoa(i+1)
		files[name+".tst"], files[name+".txt"] = t.Token, t.Statement
	}
	return files
}

// Explain returns the text that lies in the bundle and says, in every language there is, what the files are and how anybody checks them.
func (e Evidence) Explain(v *Verified) string {
	check := "dengbei-verify certificate.tlog-proof --policy " + strings.Join(e.Policies, " --policy ") + " --files record"
	if e.Status {
		check += " --status status.tlog-proof"
	}
	if e.Roots {
		check += " --tsa-roots " + EvidenceRoots
	}
	if e.Order != "" {
		check += " --order " + e.Order
	}
	var all []string
	for _, lang := range Languages() {
		t, err := LoadTexts(lang)
		if err != nil {
			continue // a test keeps the catalogues complete
		}
		parts := []string{t.Text("evidence.intro", "number", v.Number, "authority", v.Authority, "time", v.RegisteredAt.Format(time.DateTime),
			"origin", v.Origin, "seq", strconv.FormatUint(v.Seq, 10), "cosigners", strconv.Itoa(len(v.Cosigned)))}
		if e.Status {
			parts = append(parts, t.Text("evidence.ended"))
		}
		if e.Order != "" {
			parts = append(parts, t.Text("evidence.order", "file", e.Order))
		}
		report := t.Text("evidence.no_report")
		if e.Report {
			report = t.Text("evidence.report")
		}
		files := []string{t.Text("evidence.files"), report}
		if len(v.Times) > 0 {
			files = append(files, t.Text("evidence.times"))
		}
		if e.Roots {
			files = append(files, t.Text("evidence.roots"))
		}
		if e.Chain {
			files = append(files, t.Text("evidence.chain"))
		}
		parts = append(parts, strings.Join(files, "\n"), t.Text("evidence.check"), "    "+check, t.Text("evidence.by_hand"))
		if len(v.Times) > 0 {
			parts = append(parts, t.TimeText(v), t.Text("evidence.openssl"))
		}
		parts = append(parts, t.Text("evidence.not"))
		all = append(all, strings.Join(parts, "\n\n"))
	}
	return strings.Join(all, "\n\n* * *\n\n") + "\n"
}
