//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
)

type lowerCentre struct {
	Code, Name      string
	Staffing        string
	Condition       string
	UnitsRegistered int                           `json:"units_registered"`
	BelowClass      int                           `json:"below_class"`
	Copies          int                           `json:"copies"`
	CopiesWanted    int                           `json:"copies_wanted"`
	DrillResult     string                        `json:"drill_result"`
	Alarms          *struct{ Open, Critical int } `json:"alarms"`
	OverdueNotices  int                           `json:"overdue_notices"`
}

// supervised is a city with two counties, of which one has records.
type supervised struct {
	*network.Network
	city, county, other *network.Centre
	check               string // ID of the city's check of the county
}

// TestLowerCentres has a city look after its counties, and a county write its evidence for an assessor.
func TestLowerCentres(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true},
		{Code: "330102", Name: "上城区", Voter: true, Holders: []string{"330100"}},
		{Code: "330105", Name: "拱墅区", Bare: true},
	})
	s := &supervised{Network: n, city: n.Centres[0], county: n.Centres[1], other: n.Centres[2]}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{{"Table", s.table}, {"Check", s.overdueCheck}, {"Browser", s.inBrowser}, {"Dossier", s.dossier}, {"Duties", s.duties}} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (s *supervised) rows(t *testing.T, of *network.Centre) []lowerCentre {
	t.Helper()
	var v struct{ Centres []lowerCentre }
	must(t, s.CLI(t.Context(), &v, "supervision", "centres", "--config", of.File))
	return v.Centres
}

func (s *supervised) table(t *testing.T) {
	parcel, err := s.county.Registrant.Pack("退休审批", map[string][]byte{"正文.txt": []byte("同意")})
	must(t, err)
	handIn(t.Context(), []*delivery{{Parcel: parcel, centre: s.county}}, 1).wait(t)
	network.Until(t, 2*time.Minute, "the city's copy in its table", func(context.Context) error {
		if rows := s.rows(t, s.city); len(rows) != 2 || rows[0].Copies != 2 || rows[0].UnitsRegistered != 1 || rows[0].Alarms == nil {
			return fmt.Errorf("rows %+v", rows)
		}
		return nil
	})
	network.Until(t, 2*time.Minute, "a drill", func(ctx context.Context) error { return s.CLI(ctx, nil, "drill", "run", "--config", s.county.File) })
	network.Until(t, 2*time.Minute, "the drill in the table", func(context.Context) error {
		// One holder is fewer than the class wants, and the keys are in no escrow.
		if r := s.rows(t, s.city)[0]; r.DrillResult != "back" || r.CopiesWanted != 3 || r.BelowClass != 1 || r.Alarms == nil || r.Alarms.Critical == 0 {
			return fmt.Errorf("row %+v", r)
		}
		if r := s.rows(t, s.city)[0]; r.Condition != "unrecoverable" {
			return fmt.Errorf("row %+v", r)
		}
		return nil
	})
	must(t, s.CLI(t.Context(), nil, "backup", "check", "--read-data", "--config", s.county.File))
	if rows := s.rows(t, s.county); len(rows) > 0 {
		t.Errorf("a county sees %+v", rows)
	}
}

func (s *supervised) overdueCheck(t *testing.T) {
	ctx := t.Context()
	step := func(c *network.Centre, id, unit string, seen uint32, kind string, term time.Duration) (*nodepb.Matter, error) {
		x := &nodepb.MatterStep{Kind: kind, Text: "副本不足"}
		if term > 0 {
			x.UntilMillis = time.Now().Add(term).UnixMilli()
		}
		return c.Registrar.Supervision.Add(ctx, &nodepb.AddStepRequest{Id: id, Unit: unit, Seen: seen, Step: x})
	}
	for _, code := range []string{s.city.Code, s.other.Code, s.county.Code} {
		if _, err := step(s.county, "", code, 0, "plan", time.Hour); err == nil {
			t.Errorf("a county opened a check of %s", code)
		}
	}
	m, err := step(s.city, "", s.county.Code, 0, "plan", time.Hour)
	must(t, err)
	s.check = m.GetId()
	_, err = step(s.city, s.check, "", 1, "finding", 0)
	must(t, err)
	network.Until(t, time.Minute, "a notice with a short term", func(context.Context) error {
		_, err := step(s.city, s.check, "", 2, "notice", 2*time.Second)
		return err
	})
	network.Until(t, time.Minute, "the notice to be overdue", func(context.Context) error {
		if rows := s.rows(t, s.city); rows[0].OverdueNotices != 1 || rows[1].OverdueNotices != 0 {
			return fmt.Errorf("rows %+v", rows)
		}
		return nil
	})
	if _, err := step(s.other, s.check, "", 3, "reply", 0); err == nil {
		t.Error("another county replied")
	}
	if all, err := s.other.Registrar.Supervision.List(ctx, &nodepb.ListMattersRequest{}); err != nil || len(all.GetMatters()) > 0 {
		t.Errorf("another county sees %v, %v", all, err)
	}
	if _, err := step(s.county, s.check, "", 3, "notice", time.Hour); err == nil {
		t.Error("the county extended its own term")
	}
}

