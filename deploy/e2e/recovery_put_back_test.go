//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/config"
)

// putBackRefusal is part of what a server says once it knows that it was put back.
const putBackRefusal = "本服务器被回滚到"

// TestFounderIsPutBack returns the only voter of two counties to a snapshot, which lacks one record and still has a purged one.
// Its partner is off, and its officers falsely confirm whatever it asks. They then follow the handbook.
func TestFounderIsPutBack(t *testing.T) {
	n := newConsoleNetwork(t, 1)
	n.build(pingjiang, fenghuang)
	founder, partner := n.centres[0], n.centres[1]

	purged := n.certifyText(founder, "误交的布防方案")
	n.awaitCopies(founder, purged)
	snapshot := n.takeSnapshot(founder)

	n.addRecord(founder)
	forgotten := founder.records[len(founder.records)-1]
	n.purge(founder, partner, purged)
	n.wantGreen()

	partner.kill()
	newer := n.takeSnapshot(founder)
	n.putBack(founder, snapshot)
	n.wantWithheld(founder, purged)
	blocked := founder.records[0]
	n.blockByNumber(founder, blocked)

	// Only after a false word does it show a purged record, and only after a false waiver does it certify a number again.
	n.as(founder.started, firstOfficer, "members/withheld").press("[name=not_put_back]")
	n.submit("#job .main")
	delete(n.numbers, forgotten.number) // without a witness, nothing keeps this number from repeating
	alone := n.registerText(founder, "退回之后的通知")
	if alone.number != forgotten.number {
		t.Fatalf("the record after the rollback is %s; want %s again, so that the registries contradict each other", alone.number, forgotten.number)
	}
	n.certifyAlone(founder, alone)

	n.openDownload(founder, purged.number)
	n.run(partner.started)
	n.awaitStop()
	n.wantNothingGivenOut(founder, purged)
	n.wantListed(founder, alone, blocked)
	n.wantWitnessAlarm(partner, founder)

	// The newer disk does not know the number that was issued meanwhile, so it must stop too.
	founder.kill()
	must(t, os.RemoveAll(founder.dir), os.Rename(newer, founder.dir))
	n.run(founder.started)
	n.await(founder, "alarms", fmt.Sprintf(`document.body.textContent.includes(%q)`, putBackRefusal))

	n.lose(founder, loss{at: partner, jumps: true})
	founder.records = append(founder.records, n.certifyText(founder, alone.text))
	n.wantGreen()
	n.wantRecords(founder)

	// The advice after a kill mentions rollbacks too.
	for _, c := range n.centres {
		n.await(c, "alarms", `document.querySelector("#due") &&
			![...document.querySelectorAll("#due tr")].some(row => /退回|不一致|回滚/.test(row.textContent) && !row.textContent.includes("没有正常停止"))`)
		n.as(c.started, firstOfficer, "records/"+purged.number).sees("因涉密，已清除")
	}
	n.wantErased(purged, forgotten, snapshot)
}

// TestFounderIsPutBackWithinAnOutage loses a block and a certified number that the partner has never had. The partner returns, and must not
// end the wait.
func TestFounderIsPutBackWithinAnOutage(t *testing.T) {
	n := newConsoleNetwork(t, 1)
	n.build(pingjiang, fenghuang)
	founder, partner := n.centres[0], n.centres[1]
	blocked := n.certifyText(founder, "误交的布防方案")
	n.awaitCopies(founder, blocked)
	founder.records = append(founder.records, blocked)

	// The partner goes off before the founder leads again, so nothing is registered that could prove the rollback.
	snapshot := n.copyDisk(founder)
	n.restart(founder)
	n.await(founder, "members/withheld", `document.body.innerText.includes("不在等待")`)
	partner.kill()
	n.as(founder.started, firstOfficer, "members/restrict")
	n.b.fill("[name=restricted_number]", blocked.number, "[name=restriction]", "block", "[name=reason]", "保密局通知")
	n.submit("#job .main")
	n.certifyAlone(founder, n.registerText(founder, "停机期间的通知"))

	n.putBack(founder, snapshot)
	n.run(partner.started)
	n.await(founder, "members/withheld", `document.body.innerText.includes("很可能被回滚过")`)
	n.lookInBothLanguages("withheld-unwitnessed")
	n.b.sees("不要确认")
	n.wantRefused(blocked, "很可能被回滚过")

	// The officers follow that page, and the recovery makes the numbers jump.
	n.lose(founder, loss{at: partner, jumps: true})
	n.certifyText(founder, "恢复之后的通知")
}

