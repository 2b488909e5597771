//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
	"dengbei/node/nodepb"
)

// closeFirewall lets no other host connect. The test's own host stands for the centre's offices.
func closeFirewall(t *testing.T, host netns.Host) {
	must(t, host.Run(block("ip saddr != "+netns.Home+" ct state != established")))
}

// TestCountiesAcceptNoConnection has a city and two such counties register, hold each other's copies and purge. A county burns, and then
// the city, through which all of them are connected.
func TestCountiesAcceptNoConnection(t *testing.T) {
	t.Parallel()
	needs(t, "chromium", "ip", "nft")
	if !isolated(t) {
		return
	}

	n, hosts := openConsoleNetwork(t, 1), map[string]netns.Host{}
	codes := []string{yueyang.code, pingjiang.code, fenghuang.code}
	for i, code := range codes {
		host, err := netns.Add("v"+code, fmt.Sprint("192.0.2.", 10+i))
		must(t, err)
		if hosts[code] = host; code != yueyang.code {
			closeFirewall(t, host)
		}
	}
	n.place = func(c *started) {
		c.host, c.ip = hosts[c.code], fmt.Sprint("192.0.2.", 10+slices.Index(codes, c.code))
		c.site, c.listen = fmt.Sprintf("https://%s:%d", c.ip, c.ports[0]), fmt.Sprint("0.0.0.0:", c.ports[0])
	}

	n.build(yueyang, pingjiang, fenghuang)
	city, county, neighbour := n.centres[0], n.centres[1], n.centres[2]
	n.await(county, "members/connections", `document.body.innerText.includes("经表决成员中转") && !document.querySelector("td.bad, td .bad")`)
	n.b.look("connections-outgoing-only")
	n.await(county, "network", `document.querySelectorAll("#members .badge.good").length == 3`)
	n.b.look("network-outgoing-only")
	n.wantToolsReachAll(county)

	purged := n.certifyText(county, "误交的布防方案")
	n.awaitCopies(county, purged)
	n.purge(county, city, purged)

	n.lose(county, loss{at: city})
	n.lose(city, loss{at: neighbour, jumps: true})
}

// wantToolsReachAll runs the commands that connect to other centres by themselves.
func (n *consoleNetwork) wantToolsReachAll(c *consoleCentre) {
	out, _ := c.command(n.t.Context(), "", "node", "doctor") // it finds other things to look at
	if !strings.Contains(string(out), "2 of 2 other centres answer") || !strings.Contains(string(out), "reach it through the voters") {
		n.t.Errorf("the doctor says:\n%s", out)
	}

	factors := c.factors[secondOfficer]
	code, err := totp.GenerateCode(factors[1], time.Now().Add(30*time.Second))
	_, signIn := c.command(n.t.Context(), factors[0]+"\n"+code+"\n", "account", "sign-in", "staff2")
	must(n.t, err, signIn)

	network.Until(n.t, time.Minute, "the audit log is compared with both copies", func(ctx context.Context) error {
		type compared struct {
			Entries int
			Failure string
		}
		var verified struct{ Copies []compared }
		out, err := c.command(ctx, "", "logbook", "verify", "--as", "staff2")
		if err = errors.Join(err, json.Unmarshal(out, &verified)); err != nil {
			return err
		}
		if len(verified.Copies) != 2 || slices.ContainsFunc(verified.Copies, func(x compared) bool { return x.Failure != "" }) {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
}

// TestRelayedCopiesCauseNoElection fills the voters' lines with the copies of two counties. Then a county's firewall forgets its
// connections.
func TestRelayedCopiesCauseNoElection(t *testing.T) {
	t.Parallel()
	needs(t, "ip", "nft", "ss", "tc")
	if !isolated(t) {
		return
	}

	specs, hosts := network.Five(), []netns.Host{}
	for i := range specs {
		s := &specs[i]
		s.Host, s.OnHost, s.Timing, s.Holders, s.Bare = fmt.Sprint("192.0.2.", 10+i), filepath.Join(t.TempDir(), "dengbei"), "wan", nil, s.Voter
		host, err := netns.Add("v"+s.Code, s.Host)
		must(t, err, host.WriteWrapper(s.OnHost, programs.Dengbei))

		if hosts = append(hosts, host); s.Voter {
			must(t, host.Limit("v"+s.Code, 8))
		} else {
			closeFirewall(t, host)
		}
	}
	specs[3].Holders, specs[4].Holders = []string{specs[4].Code}, []string{specs[3].Code}
	n := network.Start(t, programs, specs)
	counties := n.Centres[3:]

	before, err := n.Elections()
	must(t, err)
	began := time.Now()
	copyEach(t, counties, 20<<20, 5*time.Minute)
	after, err := n.Elections()
	must(t, err)
	if t.Logf("two copies of 20 MiB are relayed after %.0f s", time.Since(began).Seconds()); after != before {
		t.Errorf("%d elections meanwhile; want none", after-before)
	}

	const forget = `ports=$(ss -Htn state established not dst ` + netns.Home + ` | awk '{sub(/.*:/, "", $3); print $3}' | sort -u | paste -sd,)
		nft "add rule inet test input tcp dport { $ports } drop; add chain inet test output { type filter hook output priority 0; };
			add rule inet test output ip daddr != ` + netns.Home + ` tcp sport { $ports } drop"`
	must(t, hosts[3].Run(forget))
	began = time.Now()
	copyEach(t, counties, 1<<10, time.Minute)
	t.Logf("both register and are copied %.0f s after the connections were dropped", time.Since(began).Seconds())
}

// copyEach has each centre register a record, and waits until a holder has it.
func copyEach(t *testing.T, centres []*network.Centre, sizeBytes int, limit time.Duration) {
	parcels := map[*network.Centre]*network.Parcel{}
	for _, c := range centres {
		title := fmt.Sprint(c.Code, "-", sizeBytes)
		p, err := c.Registrant.Pack(title, map[string][]byte{"data.bin": content(title, sizeBytes)})
		must(t, err)
		parcels[c] = p
	}

	submitted := map[*network.Centre]bool{}
	network.Until(t, limit, "the records are registered and copied", func(ctx context.Context) (err error) {
		for _, c := range centres {
			if !submitted[c] {
				_, refused := c.Registrant.Submit(t.Context(), parcels[c])
				submitted[c], err = refused == nil, errors.Join(err, refused)
			}
			shown, failed := c.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: parcels[c].ID})
			if shown.GetOffsiteCopies() == 0 {
				err = errors.Join(err, fmt.Errorf("at %s: %v: %v", c.Code, shown.GetState(), failed))
			}
		}
		return err
	})
}
