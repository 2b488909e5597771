//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// startPostgres returns the directory of a new server's socket.
func startPostgres(t *testing.T) string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pg_ctl")
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed (Debian: postgresql)")
	}
	dir, err := os.MkdirTemp("", "pg") // a socket's path must be short
	must(t, err)
	as := &syscall.SysProcAttr{}
	if os.Getuid() == 0 { // it refuses to run as root
		const nobody = 65534
		as.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		must(t, os.Chown(dir, nobody, nobody))
	}

	control := func(args ...string) {
		cmd := exec.Command(found[len(found)-1], append(args, "-D", "data")...)
		cmd.Dir, cmd.SysProcAttr = dir, as
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("pg_ctl %s: %v: %s", args[0], err, out)
		}
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	control("init", "-o", "-U archive -E UTF8 --locale=C --no-sync")
	control("start", "-l", "log", "-o", "-c listen_addresses= -c fsync=off -k "+dir)
	t.Cleanup(func() { control("stop", "-m", "immediate") })
	return dir
}

// TestRansomwareAtAnOffice has a week of dumps, of which one follows a busy night, and then a scrambled and an encrypted one.
func TestRansomwareAtAnOffice(t *testing.T) {
	t.Parallel()
	n, county := officeNetwork(t)
	socket, dir := startPostgres(t), t.TempDir()
	connect := func(database string) string { return "host=" + socket + " user=archive dbname=" + database }
	sql := func(database, text string) string {
		out, err := exec.Command("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", text, connect(database)).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", text, err, out)
		}
		return string(out)
	}
	asUnit := func(into any, args ...string) {
		t.Helper()
		must(t, n.Alone(t.Context(), "", into, append(args, "--node", county.Config.Peer.Listen, "--credential", n.Path("registrants", county.Code))...))
	}

	config, versions := filepath.Join(dir, "agent.yaml"), []*nodepb.Record(nil)
	awaitVersion := func() *nodepb.Record {
		t.Helper()
		count := len(versions) + 1
		network.Until(t, time.Minute, "the version is registered", func(ctx context.Context) error {
			r, err := county.Registrar.Series.Versions(ctx, &nodepb.ListVersionsRequest{Registrant: county.Registrant.ID, Name: "社保库"})
			if versions = r.GetVersions(); err == nil && len(versions) != count {
				err = fmt.Errorf("%d versions", len(versions))
			}
			return err
		})
		return versions[0]
	}
	night := func(job string) {
		t.Helper()
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // a dump is named by its second
		text := fmt.Sprintf("node: %s\ncredential: %s\nstate: state\njobs:\n  - {name: 社保库, daily: '02:30', %s}\n", county.Config.Peer.Listen, n.Path("registrants", county.Code), job)
		must(t, os.WriteFile(config, []byte(text), 0o600))
		if out, err := exec.Command(programs.Dengbei, "agent", "run", "--once", "--config", config).CombinedOutput(); err != nil {
			t.Fatalf("agent: %v: %s", err, out)
		}
	}
	dump := fmt.Sprintf("postgres: {connect: %q}", connect("postgres"))

	sql("postgres", "CREATE TABLE insured AS SELECT i AS id, '参保人' || i AS name, md5(i::text) AS account, i % 9000 AS amount FROM generate_series(1, 30000) i")
	for day := range 7 {
		sql("postgres", fmt.Sprintf("INSERT INTO insured SELECT i, '新参保', md5(i::text), 1 FROM generate_series(%d, %[1]d + 20) i", 40000+100*day))
		if day == 5 {
			sql("postgres", "UPDATE insured SET amount = amount + 1 WHERE id % 100 = 7")
		}
		if day == 0 { // the rows are the same, however they are stored
			night(fmt.Sprintf("export: {stdout: shebao.dump, command: [pg_dump, --format=custom, %q]}", connect("postgres")))
		} else {
			night(dump)
		}
		if v := awaitVersion(); v.GetSuspect() != "" || v.GetNewPercent() > 5 || (v.NewPercent == nil) != (day == 0) {
			t.Fatalf("night %d is suspect as %q, with %d%% new", day+1, v.GetSuspect(), v.GetNewPercent())
		}
	}
	const fingerprint = "SELECT count(*), md5(string_agg(insured::text, '' ORDER BY id)) FROM insured"
	lastGood, want := versions[0].GetRecord().GetNumber(), sql("postgres", fingerprint)

	sql("postgres", "UPDATE insured SET account = md5(account)")
	for range 2 { // the second night is just like the first
		night(dump)
		if v := awaitVersion(); v.GetSuspect() != "rewritten" || v.GetNewPercent() < 90 {
			t.Errorf("a scrambled column is suspect as %q, with %d%% new", v.GetSuspect(), v.GetNewPercent())
		}
	}

	night(fmt.Sprintf(`export: {stdout: shebao.locked, command: [sh, -c, "pg_dump '%s' | openssl enc -aes-256-ctr -nosalt -K %064x -iv %032x"]}`, connect("postgres"), 1, 1))
	var waiting []*nodepb.Submission
	network.Until(t, time.Minute, "the encrypted dump waits for an officer, as suspect", func(ctx context.Context) error {
		r, err := county.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{State: "inspected"})
		if waiting = r.GetSubmissions(); err == nil && (len(waiting) != 1 || waiting[0].GetSuspect() != "other-kind") {
			err = fmt.Errorf("these wait: %v", waiting)
		}
		return err
	})
	must(t, n.CLI(t.Context(), nil, "record", "accept", waiting[0].GetId(), "--config", county.File))
	if v := awaitVersion(); v.GetSuspect() != "other-kind" {
		t.Errorf("an encrypted dump is suspect as %q", v.GetSuspect())
	}

	var request struct{ ID, What string }
	today := time.Now().In(time.FixedZone("", 8*3600)).Format(time.DateOnly)
	asUnit(&request, "use", "request", "--series", "社保库", "--on", today, "--purpose", "数据库被加密")
	if !strings.Contains(request.What, lastGood) {
		t.Fatalf("the request is for %s; want %s among them", request.What, lastGood)
	}
	hasAlarms := func(kinds ...string) func(context.Context) error {
		return func(ctx context.Context) error {
			r, err := county.Operator.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
			var open []string
			for _, a := range r.GetAlarms() {
				if a.GetKind() == "version" || a.GetKind() == "data-request" {
					open = append(open, a.GetKind())
				}
			}
			if slices.Sort(open); err == nil && !slices.Equal(open, kinds) {
				err = fmt.Errorf("alarms %q", open)
			}
			return err
		}
	}
	network.Until(t, time.Minute, "the officers are alarmed", hasAlarms("data-request", "version"))
	must(t, n.Alone(t.Context(), "", nil, "use", "approve", request.ID, "--config", county.File))
	network.Until(t, time.Minute, "the request's alarm has ended", hasAlarms("version"))

	asUnit(nil, "restore", "--use", request.ID, "--series", "社保库", "--on", today, "--target", filepath.Join(dir, "encrypted"))
	asUnit(nil, "restore", "--use", request.ID, lastGood, "--target", filepath.Join(dir, "back"))
	sql("postgres", "CREATE DATABASE again")
	must(t, n.Alone(t.Context(), "", nil, "agent", "verify-reload", filepath.Join(dir, "back", "data"), "--connect", connect("again")))
	if got := sql("again", fingerprint); got != want {
		t.Errorf("the loaded table is %s; want %s", got, want)
	}

	needs(t, "chromium")
	b := openBrowser(t)
	site := b.site((&doors{Network: n, home: county}).load(t, county.Config.Path("credentials"), string(identity.Custodian)))
	b.lang = "zh-CN"
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(site+"series?lang=zh-CN&name=社保库&registrant="+county.Registrant.ID).sees("新数据", "100%", "可能被加密").look("series-versions")
	b.fill("[name=on]", today).click("form.row button").until(`document.querySelector("[name=numbers]")?.value.includes(%q)`, lastGood)
	b.open(site + "uses/" + request.ID).look("series-request").click("#singly [href$='" + lastGood + "']").sees("1 ")
	for _, found := range b.barriers {
		t.Error(found)
	}
}
