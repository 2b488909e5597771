//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/identity"
)

// seat is where a centre is.
type seat struct{ code, name, longitude, latitude string }

// The counties are far enough apart for off-site copies. Yueyang is the city of Pingjiang.
var (
	pingjiang = seat{"430626", "平江县", "113.58", "28.70"}
	yueyang   = seat{"430600", "岳阳市", "113.13", "29.36"}
	fenghuang = seat{"433123", "凤凰县", "109.58", "27.96"}
	jiangyong = seat{"431125", "江永县", "111.34", "25.27"}
	longshan  = seat{"433130", "龙山县", "109.44", "29.46"}
	guidong   = seat{"431027", "桂东县", "113.94", "26.08"}
)

// The roles under which the walk knows a centre's two people. Both have all duties.
const firstOfficer, secondOfficer = identity.Operator, identity.Registrar

// consoleNetwork is centres of two people each, who take what the console's forms propose.
type consoleNetwork struct {
	*walk
	centres []*consoleCentre // the founder first
	voters  int              // how many of the first centres should come to vote
	program string           // that new centres run: see [started]
	numbers map[string]bool  // of every record so far

	place func(*started) // puts a new server on its host; nil = loopback

	checksPages bool
	axe         string
}

// consoleCentre is a centre through all of its servers.
type consoleCentre struct {
	*started // the present server
	partners []*consoleCentre
	records  []keptRecord
	unitSite string   // where the unit's browser is enrolled
	media    string   // the folder of a centre without partners
	discs    []string // in there, of its newest set
}

func newConsoleNetwork(t *testing.T, voters int) *consoleNetwork {
	t.Parallel()
	return openConsoleNetwork(t, voters)
}

func openConsoleNetwork(t *testing.T, voters int) *consoleNetwork {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")

	n := &consoleNetwork{walk: newWalk(t), voters: voters, numbers: map[string]bool{}}
	n.looked, n.axe, n.b.axe = nil, n.b.axe, ""
	t.Cleanup(func() {
		n.b.mu.Lock()
		defer n.b.mu.Unlock()
		for _, found := range append(n.b.barriers, n.b.troubles...) {
			t.Error(found)
		}
	})
	return n
}

// build sets up centres that each have a record, and keep the copies of their neighbours in a ring. Those of a release are then upgraded.
func (n *consoleNetwork) build(seats ...seat) {
	for _, s := range seats {
		n.centres = append(n.centres, n.setUpAt(s))
		if len(n.centres) == 3 && n.voters == 3 {
			n.giveThirdVote()
		}
	}

	for i, c := range n.centres[1:] {
		n.pair(n.centres[i], c)
	}
	if len(seats) > 2 {
		n.pair(n.centres[len(seats)-1], n.centres[0])
	}

	for _, c := range n.centres {
		n.addRecord(c)
	}
	if n.program != "" {
		n.upgrade()
	}
	n.wantGreen()
	n.wantVoters()
}

func (n *consoleNetwork) setUpAt(s seat) *consoleCentre {
	way, field, value := "found", "[name=division]", s.name
	if len(n.centres) > 0 {
		way, field = "join", "[name=invitation]"
		value = n.invite(n.centres[0].started, "members/invite?id=local", "[name=division]", s.code)
	}

	c := n.newServer(s.code, s.name, n.freePorts())
	n.openWizard(c, way).fill(field, value, "[name=longitude]", s.longitude, "[name=latitude]", s.latitude)
	n.fillStaff(c)
	n.submit(".main").sees(s.name + " " + s.code)
	n.finishSetup(c)
	return &consoleCentre{started: c}
}

// giveThirdVote does the task that the founder gets once there are three centres.
func (n *consoleNetwork) giveThirdVote() {
	founder := n.centres[0]
	n.await(founder, "due", `document.querySelector("#due [href*='members/promote']")`)
	n.follow("#due [href*='members/promote']")
	n.byTwo(founder.started, secondOfficer)
}

