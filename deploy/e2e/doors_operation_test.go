//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"dengbei/chunkstore/digest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/client/doctor"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

func textOf(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(text)
}

// visitor looks at the pages that keep themselves fresh: each refusal on them would be repeated until it is an alarm about him.
func (d *doors) visitor(t *testing.T) {
	p, from := d.load(t, d.holder.Config.Path("credentials"), "operator"), len(d.entries(t))
	for _, page := range []string{"", "due", "network"} {
		p.ask(t, "GET /console/"+page, nil).want(t, http.StatusOK, "宁波市")
	}
	d.home.Stop(t) // which writes what was only counted
	for _, e := range d.entries(t)[from:] {
		if e.Actor == p.cred.Subject.String() && e.Outcome == logbook.Refused {
			t.Errorf("he was refused %s", e.Action)
		}
	}
	d.home.Start(t)
}

// alarms follows one from its cause over its notification and a kill to its end.
func (d *doors) alarms(t *testing.T) {
	operator, auditor := d.people[identity.Operator], d.people[identity.Auditor]
	for range 25 {
		d.people[stranger].ask(t, "GET /metrics", nil).want(t, http.StatusForbidden)
		operator.json(t, "GET Records/List", "").want(t, http.StatusForbidden)
	}
	for _, file := range []string{filepath.Join(filepath.Dir(d.home.File), "told.jsonl"), d.home.Config.Path("alarms.json")} {
		network.Until(t, time.Minute, "the alarm is in "+file, func(context.Context) error {
			if text, err := os.ReadFile(file); !bytes.Contains(text, []byte(`"kind":"logbook"`)) {
				return fmt.Errorf("%s, %v", text, err)
			}
			return nil
		})
	}
	d.home.Kill(t)
	d.home.Start(t)
	var tested struct{ Rules []struct{ Failure string } }
	if err := d.CLI(t.Context(), &tested, "alarm", "test", "--config", d.home.File); err == nil || tested.Rules[0].Failure == "" || tested.Rules[1].Failure != "" {
		t.Errorf("%+v, %v; want the webhook to fail, and the file not", tested, err)
	}
	var listed struct{ Alarms []struct{ ID, Kind string } }
	must(t, d.CLI(t.Context(), &listed, "alarm", "list", "--config", d.home.File))
	ids := map[string]string{}
	for _, a := range listed.Alarms {
		ids[a.Kind] = a.ID
	}
	if ids["web"] == "" {
		t.Errorf("web_certificate ends within the hour, and nobody is told: %v", ids)
	}
	operator.form(t, "alarms", "ids="+ids["undelivered"]).want(t, http.StatusConflict, "ends when its cause does")
	operator.form(t, "alarms", "ids="+ids["logbook"]).want(t, http.StatusForbidden)
	auditor.ask(t, "GET /console/alarms", nil).want(t, http.StatusOK, ids["logbook"], "未登录的访问者")
	away := *operator
	away.secret = ""
	operator.json(t, "GET Network/Status", "").want(t, http.StatusOK, "rule hook")
	if a := away.json(t, "GET Network/Status", "").want(t, http.StatusOK, alarm.Undelivered.What("en")); strings.Contains(a.text, "rule hook") {
		t.Errorf("who has not signed in reads alarms: %s", a.text)
	}
	auditor.form(t, "alarms", "ids="+ids["logbook"]).want(t, http.StatusSeeOther)
	auditor.form(t, "alarms", "ids="+ids["logbook"]).want(t, http.StatusNotFound)
	for _, method := range []string{"Operation/Alarms", "Operation/Settings", "Operation/Metrics", "Operation/Profile"} {
		if _, err := d.people[identity.Centre].call(t, method, harmless(method)); !strings.Contains(fmt.Sprint(err), "belongs to centre") {
			t.Errorf("%s by another centre: %v", method, err)
		}
	}
}