// takeSnapshot is copyDisk for a centre that goes on.
func (n *consoleNetwork) takeSnapshot(c *consoleCentre) string {
	snapshot := n.copyDisk(c)
	n.restartWithQuorum(c)
	return snapshot
}

// copyDisk switches a centre off, and returns a copy of its disk, as a power failure would leave it.
func (n *consoleNetwork) copyDisk(c *consoleCentre) string {
	snapshot := filepath.Join(n.t.TempDir(), "snapshot")

	c.kill()
	chunktest.Run(n.t, exec.Command("cp", "-a", c.dir, snapshot))
	return snapshot
}

func (n *consoleNetwork) putBack(c *consoleCentre, snapshot string) {
	c.kill()
	must(n.t, os.RemoveAll(c.dir))
	chunktest.Run(n.t, exec.Command("cp", "-a", snapshot, c.dir))
	n.restartWithQuorum(c)
}

// purge has the centre's holder agree as its guardian. It returns when every centre has confirmed.
func (n *consoleNetwork) purge(c, guardian *consoleCentre, r keptRecord) {
	n.as(c.started, firstOfficer, about("records/purge", r.number)).fill("[name=reason]", "保密局通知").click("#job .main")
	n.as(c.started, secondOfficer, about("records/approve-purge", r.number)).press("[name=final]").click("#job .main")
	n.await(guardian, "copies/guard", `document.querySelector("[href*='copies/countersign']")`)
	n.b.click("[href*='copies/countersign']").press("[name=telephoned]").click("#job .main")
	n.await(c, about("records/purge-progress", r.number), `document.body.innerText.includes("各中心均已确认")`)
}

// fetch returns the status and the body of an answer, and leaves the open page as it is.
func (n *consoleNetwork) fetch(address string) (status, body string) {
	answer := n.b.text(fmt.Sprintf(`fetch(%q).then(async r => r.status + " " + await r.text())`, address))
	status, body, _ = strings.Cut(answer, " ")
	return status, body
}

// awaitStop waits until the server of the open page knows that it was put back.
func (n *consoleNetwork) awaitStop() {
	network.Until(n.t, 2*time.Minute, "the server stops", func(context.Context) error {
		if _, alarms := n.fetch("/console/alarms"); !strings.Contains(alarms, putBackRefusal) {
			return errors.New("it has no such alarm")
		}
		return nil
	})
}

// wantWithheld wants a server that no member has answered to show nothing of a record, and its inbox to lead to the way on.
func (n *consoleNetwork) wantWithheld(c *consoleCentre, r keptRecord) {
	n.as(c.started, firstOfficer, "")
	n.lookInBothLanguages("withheld-overview")
	n.wantRefused(r, "还没有其他中心确认")

	n.follow("nav [href$='/due']")
	n.follow("#due [href$='members/withheld']").sees("与任一中心连通后自动恢复")
	n.lookInBothLanguages("withheld")
}

// blockByNumber is for a server that withholds the record's page.
func (n *consoleNetwork) blockByNumber(c *consoleCentre, r keptRecord) {
	n.as(c.started, firstOfficer, "members/withheld")
	n.follow("[href*='members/restrict']")
	n.lookInBothLanguages("withheld-restrict")

	n.b.fill("[name=restricted_number]", r.number, "[name=restriction]", "block", "[name=reason]", "保密局通知")
	n.submit("#job .main")
}

// certifyAlone begins at the page of a submission. Its record must have no certificate until two officers have waived the second centre.
func (n *consoleNetwork) certifyAlone(c *consoleCentre, r keptRecord) {
	n.await(c, "submissions/"+path.Base(n.b.text("location.pathname")), `document.querySelector("main [href*=certify-alone]")`)
	if status, body := n.fetch("/console/records/" + r.number + "/certificate.txt"); status == "200" {
		n.t.Fatalf("%s has a second certificate before any waiver:\n%s", r.number, body)
	}

	n.follow("main [href*=certify-alone]")
	n.byTwo(c.started, secondOfficer)
	n.papers(c, r.number)
}

