//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
)

// keptRecord is what a unit keeps of a registration.
type keptRecord struct {
	number, text        string
	certificate, policy string // files, from the day of the registration
}

const recordFile = "正文.txt"

// addRecord registers a record that has to outlast every loss.
func (n *consoleNetwork) addRecord(c *consoleCentre) {
	r := n.certify(c)
	c.records = append(c.records, r)
	if len(c.partners) == 0 {
		n.writeSet(c)
	}
}

// certify registers a record of the archive itself.
func (n *consoleNetwork) certify(c *consoleCentre) keptRecord {
	return n.certifyText(c, fmt.Sprintf("%s的第 %d 号通知", c.name, len(n.numbers)+1))
}

// certifyText is certify with a given title and content.
func (n *consoleNetwork) certifyText(c *consoleCentre, text string) keptRecord {
	r := n.registerText(c, text)
	r.certificate, r.policy = n.papers(c, r.number)
	return r
}

// registerText returns a record that has its number, and no papers yet.
func (n *consoleNetwork) registerText(c *consoleCentre, text string) keptRecord {
	if c.unitSite != c.site {
		n.enrolUnit(c)
	}

	r := keptRecord{text: text}
	submission := "submissions/" + n.handIn(c.started, r.text, lay(n.t, map[string]string{recordFile: r.text}))
	n.b.sees("完整检测报告")
	n.as(c.started, firstOfficer, submission).fill("[name=reason]", "已查杀病毒，并当面核对")
	n.submit("[value=accept]")

	r.number = path.Base(n.await(c, submission, `document.querySelector("#state a[href*=records]")?.pathname`))
	if n.numbers[r.number] {
		n.t.Fatalf("%s names two records", r.number)
	}
	n.numbers[r.number] = true
	return r
}

// enrolUnit binds the browser to the archive's own unit. Its key belongs to one address, and a further key takes two officers.
func (n *consoleNetwork) enrolUnit(c *consoleCentre) {
	page := "browsers?unit=" + c.code + "/archive"
	n.as(c.started, firstOfficer, page).click("#invite-browser")
	if c.unitSite != "" {
		n.approve(c.started)
		n.as(c.started, firstOfficer, page).click("#invite-browser")
	}

	n.follow("#enrol-link").until(`document.querySelector("[name=code]").value`).click(".main").until(`document.querySelector("#hand-in")`)
	c.unitSite = c.site
}

// papers downloads a record's certificate and its policy file.
func (n *consoleNetwork) papers(c *consoleCentre, number string) (certificate, policy string) {
	n.await(c, "records/"+number, `document.querySelector("[href$='certificate.txt']")`)
	save := func(name string) string {
		text := n.b.text(fmt.Sprintf(`fetch(document.querySelector("[href$='%s']").href).then(r => r.text())`, name))
		return filepath.Join(lay(n.t, map[string]string{name: text}), name)
	}
	return save("certificate.txt"), save("policy.txt")
}

// openDownload has two officers approve the use of records, and opens the form that fetches them.
func (n *consoleNetwork) openDownload(c *consoleCentre, numbers ...string) *browser {
	n.as(c.started, firstOfficer, "")
	n.follow("nav [href$='/uses']").
		fill("[name=numbers]", strings.Join(numbers, " "), "[name=purpose]", "灾后核对", "[name=recipient]", "本馆", "[name=basis]", "恢复单")
	request := "uses/" + path.Base(n.submit("main form .main").text("location.pathname"))
	n.as(c.started, secondOfficer, request)
	n.submit("[value=approve]")

	n.as(c.started, firstOfficer, request)
	return n.follow("main .main")
}

// wantRecords restores all records of a centre. Each must verify with the papers that its unit has kept, and with today's.
func (n *consoleNetwork) wantRecords(c *consoleCentre) {
	var numbers []string
	for _, r := range c.records {
		numbers = append(numbers, r.number)
	}

	files := unzipped(n.t, n.openDownload(c, numbers...).download("main form .main", "*.zip"))
	n.forms++
	dir := lay(n.t, files)

	for _, r := range c.records {
		if got := files[r.number+"/data/"+recordFile]; got != r.text {
			n.t.Errorf("%s has %q; want %q", r.number, got, r.text)
		}

		verify := func(certificate, policy string) {
			chunktest.Run(n.t, exec.Command(programs.Verify, certificate, "--policy", policy, "--files", filepath.Join(dir, r.number)))
		}
		certificate, policy := n.papers(c, r.number)
		verify(r.certificate, r.policy)
		verify(certificate, policy)
	}
}

// wouldComeBack holds on the safety page of a centre that could be recovered, whether or not its alarms have a recipient.
const wouldComeBack = `document.querySelector("#recoverable:is([data-state=ready], [data-state=unwatched])")`

// wantGreen waits until every partner has each centre's newest record, and its safety page says that it would come back.
func (n *consoleNetwork) wantGreen() {
	n.t.Helper()
	for _, c := range n.centres {
		n.awaitCopies(c, c.records[len(c.records)-1])
		n.await(c, "copies", wouldComeBack)
		n.shot("safety")
	}
}

// awaitCopies waits until every partner has a record.
func (n *consoleNetwork) awaitCopies(c *consoleCentre, r keptRecord) {
	n.t.Helper()
	for _, partner := range c.partners {
		n.await(c, "records/"+r.number, fmt.Sprintf(`document.querySelector("#record + section table")?.innerText.includes(%q)`, partner.name))
	}
}

// wantWorking has every centre register a record, and waits until the network is ready for a loss.
func (n *consoleNetwork) wantWorking() {
	for _, c := range n.centres {
		n.addRecord(c)
	}
	n.wantGreen()
	n.wantVoters()
}

// wantVoters waits for the votes on which the way of a recovery depends. A page shows a vote some seconds before it counts, so the API is asked.
func (n *consoleNetwork) wantVoters() {
	n.t.Helper()
	var codes []string
	for _, c := range n.centres[:n.voters] {
		codes = append(codes, c.code)
	}
	want := strings.Join(slices.Sorted(slices.Values(codes)), ",")

	const voters = `fetch("/api/v1/Network/Members", {credentials: "omit",
		headers: {Authorization: "Bearer " + %q}}).then(r => r.json()).then(reply =>
		reply.members?.filter(m => /^(leader|voter)$/.test(m.raft_role)).map(m => m.member.code).sort().join() ?? JSON.stringify(reply))`
	for _, c := range n.centres {
		n.as(c.started, firstOfficer, "people")
		network.Until(n.t, 2*time.Minute, "the votes at "+c.code, func(context.Context) error {
			if got := n.b.text(fmt.Sprintf(voters, c.sessions[firstOfficer])); got != want {
				return fmt.Errorf("%s; want %s", got, want)
			}
			return nil
		})
	}
}
