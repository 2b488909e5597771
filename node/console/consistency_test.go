package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/officer/review"
	"dengbei/registry/registrypb"
)

func TestRecordNumberIsNoRepository(t *testing.T) {
	const number = "430626-2026-000001-2"
	if got := new(console).name(&visit{}, number); got != number {
		t.Errorf("name(%s) = %s", number, got)
	}
}

func TestShareOfTheCAOutdatesNoOther(t *testing.T) {
	n := newFakeNode(identity.Custodian)
	split := &nodepb.SplitStatus{Holders: []*nodepb.ShareHolder{{Account: "me", Available: true}}}
	file := &nodepb.ShareFile{Ca: true}
	n.replies["Setup/Checklist"] = &nodepb.ChecklistReply{Share: "ready"}
	n.replies["Shares/Show"] = &nodepb.SharesReply{Centre: split, Ca: split}
	n.replies["ShareFiles/List"] = &nodepb.ListShareFilesReply{Files: []*nodepb.ShareFile{file}}

	n.wantPage(t, "share", []string{"两个都要保留"}, []string{"请一并保留"})
	file.Centre = true
	n.wantPage(t, "share", []string{"请一并保留"}, []string{"两个都要保留"})
	file.Ca = false
	n.wantPage(t, "share", []string{"继续保留"}, []string{"请一并保留"})
}

func TestSplitAfterAColleagueHasLeft(t *testing.T) {
	n := newFakeNode(identity.Operator)
	split := &nodepb.SplitStatus{Holders: []*nodepb.ShareHolder{{Account: "me"}, {Account: "li", Closed: true}, {Account: escrow.Envelope}}}
	n.replies["Shares/Show"] = &nodepb.SharesReply{Centre: split, Ca: split, CaHere: true}
	me := n.replies["Accounts/Me"].(*nodepb.MeReply)

	me.Officers = []*nodepb.Named{{Id: "me"}, {Id: "wang"}}
	n.wantPage(t, "escrow/among", []string{`value="me" checked`, `value="wang" checked`}, nil)
	me.Officers = append(me.Officers, &nodepb.Named{Id: "zhao"})
	n.wantPage(t, "escrow/among", []string{`value="me" checked`}, []string{`value="wang" checked`})

	n.replies["Recovery/Plan"] = &nodepb.RecoveryPlanReply{Plan: []byte("{}")}
	page := n.serve(httptest.NewRequest(http.MethodGet, "/escrow", nil)).Body.String()
	if got := strings.Count(page, "信封是第三位分存人"); got != 1 {
		t.Errorf("the envelope is explained %d times:\n%s", got, page)
	}
}

func TestAcceptedAgreementWaitsForItsReview(t *testing.T) {
	n := nodeWithANearCopy(identity.Operator)
	terms := &registrypb.Agreement{Id: "a", Owner: "330200", Holder: "330100", Class: "standard"}
	pending := &nodepb.Review{Method: "Network/PutAgreement", State: "waiting", Request: review.Describe(&nodepb.PutAgreementRequest{Agreement: terms})}
	terms.OwnerApprovedAtMillis = 1
	n.replies["Network/Agreements"] = &nodepb.AgreementsReply{Agreements: []*registrypb.Agreement{terms}}
	n.replies["Reviews/List"] = &nodepb.ListReviewsReply{Reviews: []*nodepb.Review{pending}}

	n.wantPage(t, "agreements", []string{"等待同事复核"}, []string{"同意订立"})
	pending.State = "refused"
	n.wantPage(t, "agreements", []string{"同意订立"}, []string{"等待同事复核"})
}

func TestUnknownCoordinatesAreEmpty(t *testing.T) {
	n := newFakeNode(identity.Operator)
	n.replies["Settings/Show"].(*nodepb.EditableSettings).Values = &nodepb.EverydaySettings{}
	n.wantPage(t, "settings/change", []string{`name="longitude" value=""`, `name="latitude" value=""`}, nil)

	const others = "seen=7&pull_rate=0&scrub_days=1&audit_days=1&drill_days=1"
	n.wantRefusal(t, n.post("settings/change", others+"&longitude=113.08"), "form.range", -90, 90)
	if w := n.post("settings/change", others); w.Code != http.StatusSeeOther {
		t.Errorf("without coordinates: status %d\n%s", w.Code, w.Body)
	}
}

func TestRecoveredDeliveryHasItsDescriptionAndNothingToConfirm(t *testing.T) {
	n, id := newFakeNode(identity.Registrar), strings.Repeat("a", 64)
	registered := &nodepb.SubmittedPackage{Title: "婚姻登记档案", Sm3: "ab"}
	n.replies["Submissions/Show"] = &nodepb.Submission{
		Id: id, State: "registered", Handover: &nodepb.RegisteredHandover{Packages: []*nodepb.SubmittedPackage{registered}},
	}
	n.replies["Viewer/SubmissionFiles"] = &nodepb.FileListReply{
		Files: []*nodepb.ListedFile{{Path: "1.jpg", Findings: []*nodepb.FileFinding{{Item: "X-2", Result: "MANUAL"}}}},
	}

	n.wantPage(t, "submissions/"+id, []string{registered.GetTitle(), "接收时的提示"}, []string{"读不出", "待确认", "公开级"})
	registered.Sm3 = ""
	n.wantPage(t, "submissions/"+id, []string{"读不出"}, nil)
}