// wantNothingGivenOut begins at the form of a download that was approved before the stop.
func (n *consoleNetwork) wantNothingGivenOut(c *consoleCentre, r keptRecord) {
	n.b.click("main form .main").until(`document.body.textContent.includes(%q)`, putBackRefusal)
	n.wantRefused(r, putBackRefusal)

	n.as(c.started, firstOfficer, "records/"+r.number)
	n.lookInBothLanguages("put-back-refused")
}

// wantRefused asks the server of the open page for all that could show a record.
func (n *consoleNetwork) wantRefused(r keptRecord, refusal string) {
	record := "records/" + r.number
	for _, page := range []string{
		"/console/" + record, "/console/" + record + "/certificate.txt", "/console/records", "/console/items?text=布防", "/console/submissions",
		"/unit/" + record, "/unit/records",
	} {
		status, body := n.fetch(page)
		if shown, refused := strings.Contains(body, r.text), strings.Contains(body, refusal); shown || !refused {
			n.t.Errorf("%s: status %s, shows the record: %t, says why not: %t; want only the refusal", page, status, shown, refused)
		}
	}
}

// wantListed goes from the first page to the list of what only this server has, which must be one record and one block.
func (n *consoleNetwork) wantListed(c *consoleCentre, r, blocked keptRecord) {
	n.await(c, "members/put-back", `document.querySelectorAll("main td:first-child").length > 1`) // the record follows once the registries are compared

	n.as(c.started, firstOfficer, "alarms").sees(putBackRefusal)
	n.lookInBothLanguages("put-back-alarms")
	n.as(c.started, firstOfficer, "")
	n.lookInBothLanguages("put-back-overview")
	n.follow("nav [href$='/due']").sees(putBackRefusal)
	n.lookInBothLanguages("put-back-inbox")
	n.follow("#due [href$='members/put-back']").sees("请保留它的硬盘")
	n.lookInBothLanguages("put-back-list")

	if got := n.b.text(`[...document.querySelectorAll("main td:first-child")].map(cell => cell.innerText.trim()).join()`); got != r.number+","+blocked.number {
		n.t.Errorf("the page lists %q; want only %s and %s", got, r.number, blocked.number)
	}
	n.b.sees("涉密封存")
}

// wantWitnessAlarm wants a critical alarm that names the centre which was put back.
func (n *consoleNetwork) wantWitnessAlarm(witness, putBack *consoleCentre) {
	n.await(witness, "alarms", fmt.Sprintf(`[...document.querySelectorAll("#due tr:has(.badge.bad)")].some(row =>
		/%s.*的服务器被回滚到了过去/.test(row.textContent))`, putBack.name))
	n.lookInBothLanguages("put-back-partner-alarms")

	n.as(witness.started, firstOfficer, "")
	n.lookInBothLanguages("put-back-partner-overview")
	if n.b.text(`String(document.querySelectorAll(".answers .good").length)`) != "0" {
		n.t.Error("the overview calls something good, although the only holder was put back")
	}
	n.follow("#due [href$='members/lost']")
}

// lookInBothLanguages checks the open page, which no other test reaches in this state.
func (n *consoleNetwork) lookInBothLanguages(name string) {
	n.t.Helper()
	n.looked, n.b.axe = map[string]bool{}, n.axe
	n.look(name)
	n.looked, n.b.axe = nil, ""
}

// wantErased switches all centres off, and searches their disks with their keys and those of the snapshot.
// That it finds the kept record there, and the purged one in the snapshot, shows that the search works.
func (n *consoleNetwork) wantErased(purged, kept keptRecord, snapshot string) {
	disks := []*network.Centre{{Config: config.Config{DataDir: snapshot}}}
	for _, c := range n.centres {
		c.kill()
		disks = append(disks, &network.Centre{Config: config.Config{DataDir: c.dir}})
	}

	search := newDiskSearch(n.t, &network.Network{Centres: disks}, []string{purged.text, kept.text})
	for _, disk := range disks {
		present, absent := kept.text, purged.text
		if disk.Config.DataDir == snapshot {
			present, absent = absent, present
		}

		found, err := search.in(disk)
		if err != nil || len(found[present]) == 0 || len(found[absent]) > 0 {
			n.t.Errorf("%s has %q, %v; want only %q", disk.Config.DataDir, found, err, present)
		}
	}
}