func (s *supervised) inBrowser(t *testing.T) {
	needs(t, "chromium")
	b := openBrowser(t)
	site := func(c *network.Centre) string {
		d := &doors{Network: s.Network, home: c}
		return b.site(d.load(t, c.Config.Path("credentials"), string(identity.Registrar)))
	}
	city, county := site(s.city), site(s.county)
	b.lang = "en"
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(city + "network?lang=en").sees("never split").look("centres")
	b.lang = "zh-CN"
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(city + "network?lang=zh-CN").sees("1 个下级中心").sees("逾期未整改 1 项").look("centres")
	b.download("#download", "*.xlsx")
	b.click("[href*='unit=330102']").until(`document.querySelector("[name=unit]").value == "330102"`)
	b.open(county + "due").click("[href*=matters]").sees("杭州市").until(`!document.querySelector("#notice")`)
	b.fill("#reply textarea", "已与宁波签订协议").click("[value=reply]").sees("已与宁波签订协议").look("centre-reply")
	b.open(city+"matters/"+s.check).sees("已与宁波签订协议").fill("#closure textarea", "复查合格").click("[value=closure]").sees("复查合格")
	file := b.open(county+"dossier").look("dossier").download("#download", "*.html")
	if text := textOf(t, file); !strings.Contains(text, "其中 1 份未按期答复") {
		t.Errorf("the dossier does not have the late reply:\n%s", text)
	}
	b.open("file://" + file).look("dossier-page")
	for _, found := range b.barriers {
		t.Error(found)
	}
}

func (s *supervised) dossier(t *testing.T) {
	dir := t.TempDir()
	file, policy := filepath.Join(dir, "dossier.html"), filepath.Join(dir, "policy")
	want := func(verdicts map[string]string, period ...string) {
		t.Helper()
		var v struct {
			Requirements []struct{ ID, Verdict, Evidence string }
		}
		must(t, s.CLI(t.Context(), &v, append([]string{"supervision", "dossier", "-o", file, "--config", s.county.File}, period...)...))
		for _, r := range v.Requirements {
			if verdict, ok := verdicts[r.ID]; ok && r.Verdict != verdict {
				t.Errorf("%v: %s is %s (%s); want %s", period, r.ID, r.Verdict, r.Evidence, verdict)
			}
			delete(verdicts, r.ID)
		}
		if len(verdicts) > 0 {
			t.Errorf("the dossier lacks %v", verdicts)
		}
	}
	want(map[string]string{"registration": "not_measured", "offsite": "not_measured", "fixity": "not_measured", "notices": "not_measured",
		"log": "not_measured", "duties": "not_measured"}, "--to", "2020-12-31")
	want(map[string]string{"registration": "met", "offsite": "met", "class": "not_met", "drill": "met", "escrow": "not_met", "shares": "not_measured",
		"fixity": "met", "plan": "not_met", "log": "met", "notices": "not_met", "site": "not_measured"})

	must(t, s.CLI(t.Context(), nil, "policy", "get", "-o", policy, "--config", s.city.File))
	must(t, s.CLI(t.Context(), nil, "supervision", "verify", file, "--policy", policy))
	signed, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, bytes.Replace(signed, []byte("<b>不符合</b>"), []byte("符合"), 1), 0o600))
	if err := s.CLI(t.Context(), nil, "supervision", "verify", file, "--policy", policy); err == nil || !strings.Contains(err.Error(), "not a signed dossier") {
		t.Errorf("a dossier with a better verdict: %v; want it refused", err)
	}
}

// duties has officers of the city audit the county and stand in there, by commands at their own node.
func (s *supervised) duties(t *testing.T) {
	ctx := t.Context()
	atCounty := func(args ...string) []string { return append(args, "--config", s.county.File) }
	atCity := func(as string, args ...string) []string { return append(args, "--as", as, "--config", s.city.File) }
	if got := s.rows(t, s.city)[0].Staffing; got != "separate" {
		t.Errorf("the city's table has the staffing %q", got)
	}
	must(t, s.CLI(ctx, nil, atCounty("account", "staffing", "small")...))
	must(t, s.CLI(ctx, nil, atCounty("account", "appoint", "--auditor", "custodian@330100", "--stand-in", "registrar@330100")...))
	if got := s.rows(t, s.city)[0].Staffing; got != "small" {
		t.Errorf("the city's table has the staffing %q", got)
	}

	waits, ok := review.PendingOf(s.Alone(ctx, "", nil, atCounty("account", "roles", "custodian", "custodian", "registrar")...))
	if !ok {
		t.Fatal("no review waits")
	}
	must(t, s.CLI(ctx, nil, atCounty("review", "refer", waits.ID, "--reason", "住院")...))
	var v struct {
		Reviews []struct{ ID, State, Failure string }
	}
	must(t, s.CLI(ctx, &v, atCity("registrar", "review", "list", "--lower", s.county.Code)...))
	if len(v.Reviews) != 1 {
		t.Fatalf("the stand-in sees %+v", v)
	}
	must(t, s.CLI(ctx, &v, atCity("registrar", "review", "approve", waits.ID, "--lower", s.county.Code)...))
	if v.Reviews[0].State != "done" {
		t.Errorf("after her approval: %+v", v)
	}

	read := []string{"logbook", "list", "--logbook", s.county.Code, "--actor", "registrar@330100", "--action", "Duties/Decide"}
	network.Until(t, 3*time.Minute, "her decision in the city's copy of the log", func(ctx context.Context) error {
		var v struct{ Entries []struct{ Object string } }
		if err := s.CLI(ctx, &v, atCity("custodian", read...)...); err != nil || len(v.Entries) == 0 || v.Entries[0].Object != waits.ID {
			return fmt.Errorf("entries %+v, %v", v, err)
		}
		return nil
	})
	s.county.Stop(t)
	must(t, s.CLI(ctx, nil, atCity("custodian", "logbook", "verify", "--logbook", s.county.Code)...))
	if err := s.CLI(ctx, nil, atCity("registrar", read...)...); err == nil {
		t.Error("the stand-in reads the county's log")
	}
}