// doctor leaves the support bundle among the logs, where secrets are looked for.
func (d *doors) doctor(t *testing.T) {
	var got struct{ Findings []doctor.Finding }
	if err := d.CLI(t.Context(), &got, "node", "doctor", "--config", d.home.File); err == nil {
		t.Error("nothing is to be mended, with keys in no escrow")
	}
	for check, want := range map[string]doctor.Verdict{"config": doctor.Good, "ports": doctor.Good, "network": doctor.Good, "clock": doctor.Good,
		"versions": doctor.Good, "credentials": doctor.Look, "alarms": doctor.Bad, "jobs": doctor.Good, "confinement": doctor.Look} {
		if !slices.ContainsFunc(got.Findings, func(f doctor.Finding) bool { return f.Check == check && f.Verdict == want }) {
			t.Errorf("%s is not %s: %+v", check, want, got)
		}
	}
	logs, err := filepath.Glob(d.Path("logs", d.home.Code+"*"))
	must(t, err, d.CLI(t.Context(), nil, "node", "support", "--config", d.home.File, "-o", d.Path("support.zip"), "--log", logs[0], "--profile", "1s"))
	bundle, err := zip.OpenReader(d.Path("support.zip"))
	must(t, err)
	must(t, os.CopyFS(d.Path("logs", "support"), bundle), bundle.Close())
	for name, want := range map[string]string{"doctor": "escrow", "settings": "hook", "metrics": "dengbei_quorum", "log": "node is up", "memory": "heap/objects"} {
		if text := textOf(t, d.Path("logs", "support", name+".txt")); !strings.Contains(text, want) || strings.Contains(text, "hook-token") {
			t.Errorf("%s has no %q, or the webhook:\n%s", name, want, text)
		}
	}
}

// monitoring has a real Prometheus ask the node with the files that come with it.
func (d *doors) monitoring(t *testing.T) {
	d.people[stranger].ask(t, "GET /metrics", nil).want(t, http.StatusForbidden)
	metrics := d.people[identity.Operator].ask(t, "GET /metrics", nil).want(t, http.StatusOK, `dengbei_offsite_copies{class="standard"} 1`,
		`dengbei_alarms{kind="escrow",severity="critical"} 2`, `dengbei_calls_total{outcome="refused",service="Operation"}`).text
	dashboard, page := textOf(t, "../monitoring/dashboard.json"), textOf(t, "../../docs/reference/metrics.md")
	for _, name := range regexp.MustCompile(`(dengbei|process)_\w+`).FindAllString(dashboard+page+textOf(t, "../monitoring/rules.yml"), -1) {
		ofSuperior := strings.HasPrefix(name, "dengbei_lower_centre_") // only a centre with members below it has these
		if !ofSuperior && !regexp.MustCompile(`\b`+name+`\b`).MatchString(metrics) {
			t.Errorf("there is no %s", name)
		}
	}
	for _, m := range regexp.MustCompile(`# HELP (dengbei_\w+) (.*)`).FindAllStringSubmatch(metrics, -1) {
		if !strings.Contains(page, "`"+m[1]+"`") || !strings.Contains(page, m[2]) {
			t.Errorf("not documented: %s", m[0])
		}
	}

	needs(t, "prometheus", "promtool")
	dir := t.TempDir()
	conf := strings.NewReplacer("archive.example:7443", d.home.Config.Web.Listen, "1m", "3s", "roots.pem", d.roots).Replace(textOf(t, "../monitoring/prometheus.yml"))
	must(t, os.CopyFS(dir, os.DirFS("../monitoring")), os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(conf), 0o600),
		d.CLI(t.Context(), nil, "account", "token", "prometheus", "--method", "Operation/Metrics", "--from", "127.0.0.0/8", "--out", filepath.Join(dir, "token"),
			"--config", d.home.File))
	for _, args := range []string{"check rules rules.yml", "test rules rules_test.yml", "check metrics"} {
		cmd := exec.CommandContext(t.Context(), "promtool", strings.Fields(args)...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(metrics)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
	query := startPrometheus(t, dir)
	network.Until(t, time.Minute, "Prometheus has asked", func(context.Context) error {
		return query("dengbei_last_good_backup_timestamp_seconds > 0", "instance")
	})
	var read struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal([]byte(dashboard), &read))
	for _, p := range read.Panels {
		must(t, query(strings.ReplaceAll(p.Targets[0].Expr, "$instance", ".*"), `"success"`))
	}
	t.Logf("%d queries of the dashboard", len(read.Panels))
}

// collect returns the address of a collector of traces, and what it has got.
func collect(t *testing.T) (address string, got func() string) {
	var mu sync.Mutex // guards all
	var all strings.Builder
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = io.Copy(&all, r.Body) // the node is killed now and then
	}))
	t.Cleanup(s.Close)
	return s.URL + "/v1/traces", func() string {
		mu.Lock()
		defer mu.Unlock()
		return all.String()
	}
}

// traces are of all calls so far, good and bad.
func (d *doors) traces(t *testing.T, got func() string) {
	const id = "the very last ID"
	_, err := d.home.Status(metadata.AppendToOutgoingContext(t.Context(), "traceparent", fmt.Sprintf("00-%x-%x-01", id, id[:8])))
	must(t, err)
	network.Until(t, time.Minute, "a span of the last call", func(context.Context) error {
		if !strings.Contains(got(), id) {
			return errors.New("there is none")
		}
		return nil
	})
	for _, secret := range []string{closedText, d.record.number, d.home.Registrant.ID} {
		if strings.Contains(got(), secret) {
			t.Errorf("a span has %q", secret)
		}
	}
}

