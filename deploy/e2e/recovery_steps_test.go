//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
	"time"

	"dengbei/node/identity"
)

// loss is how a centre is lost and recovered.
type loss struct {
	at    *consoleCentre // declares it; nil for a recovery from an offline set
	jumps bool           // the last entries may be missing

	envelope bool // stands in for the second officer's share
	moves    bool // the new server has other addresses

	withdrawsFirst bool // the loss is declared, withdrawn and declared again
	killsSurvivor  bool // after the declaration
	killsMachine   bool // at each step
}

// lose burns a centre whose page is green, recovers it, and checks the whole network.
func (n *consoleNetwork) lose(c *consoleCentre, l loss) {
	if l.at == nil {
		n.certify(c) // is lost, but its number must not be given again
	}

	began := time.Now()
	old := n.burn(c)
	if l.withdrawsFirst {
		n.declareLoss(l.at, c)
		n.openLostCentres(l.at).click("[href*=withdraw-loss]").press("[name=machine_given_up]")
		n.byTwo(l.at.started, secondOfficer)
	}
	if l.at != nil {
		n.declareLoss(l.at, c)
	}
	if l.killsSurvivor {
		n.restart(l.at)
	}

	if l.killsMachine {
		n.recoverWithKills(c, old, l)
	} else {
		n.recoverFrom(c, old, l)
	}
	n.awaitRecords(c)
	n.finishRecovery(c)
	n.t.Logf("%s is back after %.0f s", c.code, time.Since(began).Seconds())

	if l.jumps {
		for _, each := range n.centres {
			n.enterLaterDecisions(each)
		}
	} else if c.program == "" { // a release asks only after a jump
		n.enterLaterDecisions(c)
	}
	n.wantWorking()
	for _, each := range n.centres {
		n.wantRecords(each)
	}
}

// burn destroys a centre's server. It returns what its people still have.
func (n *consoleNetwork) burn(c *consoleCentre) *started {
	c.kill()
	must(n.t, os.RemoveAll(c.dir))
	return c.started
}

// openLostCentres goes from the first page to that of lost centres.
func (n *consoleNetwork) openLostCentres(at *consoleCentre) *browser {
	n.as(at.started, firstOfficer, "")
	n.shot("overview")
	n.follow("nav [href$='/network']")
	n.shot("network")
	return n.follow("main [href$='members/lost']")
}

func (n *consoleNetwork) declareLoss(at, lost *consoleCentre) {
	n.openLostCentres(at).until(`document.querySelector("[name=lost_centre]").value == %q`, lost.code).
		fill("[name=reason]", "机房失火").press("[name=lost_for_good]")
	n.shot("declare")
	n.submit("#job .main").sees("在本页领取恢复码").until(`!document.querySelector("#job")`)
	n.shot("declared")

	n.as(at.started, secondOfficer, "")
	n.follow("nav [href$='/due']").sees("机房失火")
	n.shot("approve")
	n.submit("[value=approve]").until(`!document.querySelector("[role=alert]")`)
	n.shot("approved")
}

// recoverFrom starts a new server and takes it as far as the officers' first sign-in.
func (n *consoleNetwork) recoverFrom(c *consoleCentre, old *started, l loss) {
	code := n.recoveryCode(l)
	n.replaceServer(c, l)
	n.fillRecovery(c, old, l, code)
	n.shot("form")
	n.submit(".main")
	n.confirmOfficers(c)
}

func (n *consoleNetwork) recoveryCode(l loss) string {
	if l.at == nil {
		return ""
	}
	if l.killsSurvivor { // it may restart once more, which ends the page's updates
		n.await(l.at, "members/lost", `document.querySelector("#secret")`)
	}

	code := n.as(l.at.started, firstOfficer, "members/lost").until(`document.querySelector("#secret")`).text(`document.querySelector("#secret").innerText`)
	n.shot("code")
	return code
}

func (n *consoleNetwork) replaceServer(c *consoleCentre, l loss) {
	ports := c.ports
	if l.moves {
		ports = n.freePorts()
	}
	c.started = n.newServer(c.code, c.name, ports)
}

func (n *consoleNetwork) fillRecovery(c *consoleCentre, old *started, l loss, code string) {
	n.openWizard(c.started, "recover")
	if l.at == nil {
		n.b.fill("[name=media]", strings.Join(c.discs, "\n")).press("details:has([name=media]) summary").press("[name=all_lost]")
	} else {
		n.b.fill("[name=invitation]", code)
	}

	files := []string{old.shares[firstOfficer], old.shares[secondOfficer]}
	if l.envelope {
		n.b.fill("[name=slip1]", textOf(n.t, files[0]+slipSuffix), "[name=slip2]", textOf(n.t, files[1]+slipSuffix))
		files = files[:1]
	}
	for i, file := range files {
		n.b.choose(fmt.Sprintf("[name=share%d]", i), file).fill(fmt.Sprintf("[name=passphrase%d]", i), textOf(n.t, file+passphraseSuffix))
	}
}

// confirmOfficers takes the people that the page proposes, who then enrol. fields are selectors and values of what it cannot know.
func (n *consoleNetwork) confirmOfficers(c *consoleCentre, fields ...string) {
	n.b.until(`document.querySelector("[href$=officers], [role=alert]")`)
	if refusal := n.b.text(`document.querySelector("[role=alert]")?.textContent ?? ""`); refusal != "" {
		n.t.Fatalf("the recovery of %s is refused: %s", c.code, refusal)
	}
	n.shot("connected")

	n.follow("[href$=officers]").until(`document.querySelector("[name=name0]").value == "赵明" && document.querySelector("[name=name1]").value == "钱红"`)
	n.b.fill(fields...)
	n.shot("officers")
	n.submit(".main")
	n.enrolOfficers(c.started)
}

func (n *consoleNetwork) awaitRecords(c *consoleCentre) {
	n.await(c, "../setup/", `document.querySelector("#recovered")`)
	n.b.sees(fmt.Sprintf("已恢复 %d 批登记、%[1]d 个文件，全部与登记证书一致", len(c.records)))
	n.shot("recovered")
}

// finishRecovery has the officers collect their new shares.
func (n *consoleNetwork) finishRecovery(c *consoleCentre) {
	n.saveShares(c.started)
	n.shot("share")
	n.confirmSheet(c.started)
}

// enterLaterDecisions confirms that no purge, block or hold is missing.
func (n *consoleNetwork) enterLaterDecisions(c *consoleCentre) {
	n.await(c, "due", `document.querySelector("main [href*=later-decisions]")`)
	n.follow("main [href*=later-decisions]").sees("不提供").press("[name=entered]")
	n.shot("later-decisions")
	n.byTwo(c.started, secondOfficer)
}

// confirmDecisions is [consoleNetwork.enterLaterDecisions] by two given officers.
func (w *walk) confirmDecisions(c *started, first, second identity.Role) {
	w.as(c, first, "members/later-decisions").press("[name=entered]")
	w.byTwo(c, second)
}