func (n *consoleNetwork) freePorts() []int {
	ports, err := launch.FreePorts(3)
	must(n.t, err)
	return ports
}

func (n *consoleNetwork) newServer(code, name string, ports []int) *started {
	c := n.newStarted(code, name, ports)
	c.people, c.program = 2, n.program
	if n.place != nil {
		n.place(c)
	}
	n.run(c)
	return c
}

// openWizard opens the form of one way. The ports that it proposes may be another test's.
func (n *consoleNetwork) openWizard(c *started, way string) *browser {
	n.b.open(c.address).open(c.site + "/setup/?lang=zh-CN")
	return n.follow("[href$="+way+"]").fill("[name=peer]", fmt.Sprint(c.ports[1]), "[name=gossip]", fmt.Sprint(c.ports[2]))
}

func (n *consoleNetwork) pair(a, b *consoleCentre) {
	n.agree(a.started, b.started)
	a.partners, b.partners = append(a.partners, b), append(b.partners, a)
}

// upgrade restarts each centre with this tree's program.
func (n *consoleNetwork) upgrade() {
	n.program = ""
	for _, c := range n.centres {
		c.program = ""
		n.restart(c)
	}
}

// restart kills a centre's node and starts it again.
func (n *consoleNetwork) restart(c *consoleCentre) {
	n.run(c.started)
	n.await(c, "", `document.querySelector("nav")`)
}

func (n *consoleNetwork) restartWithQuorum(c *consoleCentre) {
	n.restart(c)
	n.await(c, "../healthz", `document.body.innerText.includes('"quorum":true')`)
}

// writeSet has a centre without partners burn a complete offline set and read it back.
func (n *consoleNetwork) writeSet(c *consoleCentre) {
	// The test's folder takes the place of /media, which no page changes.
	c.media = cmp.Or(c.media, n.t.TempDir())
	if file := filepath.Join(c.dir, "node.yaml"); !strings.Contains(textOf(n.t, file), c.media) {
		must(n.t, os.WriteFile(file, fmt.Appendf(nil, "%s\ncarriers: {folders: [%q]}\n", textOf(n.t, file), c.media), 0o600))
		n.restartWithQuorum(c)
	}

	s := &shelf{walk: n.walk, c: c.started, media: c.media}
	s.plan("").click("#job .main")
	number := s.images(1)[0]
	disc := filepath.Join(c.media, number)
	s.burn(number, disc+".iso")
	c.discs = []string{disc}
}

// signIn gives an officer a new session.
func (n *consoleNetwork) signIn(c *consoleCentre, who identity.Role) {
	n.sendSignIn(c, who)
	n.keepSession(c.started, who)
}

func (n *consoleNetwork) sendSignIn(c *consoleCentre, who identity.Role) {
	account := map[identity.Role]string{firstOfficer: "staff1", secondOfficer: "staff2"}[who]
	password, seed := c.factors[who][0], c.factors[who][1]
	code, err := totp.GenerateCode(seed, time.Now().Add(30*time.Second)) // the present step may be the one that enrolled
	must(n.t, err)

	n.b.do(c.noSession()).open(c.site+"/console/").
		fill("[name=account]", account, "[name=password]", password, "[name=code]", code)
	n.submit(".main")
}

// await is [walk.reload] for what takes seconds: it leaves the processors to the nodes meanwhile.
func (n *consoleNetwork) await(c *consoleCentre, page, expression string) string {
	n.t.Helper()
	var got pageAnswer
	var err error
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		got, err = n.b.try(c.askPage(firstOfficer, page, expression))
		if err == nil && got.Value != "" {
			return got.Value
		}
	}
	n.t.Fatalf("%s at %s: want %s: %v\n%s", page, c.code, expression, err, got.Page)
	return ""
}

// shot checks the open page, and saves its picture if that is asked for.
func (n *consoleNetwork) shot(name string) {
	n.t.Helper()
	if n.checksPages {
		n.b.look("recovery-" + name)
	}
}
