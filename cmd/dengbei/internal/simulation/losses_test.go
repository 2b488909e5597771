//go:build e2e && linux

package simulation

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/alarm"
)

func lossEvents() []event {
	return []event{
		{"lose-centre", 3, (*world).loseCentre}, {"lose-ca", 1, func(w *world) { w.lose(w.ca) }},
		{"lose-two", 2, (*world).loseTwo}, {"lose-voters", 1, (*world).loseVoters},
	}
}

func (w *world) loseCentre() {
	c := w.centre(oneOf(w, county, county, district, district, hangzhou, ningbo))
	need(c.up())
	w.lose(c)
}

// loseTwo loses a centre with units together with any other, so that a single copy of its records may be left.
func (w *world) loseTwo() {
	owner := pick(w, w.centres, (*centre).hasUnits)
	other := pick(w, w.centres, func(c *centre) bool { return c != owner })
	w.lose(oneOf(w, []*centre{owner, other}, []*centre{other, owner})...)
}

// loseVoters loses two of the three voters.
func (w *world) loseVoters() {
	survivor := pick(w, w.centres, (*centre).votes)
	w.lose(filter(w.centres, func(c *centre) bool { return c.votes() && c != survivor })...)
}

// lose destroys the machines and volumes of some centres at once. They are enrolled again and recovered one after the other.
func (w *world) lose(lost ...*centre) {
	need(w.whole())
	w.pass(day)
	offlineCA := w.copyCA()
	for _, c := range lost {
		w.retired = append(w.retired, c.status().GetServerId())
	}
	for _, c := range lost {
		must(errors.Join(c.End(), os.RemoveAll(c.Config.DataDir), os.RemoveAll(w.volumesOf(c))))
		before, _, _ := strings.Cut(readFile(c.File), "volumes:")
		writeFile(c.File, before)
		c.volumes, c.incidents = nil, nil
	}
	voters := filter(w.centres, func(c *centre) bool { return c.votes() && !slices.Contains(lost, c) })
	if len(voters) == 1 {
		w.recoverNetwork(voters[0], lost, offlineCA)
	} else if slices.Contains(lost, w.ca) {
		w.recoverCA(oneOf(w, voters...))
	}
	for _, c := range lost {
		w.enrolAgain(c, len(voters) > 1)
		w.recoverCentre(c)
	}
	w.eventually(func() { // the next event may take another voter away
		for _, c := range filter(lost, (*centre).votes) {
			h := w.ca.healthOf(c.status().GetServerId())
			expect(h.GetRaftRole() == "voter" || h.GetRaftRole() == "leader", "a recovered voter votes again", "%v", h)
		}
	})
	if len(voters) == 1 { // the lost ones could not countersign the next policy
		w.fetchPolicy()
	}
}

// takeCA brings the CA to a voter whose node is stopped.
func (w *world) takeCA(c *centre, from ...string) {
	_, err := w.command("", append([]string{"network", "take-ca", "--config", c.File}, from...)...)
	expect(err == nil, "another voter can take the CA", "%s: %v", c.Code, err)
	must(os.Chtimes(c.Config.Path("ca", "taken"), today(), today())) // the node compares that time with the CA's last move
	w.ca = c
	all, i := w.net.Centres, slices.Index(w.net.Centres, c.Centre)
	all[0], all[i] = all[i], all[0] // the first one invites
}

// recoverCA takes the CA from its shares, and replaces it.
func (w *world) recoverCA(c *centre) {
	var args []string
	for i, key := range w.shareKeys {
		args = append(args, "--share", filepath.Join(w.caShares, fmt.Sprintf("share-%d.age", i+1)), "--identity", key)
	}
	must(c.End())
	w.takeCA(c, args...)
	w.restart(c)
	w.eventually(func() {
		_, err := os.Stat(c.Config.Path("ca", "taken"))
		expect(errors.Is(err, fs.ErrNotExist), "the network learns where its CA is", "%s", c.Code)
	})
	w.awaitAlarm(c, alarm.Keys)
	w.rotateCA()
}

// recoverNetwork has the last voter go on alone.
func (w *world) recoverNetwork(c *centre, lost []*centre, offlineCA string) {
	w.awaitAlarm(c, alarm.Quorum)
	c.security.signIn() // her password may have expired
	must(c.End())
	if c != w.ca {
		w.takeCA(c, offlineCA)
	}
	w.eventually(func() {
		args := []string{"network", "recover", "--config", c.File}
		out, err := w.command("", args...)
		expect(err == nil, "the last voter can survey the network", "%v\n%s", err, out)
		if code, _, newer := strings.Cut(decode[struct {
			From string `json:"log_taken_from"`
		}](out).From, "-"); newer {
			args = append(args, "--log-from", code)
		}
		args = append(args, "--yes", "--reason", "火灾", "--lost", lost[0].Code, "--lost", lost[1].Code)
		_, err = w.command(c.operator.password+"\n"+c.security.password+"\n", args...)
		expect(err == nil, "the last voter can recover the network", "%v", err)
	})
	w.restart(c)
}

// enrolAgain starts a centre on an empty machine. replace says that its lost node is still a member.
func (w *world) enrolAgain(c *centre, replace bool) {
	var token string
	w.eventually(func() {
		token = decode[struct{ Token string }](w.ca.operator.do("network invite", c.Code, fmt.Sprint("--replace=", replace), fmt.Sprint("--voter=", c.Voter))).Token
	})
	_, err := w.command(token, "node", "enrol", "--config", c.File, "--token", "-")
	expect(err == nil, "a lost centre is enrolled again", "%v", err)
	w.start(c)
	w.firstOfficers(c)
	w.eventually(func() { c.registrar.do("record list --level linearizable") })
}

func (w *world) recoverCentre(c *centre) {
	c.registrar.do("due")
	w.present(c, c.shares)
	if encrypted := filter(c.carriers, func(k *carrier) bool { return k.set != readableSet }); len(encrypted) > 0 && w.oneIn(2) {
		for _, k := range encrypted {
			c.operator.do("carrier recover", k.dir)
		}
	}
	c.operator.do("recover")
	w.split(c)
	if c.hasUnits() {
		w.reinstate(c)
	}
	w.revoked = append(w.revoked, filter(w.former, func(p *person) bool { return p.centre == c })...)
	w.verifyAgain(c)
}

// reinstate confirms the second registrar of a recovered centre, and declines its lost volumes. No former officer may be proposed.
func (w *world) reinstate(c *centre) {
	args := []string{"officer:" + c.deputyAccount}
	for _, p := range decode[struct{ Proposals []struct{ ID string } }](c.operator.do("node recovered")).Proposals {
		if p.ID != args[0] {
			expect(!strings.HasPrefix(p.ID, "officer:deputy"), "nothing revoked returns", "%s", p.ID)
			args = append(args, "--decline", p.ID)
		}
	}
	c.operator.do("node reinstate", args...)
	w.revoke(c.deputy)
	w.equipDeputy(c, "--replace")
}
