package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/region"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (c *liveCentre) regions() region.Server {
	return region.Server{Service: c.node().services.Regions}
}

func (c *liveCentre) preview(req *nodepb.PreviewRegionRequest) (reply *nodepb.PreviewRegionReply) {
	c.t.Helper()
	c.withLeader(func() (err error) {
		reply, err = c.regions().Preview(c.as("operator"), req)
		return err
	})
	return reply
}

// describe registers the plan of a list, and returns its tokens by code.
func (c *liveCentre) describe(req *nodepb.PreviewRegionRequest) (map[string]string, *nodepb.RegionStatus) {
	c.t.Helper()
	plan := c.preview(req).GetPlan()
	var reply *nodepb.DescribeRegionReply
	c.withLeader(func() (err error) {
		reply, err = c.regions().Describe(c.as("operator"), &nodepb.DescribeRegionRequest{Plan: plan})
		return err
	})

	tokens := map[string]string{}
	for _, t := range reply.GetTokens() {
		tokens[t.GetCode()] = t.GetToken()
	}
	return tokens, reply.GetRegion()
}

func wantRows(t *testing.T, when string, rows []*nodepb.RegionRow, want string) {
	t.Helper()
	var got strings.Builder
	for _, r := range rows {
		fmt.Fprint(&got, r.GetCode(), " ", r.GetState(), r.GetLacks())
		for _, h := range r.GetHolders() {
			fmt.Fprint(&got, " ", h.GetCode(), " ", h.GetState(), h.GetWaitsFor())
		}
		got.WriteString("; ")
	}
	if got.String() != want {
		t.Errorf("%s:\n got %s\nwant %s", when, &got, want)
	}
}

