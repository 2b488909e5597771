//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// TestKeysChange gives every centre and the log new keys while units hand in, and then takes a voter out. Somebody who kept the policy
// file of the first day checks the certificates of all days, with a history that any centre gives him.
func TestKeysChange(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four processes and destroys one: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250},
	})
	run := func(args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), nil, args...); err != nil {
			t.Fatal(err)
		}
	}
	first := pack(t, n.Centres, "换钥之前", 8)
	handIn(t.Context(), first, 4).wait(t)
	registered(t, n, time.Minute)
	checkLog(t, n, first)
	checkCertificates(t, n, first)
	kept := n.Path("kept.txt")
	run("policy", "get", "-o", kept, "--config", n.Centres[0].File)

	during := pack(t, n.Centres, "换钥期间", 400)
	l := handIn(t.Context(), during, 4)
	rotated := make(chan error, 1)
	go func() {
		var err error
		for _, c := range n.Centres {
			err = errors.Join(err, n.CLI(t.Context(), nil, "key", "rotate", "--config", c.File))
		}
		rotated <- errors.Join(err, n.CLI(t.Context(), nil, "key", "rotate-log", "--config", n.Centres[1].File))
	}()
	for l.wait(t); len(rotated) == 0; { // the load lasts until the last key has changed, however slow the commands are
		if len(during) > 5000 {
			t.Fatalf("the keys have not changed after %d submissions", len(during))
		}
		more := pack(t, n.Centres, fmt.Sprint("换钥期间 ", len(during)), 8)
		handIn(t.Context(), more, 4).wait(t)
		during = append(during, more...)
	}
	must(t, <-rotated)
	registered(t, n, time.Minute)
	logKey := func(c *network.Centre) (key string, err error) {
		var p struct {
			Policy string `json:"policy"`
		}
		err = n.CLI(t.Context(), &p, "policy", "get", "--config", c.File)
		key, _, _ = strings.Cut(p.Policy, "\n")
		return key, err
	}
	changed := func(from string) (to string) {
		t.Helper()
		network.Until(t, time.Minute, "the log has another key", func(context.Context) (err error) {
			if to, err = logKey(n.Centres[0]); err == nil && to == from {
				err = errors.New("it has the old one")
			}
			return err
		})
		return to
	}
	text, err := os.ReadFile(kept)
	if err != nil {
		t.Fatal(err)
	}
	old, _, _ := strings.Cut(string(text), "\n")
	second := changed(old)

	leaver := n.Centre("330200")
	leaver.Destroy(t)
	run("network", "invite", leaver.Code, "--voter", "--replace", "--config", n.Centres[0].File)
	rest := *n
	rest.Centres = slices.DeleteFunc(slices.Clone(n.Centres), func(c *network.Centre) bool { return c == leaver })
	changed(second)
	after := pack(t, rest.Centres, "一个表决中心离开之后", 6)
	handIn(t.Context(), after, 3).wait(t)
	registered(t, &rest, time.Minute)

	var files []string
	all := slices.Concat(first, during, after)
	for _, d := range all {
		if d.centre == leaver {
			continue // nobody else can open the hidden fields, and its last statements may be missing
		}
		file := n.Path(d.ID)
		network.Until(t, time.Minute, "a certificate of "+d.Title, func(ctx context.Context) error {
			r, err := d.centre.Registrar.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: d.ID})
			if err != nil {
				return err
			}
			return os.WriteFile(file, r.GetCertificate(), 0o600)
		})
		files = append(files, file)
	}
	agreed(t, &rest)
	var histories [][]byte
	for _, c := range rest.Centres {
		file := n.Path("history." + c.Code)
		run("policy", "history", "-o", file, "--config", c.File)
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		histories = append(histories, b)
	}
	if len(slices.CompactFunc(histories, bytes.Equal)) != 1 {
		t.Error("the centres write different histories")
	}
	for _, history := range []string{"", n.Path("history." + n.Centres[0].Code)} {
		args := slices.Clone(files)
		if history != "" {
			args = append(args, "--history", history)
		}
		verdicts, err := n.Verify(t.Context(), kept, args)
		if err != nil {
			t.Fatal(err)
		}
		refused := []string{}
		for i, file := range files {
			if v := verdicts[file]; !v.Holds {
				refused = append(refused, fmt.Sprintf("%d: %s", i, v.Error))
			}
		}
		if history != "" && len(refused) > 0 {
			t.Errorf("with the history %d of %d certificates are refused: %s", len(refused), len(files), refused[0])
		}
		if history == "" && len(refused) < len(after) {
			t.Errorf("without the history %d certificates are refused; want those from after the changes at least", len(refused))
		}
	}
}
