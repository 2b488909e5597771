//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// district is the division into which the county of TestDisposalByItem is merged.
const district = "330105"

func mergeDivision(t *testing.T, n *network.Network, c *network.Centre, into string) {
	t.Helper()
	must(t, n.CLI(t.Context(), nil, "network", "division", "set", c.Code, "--until", "2026", "--successor", into, "--config", n.Centres[0].File))
	network.Until(t, time.Minute, "the merger", func(ctx context.Context) error {
		errConsent := n.CLI(ctx, nil, "network", "division", "consent", "--config", c.File)
		table, err := c.Registrar.DivisionTable(ctx)
		if len(table.Successors(c.Code)) == 0 {
			return errors.Join(errors.New("it is not in force"), errConsent, err)
		}
		return nil
	})
}

// closeOwner closes the merged county into a district, loses and recovers that, and closes it in turn into the holder.
func (m *mixedItems) closeOwner(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	successor, err := m.Join(ctx, network.Spec{Code: district, Name: "拱墅区", Bare: true, More: "disposal_wait: 0s\n"})
	must(t, err)
	must(t, m.LiftGuards(ctx, successor))
	must(t, m.CLI(ctx, nil, "agreement", "propose", "district", "--owner", district, "--holder", "330200", "--config", successor.File),
		m.CLI(ctx, nil, "agreement", "approve", "district", "--config", m.Centre("330200").File))
	earlyShares := splitEscrowInto(t, m.Network, successor, t.TempDir())
	m.owner.AutoApprove(t)
	due := m.submit(t, lay(t, map[string]string{"J012-WS·2003-D10-0001.txt": "请假条",
		"目录.csv": "档号,题名,责任者,日期,保管期限\nJ012-WS·2003-D10-0001,请假条,办公室,20030305,10年\n"}))
	before := filepath.Join(dir, "before")
	must(t, m.cli(ctx, nil, "disposal", "hold", due, "--reason", "诉讼"), m.cli(ctx, nil, "certificate", "get", m.number, "-o", before))
	m.refuses(t, "escrow split", "network", "division", "close") // its shares are from before its recovery

	closed := m.owner.Code
	printed, err := m.owner.Registrar.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: due, ForPrinting: true})
	must(t, err)
	if list, err := m.owner.Operator.Closures.List(ctx, &nodepb.ListClosuresRequest{}); err != nil ||
		list.GetClosures()[0].GetPapersUrl() != printed.GetCheck().GetUrl() {
		t.Errorf("closures are %v, %v; want the address of the QR codes, %s", list, err, printed.GetCheck().GetUrl())
	}

	m.passTo(t, successor, 4)
	if page := checkByCode(t, successor, due, printed.GetCheck().GetCode()); !strings.Contains(page, "登记属实，现在有效") {
		t.Errorf("the successor answers the code of the closed centre's paper with %s", page)
	}
	m.refuses(t, "held", "disposal", "appraise", m.dueList(t, due), "--archive", "甲/区档案馆", "--unit", "乙/某局", "--opinion", "期满")
	must(t, m.cli(ctx, nil, "disposal", "lift", due, "--reason", "结案"), m.asDeputy(ctx, "disposal", "lift", due, "--reason", "结案"))
	var d struct{ ID string }
	must(t, m.cli(ctx, &d, "disposal", "appraise", m.dueList(t, due), "--archive", "甲/区档案馆", "--unit", "乙/某局", "--opinion", "期满"))
	must(t, m.asDeputy(ctx, "disposal", "approve", d.ID))
	var unconfirmed string
	network.Until(t, 2*time.Minute, "the disposal at the successor and both holders", func(ctx context.Context) error {
		errRelease := m.cli(ctx, nil, "disposal", "release", d.ID, "--witness", "丙", "--witness", "丁")
		shown, err := m.owner.Registrar.Disposals.Show(ctx, &nodepb.ShowDisposalRequest{Id: d.ID})
		deleted, away := 0, []string(nil)
		for _, r := range shown.GetReleases() {
			for _, c := range r.GetCopies() {
				if deleted += int(min(c.GetDeletedAtMillis(), 1)); c.GetAway() {
					away = append(away, c.GetCentre())
				}
			}
		}
		if deleted != 3 || len(away) != 1 || !strings.HasPrefix(away[0], closed) { // not its machine that was lost before the record came
			return fmt.Errorf("%v: %v", shown, errors.Join(errRelease, err))
		}
		unconfirmed = away[0]
		return nil
	})
	paper := m.Path("destruction.html")
	must(t, m.cli(ctx, nil, "disposal", "print", d.ID, "-o", paper))
	if text := textOf(t, paper); !strings.Contains(text, unconfirmed) {
		t.Errorf("the certificate of destruction does not name %s: %s", unconfirmed, text)
	}
	m.restoreAll(t)
	m.requestAsNewUnit(t)

	successor.Destroy(t)
	successor.Replace(t, m.holder)
	_, err = earlyShares.recover(ctx, m.Network, successor)
	must(t, err)
	m.restoreAll(t)

	mergeDivision(t, m.Network, successor, m.holder.Code)
	m.passTo(t, m.holder, 3)
	m.owner.Kill(t)
	m.owner.Start(t)
	m.restoreAll(t)
	must(t, m.cli(ctx, nil, "record", "inspect", m.number), m.cli(ctx, nil, "drill", "run"))
	policy := filepath.Join(dir, "policy")
	must(t, m.cli(ctx, nil, "policy", "get", "-o", policy))
	if out, err := exec.CommandContext(ctx, m.Programs.Verify, before, "--policy", policy).CombinedOutput(); err != nil {
		t.Errorf("the certificate from before the closures: %v, %s", err, out)
	}
	must(t, m.cli(ctx, nil, "record", "purge", m.other, "--reason", "保密局通知"), m.asDeputy(ctx, "record", "approve-purge", m.other))
	network.Until(t, 2*time.Minute, "the purge", func(ctx context.Context) error {
		var p purgeState
		if err := m.cli(ctx, &p, "record", "purge-report", m.other); err != nil || p.State != "done" {
			return fmt.Errorf("it is %+v, %v", p, err)
		}
		return nil
	})
}