func TestACityDescribesItsRegion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	province := newLiveCentre(t, "330000")
	_, err := cluster.Found(province.cfg, cluster.FoundOptions{Name: "test"})
	fixture.Must(t, err)
	province.start()
	await(t, "the founding", func() bool { return province.network() != nil })
	city := province.admit("330300", false)
	await(t, "the city's replica", func() bool { return city.network() != nil })

	for list, want := range map[string]string{
		"330102": "does not lie below", "330302 龙湾区": "is that of 鹿城区", "鹿城区\n330302": "line 2", "鹿城区: 330303": "neither a member",
		"鹿城区: 鹿城区": "twice", "330399": "write its name", "33 某区": "write its name", "上城区": "give its code",
		"330318 瑞安市": "has the code 330381",
	} {
		_, err := city.regions().Preview(city.as("operator"), &nodepb.PreviewRegionRequest{List: list})
		if !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("list %q: %v; want ErrInvalid with %q", list, err, want)
		}
	}

	// Neither member has said where it lies, so no copy counts as remote.
	list := &nodepb.PreviewRegionRequest{List: "鹿城区: 温州市 经开区\n330371 经开区"}
	wantRows(t, "proposed", city.preview(list).GetRows(),
		"330302 uninvited[remote] 330300 none[] 330371 none[]; 330371 uninvited[remote] 330000 none[] 330300 none[]; ")
	replaced, first := city.describe(list)
	if city.preview(list).GetChanges() {
		t.Error("a plan that waits would be described again")
	}
	tokens, waiting := city.describe(&nodepb.PreviewRegionRequest{List: list.GetList(), Again: true})

	county := newLiveCentre(t, "330302")
	enrol := func(token string) error {
		_, err := cluster.Enrol(t.Context(), county.cfg, token, false)
		return err
	}
	if err := enrol(tokens["330302"]); !errors.Is(err, registry.ErrInvitation) {
		t.Errorf("enrolment before the approval: %v; want ErrInvitation", err)
	}

	approval := func(x *nodepb.RegionStatus) *nodepb.ApproveRegionRequest {
		return &nodepb.ApproveRegionRequest{Superior: "330300", Id: x.GetId(), Plan: x.GetPlan()}
	}
	if _, err := province.regions().Approve(province.as("operator"), approval(first)); !errors.Is(err, rpc.ErrState) {
		t.Errorf("approval of a plan that was replaced: %v; want ErrState", err)
	}
	if _, err := city.regions().Approve(city.as("operator"), approval(waiting)); err == nil {
		t.Error("the city has approved its own plan")
	}
	province.withLeader(func() error {
		_, err := province.regions().Approve(province.as("operator"), approval(waiting))
		return err
	})
	repeat := province.node().preconditions()[nodepb.Regions_Approve_FullMethodName](province.as("operator"), approval(waiting))
	if _, done := errors.AsType[*rpc.Stored](repeat); !done {
		t.Errorf("a repeated approval: %v; want it answered without a review", repeat)
	}

	if err := enrol(replaced["330302"]); !errors.Is(err, registry.ErrInvitation) {
		t.Errorf("enrolment with a token of the replaced plan: %v; want ErrInvitation", err)
	}
	county.withLeader(func() error { return enrol(tokens["330302"]) })
	if _, err := EnrolledWith(county.cfg, tokens["330302"]); err != nil {
		t.Errorf("EnrolledWith its own token: %v", err)
	}
	if _, err := EnrolledWith(county.cfg, replaced["330302"]); !errors.Is(err, ErrEnrolled) {
		t.Errorf("EnrolledWith another token: %v; want ErrEnrolled", err)
	}

	county.start()
	await(t, "the county's replica", func() bool { return county.network() != nil })
	county.withLeader(func() error {
		server := cluster.NetworkServer{Service: county.node().services.Cluster}
		offered, err := server.Agreements(county.as("operator"), &nodepb.AgreementsRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
		if err == nil {
			_, err = server.AcceptAgreements(county.as("operator"), &nodepb.AcceptAgreementsRequest{Agreements: offered.GetAgreements()})
		}
		return err
	})

	again := city.preview(list)
	wantRows(t, "after one county has accepted", again.GetRows(),
		"330302 member[remote] 330300 in_force[] 330371 waits[330371]; 330371 invited[remote] 330000 waits[330371] 330300 waits[330371]; ")
	if again.GetChanges() {
		t.Errorf("the same list would register %v", again.GetPlan())
	}

	// A corrected list replaces a plan that waits, although it needs nothing itself.
	mistaken, wrong := city.describe(&nodepb.PreviewRegionRequest{List: list.GetList() + "\n330324"})
	if len(mistaken) != 1 || !city.preview(list).GetChanges() {
		t.Fatal("the corrected list would leave the wrong plan waiting")
	}
	_, corrected := city.describe(list)
	if _, err := province.regions().Approve(province.as("operator"), approval(wrong)); !errors.Is(err, rpc.ErrState) {
		t.Errorf("approval of the wrong plan: %v; want ErrState", err)
	}

	// An agreement that has ended, and a proposal outside the plan, meet no class.
	county.withLeader(func() error {
		ended := &registrypb.Agreement{Id: "330302-330300-1", Owner: "330302", Holder: "330300", Class: "standard", Ended: true}
		_, err := cluster.NetworkServer{Service: county.node().services.Cluster}.PutAgreement(county.as("operator"), &nodepb.PutAgreementRequest{Agreement: ended})
		return err
	})
	only := city.preview(&nodepb.PreviewRegionRequest{List: "330302: 330300"}).GetRows()
	shown, err := city.regions().List(city.as("operator"), &nodepb.ListRegionsRequest{})
	fixture.Must(t, err)
	for when, row := range map[string]*nodepb.RegionRow{"beside a proposal": only[0], "after its end": shown.GetRegions()[0].GetRows()[0]} {
		if !slices.Contains(row.GetLacks(), "copies") || shown.GetRegions()[0].GetId() != corrected.GetId() {
			t.Errorf("%s: %v; want too few copies", when, row)
		}
	}

	// Only the invitation that has expired is made again. The centre with the CA needs nobody's approval for that.
	brief := &nodepb.PreviewRegionRequest{List: "330302\n330371\n330304", ValidSeconds: 2}
	if tokens, x := province.describe(brief); len(tokens) != 1 || x.GetState() != "approved" {
		t.Errorf("the province has %d tokens, and its plan is %s; want 1 and approved", len(tokens), x.GetState())
	}
	await(t, "the end of the invitation", func() bool { return province.preview(brief).GetChanges() })
	if invited := registry.Invitees(province.preview(brief).GetPlan()); len(invited) != 1 || invited[0].GetCode() != "330304" {
		t.Errorf("%v would be invited again; want 330304", invited)
	}
}
