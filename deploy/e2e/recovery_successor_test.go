//go:build e2e

package e2e

import "testing"

// TestPartnerOfOneRecoversTheFounder burns the only voter, and the CA with it, after one of the partner's two officers has left.
func TestPartnerOfOneRecoversTheFounder(t *testing.T) {
	n := newConsoleNetwork(t, 1)
	n.build(pingjiang, fenghuang)
	founder, partner := n.centres[0], n.centres[1]
	absent := partner.factors[secondOfficer]

	old := n.burn(founder)
	n.restart(partner)
	n.openLostCentres(partner).until(`document.querySelector("[name=lost_centre]").value == %q`, founder.code).
		fill("[name=reason]", "机房失火").press("[name=lost_for_good]")
	n.submit("#job .main").sees("同事已离岗")
	n.follow("main section [href$='accounts/successor']")
	n.enrolSuccessor(partner)

	n.restart(partner)
	n.as(partner.started, secondOfficer, "due").sees("机房失火")
	n.submit("[value=approve]").until(`!document.querySelector("[role=alert]")`)

	n.recoverFrom(founder, old, loss{at: partner})
	n.awaitRecords(founder)
	n.finishRecovery(founder)
	for _, c := range n.centres {
		n.enterLaterDecisions(c)
	}
	n.wantRecords(founder)
	n.as(founder.started, secondOfficer, "audit?text=Network/Invite").sees("恢复之前的服务器").look("audit-before-recovery")
	n.as(founder.started, secondOfficer, "audit?text=Accounts/SignIn").until(`!document.querySelector("#audit td:nth-child(2)").innerText.includes("未登录")`)
	n.await(founder, "due", `document.body.textContent.includes("由 sunli 接任 staff2")`)

	const task = `document.body.innerText.includes("密封信封已经拆开")`
	n.await(partner, "due", task)
	n.b.look("successor-task")
	n.follow("#due [href$='escrow/retire']")
	n.byTwo(partner.started, secondOfficer)
	n.saveShares(partner.started)
	n.await(partner, "escrow", `document.body.textContent.includes("加密密钥已于")`)
	n.await(partner, "due", "!"+task)

	// The absent officer returns, and objects.
	partner.factors[secondOfficer] = absent
	n.sendSignIn(partner, secondOfficer)
	n.b.sees("由孙丽接任").look("successor-replaced")
	n.submit(".main").sees("请联系网络中的其他中心裁定").look("successor-objected")
	n.await(founder, "due", `document.body.textContent.includes("提出异议")`)
	n.as(founder.started, firstOfficer, "network")
	n.follow("[href$='members/objections']").sees("孙丽").fill("[name=objection]", "sunli@"+partner.code, "[name=ruling]", "uphold").
		press("[name=asked_director]").look("successor-decision")
	n.submit("#job .main")
	n.await(partner, "due", task)
	n.await(founder, "due", `document.body.textContent.includes("已被撤销")`)
}

// enrolSuccessor sends the open form with the first officer's share and the envelope. The successor is the second officer from then on.
func (n *consoleNetwork) enrolSuccessor(c *consoleCentre) {
	slips := []string{textOf(n.t, c.shares[firstOfficer]+slipSuffix), textOf(n.t, c.shares[secondOfficer]+slipSuffix)}
	n.b.look("successor-form").chooseShare(c.shares[firstOfficer]).
		fill("[name=full_name]", "孙丽", "[name=account]", "sunli", "[name=first_slip]", slips[0], "[name=second_slip]", slips[1])

	link := n.submit("#job .main").look("successor-link").text(`document.querySelector("#secret").innerText`)
	n.enrol(c.started, secondOfficer, link, "").look("successor-enrolled")
}
