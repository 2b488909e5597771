//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry/tlog"
)

// sweepFixture is a stopped network of two voters and a county. Every trial starts from its files.
type sweepFixture struct {
	*network.Network
	voter, county *victim
	witness       *network.Centre // the other voter, which is never damaged
	policy        *tlog.Policy
	files         map[*network.Centre]map[string]string // contents, by path in the data directory
}

// victim is a centre that trials damage.
type victim struct {
	*network.Centre
	holder     *network.Centre
	registered []*delivery
	waiting    *delivery // has a receipt, and waits for an officer
}

func newSweepFixture(t *testing.T) *sweepFixture {
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Holders: []string{"330100"}},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Bare: true},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Holders: []string{"330000"}},
	})
	f := &sweepFixture{Network: n, witness: n.Centres[1], files: map[*network.Centre]map[string]string{}}
	f.voter, f.county = &victim{Centre: n.Centres[0], holder: f.witness}, &victim{Centre: n.Centres[2], holder: n.Centres[0]}
	victims := []*victim{f.voter, f.county}
	for _, v := range victims {
		v.makeRepository(t)
	}
	register := func(title string) {
		for _, v := range victims {
			v.registered = append(v.registered, v.submit(t, title))
		}
		for _, v := range victims {
			d := v.registered[len(v.registered)-1]
			d.number = awaitState(t, v.Centre, d.ID, "registered").GetNumbers()[0]
			awaitOffsite(t, []*delivery{d}, 1)
		}
	}
	register("婚姻登记")
	f.installSnapshots(t)
	register("土地登记")
	for _, v := range victims {
		splitEscrow(t, n, v.Centre)
		must(t, os.RemoveAll(n.Path("officers")), os.RemoveAll(n.Path("escrow")))
		must(t, n.CLI(t.Context(), nil, "policy", "auto-approve", "--name", "expired", "--accept", "PASS", "--valid", "1ms", "--config", v.File))
		v.waiting = v.submit(t, "等待审核")
		awaitState(t, v.Centre, v.waiting.ID, "inspected")
	}
	must(t, n.CLI(t.Context(), nil, "policy", "get", "--config", f.witness.File, "-o", n.Path("policy.txt")))
	text, err := os.ReadFile(n.Path("policy.txt"))
	must(t, err)
	f.policy, err = tlog.ParsePolicy(text)
	must(t, err)
	f.runJobs(t)
	for _, c := range n.Centres {
		c.Env = []string{"GOGC=400"} // a trial is mostly the start of its nodes
		f.files[c] = tree(t, c.Config.DataDir)
	}
	return f
}

// runJobs has the victims run their periodic jobs once, and stops the network. The scrub is then due at the start of every trial.
func (f *sweepFixture) runJobs(t *testing.T) {
	const often = "scrub_every: 2s\naudit_every: 1s\ndrill_every: 2s\n"
	victims := []*victim{f.county, f.voter}
	for _, v := range victims {
		v.Stop(t)
		must(t, os.RemoveAll(v.Config.Path("scrubbed")))
		v.Configure(t, often)
		v.Launch(t)
	}
	for _, v := range victims {
		network.Until(t, 2*time.Minute, v.Code+" has run its jobs", func(context.Context) error {
			_, audited := os.Stat(v.Config.Path("audited"))
			_, drilled := os.Stat(v.Config.Path("drilled"))
			return errors.Join(audited, drilled)
		})
	}
	for _, v := range victims {
		v.Stop(t)
		text, err := os.ReadFile(v.File)
		must(t, err, os.WriteFile(v.File, []byte(strings.Replace(string(text), often, "scrub_every: 20s\n"+network.CompareOften, 1)), 0o600))
	}
	f.witness.Stop(t)
}

// makeRepository leaves a repository that the node takes up as its own. Its key opens at once: scrypt would take a third of each trial.
func (v *victim) makeRepository(t *testing.T) {
	id, password := v.Code+"-standard-1", rand.Text()+rand.Text()
	must(t, os.WriteFile(v.Config.Path("keys", "repository-"+id+".password"), []byte(password+"\n"), 0o600))
	files, err := chunkstore.Create(v.Config.Path("repositories", id))
	must(t, err)
	_, err = repository.Init(t.Context(), files, password, repository.Options{Scrypt: chunktest.Cheap()})
	must(t, err)
}

func (v *victim) submit(t *testing.T, title string) *delivery {
	p, err := v.Registrant.Pack(title, map[string][]byte{"正文.txt": fmt.Appendf(nil, "%s %s %x\n", v.Name, title, content(title, 3000))})
	must(t, err)
	d := &delivery{Parcel: p, centre: v.Centre}
	handIn(t.Context(), []*delivery{d}, 1).wait(t)
	return d
}

// installSnapshots gives the victims a Raft snapshot, which they would take by themselves only after many entries. The kill leaves an alarm.
func (f *sweepFixture) installSnapshots(t *testing.T) {
	must(t, f.CLI(t.Context(), nil, "network", "snapshot", "export", f.Path("export"), "--config", f.witness.File))
	for _, v := range []*victim{f.county, f.voter} {
		v.Kill(t)
		must(t, os.RemoveAll(v.Config.Path("raft")), os.RemoveAll(v.Config.Path("state")))
		must(t, f.CLI(t.Context(), nil, "network", "snapshot", "import", f.Path("export"), "--config", v.File))
		v.Launch(t)
	}
	f.voter.AwaitQuorum(t)
	f.county.AwaitQuorum(t)
}

// reset ends all nodes and puts their files back.
func (f *sweepFixture) reset(t *testing.T) {
	f.KillAll(t)
	for c, files := range f.files {
		must(t, os.RemoveAll(c.Config.DataDir), os.RemoveAll(c.LogFile()))
		for name, text := range files {
			file := c.Config.Path(name)
			must(t, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600))
		}
	}
}

// alarms returns the texts of a centre's alarms.
func (v *victim) alarms(ctx context.Context) (texts []string, err error) {
	r, err := v.Operator.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
	for _, a := range r.GetAlarms() {
		texts = append(texts, a.GetText())
	}
	return texts, err
}
