//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// TestPeople walks through what each officer can and cannot do, and replaces all that centres know each other by.
func TestPeople(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes: set %s=1 to run it", network.EnvRun)
	}
	// No request may fail during the rotation. With lan's timing, half a second's stall of a busy machine costs the leader its lease.
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Timing: "wan"},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Timing: "wan"},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, Timing: "wan"},
	})
	t.Run("Duties", func(t *testing.T) { duties(t, n) })
	t.Run("Rotation", func(t *testing.T) { rotation(t, n) })
}

// byTwo runs a command line at a centre, with a second officer if need be.
func byTwo(t *testing.T, n *network.Network, at *network.Centre, line string) {
	t.Helper()
	if err := n.CLI(t.Context(), nil, append(strings.Fields(line), "--config", at.File)...); err != nil {
		t.Fatal(err)
	}
}

func duties(t *testing.T, n *network.Network) {
	province, city := n.Centres[0], n.Centres[1]
	refused := func(at *network.Centre, line, want string) string {
		t.Helper()
		err := n.Alone(t.Context(), "", nil, append(strings.Fields(line), "--config", at.File)...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", line, err, want)
		}
		return fmt.Sprint(err)
	}
	parcel, err := city.Registrant.Pack("配方", map[string][]byte{"正文.txt": []byte("配方")}, func(r *intake.Record) {
		r.Metadata = []intake.Element{{Name: "密级", Value: "商业秘密"}}
	})
	if err != nil {
		t.Fatal(err)
	}
	open, secret := deliver(t, city, "通知"), &delivery{Parcel: parcel, centre: city}
	handIn(t.Context(), []*delivery{open, secret}, 2).wait(t)
	registered(t, n, time.Minute)
	for d, title := range map[*delivery]string{open: "通知", secret: ""} {
		r, err := city.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: d.ID, Level: nodepb.ReadLevel_LINEARIZABLE})
		if d.number = r.GetRecord().GetNumber(); err != nil || r.GetRecord().GetContent().GetTitle() != title {
			t.Fatalf("every centre knows %v, %v; want the title %q", r.GetRecord(), err, title)
		}
	}

	// Scenario S-3: all denied, and all in the logbook.
	refused(city, "record accept "+open.ID+" --credential "+n.Path("registrants", city.Code), "DENIED")
	refused(city, "record accept "+open.ID+" --credential "+n.Centres[2].Config.Path("credentials"), "DENIED")
	refused(city, "restore "+open.number+" --drill --as operator", "DENIED")
	var book struct{ Entries []logbook.Entry }
	err = n.CLI(t.Context(), &book, "audit", "list", "--outcome", "refused", "--config", city.File)
	for _, who := range []string{"danwei@330100", "registrar@330102", "operator@330100"} {
		if !slices.ContainsFunc(book.Entries, func(e logbook.Entry) bool { return strings.HasPrefix(e.Actor, who) }) {
			t.Errorf("no refusal of %s in %v, %v", who, book.Entries, err)
		}
	}
	refused(city, "restore "+open.number+" --drill", "(REVIEW)")
	if err := n.CLI(t.Context(), nil, "restore", secret.number, "--drill", "--config", city.File); !strings.Contains(fmt.Sprint(err), "trade secret") {
		t.Errorf("two officers restore a trade secret: %v", err)
	}

	dir := n.Path("deputy")
	approve := regexp.MustCompile(`review approve \w+`).FindString(refused(city, "account add deputy --role registrar --out "+dir, "(REVIEW)"))
	refused(city, approve+" --as operator", "OWN_REVIEW")
	refused(city, approve+" --as registrar", "DENIED")
	refused(city, approve+" --as auditor", "DENIED")
	refused(city, approve+" --credential "+province.Config.Path("credentials"), "DENIED")
	refused(city, "account reset registrar --as operator", "DENIED")
	city.AddOfficer(t, "deputy", identity.Registrar, dir)
	show := "record show --credential " + dir + " "
	byTwo(t, n, city, "account limit deputy --public-only --fonds 330100/J001")
	byTwo(t, n, province, show+open.number)
	refused(province, show+secret.number, "outside the limits")
	refused(city, "due --credential "+dir, "is about all")
	hint := regexp.MustCompile("`dengbei (review approve .*)`").FindStringSubmatch(refused(city, "account limit deputy --unit 330100/other", "(REVIEW)"))
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", `"$0" `+hint[1], n.Programs.Dengbei).CombinedOutput(); err != nil {
		t.Fatalf("the pasted hint %s: %v: %s", hint[1], err, out)
	}
	refused(city, show+open.number, "outside the limits")
	byTwo(t, n, city, "account sign-out --credential "+dir)
	refused(city, show+open.number, "NOT_SIGNED_IN")
	byTwo(t, n, city, "account suspend deputy")
	refused(province, "network members --credential "+dir, "REVOKED")

	overtaken := regexp.MustCompile(`review approve \w+ --as \w+`).FindString(refused(city, "account limit deputy --none", "(REVIEW)"))
	byTwo(t, n, city, "account close deputy")
	refused(city, overtaken, "could not be done")

	token := n.Path("token")
	refused(city, "account token watch --method Network/Invite --from 127.0.0.0/8 --out "+token, "DENIED")
	byTwo(t, n, city, "account token watch --method Network/Due --from 127.0.0.0/8 --out "+token)
	byTwo(t, n, city, "due --credential "+token)
	refused(city, "account list --credential "+token, "is not for")

	city.Stop(t)
	byTwo(t, n, city, "account rescue security")
	once, err := os.ReadFile(account.OneTimeFile(city.Config.Path("credentials"), "security"))
	must(t, err, os.Remove(account.OneTimeFile(city.Config.Path("credentials"), "security"))) // he takes it along
	city.Start(t)
	refused(city, "account list --as security", "NOT_SIGNED_IN")
	must(t, n.Alone(t.Context(), string(once)+staff.NewPassword()+"\n", nil, "account", "sign-in", "security", "--config", city.File))
}

