package consensus

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/identity"
)

var (
	transferTakes = flag.Duration("transfer", 3*time.Second, "how long the snapshot needs on the line that breaks")
	breakEvery    = flag.Duration("break", 600*time.Millisecond, "how long that line carries data between two breaks")
)

const (
	countyCode           = "330102"
	countyBytesPerSecond = 1_250_000
	snapshotBytes        = 2 << 20
)

// paddedFSM has large snapshots.
type paddedFSM struct {
	*sumFSM
	bytes int64
}

func (f paddedFSM) Snapshot() (raft.FSMSnapshot, error) {
	s, err := f.sumFSM.Snapshot()
	return paddedSnapshot{s, f.bytes}, err
}

func (f paddedFSM) Restore(r io.ReadCloser) error {
	if _, err := io.CopyN(io.Discard, r, f.bytes); err != nil {
		return err
	}
	return f.sumFSM.Restore(r)
}

type paddedSnapshot struct {
	raft.FSMSnapshot
	bytes int64
}

func (s paddedSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := io.CopyN(sink, rand.Reader, s.bytes); err != nil {
		return err
	}
	return s.FSMSnapshot.Persist(sink)
}

// lagging is a leader with the sum 7 and a cut log, and its line to a county that has not started yet.
type lagging struct {
	*network
	leader *member
	index  uint64

	sent, dials atomic.Int64
	breakBytes  atomic.Int64 // all connections break after so many; 0 = never
	limit       atomic.Int64 // of sent, beyond which only small calls pass; 0 = none
}

func newLagging(t *testing.T, bytes int64, adapt func(*Config)) *lagging {
	l := &lagging{network: newNetwork(t)}
	l.adapt = func(c *Config) {
		dial := c.Dial
		c.FSM, c.TrailingLogs = paddedFSM{c.FSM.(*sumFSM), bytes}, 100
		c.Dial = func(ctx context.Context, id string) (net.Conn, error) {
			l.dials.Add(1)
			conn, err := dial(ctx, id)
			if err != nil {
				return nil, err
			}
			return countyConn{conn, l, l.breaks()}, nil
		}
		if adapt != nil {
			adapt(c)
		}
	}
	l.leader = l.start("330000", identity.Voter)
	must(t, l.leader.Bootstrap(l.leader.id))
	must(t, awaitLeader(t, l.leader).AddNonvoter(t.Context(), countyCode+"-1"))
	l.index = propose(t, l.leader, 7)
	must(t, l.leader.Erase(t.Context(), l.index))
	return l
}

func (l *lagging) breaks() int64 {
	if every := l.breakBytes.Load(); every > 0 {
		return l.sent.Load() / every
	}
	return 0
}

type countyConn struct {
	net.Conn
	line   *lagging
	breaks int64 // when it was made
}

func (c countyConn) Write(b []byte) (int, error) {
	limit := c.line.limit.Load()
	if c.line.breaks() != c.breaks || limit > 0 && len(b) > 4<<10 && c.line.sent.Load() > limit {
		return 0, errors.New("the line broke")
	}
	time.Sleep(time.Duration(len(b)) * time.Second / countyBytesPerSecond)
	if c.line.sent.Add(int64(len(b))); c.line.breaks() != c.breaks {
		return 0, errors.New("the line broke")
	}
	return c.Conn.Write(b)
}

// part returns the county's partial snapshot, if it has one.
func (l *lagging) part() (path string, bytes int64) {
	paths, _ := filepath.Glob(filepath.Join(l.dir, countyCode, "raft", "snapshots", "part-*"))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			return path, info.Size()
		}
	}
	return "", 0
}

// At full size: -transfer 5m -break 30s.
func TestSnapshotArrivesOverALineThatBreaks(t *testing.T) {
	t.Parallel()
	size := int64(transferTakes.Seconds() * countyBytesPerSecond)
	l := newLagging(t, size, func(c *Config) {
		if *transferTakes > time.Minute {
			c.Timing = WAN()
		}
	})
	l.breakBytes.Store(int64(breakEvery.Seconds() * countyBytesPerSecond))
	county, began := l.start(countyCode), time.Now()
	for county.fsm.sum() != 7 {
		before := l.breaks()
		until(t, "the next break", func() bool { return l.breaks() > before || county.fsm.sum() == 7 })
		if l.sent.Load() > 4*size {
			t.Fatalf("no snapshot after %d breaks and four times its size", l.breaks())
		}
	}
	t.Logf("%d bytes installed after %s, %d breaks and %d bytes sent", size, time.Since(began), l.breaks(), l.sent.Load())
	sees(t, county, propose(t, l.leader, 1), 8)
	if path, _ := l.part(); path != "" {
		t.Errorf("%s is left", path)
	}
}

