package console

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
)

func TestSharePagesTakeTheEnvelope(t *testing.T) {
	_, shares, errSplit := identity.Split("test", "330100", 3, 2)
	passphrase, slip1, slip2 := escrow.NewPassphrase(), escrow.NewPassphrase(), escrow.NewPassphrase()
	envelope, errEnvelope := escrow.File{Centre: &shares[2]}.Seal(slip1 + slip2)
	file, err := escrow.File{Centre: &shares[0], Envelope: envelope}.Seal(passphrase)
	if err := errors.Join(errSplit, errEnvelope, err); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		passphrase, slip1, slip2, refusal string
		presented                         []int
	}{
		{passphrase, "", "", "", []int{1}},
		{strings.ToLower(passphrase), slip2, slip1, "", []int{1, 3}},
		{slip1, "", "", "escrow.wrong_passphrase", nil},
		{passphrase, slip1, "", "escrow.wrong_slips", nil},
	} {
		n := newFakeNode(identity.Custodian)
		n.replies["Setup/Checklist"] = &nodepb.ChecklistReply{Share: "wanted"}
		w := n.upload(t, "share", map[string][]byte{
			"share": file, "passphrase": []byte(tt.passphrase), "first_slip": []byte(tt.slip1), "second_slip": []byte(tt.slip2),
		})
		if tt.refusal != "" {
			n.wantRefusal(t, w, tt.refusal)
		}
		var got []int
		for _, change := range n.changes {
			share, _ := identity.ParseShare(change.(*nodepb.PresentRequest).GetShare())
			got = append(got, share.Index)
		}
		if !slices.Equal(got, tt.presented) {
			t.Errorf("shares %v were presented; want %v", got, tt.presented)
		}
	}
}

func TestSharePageShowsPassphraseAndSlip(t *testing.T) {
	n := newFakeNode(identity.Custodian)
	n.replies["Setup/Checklist"] = &nodepb.ChecklistReply{Share: "ready"}
	n.replies["Shares/Show"] = &nodepb.SharesReply{
		Centre: &nodepb.SplitStatus{Shares: 3, Threshold: 2, Holders: []*nodepb.ShareHolder{{Account: "me", Available: true}}},
	}
	n.replies["ShareFiles/List"] = &nodepb.ListShareFilesReply{
		Files: []*nodepb.ShareFile{{Name: "share-1.age", Centre: true, Passphrase: "AAAA-CCCC", Slip: "DDDD-EEEE", SlipNumber: 2}},
	}
	page := n.serve(httptest.NewRequest(http.MethodGet, "/share", nil)).Body.String()
	for _, want := range []string{"AAAA-CCCC", "DDDD-EEEE", "第 2 张", "share/collect?name=share-1.age", catalogue()["zh-CN"].text("escrow.envelope_means")} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
	if strings.Contains(page, "share/file") {
		t.Error("the page links to a share in the clear")
	}
}

func TestSplitFormWantsASpareHolder(t *testing.T) {
	for fields, problem := range map[string]string{
		"holders=a&holders=b&threshold=2":                            "须有 3 至 32 名分存人",
		"holders=a&holders=b&holders=c@330000&threshold=3":           catalogue()["zh-CN"].text("form.range", 2, 2),
		"holders=a&holders=b&holders=c@330000&threshold=2":           "",
		"holders=a&holders=b&threshold=2&holders=" + escrow.Envelope: "",
	} {
		n := newFakeNode(identity.Operator)
		me := n.replies["Accounts/Me"].(*nodepb.MeReply)
		me.Staffing, me.Officers = "small", []*nodepb.Named{{Id: "a"}, {Id: "b"}}
		n.replies["Shares/Show"] = &nodepb.SharesReply{SuperiorOfficers: []*nodepb.ShareHolder{{Account: "c@330000"}}}
		if page := n.post("escrow/among", fields).Body.String(); !strings.Contains(page, problem) || (len(n.changes) == 1) != (problem == "") {
			t.Errorf("%s: calls %v; want the problem %q:\n%s", fields, n.changes, problem, page)
		}
	}
}

func TestPagesSayToKeepTheOldShares(t *testing.T) {
	keep, earlier := []string{"新旧份额都要保留"}, []string{"请保留到新份额领齐"}
	centre, ca := &nodepb.SplitStatus{EarlierHeld: true}, &nodepb.SplitStatus{}
	n := newFakeNode(identity.Custodian)
	n.replies["Setup/Checklist"] = &nodepb.ChecklistReply{Share: "collected"}
	n.replies["Recovery/Plan"] = &nodepb.RecoveryPlanReply{Plan: []byte("{}")}
	n.replies["Shares/Show"] = &nodepb.SharesReply{Centre: centre, Ca: ca, CaHere: true}

	for _, page := range []string{"share", "escrow"} {
		n.wantPage(t, page, nil, keep)
		for _, split := range []*nodepb.SplitStatus{centre, ca} {
			split.KeepEarlier = true
			n.wantPage(t, page, keep, earlier)
			split.KeepEarlier = false
		}
	}

	n = nodeWithANearCopy(identity.Operator)
	n.replies["Operation/Safety"] = &nodepb.SafetyReply{Escrow: "uncopied"}
	n.wantPage(t, "copies", []string{`badge look">已重新分存，旧份额仍须保留`}, nil)
}
