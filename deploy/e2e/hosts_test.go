//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// isolated reports whether the test runs in its own network. Otherwise it runs it there.
func isolated(t *testing.T) bool {
	if netns.Inside() {
		return true
	}
	if os.Getenv(network.EnvRun) != "1" || exec.Command("unshare", "--net", "true").Run() != nil {
		t.Skipf("makes network namespaces: set %s=1 and run it as root", network.EnvRun)
	}
	cmd, err := netns.Isolated(t.Context(), "-test.v", "-test.run=^"+t.Name()+"$")
	must(t, err)
	cmd.Env = append(cmd.Env, network.EnvPrograms+"="+filepath.Dir(programs.Dengbei))
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	must(t, cmd.Run())
	return false
}

// TestHosts grows one centre on loopback into five on their own hosts, in the browser. Then the leader gets a new address, and then all
// voters do, while units submit.
func TestHosts(t *testing.T) {
	t.Parallel()
	needs(t, "chromium", "ip", "nft")
	if !isolated(t) {
		return
	}
	w := newWalk(t)
	w.looked = nil // TestStart checks the set-up pages
	first := w.startAt("420100", "武汉市", []int{7443, 7400, 7401})
	w.found(first)
	w.finishSetup(first)
	w.as(first, identity.Registrar, "")
	w.follow("#checklist [href*=archive]")
	number := w.register(first, "馆藏")

	w.as(first, identity.Operator, "members/invite").sees("只有本机能访问").look("invitation-loopback")
	w.replug(first, "192.0.2.10")
	w.changeAddress(first)
	w.awaitAddress(first)
	all := w.grow(first)
	voters, county := all[:3], all[4]

	units := []*submitter{w.submitter(first), w.submitter(all[3])}
	leader := all[slices.IndexFunc(all, func(c *started) bool { return strings.HasPrefix(w.members(first).Leader, c.code) })]
	w.replug(leader, "192.0.2.50")
	w.changeAddress(leader)
	w.awaitAddress(leader)

	for i, c := range voters {
		w.replug(c, fmt.Sprint("192.0.2.", 60+i))
	}
	for _, c := range voters {
		w.changeAddress(c)
	}
	w.reload(first, identity.Operator, "addresses", `document.body.innerText.includes("尚未生效")`)
	w.b.look("addresses-waiting")
	for i, c := range voters { // one other is enough: it is told the way back
		other := voters[(i+1)%len(voters)]
		w.reload(c, identity.Operator, "addresses/peer?id="+other.code, `document.querySelector("#job")`)
		w.b.fill("[name=peer_address]", other.ip).click("#job .main").sees("已办结")
	}
	for _, c := range voters {
		w.awaitAddress(c)
	}
	w.wantRegisteredOnce(units[0], 1)
	w.wantRegisteredOnce(units[1], 0)
	for _, at := range all {
		w.wantMembers(at, all)
	}
	first.site = "https://127.0.0.1:7443" // where the unit's browser is enrolled
	w.download(first, number, "馆藏")

	must(t, county.host.Run(block("tcp dport 7400")))
	leader = all[slices.IndexFunc(all, func(c *started) bool { return strings.HasPrefix(w.members(first).Leader, c.code) })]
	for _, c := range []*started{leader, county} {
		network.Until(t, 4*time.Minute, "the alarm at "+c.code, func(ctx context.Context) error {
			out, err := c.command(ctx, "", "alarm", "list", "--as", "node")
			if !strings.Contains(string(out), "cannot connect to "+county.code+"-5 at "+county.ip+":7400") {
				<-time.After(3 * time.Second)
				return fmt.Errorf("%s: %v", out, err)
			}
			return nil
		})
	}
	if out, _ := county.command(t.Context(), "", "node", "doctor"); !strings.Contains(string(out), "open this port for incoming connections") {
		t.Errorf("the doctor says:\n%s", out)
	}
	w.as(county, identity.Operator, "alarms").until(`[...document.querySelectorAll("main details")].every(d => d.open = true)`).sees("连不上").look("alarm-unreachable")
	w.as(first, identity.Operator, "members/connections").sees("没有应答").sees("连不上").look("connections-failed")

	// A member without a vote goes on through its own connections.
	w.reload(first, identity.Operator, "members/connections", `document.querySelector("main table")?.innerText.includes("经表决成员中转") && !document.querySelector("td.bad, td .bad")`)
	w.b.look("connections-relayed")
}

