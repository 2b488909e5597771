package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

// staffedCentre is a live centre with a configuration file, and a client for each of its people.
type staffedCentre struct {
	*liveCentre
	file   string
	people map[string]*rpc.Client
}

// staffRoles is [officeRoles] with a verifier, two accounts that get limits, and a second unit.
func staffRoles() map[string]identity.Role {
	roles := officeRoles()
	roles["verifier"], roles["stranger"] = identity.Verifier, identity.Registrant
	roles["limited"], roles["reader"] = identity.Registrar, identity.Custodian
	return roles
}

// newStaffedCentre returns a machine whose configuration file ends with some YAML.
func newStaffedCentre(t *testing.T, code, settings string) *staffedCentre {
	c := &staffedCentre{liveCentre: newLiveCentre(t, code), file: filepath.Join(t.TempDir(), "node.yaml")}
	c.writeConfig(settings)
	return c
}

func (c *staffedCentre) writeConfig(settings string) {
	text := fmt.Sprintf("data_dir: %q\ncentre: %q\ntiming: lan\nreserve_bytes: 0\ndisposal_wait: 0s\n", c.cfg.DataDir, c.cfg.Centre)
	text += "logbook: {alarm_refusals: 0, alarm_reads: 0}\n" // so many calls would raise alarms
	for key, e := range map[string]config.Endpoint{"peer": c.cfg.Peer, "gossip": c.cfg.Gossip, "web": c.cfg.Web} {
		text += fmt.Sprintf("%s: {listen: %q, advertise: %q}\n", key, e.Listen, e.Advertise)
	}
	fixture.Must(c.t, os.WriteFile(c.file, []byte(text+settings), 0o600))
	c.loadConfig()
}

func (c *staffedCentre) loadConfig() {
	var err error
	c.cfg, err = config.Load(c.file)
	fixture.Must(c.t, err)
}

// join enrols the centre, and starts it with its staff.
func (c *staffedCentre) join(founder *staffedCentre) {
	invitation, err := founder.node().services.Cluster.InviteWith(c.t.Context(), &nodepb.InviteRequest{Code: c.cfg.Centre}, nil)
	fixture.Must(c.t, err)
	_, err = cluster.Enrol(c.t.Context(), c.cfg, invitation.GetToken(), false)
	fixture.Must(c.t, err)

	c.start()
	c.hire()
}

// start reads the configuration file and runs the node. Calls pass its guard without a sign-in, with the roles and limits that the account
// has at that moment.
func (c *staffedCentre) start() {
	c.loadConfig()
	c.liveCentre.start()
	n, inside := c.node(), rpc.NewInside()

	guard := n.guard()
	guard.Current, guard.Logger = func(identity.Peer) error { return nil }, slog.New(slog.DiscardHandler)
	guard.Admit = func(_ context.Context, arrival rpc.Arrival) (identity.Peer, error) {
		p := arrival.Caller
		if a, _ := n.accounts.Get(p.Subject.Account); a.Active() {
			p.Subject, p.Limits = n.subjectOf(a), a.Limits
		} else if !p.Subject.Has(identity.Registrant) {
			return p, rpc.ErrDenied
		}
		return p, n.restrict(arrival.Method, p.Subject.Roles)
	}
	server := rpc.NewServer(guard)
	n.registerServices(server)
	go func() { _ = server.Serve(inside) }() // it ends with the server

	stopNode := c.stop
	c.stop = func() {
		server.Stop()
		stopNode()
	}
	c.t.Cleanup(c.stop)

	c.people = map[string]*rpc.Client{}
	for name, role := range staffRoles() {
		c.people[name] = dialAs(c.t, inside, n.serverID, name, role)
	}
}

func (c *staffedCentre) hire() {
	for name, role := range staffRoles() {
		if _, known := c.node().accounts.Get(name); !known && role != identity.Registrant {
			a := account.Assignment{Name: name, Role: role, FullName: "姓名" + name, Key: strings.Repeat(name, 32)[:64]}
			c.do(c.node().accounts.Assign(a, time.Now()))
		}
	}
	c.givePasswords()
}

// givePasswords lets every account approve.
func (c *staffedCentre) givePasswords() {
	for _, a := range c.node().accounts.List() {
		fixture.Must(c.t, c.node().accounts.Reset(a.Name, account.NewOneTimePassword(), time.Now()))
	}
}

func (c *staffedCentre) do(_ any, err error) {
	c.t.Helper()
	fixture.Must(c.t, err)
}

// approvedBy returns a function that takes the results of a call which waits for a second officer, and has it carried out.
func (c *staffedCentre) approvedBy(officer string) func(any, error) {
	return func(_ any, err error) {
		c.t.Helper()
		approveAs(c.t, c.people[officer], waitingID(c.t, err), "done")
	}
}

// appoint names an auditor and a stand-in at the superior of a small archive.
func (c *staffedCentre) appoint(superior *staffedCentre) {
	c.t.Helper()
	req := &nodepb.AppointRequest{Auditor: "auditor@" + superior.cfg.Centre, StandIn: "supervisor@" + superior.cfg.Centre}
	c.approvedBy("registrar")(c.people["operator"].Appointments.Appoint(c.t.Context(), req))
}

// catchUp waits for the centre's replica.
func (c *staffedCentre) catchUp() {
	c.t.Helper()
	await(c.t, "the replica of "+c.cfg.Centre, func() bool { return c.node().ledger.Await(c.t.Context(), nodepb.ReadLevel_LINEARIZABLE) == nil })
}

// scanReader stands for Tesseract. It reads one line on every page, which the test chooses for each shape of page.
type scanReader struct{ program string }

func newScanReader(t *testing.T) scanReader {
	const script = `#!/bin/sh
while read -r image; do
	read -r magic width height rest < "$image"
	read -r portrait landscape < "$0.lines"
	if [ "$width" -lt "$height" ]; then line=$portrait; else line=$landscape; fi
	printf '1\t1\t0\t0\t0\t0\t0\t0\t400\t400\t-1\t\n4\t1\t1\t1\t1\t0\t20\t20\t200\t30\t-1\t\n5\t1\t1\t1\t1\t1\t20\t20\t200\t30\t95\t%s\n' "$line"
done
`
	r := scanReader{filepath.Join(t.TempDir(), "bin", "tesseract")}
	fixture.Must(t, os.Mkdir(filepath.Dir(r.program), 0o700))
	fixture.Must(t, os.WriteFile(r.program, []byte(script), 0o700))
	return r
}

func (r scanReader) reads(t *testing.T, portrait, landscape string) {
	fixture.Must(t, os.WriteFile(r.program+".lines", []byte(portrait+" "+landscape+"\n"), 0o600))
}
