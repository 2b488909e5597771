package integration

import (
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

func TestASuccessorStaysRestrictedUnderAnyNameAfterARecovery(t *testing.T) {
	t.Parallel()
	c, lost, _ := escrowedCity(t, "")
	r := account.Replacement{By: "stays", Replaced: "leaves", Successor: "comes", At: time.Now()}
	for _, name := range []string{r.By, r.Replaced} {
		must(t, errorOf(lost.accounts.Assign(account.Assignment{Name: name, Role: identity.Registrar}, r.At)))
	}
	must(t, lost.accounts.Replace(r, "孙丽", account.NewLinkSecret()))
	must(t, lost.accounts.Object(r.Replaced, r.Successor, account.FollowUp{}, r.At))
	lost.Changed(nodepb.Successors_Enrol_FullMethodName)

	n := enrolCity(t, c, lost.id, "")
	must(t, n.keys.AddRecovered(lost.keys.SealingSecrets()))
	n.restrictEarly(t)

	if until := n.accounts.RestrictedUntil("renamed"); !until.Equal(r.Until()) {
		t.Errorf("restricted until %s; want %s", until, r.Until())
	}
	if until := n.accounts.RestrictedUntil(r.By); !until.IsZero() || n.accounts.Contested(r.By) {
		t.Errorf("the officer who has stayed is restricted until %s, or by the objection", until)
	}

	if !n.accounts.Contested("renamed") {
		t.Error("the recovery has ended the objection")
	}
	must(t, n.accounts.ConfirmReplacement(r.Successor, "wang@330000", account.FollowUp{}))
	if n.accounts.Contested("renamed") {
		t.Error("a dismissed objection still restricts")
	}
}