// block returns a script that replaces a host's firewall with one that drops some incoming packets.
func block(packets string) string {
	return "nft 'flush ruleset; table inet test { chain input { type filter hook input priority 0; iifname eth0 " + packets + " drop; }; }'"
}

// grow adds two voters, of which one has a closed firewall at first, and two counties, of which one has only the peer port open.
func (w *walk) grow(first *started) []*started {
	all := []*started{first}
	for i, x := range [][2]string{{"420200", "黄石市"}, {"420500", "宜昌市"}, {"429004", "仙桃市"}, {"429005", "潜江市"}} {
		ip := fmt.Sprint("192.0.2.", 11+i)
		host, err := netns.Add("v"+x[0], ip)
		must(w.t, err)
		c := w.newStarted(x[0], x[1], first.ports)
		c.host, c.ip, c.site, c.listen = host, ip, "https://"+ip+":7443", "0.0.0.0:7443"
		w.run(c)
		invitation := w.invite(first, "members/invite", "[name=division_code]", c.code, "[name=division_name]", c.name, "[name=parent]", "420000")
		if closed := map[int]string{1: "ip saddr 192.0.2.11 tcp dport 7400", 2: "th dport 7401"}[i]; closed != "" {
			must(w.t, host.Run(block(closed)))
		}
		if w.join(c, "join", invitation); i == 1 {
			w.b.sees("其他中心连不上本服务器的 " + ip + ":7400").look("setup-unreachable")
			must(w.t, host.Run("nft flush ruleset"))
			w.b.fill("[name=invitation]", invitation).click(".main")
		}
		w.finishSetup(c)
		all = append(all, c)
	}
	w.agree(all[3], first)
	network.Until(w.t, 2*time.Minute, "three centres vote", func(context.Context) error {
		if m := w.members(first).Members; m[1].Role == "nonvoter" || m[2].Role == "nonvoter" {
			return fmt.Errorf("%+v", m)
		}
		return nil
	})
	return all
}

func (w *walk) finishSetup(c *started) {
	w.enrolOfficers(c)
	w.saveShares(c)
	w.confirmSheet(c)
}

// replug takes a host's address away and gives it another. The first centre is on the browser's own host.
func (w *walk) replug(c *started, ip string) {
	if c.host == (netns.Host{}) {
		must(w.t, c.host.Run("ip address flush dev br0 secondary; ip address add "+ip+"/24 dev br0"))
	} else {
		must(w.t, c.host.Run("ip address flush dev eth0; ip address add "+ip+"/24 dev eth0"))
		c.site = "https://" + ip + ":7443"
	}
	c.ip = ip
}

// changeAddress returns when the node shows a web certificate for its new address.
func (w *walk) changeAddress(c *started) {
	w.reload(c, identity.Operator, "addresses/change?lang=zh-CN", `document.querySelector("#job")`)
	w.b.fill("[name=host]", c.ip).click("#job .main").sees("https://" + c.ip + ":7443/")
	network.Until(w.t, time.Minute, "the node is back with its new name", func(context.Context) error {
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(textOf(w.t, filepath.Join(c.dir, "web.crt"))))
		conn, err := tls.Dial("tcp", c.ip+":7443", &tls.Config{RootCAs: roots})
		if err == nil {
			conn.Close()
		}
		return err
	})
}

func (w *walk) awaitAddress(c *started) {
	began := time.Now()
	network.Until(w.t, 3*time.Minute, "the address of "+c.code+" is registered", func(context.Context) error {
		if all := w.members(c).Members; !slices.ContainsFunc(all, func(m listedMember) bool { return m.Peer == c.ip+":7400" }) {
			<-time.After(time.Second)
			return fmt.Errorf("%+v", all)
		}
		return nil
	})
	w.t.Logf("%s is at %s after %s", c.code, c.ip, time.Since(began).Round(time.Second))
	w.reload(c, identity.Operator, "addresses", `document.querySelectorAll("td .good, td.good").length == 3`)
}

// command runs one on the centre's host.
func (c *started) command(ctx context.Context, input string, args ...string) ([]byte, error) {
	cmd := c.host.Command(ctx, programs.Dengbei, append(args, "--json", "--config", filepath.Join(c.dir, "node.yaml"))...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%v at %s: %s", args, c.code, exit.Stderr)
	}
	return out, err
}

