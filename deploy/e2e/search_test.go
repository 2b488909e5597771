//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// foundItems is what "item list --json" prints.
type foundItems struct {
	Items []struct {
		ID, Record, Code, Title string
		Highlights              json.RawMessage
	}
	Count       int
	Incomplete  bool
	PendingText int `json:"pending_text"`
	WithoutText int `json:"without_text"`
}

func (f foundItems) codes() string {
	var codes []string
	for _, it := range f.Items {
		codes = append(codes, it.Code[max(0, len(it.Code)-1):])
	}
	return strings.Join(codes, "")
}

// TestItemSearch searches a county's items as its unit, its officers, the province and an unrelated centre. The answers are the same after
// the index is deleted, and after the county is lost and recovered.
func TestItemSearch(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes and destroys one: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, Holders: []string{"330200"}},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.550, Latitude: 29.874, Bare: true},
	})
	province, county, other := n.Centres[0], n.Centres[1], n.Centres[2]
	unit := []string{"--node", county.Config.Peer.Listen, "--credential", n.Path("registrants", county.Code)}
	officer := func(c *network.Centre) []string { return []string{"--config", c.File} }
	folder := lay(t, map[string]string{
		"目录.xlsx": workbook(t, []any{"档号", "题名", "文件名", "日期", "保管期限"},
			[]any{"J012-WS·2023-Y-0001", "关于欧阳明任职的通知", "1.txt", "2023-03-15", "永久"},
			[]any{"J012-WS·2023-D30-0002", "=防汛简报", "2.txt", "2023-07-01", "30年"}),
		"1.txt": "任命为预算科科长。", "2.txt": "钱塘江水位超警戒。",
	})
	var submitted struct {
		Submissions []struct{ Submission struct{ ID string } }
	}
	must(t, n.CLI(t.Context(), &submitted, append([]string{"submit", folder, "--wait", "published"}, unit...)...))
	list := func(ctx context.Context, who []string, args ...string) (found foundItems, err error) {
		return found, n.CLI(ctx, &found, append(append([]string{"item", "list"}, who...), args...)...)
	}
	searches := []struct {
		who  []string
		args string
		want string // the last digit of each code
	}{
		{unit, "--text 阳明", "1"}, {unit, "--text 钱塘江", "2"}, {unit, "--text ｗｓ·２０２３", "12"}, {unit, "--retention 永久", "1"},
		{officer(county), "--text 科长 --fonds J012 --year 2023", "1"}, {officer(county), "--from 2023-04 --format txt", "2"},
		{officer(province), "--centre 330102 --text 阳明", "1"}, {officer(province), "--centre 330102 --text 钱塘江", ""}, {officer(province), "--text 阳明", ""},
	}
	var first []foundItems
	check := func(when string) {
		network.Until(t, time.Minute, "the searches "+when, func(ctx context.Context) error {
			var all []foundItems
			for _, s := range searches {
				found, err := list(ctx, s.who, strings.Fields(s.args)...)
				if err != nil || found.Incomplete || found.PendingText > 0 {
					return fmt.Errorf("%s: %+v, %v", s.args, found, err)
				}
				if all = append(all, found); found.codes() != s.want || found.Count != len(s.want) {
					t.Fatalf("%s, %s: %+v; want items %q", when, s.args, found, s.want)
				}
			}
			if first == nil {
				first = all
			} else if !reflect.DeepEqual(all, first) {
				t.Fatalf("%s: %+v; at first: %+v", when, all, first)
			}
			return nil
		})
	}
	check("after registration")

	csv, err := exec.CommandContext(t.Context(), programs.Dengbei, append([]string{"item", "list", "--csv"}, unit...)...).Output()
	if err != nil || !strings.Contains(string(csv), ",J012-WS·2023-D30-0002,'=防汛简报,") {
		t.Errorf("--csv: %s, %v; want the title kept as text", csv, err)
	}

	// An unrelated centre is refused through its own node, and at the county's.
	other.AddOfficer(t, "visitor", identity.Registrar, n.Path("visitor"))
	for _, who := range [][]string{append(officer(other), "--centre", county.Code), {"--node", county.Config.Peer.Listen, "--credential", n.Path("visitor")}} {
		if _, err := list(t.Context(), who, "--record", first[0].Items[0].Record); !strings.Contains(fmt.Sprint(err), "has no right to search") {
			t.Errorf("%q: %v; want it refused", who, err)
		}
	}

	// The limits of an officer at the province hold at the county.
	province.AddOfficer(t, "deputy", identity.Registrar, n.Path("deputy"))
	deputy := []string{"--node", province.Config.Peer.Listen, "--credential", n.Path("deputy"), "--centre", county.Code}
	for centre, want := range map[string]int{county.Code: 2, other.Code: 0} {
		must(t, n.CLI(t.Context(), nil, "account", "limit", "deputy", "--centre", centre, "--config", province.File))
		if found, err := list(t.Context(), deputy); err != nil || found.Count != want {
			t.Errorf("limited to centre %s: %+v, %v; want %d items", centre, found, err, want)
		}
	}

	county.Stop(t)
	logged, err := json.Marshal(auditLog(t, county, county.ServerID()))
	if err != nil || !strings.Contains(string(logged), "ItemSearch/List") || strings.Contains(string(logged), "阳明") {
		t.Errorf("the audit log: %s, %v; want the searches without their words", logged, err)
	}
	must(t, os.RemoveAll(county.Config.Path("items")))
	county.Start(t)
	check("after the index was deleted")

	escrow := splitEscrow(t, n, county)
	awaitOffsite(t, []*delivery{{Parcel: &network.Parcel{ID: submitted.Submissions[0].Submission.ID}, centre: county}}, 1)
	county.Destroy(t)
	county.Replace(t, province)
	_, err = escrow.recover(t.Context(), n, county)
	must(t, err)
	check("after the recovery")
}

// search finds the item that handIn has brought, by its text and by browsing.
func (s *shift) search(t *testing.T) {
	b := s.as(identity.Custodian, "records/"+s.number).click("[href*='items?record']").sees("J001-2026-" + s.b.lang)
	b.open(s.sites[identity.Custodian]+"items").fill("[name=text]", "予以登记 审查").click("#search .main").
		until(`[...document.querySelectorAll("#hits td mark")].slice(0, 2).map(m => m.innerText).join() == "审查,予以登记"`).
		sees("没有可检索的正文", "without text").look("item-search")
	if csv := textOf(t, b.download("[href*='file=csv']", "items*.csv")); !strings.Contains(csv, s.number+",J001-2026-"+b.lang+",结婚登记审查处理表") {
		t.Errorf("the export is %q; want the item", csv)
	}
	b.fill("header [name=q]", s.number).click("header [type=submit]").until(`location.pathname.endsWith("/records/%s")`, s.number)
	s.as(identity.Operator, "find?q="+map[string]string{"zh-CN": "演练", "en": "drill"}[b.lang]).until(`document.querySelector("td [href$=drills]")`).look("find")
	b.open(s.sites[identity.Custodian] + "items/browse").look("item-browse")
	for range 3 { // the first fonds, year and retention term
		b.click("#tree [aria-current] + ul a")
	}
	b.until(`document.querySelector("#count") && document.querySelector("[name=retention]").value`).click("th.title a").
		until(`document.querySelector("th.title").ariaSort == "ascending"`).press("td.title a").
		until(`document.querySelector("#preview h2")?.innerText == document.querySelector("td.title a").innerText`).look("item-preview")
}
