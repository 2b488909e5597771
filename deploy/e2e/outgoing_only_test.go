//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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
	n.await(county, "members/connections", `document.querySelector("main table")?.innerText.includes("经表决成员中转") && !document.querySelector("td.bad, td .bad")`)
	n.b.look("connections-outgoing-only")
	n.await(county, "network", `document.querySelectorAll("#members .badge.good").length == 3`)
	n.b.look("network-outgoing-only")
	out, _ := county.command(t.Context(), "", "node", "doctor") // it finds other things to look at
	if !strings.Contains(string(out), "2 of 2 other centres answer") || !strings.Contains(string(out), "reach it through the voters") {
		t.Errorf("the doctor says:\n%s", out)
	}

	purged := n.certifyText(county, "误交的布防方案")
	n.awaitCopies(county, purged)
	n.purge(county, city, purged)

	n.lose(county, loss{at: city})
	city.kill()
	n.await(neighbour, "members/lost", `document.body.innerText.includes("无法询问")`)
	n.b.look("lost-outgoing-only")
	n.lose(city, loss{at: neighbour, jumps: true})
}

// wantAuditLogsCompared runs the auditor's command, which connects to the holders of the copies by itself.
func wantAuditLogsCompared(t *testing.T, n *network.Network) {
	relayed := 0
	for _, c := range n.Centres {
		var verified struct {
			Copies []struct{ Centre, Failure string }
		}
		network.Until(t, time.Minute, "the audit log of "+c.Code+" is compared", func(ctx context.Context) error {
			return n.CLI(ctx, &verified, "logbook", "verify", "--config", c.File)
		})

		for _, x := range verified.Copies {
			if x.Failure != "" {
				t.Errorf("the copy of %s at %s: %s", c.Code, x.Centre, x.Failure)
			}
			if !strings.Contains(x.Centre, ":") {
				relayed++
			}
		}
	}
	if relayed == 0 {
		t.Error("no copy was read through a voter")
	}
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

	wantAuditLogsCompared(t, n)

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