func startPrometheus(t *testing.T, dir string) (query func(expr, want string) error) {
	log, err := os.Create(filepath.Join(dir, "log"))
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:0")
	cmd.Dir, cmd.Stderr = dir, log
	must(t, err, cmd.Start(), log.Close())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	return func(expr, want string) error {
		address := regexp.MustCompile(`127\.0\.0\.1:[1-9]\d+`).FindString(textOf(t, log.Name()))
		p := &person{site: "http://" + address, web: &http.Transport{DisableKeepAlives: true}}
		if a := p.ask(t, "GET /api/v1/query?query="+url.QueryEscape(expr), nil); !strings.Contains(a.text, want) {
			return fmt.Errorf("%s: %s", expr, a.text)
		}
		return nil
	}
}

// supervision is each unit's own business, and the authority's to decide.
func (d *doors) supervision(t *testing.T) {
	unit, term := d.people[identity.Registrant], time.Now().AddDate(0, 0, 9).Format(time.DateOnly)
	must(t, d.CLI(t.Context(), nil, "registrant", "import", filepath.Join(lay(t, map[string]string{"a.csv": "id,name\nneighbour,邻近单位\n"}), "a.csv"),
		"--config", d.home.File))
	noticed := func(unit string) string {
		m := struct{ ID string }{unit}
		for _, step := range []string{"plan --until " + term, "finding", "notice --until " + term} {
			must(t, d.CLI(t.Context(), &m, append(strings.Fields("supervision add "+step), m.ID, "--text", closedText, "--config", d.home.File)...))
		}
		return m.ID
	}
	own, other := noticed(d.home.Registrant.ID), noticed(d.home.Code+"/neighbour")
	add := func(p *person, id string, seen int, kind string) response {
		return p.json(t, "POST Supervision/Add", fmt.Sprintf(`{"id":%q,"seen":%d,"step":{"kind":%q,"text":"x","evidence":[%q]}}`, id, seen, kind, d.record.number))
	}
	for _, line := range []string{"GET Supervision/List", "GET Network/Due"} {
		if a := unit.json(t, line, "").want(t, http.StatusOK, own); strings.Contains(a.text, other) || strings.Contains(a.text, d.repository) {
			t.Errorf("%s tells a unit of others: %s", line, a.text)
		}
	}
	unit.json(t, "GET Supervision/Show?id="+other, "").want(t, http.StatusNotFound)
	add(unit, other, 3, "reply").want(t, http.StatusNotFound)
	add(d.people[identity.Registrar], other, 3, "reply").want(t, http.StatusNotFound, "is no record of")
	var taken atomic.Int32
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if add(unit, own, 3, "reply").status == http.StatusOK {
				taken.Add(1)
			}
		})
	}
	if all.Wait(); taken.Load() != 1 {
		t.Errorf("%d replies at once were said to be taken", taken.Load())
	}
	add(unit, own, 4, "closure").want(t, http.StatusForbidden)
	add(d.people[identity.Registrar], own, 3, "closure").want(t, http.StatusConflict, "not seen")
	if d.CLI(t.Context(), nil, "supervision", "add", "closure", own, "--seen", "3", "--text", "x", "--config", d.home.File) == nil {
		t.Error("the command closes it over a reply that was not read")
	}
}

// guesses at a record's content are confirmed only to whoever has all of its certificate.
func (d *doors) guesses(t *testing.T) {
	whole, err := d.home.Registrar.Records.Certificate(t.Context(), &nodepb.ShowRecordRequest{Number: d.record.number})
	must(t, err)
	guess := digest.Of([]byte(closedText)).String()
	ask := func(c *certificate.Certificate, err error) response {
		raw, unwritten := c.Encode()
		must(t, err, unwritten)
		return d.people[stranger].ask(t, "POST /verify?files="+guess, bytes.NewReader(raw))
	}
	c, err := certificate.Parse(whole.GetCertificate())
	ask(c, err).want(t, http.StatusOK, guess)
	ask(c.Disclose(tlog.FieldTitle)).want(t, http.StatusBadRequest, "list of files")
	c.Fields[tlog.FieldManifestSHA256], err = certificate.NewField(tlog.FieldManifestSHA256, make([]byte, 32), strings.Repeat("0", 64))
	if a := ask(c, err).want(t, http.StatusOK); strings.Contains(a.text, guess) {
		t.Errorf("with a forged certificate: %s", a.text)
	}
}