type heldRestore struct {
	paddedFSM
	began chan<- time.Time
	end   <-chan struct{}
}

func (f heldRestore) Restore(r io.ReadCloser) error {
	f.began <- time.Now()
	<-f.end
	return f.paddedFSM.Restore(r)
}

func TestMemberIsNotSilentWhileItInstalls(t *testing.T) {
	t.Parallel()
	began := make(chan time.Time, 100)
	county := newLagging(t, 0, func(c *Config) { c.FSM = heldRestore{c.FSM.(paddedFSM), began, t.Context().Done()} }).start(countyCode)
	until(t, "the restore begins", func() bool { return len(began) > 0 })
	since := <-began
	until(t, "it has heard of the leader since", func() bool {
		busy := time.Since(since)
		contact := county.Condition().LastContact
		return contact >= 0 && contact < busy
	})
}

// halfway starts the county, and returns when it has a good part of the snapshot. It gets the rest once the limit is lifted.
func (l *lagging) halfway() (county *member, part string) {
	l.limit.Store(snapshotBytes / 4)
	county = l.start(countyCode)
	until(l.t, "a part has arrived", func() bool {
		var has int64
		part, has = l.part()
		return has > 0
	})
	until(l.t, "the limit is reached", func() bool { return l.sent.Load() > l.limit.Load() })
	return county, part
}

func TestTransferOutlastsARestartAndNewerSnapshots(t *testing.T) {
	t.Parallel()
	var most atomic.Int64 // room that was asked for
	l := newLagging(t, snapshotBytes, func(c *Config) {
		c.Timing.Transport = untilLimit
		c.SnapshotRoom = func(bytes int64) error { most.Store(max(most.Load(), bytes)); return nil }
	})
	county, _ := l.halfway()
	until(t, "the county knows that its state is old", county.Stalled)
	county.stop(t, county.Abort)
	for range retainSnapshots + 1 {
		propose(t, l.leader, 1)
		must(t, l.leader.Snapshot())
	}
	most.Store(0)
	l.limit.Store(0)
	county = l.start(countyCode)
	sees(t, county, propose(t, l.leader, 1), 11)
	if county.snapshotIndex() != l.index || most.Load() >= 2*snapshotBytes || county.Stalled() {
		t.Errorf("snapshot %d, room for %d bytes, stalled: %t; want the rest of snapshot %d", county.snapshotIndex(), most.Load(), county.Stalled(), l.index)
	}
}

func TestDamagedPartIsFetchedAgain(t *testing.T) {
	t.Parallel()
	l := newLagging(t, snapshotBytes, nil)
	county, part := l.halfway()
	county.stop(t, county.Abort)
	_, has := l.part()
	must(t, os.WriteFile(part, make([]byte, has), 0o600))
	l.limit.Store(0)
	county = l.start(countyCode)
	until(t, "the snapshot is installed", func() bool { return county.fsm.sum() == 7 })
	if !bytes.Equal(newestContent(t, county), newestContent(t, l.leader)) {
		t.Error("the damaged snapshot was installed")
	}
}

func newestContent(t *testing.T, m *member) []byte {
	meta, err := m.history().snapshot()
	must(t, err)
	content, err := os.ReadFile(filepath.Join(m.cfg.Dir, "snapshots", meta.ID, "state.bin"))
	must(t, err)
	return content
}

func TestEraseEndsATransferAndRemovesParts(t *testing.T) {
	t.Parallel()
	l := newLagging(t, snapshotBytes, nil)
	county, part := l.halfway()
	own := filepath.Join(l.leader.cfg.Dir, "snapshots", filepath.Base(part))
	must(t, os.WriteFile(own, []byte("from its time as a follower"), 0o600))
	index := propose(t, l.leader, 1)
	must(t, l.leader.Erase(t.Context(), index))
	if _, err := os.Stat(own); err == nil {
		t.Errorf("%s is left", own)
	}
	until(t, "the county's part is removed", func() bool { _, err := os.Stat(part); return err != nil })
	l.limit.Store(0)
	sees(t, county, index, 8)
}