// checkByCode sends what a QR code has to a centre's public page.
func checkByCode(t *testing.T, c *network.Centre, number, code string) string {
	t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(t, form.WriteField("number", number), form.WriteField("code", code), form.Close())
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+c.Config.Web.Listen+"/verify", &body)
	must(t, err)
	req.Header.Set("Content-Type", form.FormDataContentType())
	// The public has no root of the network.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	reply, err := transport.RoundTrip(req)
	must(t, err)
	defer reply.Body.Close()
	page, err := io.ReadAll(reply.Body)
	must(t, err)
	return string(page)
}

// requestAsNewUnit enters the closed centre's unit anew at the successor, where it finds, requests and restores its record.
func (m *mixedItems) requestAsNewUnit(t *testing.T) {
	ctx, unit := t.Context(), district+"/xinju"
	r, err := m.owner.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: m.other})
	must(t, err)
	old := r.GetRecord().GetRegistrant()
	must(t, m.cli(ctx, nil, "registrant", "add", unit, "--name", "新局", "--out", m.Path("registrants", district)),
		m.cli(ctx, nil, "registrant", "end", old, "--successor", unit), m.cli(ctx, nil, "registrant", "assign", old, "--to", unit))
	network.Until(t, time.Minute, "the unit's search", func(ctx context.Context) error { return m.found(ctx, "甲方乙方", 1) })
	var use struct{ ID string }
	must(t, m.asUnit(ctx, &use, "use", "request", m.other, "--purpose", "查阅"))
	must(t, m.cli(ctx, nil, "use", "approve", use.ID), m.asUnit(ctx, nil, "restore", "--use", use.ID, "--target", filepath.Join(t.TempDir(), "out")))
	must(t, m.cli(ctx, nil, "registrant", "agreement", "propose", unit, "2026-1", "--use", "--drills"), // for the restores that follow
		m.asUnit(ctx, nil, "registrant", "agreement", "sign", "2026-1", "--use", "--drills"))
}

func (m *mixedItems) asDeputy(ctx context.Context, args ...string) error {
	return m.CLI(ctx, nil, append(args, "--node", m.owner.Config.Peer.Listen, "--credential", m.deputy)...)
}

func (m *mixedItems) refuses(t *testing.T, why string, args ...string) {
	t.Helper()
	if err := m.cli(t.Context(), nil, args...); err == nil || !strings.Contains(err.Error(), why) {
		t.Fatalf("%v: %v; want a refusal with %q", args, err, why)
	}
}

