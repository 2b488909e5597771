//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// amendmentJobs are the pages that [TestAmendmentInBrowser] uses.
var amendmentJobs = []string{"submissions/{id}/comparison", "records/withdraw", "items/fonds-name"}

// TestAmendmentInBrowser amends one of two items. The other stays in its fonds until two officers withdraw it.
func TestAmendmentInBrowser(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a node and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	x := newImporting(t)
	x.credential, x.looked = x.Path("unit"), map[string]bool{}
	must(t, x.CLI(t.Context(), nil, "registrant", "add", "330100/unit", "--name", "某局", "--out", x.credential, "--config", x.home.File))

	const headings, rest = "档号,题名,全宗号,责任者,日期,保管期限\n", ",0012,某局,19850301,永久\n"
	first := x.submitFolder(map[string]string{"目录.csv": headings + "12-1,招工通知" + rest + "12-2,退体批复" + rest, "12-1.txt": "招工", "12-2.txt": "退休"})
	number := x.acceptSubmission(first)
	second := x.submitFolder(map[string]string{"目录.csv": headings + "12-2,退休批复" + rest, "12-2.txt": "退休"}, "--amends", number)
	x.visit(identity.Registrar, "submissions/"+second+"/comparison").until(`/未包含\s+招工通知/.test(document.body.innerText)`).sees("退体批复 → 退休批复")
	x.acceptSubmission(second)

	listed := func(title string) string {
		return fmt.Sprintf(`document.querySelector("#hits")?.innerText.includes(%q)`, title)
	}
	x.reloadUntil(identity.Registrar, "items", listed("退休批复")+" && "+listed("招工通知"))
	x.submit(identity.Custodian, about("items/fonds-name", "0012"), "fonds_name", "某县劳动局").sees("某县劳动局")

	x.submit(identity.Custodian, about("records/withdraw", number+"-0001"), "reason", "误交")
	x.as(identity.Registrar, "reviews").click("[value=approve]")
	x.reloadUntil(identity.Registrar, "items", listed("退休批复")+" && !"+listed("招工通知"))
	x.wantNoFlaws()
}

// submitFolder returns the ID of a submission that waits for its decision.
func (x *importing) submitFolder(files map[string]string, flags ...string) string {
	var r struct{ Submissions []struct{ ID string } }
	must(x.t, x.CLI(x.t.Context(), &r, x.asUnit(slices.Concat([]string{"submit", folder(x.t, files), "--title", "文书档案"}, flags)...)...))
	id := r.Submissions[0].ID
	x.reloadUntil(identity.Registrar, "submissions/"+id, `document.querySelector("[value=accept]")`)
	return id
}

// acceptSubmission returns the number of its record.
func (x *importing) acceptSubmission(id string) string {
	registrar := x.people[identity.Registrar]
	registrar.form(x.t, "submissions/"+id+"/decide", accepting).want(x.t, http.StatusSeeOther)
	registrar.json(x.t, "GET Submissions/Watch?until=published&id="+id, "").want(x.t, http.StatusOK, "event: end")
	return x.shift.shown(x.t, id).GetRecord().GetNumber()
}
