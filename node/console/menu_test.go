package console

import (
	"context"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/console/internal/menu"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

func withRoles(roles ...identity.Role) *console {
	return &console{prefix: "/", me: &nodepb.MeReply{Role: string(roles[0]), Roles: access.Names(roles)}}
}

func pathsOf(links []menu.Link) string {
	var all []string
	for _, l := range links {
		all = append(all, l.Path)
	}
	return strings.TrimSpace(strings.Join(all, " "))
}

func TestEveryEntryOfTheMenuHasAPageAndAnIcon(t *testing.T) {
	var placed []string
	for _, s := range menu.Sections() {
		if placed = append(placed, s.Paths()...); menu.Icon(s.Name) == menu.Icon("") {
			t.Errorf("%s has no icon", s.Name)
		}
		for _, tab := range s.Tabs {
			if !slices.ContainsFunc(Pages(), func(p Page) bool { return p.Pattern == "GET /"+tab.Path }) {
				t.Errorf("%s has no page", tab.Path)
			}
		}
	}
	for _, p := range Pages() {
		path, isPage := strings.CutPrefix(p.Pattern, "GET /")
		if first, _, _ := strings.Cut(path, "/"); isPage && first != "{$}" && first != "find" && !slices.Contains(placed, first) {
			t.Errorf("%s is in no section", p.Pattern)
		}
	}
}

// With -v it prints the menus.
func TestTheMenuIsShort(t *testing.T) {
	check := func(most int, roles ...identity.Role) {
		c := withRoles(roles...)
		c.me.Features = []string{"series", "conversions", "restore", "verifications", "supervision", "assessments", "media", "volumes"}
		entries := c.navigation("menu.overview", nil).Entries
		if t.Logf("%s: %d: %s", roles, len(entries), pathsOf(entries)); len(entries) > most {
			t.Errorf("%s: %d entries; want at most %d", roles, len(entries), most)
		}
	}
	for _, role := range append(identity.OfficerRoles(), identity.Registrant) {
		check(9, role)
	}
	check(12, identity.OfficerRoles()...)
}

func TestUnusedFeaturesAreOutOfSight(t *testing.T) {
	for _, tt := range []struct {
		role                   identity.Role
		page, used, tabs, more string
	}{
		{identity.Registrant, "items", "", "items records", ""},
		{identity.Registrant, "items", "series", "items records series", ""},
		{identity.Registrant, "unit", "", "", ""},
		{identity.Registrant, "unit", "assessments", "unit assessments", ""},
		{identity.Registrar, "units", "", "units reports statistics", "supervision assessments"},
		{identity.Registrar, "units", "supervision", "units reports statistics supervision", "assessments"},
		{identity.Registrar, "assessments", "", "units reports statistics assessments", "supervision"},
	} {
		c := withRoles(tt.role)
		c.me.Features = strings.Fields(tt.used)
		if n := c.navigation("menu."+tt.page, nil); pathsOf(n.Tabs) != tt.tabs || pathsOf(n.More) != tt.more {
			t.Errorf("%+v: tabs %q, more %q", tt, pathsOf(n.Tabs), pathsOf(n.More))
		}
	}
}

func TestEntriesCountWhatWaitsOnTheirPages(t *testing.T) {
	waiting := map[string]int{"due": 7, "reviews": 1, "submissions": 2, "transfers": 1, "verifications": 3}
	n := withRoles(identity.Registrar).navigation("menu.uses", waiting)
	want := map[string]int{"due": 7, "submissions": 3, "uses": 3}
	for _, e := range n.Entries {
		if e.Waiting != want[e.Path] || e.Current != (e.Path == "uses") {
			t.Errorf("%+v; want %d waiting", e, want[e.Path])
		}
	}
	if !strings.Contains(pathsOf(n.Tabs), "verifications") {
		t.Errorf("tabs %q lack the page on which something waits", pathsOf(n.Tabs))
	}
}

// oneDelivery knows the submission with an ID.
type oneDelivery struct {
	nodepb.SubmissionsClient
	id string
}

func (n oneDelivery) List(_ context.Context, r *nodepb.ListSubmissionsRequest, _ ...grpc.CallOption) (*nodepb.ListSubmissionsReply, error) {
	if prefix, _ := intake.ReceiptPrefix(r.GetIdPrefix()); !strings.HasPrefix(n.id, prefix) {
		return &nodepb.ListSubmissionsReply{}, nil
	}
	return &nodepb.ListSubmissionsReply{Submissions: []*nodepb.Submission{{Id: n.id}}}, nil
}

func TestTheSearchBoxLeadsToWhatWasTyped(t *testing.T) {
	id, unknown := strings.Repeat("3d", 32), intake.ReceiptNumber(strings.Repeat("11", 32))
	for _, tt := range []struct {
		role        identity.Role
		typed, want string
	}{
		{identity.Registrar, "330100-2026-000060-3", "/records/330100-2026-000060-3"},
		{identity.Registrar, " ３３０１００－２０２６－００００６０－３ ", "/records/330100-2026-000060-3"},
		{identity.Registrant, "330100-2026-000060-3-0002", "/items/330100-2026-000060-3-0002"},
		{identity.Custodian, intake.ReceiptNumber(id), "/submissions/" + id},
		{identity.Custodian, strings.ReplaceAll(intake.ReceiptNumber(id), "-", " "), "/submissions/" + id},
		{identity.Custodian, unknown, "/items?text=" + unknown},
		{identity.Registrar, "J001-WS-2020-Y-0003", "/items?text=J001-WS-2020-Y-0003"},
		{identity.Registrar, "1-2020-10-3-12", "/items?text=1-2020-10-3-12"},
		{identity.Registrar, "长政发〔2020〕3号&unit=x", "/items?text=" + url.QueryEscape("长政发〔2020〕3号&unit=x")},
		{identity.Auditor, "330100-2026-000060-3", "/audit?text=330100-2026-000060-3"},
	} {
		c, w := withRoles(tt.role), httptest.NewRecorder()
		c.Client = &rpc.Client{Submissions: oneDelivery{id: id}}
		c.serve(w, httptest.NewRequest("GET", "/find?q="+url.QueryEscape(tt.typed), nil), (*console).search)
		if got := w.Header().Get("Location"); got != tt.want {
			t.Errorf("%s finds %q at %q; want %q", tt.role, tt.typed, got, tt.want)
		}
	}
	found := withRoles(identity.Operator).findPages(&visit{l: catalogue()["zh-CN"]}, "邀请").Sections[0].Rows
	if len(found) == 0 || found[0][0].Href != "network" {
		t.Errorf("an operator finds %+v; want the page of the network", found)
	}
}
