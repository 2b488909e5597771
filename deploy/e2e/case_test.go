//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestJointCase has two agencies hand in their parts of one case at their own centres, on the command line. Each centre then sees both, and a
// third one neither. A court asks whether a file of it is registered, and whoever has its certificate asks without a credential.
func TestJointCase(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Bare: true},
	})
	city, county, other := n.Centre("330100"), n.Centre("330102"), n.Centre("330282")
	const id, batch = "建设工程许可2026-7", "2026年第一批"
	run := func(into any, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), into, args...); err != nil {
			t.Fatal(err)
		}
	}
	submit := func(c, with *network.Centre, content string) (file, number string) {
		t.Helper()
		file = filepath.Join(t.TempDir(), c.Code, "正文.txt")
		if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		var r struct {
			Submissions []struct {
				Submission struct {
					Numbers []string `json:"numbers"`
				} `json:"submission"`
			} `json:"submissions"`
		}
		run(&r, "submit", filepath.Dir(file), "--node", c.Config.Peer.Listen, "--credential", n.Path("registrants", c.Code),
			"--case", id, "--agency", with.Registrant.ID, "--batch", batch, "--wait", "published")
		return file, r.Submissions[0].Submission.Numbers[0]
	}

	permit, first := submit(county, city, "许可证")
	err := n.CLI(t.Context(), nil, "record", "case", id, "--config", county.File)
	if err == nil || !strings.Contains(err.Error(), "nothing is registered of "+city.Registrant.ID) {
		t.Errorf("while a part is missing: %v; want its agency named", err)
	}
	_, second := submit(city, county, "规划意见")
	for _, c := range []*network.Centre{county, city, n.Centre("330000")} {
		network.Until(t, time.Minute, "centre "+c.Code+" sees both parts", func(ctx context.Context) error {
			var r struct {
				Cases [][]struct {
					Registrant string `json:"registrant"`
					Parts      []struct {
						Number string `json:"number"`
					} `json:"parts"`
				} `json:"cases"`
			}
			if err := n.CLI(ctx, &r, "record", "case", id, "--config", c.File); err != nil {
				return err
			}
			var numbers []string
			for _, a := range slices.Concat(r.Cases...) {
				for _, p := range a.Parts {
					numbers = append(numbers, p.Number)
				}
			}
			if slices.Sort(numbers); !slices.Equal(numbers, []string{second, first}) {
				return fmt.Errorf("it sees %q; want %s and %s", numbers, second, first)
			}
			return nil
		})
	}
	if err := n.CLI(t.Context(), nil, "record", "case", id, "--level", "linearizable", "--config", other.File); err == nil || !strings.Contains(err.Error(), "names you") {
		t.Errorf("a centre that has nothing to do with it: %v; want nothing found", err)
	}
	var report struct {
		Complete    bool  `json:"complete"`
		Submissions []any `json:"submissions"`
	}
	page := n.Path("batch.html")
	run(&report, "submission", "batch", batch, "-o", page, "--config", county.File)
	if b, err := os.ReadFile(page); err != nil || !report.Complete || len(report.Submissions) != 1 || !bytes.Contains(b, []byte(first)) {
		t.Errorf("report on the batch = %+v, %v; want the one submission of this centre, and a page with its number", report, err)
	}

	policy, answer, certificate := n.Path("policy.txt"), n.Path("report.txt"), n.Path("certificate.txt")
	run(nil, "policy", "get", "-o", policy, "--config", county.File)
	var asked struct {
		Answer string `json:"answer"`
	}
	network.Until(t, time.Minute, "the files of the record are known", func(ctx context.Context) error {
		return n.CLI(ctx, &asked, "verification", "request", permit, "--asker", "某法院", "--purpose", "审理", "-o", answer, "--config", county.File)
	})
	run(nil, "certificate", "get", first, "-o", certificate, "--config", county.File)
	raw, err := os.ReadFile(certificate)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // the report is signed
	r, err := client.Post("https://"+county.Config.Web.Listen+"/verify", "text/plain", bytes.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("the holder of the certificate gets %s, %v: %s", r.Status, err, text)
	}
	held := n.Path("held.txt")
	if err := os.WriteFile(held, text, 0o600); err != nil {
		t.Fatal(err)
	}
	verdicts, err := n.Verify(t.Context(), policy, []string{answer, held})
	if err != nil || asked.Answer != "yes" || !verdicts[answer].Holds || !verdicts[held].Holds {
		t.Errorf("dengbei-verify of the reports = %+v, %v; answered %q; want both to hold", verdicts, err, asked.Answer)
	}
}