// dueList returns a list for an appraisal that destroys the record that is due.
func (m *mixedItems) dueList(t *testing.T, number string) string {
	t.Helper()
	var list string
	network.Until(t, time.Minute, "the record in the due list", func(ctx context.Context) error {
		list = filepath.Join(t.TempDir(), "list.csv")
		if err := m.cli(ctx, nil, "disposal", "due", "-o", list); err != nil || !strings.Contains(textOf(t, list), number) {
			return fmt.Errorf("it is not there: %v", err)
		}
		return nil
	})
	rows := slices.DeleteFunc(slices.Collect(strings.Lines(textOf(t, list))), func(row string) bool { return strings.HasPrefix(row, m.number) })
	must(t, os.WriteFile(list, []byte(strings.Replace(strings.Join(rows, ""), number+",,", number+",销毁,", 1)), 0o600))
	return list
}

// passTo closes the owner, and makes the successor the owner.
func (m *mixedItems) passTo(t *testing.T, successor *network.Centre, records int) {
	t.Helper()
	closing, takeOver := m.owner, []string{"network", "division", "take-over", m.owner.Code}
	shares := splitEscrowInto(t, m.Network, closing, t.TempDir())
	m.owner, m.deputy = successor, m.Path("deputy-"+successor.Code)
	m.refuses(t, "no offer", takeOver...)
	must(t, m.CLI(t.Context(), nil, "network", "division", "close", "--config", closing.File))
	network.Until(t, time.Minute, "only the shares to be missing", func(ctx context.Context) error {
		if err := m.cli(ctx, nil, takeOver...); err == nil || !strings.Contains(err.Error(), "escrow present") {
			return fmt.Errorf("take-over gives %v", err)
		}
		return nil
	})
	must(t, shares.present(t.Context(), m.Network, successor))
	var v struct{ Centres []struct{ Records int } }
	network.Until(t, time.Minute, "the takeover", func(ctx context.Context) error { return m.cli(ctx, &v, takeOver...) })
	if v.Centres[0].Records != records {
		t.Errorf("verified %+v; want %d records", v, records)
	}
	closing.Destroy(t)
	successor.AddOfficer(t, "deputy", identity.Registrar, m.deputy)
	network.Until(t, time.Minute, "the search and a copy at the successor's holder", func(ctx context.Context) error {
		var found foundItems
		errSearch := m.cli(ctx, &found, "item", "list", "--text", "甲方乙方")
		r, err := successor.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: m.number})
		if len(found.Items) != 1 || !strings.Contains(fmt.Sprint(r.GetCopies()), "330200-") {
			return fmt.Errorf("found %+v with copies %v: %v", found, r.GetCopies(), errors.Join(errSearch, err))
		}
		return nil
	})
}

// closureJobs closes a new centre into the home centre, in the browser.
func (s *shift) closureJobs(t *testing.T) {
	const operator = identity.Operator
	c, err := s.Join(t.Context(), network.Spec{Code: "330127", Name: "淳安县", Bare: true})
	must(t, err)
	must(t, s.LiftGuards(t.Context(), c)) // or the closure would pass it on
	shares := splitEscrowInto(t, s.Network, c, t.TempDir())
	mergeDivision(t, s.Network, c, s.home.Code)
	merged := &shift{doors: &doors{Network: s.Network, home: c, people: map[identity.Role]*person{}}, b: s.b, looked: s.looked, contents: s.contents}
	for _, role := range []identity.Role{operator, identity.Registrar} {
		merged.people[role] = merged.load(t, c.Config.Path("credentials"), string(role))
	}
	merged.sites = map[identity.Role]string{operator: s.b.site(merged.people[operator])}
	merged.as(operator, "divisions/close").sees("二维码指向 https://")
	merged.byTwo(operator, "divisions/close")
	must(t, shares.present(t.Context(), s.Network, s.home))
	s.as(operator, "divisions").sees("等待接管")
	s.look("job-divisions-offered")
	s.byTwo(operator, about("divisions/take-over", c.Code))
	must(t, s.CLI(t.Context(), nil, "network", "division", "take-over", c.Code, "--config", s.home.File))
	s.as(operator, "divisions").sees("已接管").sees("丢失或不符 0 处")
	c.Destroy(t)
	must(t, s.Remove(c))
}
