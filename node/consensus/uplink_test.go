package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// province is a network in memory for a synctest bubble, whose clock does not depend on the machine's load. Its first member leads,
// behind 20 Mbit/s.
type province struct {
	t       *testing.T
	members []*member
	ports   map[string]pipeListener
	slow    map[string]bool // behind 0.2 Mbit/s
	reads   atomic.Int64    // of entries, at the leader
	writes  atomic.Int64    // by whoever has dialled

	mu   sync.Mutex // guards free
	free time.Time  // when the leader's line has sent what is queued
}

type pipeListener struct {
	silentListener
	conns chan net.Conn
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

type queuedConn struct {
	net.Conn
	p    *province
	slow bool
}

func (c queuedConn) Write(b []byte) (int, error) {
	c.p.writes.Add(1)
	takes := time.Duration(len(b)) * 8 * time.Second / 20e6
	c.p.mu.Lock()
	wait := max(time.Until(c.p.free), 0) + takes
	c.p.free = time.Now().Add(wait)
	c.p.mu.Unlock()
	if c.slow {
		wait += 100 * takes
	}
	time.Sleep(wait)
	return c.Conn.Write(b)
}

type countedLog struct {
	raft.LogStore
	reads *atomic.Int64
}

func (l countedLog) GetLog(index uint64, into *raft.Log) error {
	if first, _ := l.FirstIndex(); index != first { // which Raft reads for a metric
		l.reads.Add(1)
	}
	return l.LogStore.GetLog(index, into)
}

func (p *province) dial(_ context.Context, id string) (net.Conn, error) {
	if port, on := p.ports[id]; on {
		here, there := net.Pipe()
		select {
		case port.conns <- there:
			return queuedConn{here, p, p.slow[id]}, nil
		case <-port.done:
		}
	}
	return nil, errors.New("it is off")
}

func newProvince(t *testing.T, voters, fast, slow, off int) *province {
	p := &province{t: t, ports: map[string]pipeListener{}, slow: map[string]bool{}}
	t.Cleanup(func() { time.Sleep(time.Hour) }) // for the writes under way
	var group raft.Configuration
	for i := range voters + fast + slow + off {
		id, suffrage := fmt.Sprint(330000+i, "-1"), raft.Nonvoter
		if i < voters {
			suffrage = raft.Voter
		}
		group.Servers = append(group.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id), Suffrage: suffrage})
		if i < voters+fast+slow {
			p.ports[id], p.slow[id] = pipeListener{newSilentListener(), make(chan net.Conn)}, i >= voters+fast
			p.members = append(p.members, &member{id: id})
		}
	}
	for _, m := range p.members {
		p.start(m)
	}
	must(t, p.members[0].raft.BootstrapCluster(group).Error())
	awaitLeader(t, p.members[0])
	return p
}

func (p *province) start(m *member) {
	dir := p.t.TempDir()
	m.fsm = openSum(p.t, filepath.Join(dir, "sum.json"))
	cfg := Config{Dir: dir, ServerID: m.id, FSM: m.fsm, Applied: m.fsm.applied, Listener: p.ports[m.id], Dial: p.dial}
	cfg.probe = func(string) error { return nil }
	if m == p.members[0] {
		cfg.disk = func(s raft.LogStore) raft.LogStore { return countedLog{s, &p.reads} }
	}
	var err error
	m.Raft, err = Start(cfg)
	must(p.t, err)
	p.t.Cleanup(func() { must(p.t, m.Abort()) })
}

func (p *province) commit(bytes int) (index uint64, took time.Duration) {
	began := time.Now()
	_, index, err := p.members[0].Propose(p.t.Context(), make([]byte, bytes))
	must(p.t, err)
	return index, time.Since(began)
}

func (p *province) await(index uint64, members []*member) {
	until(p.t, "the members have the entry", func() bool {
		return !slices.ContainsFunc(members, func(m *member) bool { return m.AppliedIndex() < index })
	})
}

func TestLargeEntriesBehindAThinUplink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const voters, fast, batchBytes = 5, 20, 200_000
		p := newProvince(t, voters, fast, 8, 10)
		term, began := p.members[0].Term(), time.Now()
		var index uint64
		for range 3 {
			var took time.Duration
			if index, took = p.commit(batchBytes); took > time.Second {
				t.Errorf("a commit took %s; the voters' copies need 0.32 s", took)
			}
		}
		if p.await(index, p.members[:voters+fast]); time.Since(began) > 15*time.Second {
			t.Errorf("the fast members waited %s; all copies need 8 s", time.Since(began))
		}
		if p.await(index, p.members); p.members[0].LeaderTerm() != term {
			t.Error("there was an election")
		}
	})
}

func TestACommitWaitsOnlyForTheCopiesThatItNeeds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const batchBytes, copyTakes = 250_000, 100 * time.Millisecond
		p := newProvince(t, 5, 4, 0, 0)
		commit := func() time.Duration {
			time.Sleep(time.Minute)
			_, took := p.commit(batchBytes)
			p.mu.Lock()
			defer p.mu.Unlock()
			return took + max(time.Until(p.free), 0) // the proposer's answer goes behind what is queued
		}

		commit()
		if took := commit(); took > 2*copyTakes+copyTakes/4 {
			t.Errorf("a commit took %s; two copies need %s", took, 2*copyTakes)
		}

		time.Sleep(time.Minute) // the other copies of that entry leave the line
		quick := slices.Clone(p.members[0].trans.quick.ids)
		for _, m := range p.members {
			if slices.Contains(quick, raft.ServerID(m.id)) {
				must(t, m.Abort())
			}
		}
		if _, took := p.commit(batchBytes); took > time.Second {
			t.Errorf("the first commit without the quick voters took %s", took)
		}
		if took := commit(); took > 2*copyTakes+copyTakes/4 {
			t.Errorf("the other voters have not taken their place: a commit took %s", took)
		}
	})
}

func TestDeadlineFitsALargeEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newProvince(t, 1, 0, 1, 0)
		index, _ := p.commit(1 << 20) // 42 s on the slow line
		p.await(index, p.members)
	})
}

// Each attempt of Raft begins with a read of the log, also one that goes on to open the snapshot.
func TestNothingIsReadForAMemberThatIsOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newProvince(t, 1, 0, 0, 1)
		idle := func(lacks string) {
			time.Sleep(time.Minute)
			before := p.reads.Load()
			if time.Sleep(time.Minute); p.reads.Load() != before {
				t.Errorf("%d reads in a minute for a member that lacks %s", p.reads.Load()-before, lacks)
			}
		}
		index, _ := p.commit(8)
		idle("entries")
		must(t, p.members[0].Erase(t.Context(), index))
		idle("the snapshot")
	})
}