type listedMember struct {
	ID   string `json:"server_id"`
	Role string `json:"raft_role"`
	Peer string `json:"peer_address"`
}

func (w *walk) members(at *started) (list struct {
	Leader  string
	Members []listedMember
}) {
	out, err := at.command(w.t.Context(), "", "network", "members", "--all", "--as", "node")
	must(w.t, err, json.Unmarshal(out, &list))
	return list
}

// wantMembers wants each centre at its address, with the serial of its first enrolment.
func (w *walk) wantMembers(at *started, all []*started) {
	network.Until(w.t, time.Minute, "the members at "+at.code, func(context.Context) error {
		if got := w.members(at).Members; !slices.EqualFunc(got, all, func(m listedMember, c *started) bool {
			return m.ID == fmt.Sprint(c.code, "-", slices.Index(all, c)+1) && m.Peer == c.ip+":7400"
		}) {
			return fmt.Errorf("%+v", got)
		}
		return nil
	})
}

// submitter is a unit that submits a record every second, and repeats one until it has its receipt.
type submitter struct {
	centre     *started
	credential string
	stop       func() (receipts []string)
}

func (w *walk) submitter(c *started) *submitter {
	ctx, dir, factors := w.t.Context(), w.t.TempDir(), c.factors[identity.Registrar]
	s := &submitter{centre: c, credential: filepath.Join(dir, "unit")}
	code, err := totp.GenerateCode(factors[1], time.Now().Add(30*time.Second))
	_, signIn := c.command(ctx, factors[0]+"\n"+code+"\n", "account", "sign-in", "registrar")
	_, add := c.command(ctx, "", "registrant", "add", c.code+"/shebao", "--name", "社保局", "--out", s.credential)
	must(w.t, err, signIn, add)
	_, _ = c.command(ctx, "", "policy", "auto-approve", "--name", "load", "--accept", "PASS,WARN") // it waits for the next line
	w.as(c, identity.Security, "reviews").click("[value=approve]")

	var receipts []string
	var stopping atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() {
		for ticks := time.Tick(time.Second); ctx.Err() == nil; <-ticks {
			var reply struct{ Submissions [1]struct{ ID string } }
			file := filepath.Join(dir, fmt.Sprint(len(receipts), ".txt"))
			unwritten := os.WriteFile(file, []byte(file), 0o600)
			out, err := c.command(ctx, "", "submit", file, "--credential", s.credential)
			if errors.Join(unwritten, err, json.Unmarshal(out, &reply)) != nil {
				continue
			}
			if receipts = append(receipts, reply.Submissions[0].ID); stopping.Load() {
				return
			}
		}
	})
	w.t.Cleanup(wg.Wait)
	s.stop = func() []string {
		stopping.Store(true)
		wg.Wait()
		return receipts
	}
	return s
}

// wantRegisteredOnce wants one number and an off-site copy for each receipt, and no record but those and some earlier ones.
func (w *walk) wantRegisteredOnce(s *submitter, earlier int) {
	receipts := s.stop()
	client, err := rpc.Dial(w.t.Context(), rpc.Target{Address: s.centre.ip + ":7400", CredentialDir: s.credential})
	must(w.t, err)
	defer client.Close()
	numbers := map[string]bool{}
	for _, id := range receipts {
		network.Until(w.t, 3*time.Minute, "a receipt is registered and copied", func(ctx context.Context) error {
			r, err := client.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
			if len(r.GetNumbers()) != 1 || !r.GetPublished() || r.GetOffsiteCopies() == 0 {
				return fmt.Errorf("%v: %v", r, err)
			}
			numbers[r.GetNumbers()[0]] = true
			return nil
		})
	}
	type record struct{ Number string }
	var list struct{ Records []record }
	out, err := s.centre.command(w.t.Context(), "", "record", "list", "--limit", "1000")
	must(w.t, err, json.Unmarshal(out, &list))
	list.Records = slices.DeleteFunc(list.Records, func(r record) bool { return !strings.HasPrefix(r.Number, s.centre.code) })
	w.t.Logf("%s: %d receipts, %d numbers, %d new records", s.centre.code, len(receipts), len(numbers), len(list.Records)-earlier)
	if len(receipts) < 5 || len(numbers) != len(receipts) || len(list.Records)-earlier != len(receipts) {
		w.t.Error("want one record for each receipt")
	}
}