func TestNothingIsSentWhileATransferIsRefused(t *testing.T) {
	t.Parallel()
	for _, reason := range []string{"vetting", "space", "sender's calendar", "receiver's calendar"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			var lifted atomic.Bool
			var refusals, paced atomic.Int64
			check := func(what string) error {
				if what != reason || lifted.Load() {
					return nil
				}
				refusals.Add(1)
				return errors.New(what)
			}
			l := newLagging(t, snapshotBytes/4, func(c *Config) {
				c.VetSnapshot = func(context.Context, string, []Server) error { return check("vetting") }
				c.SnapshotRoom = func(int64) error { return check("space") }
				c.PaceSnapshot = func(_ context.Context, _ string, sending bool, bytes int) error {
					if paced.Add(int64(bytes)); sending {
						return check("sender's calendar")
					}
					return check("receiver's calendar")
				}
			})
			county := l.start(countyCode)
			until(t, "three refusals", func() bool { return refusals.Load() >= 3 })
			if _, has := l.part(); has > 0 || l.sent.Load() >= minPieceBytes {
				t.Errorf("%d bytes sent, %d stored; want no piece", l.sent.Load(), has)
			}
			lifted.Store(true)
			if sees(t, county, l.index, 7); paced.Load() < snapshotBytes/2 {
				t.Errorf("%d bytes were paced; want all, at both ends", paced.Load())
			}
		})
	}
}

func TestCalendarHoldsUpNoVoterAndNoRecovery(t *testing.T) {
	t.Parallel()
	l := newLagging(t, 0, func(c *Config) {
		c.PaceSnapshot = func(context.Context, string, bool, int) error { return errors.New("closed") }
		c.Recovering = func(id string) bool { return id == countyCode+"-1" }
	})
	sees(t, l.start(countyCode), l.index, 7)
	city := l.start("330100", identity.Voter)
	until(t, "the city votes", func() bool { return awaitLeader(t, l.leader, city).AddVoter(t.Context(), city.id) == nil })
	sees(t, city, l.index, 7)
}

func TestSnapshotIsCheckedWhenItIsRead(t *testing.T) {
	t.Parallel()
	m := newLagging(t, 0, nil).leader
	store := lazySnapshots{summedSnapshots{m.snaps, m.cfg.Dir}}
	must(t, os.WriteFile(filepath.Join(store.path(store.newest()), "state.bin"), []byte("damaged"), 0o600))
	_, content, err := store.Open(store.newest())
	must(t, err)
	defer content.Close()
	if read, err := io.ReadAll(content); err == nil || len(read) > 0 {
		t.Errorf("read %q, %v; want an error alone", read, err)
	}
}

// Raft's own call would pass by the vetting of an offer.
func TestSnapshotInOneCallIsRefused(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	county := n.start(countyCode)
	errs := n.speak(n.credential(n.ca, "330100", identity.Centre, identity.Voter), county)
	if errs["AppendEntries"] != nil || errs["InstallSnapshot"] == nil || county.snapshotIndex() != 0 {
		t.Errorf("a voter's calls end with %v, and leave snapshot %d; want only the snapshot refused", errs, county.snapshotIndex())
	}
}

func TestOfferThatIsRepeatedOrOfAnEarlierTerm(t *testing.T) {
	t.Parallel()
	l := newLagging(t, 0, nil)
	county, term := l.start(countyCode), l.leader.Term()
	sees(t, county, propose(t, l.leader, 1), 8)
	for installed, req := range map[bool]raft.InstallSnapshotRequest{
		true:  {Term: term, LastLogIndex: l.index, LastLogTerm: term, Size: 9},
		false: {Term: term - 1, LastLogIndex: 99, LastLogTerm: term - 1, Size: 9},
	} {
		call, err := (&offer{Request: req, piece: []byte("x")}).encode()
		must(t, err)
		answer, err := county.takeOffer(call)
		if part, _ := l.part(); err != nil || answer.Success != installed || part != "" {
			t.Errorf("offer of term %d = %+v, %v, file %q; want %t and no file", req.Term, answer, err, part, installed)
		}
	}
}

func FuzzOffer(f *testing.F) {
	f.Add([]byte(`{"Request":{"Size":3},"Offset":1}`), []byte("ab"))
	f.Add([]byte(`{"Request":{"Size":3},"Offset":9223372036854775807}`), []byte("ab"))
	f.Fuzz(func(t *testing.T, head, piece []byte) {
		o, err := decodeOffer([]*raft.Log{{Data: head}, {Data: piece}})
		if err == nil && (o.Offset < 0 || uint64(o.Offset)+uint64(len(piece)) > uint64(o.Request.Size)) {
			t.Errorf("%s with %d bytes is accepted", head, len(piece))
		}
	})
}
