package console

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/registry/registrypb"
)

func TestOnlyThePlanThatWasShownGoesToReview(t *testing.T) {
	n := newFakeNode(identity.Operator)
	plan := &registrypb.RegionPlan{Centres: []*registrypb.RegionCentre{{Code: "330102", Invite: true, Holders: []string{"330100"}}}}
	n.replies["Regions/Preview"] = &nodepb.PreviewRegionReply{Plan: plan, Changes: true, Rows: []*nodepb.RegionRow{
		{Code: "330102", Name: "上城区", State: "uninvited", Lacks: []string{"remote"}},
	}}
	submit := func(seen string) (shown string) {
		t.Helper()
		w := n.post("members/describe-region", "region_list=330102&class=standard&valid_days=14&seen="+seen)
		m := regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(w.Body.String())
		if m == nil || len(n.changes) > 0 || !strings.Contains(w.Body.String(), "缺少足够远的异地副本") {
			t.Fatalf("after the calls %v; want none, and the plan with its shortfall:\n%s", n.changes, w.Body)
		}
		return m[1]
	}

	seen := submit("")
	plan.Centres[0].Holders = []string{"330200"}
	n.post("members/describe-region", "region_list=330102&class=standard&valid_days=14&seen="+submit(seen))
	if want := (&nodepb.DescribeRegionRequest{Plan: plan}); len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
		t.Errorf("calls %v; want %v", n.changes, want)
	}
}

func TestOneReviewAcceptsTheTickedAgreements(t *testing.T) {
	n := nodeWithANearCopy(identity.Operator)
	offered := []*registrypb.Agreement{
		{Id: "a", Owner: "330100", Holder: "330200", Class: "standard"},
		{Id: "a-r", Owner: "330200", Holder: "330100", Class: "standard"},
		{Id: "b", Owner: "330100", Holder: "330300", Class: "standard"},
		{Id: "c", Owner: "330100", Holder: "330400", Class: "standard"},
	}
	n.replies["Network/Agreements"], n.replies["Reviews/List"] = &nodepb.AgreementsReply{Agreements: offered}, nil
	n.wantPage(t, "agreements", []string{"一并同意"}, nil)

	w := n.post("agreements/accept-all", "agreements=a&agreements=b")
	want := &nodepb.AcceptAgreementsRequest{Agreements: offered[:3]}
	if w.Code != http.StatusSeeOther || len(n.changes) != 1 || !proto.Equal(n.changes[0], want) {
		t.Fatalf("status %d after the calls %v; want %v", w.Code, n.changes, want)
	}

	pending := &nodepb.Review{Method: "Network/AcceptAgreements", State: "waiting", Request: review.Describe(want)}
	n.replies["Reviews/List"] = &nodepb.ListReviewsReply{Reviews: []*nodepb.Review{pending}}
	n.wantPage(t, "agreements", []string{"等待同事复核", "同意订立"}, []string{"一并同意"})
}
