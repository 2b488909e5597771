package consensus

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft"
)

// keepReplaced is how long a transfer without progress keeps a snapshot that a newer one has replaced: a long weekend.
const keepReplaced = 4 * 24 * time.Hour

// InstallSnapshot implements [raft.Transport]. It does not return at a break, since Raft would begin again with its newest snapshot.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, ok := data.(*lazySnapshot)
	if !ok {
		return errors.New("the snapshot has been replaced")
	}
	t.awaitMember(id, req.Term)
	defer t.pauseIfRepeated(id, req, resp)
	x := &transfer{t: t, id: id, target: target, snapshot: snapshot, offer: offer{Request: *req}, erasures: t.erasures.Load()}
	var err error
	if x.file, x.offer.CRC, err = snapshot.content(); err != nil {
		return err
	}
	defer x.file.Close()
	return x.run(resp)
}

// installed is the last snapshot that a member has taken.
type installed struct {
	term, index uint64 // of the leader, and of the snapshot
	pause       time.Duration
}

// pauseIfRepeated waits longer each time that a member takes the same snapshot. One of an earlier release may refuse all that follows it,
// and Raft offers the snapshot again at once.
func (t *transport) pauseIfRepeated(id raft.ServerID, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse) {
	if !resp.Success {
		return
	}

	now := installed{term: req.Term, index: req.LastLogIndex}
	t.lines.mu.Lock()
	if before := t.lines.installed[id]; before.term == now.term && before.index == now.index {
		now.pause = min(max(2*before.pause, t.heartbeat/10), t.timeout)
	}
	t.lines.installed[id] = now
	t.lines.mu.Unlock()

	if now.pause > 0 {
		t.log.Warn("a member needs the same snapshot again: if it runs an earlier release, upgrade it", "peer", id, "index", now.index)
		t.sleep(now.pause)
	}
}

// transfer sends one snapshot to one member.
type transfer struct {
	t        *transport
	id       raft.ServerID
	target   raft.ServerAddress
	snapshot *lazySnapshot
	file     *os.File // stays readable when Raft removes the snapshot
	offer    offer
	erasures uint64 // before file was opened
	room     int    // bytes of the next piece; 0 while it is not known what the member has
}

// obstacle returns why nothing more may be sent.
func (x *transfer) obstacle() error {
	switch {
	case x.t.running.Err() != nil:
		return ErrClosed
	case !x.t.replicates(x.id, x.offer.Request.Term):
		return ErrNotLeader
	case x.t.erasures.Load() != x.erasures:
		return errors.New("the snapshot has been erased")
	}
	return x.t.unfit()
}

func (x *transfer) run(resp *raft.InstallSnapshotResponse) error {
	t, o := x.t, &x.offer
	shortest := t.heartbeat / 30
	pause, progressed, verified := shortest, time.Now(), false
	for {
		if err := x.obstacle(); err != nil {
			return err
		}
		if (o.Offset == 0 || time.Since(progressed) > keepReplaced) && x.snapshot.replaced() {
			return errors.New("there is a newer snapshot")
		}
		if t.lines.isOff(x.id) {
			t.sleep(t.heartbeat / 3)
			continue
		}
		answer, err := x.step()
		has := int64(min(answer.LastLog, uint64(o.Request.Size)))
		switch {
		case err != nil:
			t.log.Warn("the transfer of a snapshot waits", "peer", x.id, "bytes", o.Offset, "size", o.Request.Size, "error", err)
			t.sleep(pause)
			x.room, pause = 0, min(2*pause, t.timeout)
			continue
		case answer.Success || answer.Term > o.Request.Term:
			resp.Term, resp.Success = answer.Term, answer.Success
			return nil
		case has < o.Offset || has == o.Request.Size || has == o.Offset && len(o.piece) > 0:
			return errors.New("the member has not kept what it was sent")
		case has > o.Offset:
			o.Offset, pause, progressed = has, shortest, time.Now()
		}
		if !verified { // only now that the member takes it
			if err := o.verify(x.file, x.obstacle); err != nil {
				return fmt.Errorf("%s: %w", x.file.Name(), err)
			}
			verified = true
		}
	}
}

// step sends the next piece.
func (x *transfer) step() (answer raft.AppendEntriesResponse, err error) {
	t, o := x.t, &x.offer
	size := int(min(int64(x.room), o.Request.Size-o.Offset))
	if o.Urgent = t.votes(x.id) || t.recovering != nil && t.recovering(string(x.id)); !o.Urgent && size > 0 {
		if err := t.pace(t.running, string(x.id), true, size); err != nil {
			return answer, err
		}
	}
	defer t.awaitTurn(x.id, 0, size)()
	if err := x.obstacle(); err != nil {
		return answer, err
	}
	o.piece = make([]byte, size)
	if _, err := x.file.ReadAt(o.piece, o.Offset); err != nil {
		return answer, err
	}
	call, err := o.encode()
	if err != nil {
		return answer, err
	}
	began := time.Now()
	err = t.NetworkTransport.AppendEntries(x.id, x.target, call, &answer)
	x.room = t.nextRoom(x.room, time.Since(began), true)
	return answer, err
}