// rotation goes on while units hand in, none of whom tries twice, and while a county is away.
func rotation(t *testing.T, n *network.Network) {
	province, city, county := n.Centres[0], n.Centres[1], n.Centres[2]
	stolen := n.Path("stolen")
	old, err := identity.Load(city.Config.Path("credentials"), "node")
	if err == nil {
		err = old.Save(stolen, "client")
	}
	gossipKey, unread := os.ReadFile(province.Config.Path("keys", "gossip.key"))
	if err := errors.Join(err, unread); err != nil {
		t.Fatal(err)
	}
	for _, c := range []*network.Centre{province, city} { // the city was just restarted, which may have cost the leader its quorum
		network.Until(t, time.Minute, c.Code+" reaches the leader", func(ctx context.Context) error {
			_, err := c.Registrar.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
			return err
		})
	}
	county.Stop(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	const streams = 4
	var load errgroup.Group
	var answered atomic.Int64
	for i := range streams {
		at := n.Centres[i%2]
		all := pack(t, []*network.Centre{at}, fmt.Sprint("换凭据期间", i), 1000)
		load.Go(func() (err error) {
			for ; len(all) > 0 && ctx.Err() == nil && err == nil; all = all[1:] {
				if _, err = at.Registrant.Submit(t.Context(), all[0].Parcel); err == nil { // and a call that goes to the leader
					_, err = at.Registrar.Network.Members(t.Context(), &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
				}
				answered.Add(2)
				time.Sleep(100 * time.Millisecond)
			}
			return err
		})
	}
	byTwo(t, n, province, "key rotate-gossip")
	byTwo(t, n, city, "key rotate-credential")
	byTwo(t, n, province, "key rotate-ca")
	if err := os.CopyFS(n.Path("ca"), os.DirFS(province.Config.Path("ca"))); err != nil {
		t.Fatal(err)
	}
	private(t, n.Path("ca"))
	byTwo(t, n, province, "key rotate-ca --copy "+n.Path("ca"))
	byTwo(t, n, province, "key rotate-credential")
	county.Start(t)
	for _, c := range n.Centres {
		network.Until(t, time.Minute, c.Code+" has all that is new", func(context.Context) error {
			cred, err := identity.Load(c.Config.Path("credentials"), "node")
			key, unread := os.ReadFile(c.Config.Path("keys", "gossip.key"))
			if err = errors.Join(err, unread); err == nil && (cred.CA.Equal(old.CA) || bytes.Equal(key, gossipKey)) {
				err = errors.New("it has the old CA or the old gossip key")
			}
			return err
		})
	}
	stop()
	if err := load.Wait(); err != nil {
		t.Errorf("a request has failed: %v", err)
	}
	t.Logf("%d requests meanwhile", answered.Load())
	registered(t, n, time.Minute)
	byTwo(t, n, city, "record list --credential "+n.Path("registrants", city.Code)) // which knows the old CA alone
	thief, err := rpc.Dial(t.Context(), rpc.Target{Address: province.Config.Peer.Listen, CredentialDir: stolen})
	if err != nil {
		t.Fatal(err)
	}
	defer thief.Close()
	if _, err := thief.Peering.Clock(t.Context(), &nodepb.ClockRequest{}); err == nil {
		t.Error("the city's old key is still answered")
	}
}
