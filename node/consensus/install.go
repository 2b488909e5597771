package consensus

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"
)

// partName has index, term and checksum of a snapshot that is arriving. The file lies among the snapshots, where Raft ignores it and
// [Raft.Erase] removes it.
const partName = "part-%d-%d-%x.tmp"

// vetted is the last snapshot that Config.VetSnapshot accepted.
type vetted struct {
	mu          sync.Mutex // guards the rest and the partial file, held while a call about a snapshot is served
	term, index uint64
}

// errSnapshotBusy is for a leader that has given up waiting for an answer, and asks again.
var errSnapshotBusy = errors.New("a snapshot is being compared with the voters, stored or installed")

// vet comes before a byte is stored: Raft would restore a stored snapshot at the next start.
func (r *Raft) vet(req *raft.InstallSnapshotRequest) error {
	if err := r.checkSnapshot(req); err != nil {
		return err
	}
	v := &r.vetted
	if r.cfg.VetSnapshot == nil || v.term == req.Term && v.index == req.LastLogIndex {
		return nil
	}
	if err := r.cfg.VetSnapshot(r.streams.ctx, string(req.ID), serversOf(raft.DecodeConfiguration(req.Configuration))); err != nil {
		return err
	}
	v.term, v.index = req.Term, req.LastLogIndex
	return nil
}

// admit vets a snapshot, removes every partial file but its own and checks the free space. It returns the size of that file.
func (r *Raft) admit(req *raft.InstallSnapshotRequest, part string) (has int64, err error) {
	if err := r.vet(req); err != nil {
		return 0, err
	}
	if err := r.removeParts(func(path string, _ uint64) bool { return path != part }); err != nil {
		return 0, err
	}
	if info, err := os.Stat(part); err == nil {
		has = info.Size()
	}
	// Raft's copy lies first beside the partial file, and then beside the state that is made of it.
	return has, r.cfg.SnapshotRoom(2*req.Size - has)
}

func (r *Raft) removeParts(unwanted func(path string, index uint64) bool) error {
	dir := filepath.Join(r.cfg.Dir, "snapshots")
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		var index, term, crc uint64
		path := filepath.Join(dir, e.Name())
		if _, other := fmt.Sscanf(e.Name(), partName, &index, &term, &crc); other == nil && unwanted(path, index) {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

// removeOvertakenParts is for a member that has caught up from another leader's log. What fails is tried at the next call.
func (r *Raft) removeOvertakenParts() {
	_ = r.removeParts(func(_ string, index uint64) bool { return index < r.cfg.Applied() })
}

func (r *Raft) receiveOffer(rpc raft.RPC, call *raft.AppendEntriesRequest) {
	r.wg.Go(func() {
		answer, err := r.takeOffer(call)
		answer.Term = r.trans.term()
		rpc.Respond(&answer, err)
	})
}

// takeOffer stores a piece, and installs the snapshot with the last one.
func (r *Raft) takeOffer(call *raft.AppendEntriesRequest) (answer raft.AppendEntriesResponse, err error) {
	o, err := decodeOffer(call.Entries)
	if err != nil || o.Request.Term < r.trans.term() {
		return answer, err
	}
	if r.trans.member.Load() == nil || !r.vetted.mu.TryLock() {
		return answer, errSnapshotBusy
	}
	defer r.vetted.mu.Unlock()
	req := &o.Request
	if r.snapshotIndex() == req.LastLogIndex && r.raft.Stats()["last_snapshot_term"] == fmt.Sprint(req.LastLogTerm) {
		answer.Success = true // the first answer was lost
		return answer, nil
	}
	r.awaited.Store(&raft.InstallSnapshotRequest{Term: req.Term, LastLogIndex: req.LastLogIndex})
	part := filepath.Join(r.cfg.Dir, "snapshots", fmt.Sprintf(partName, req.LastLogIndex, req.LastLogTerm, o.CRC))
	has, err := r.admit(req, part)
	if err != nil {
		return answer, err
	}
	if !o.Urgent && has < req.Size {
		if err := r.cfg.PaceSnapshot(r.streams.ctx, string(req.ID), false, len(o.piece)); err != nil {
			return answer, err
		}
	}
	if has, err = appendPiece(part, o); err == nil && has >= req.Size {
		answer.Success, err = r.install(part, o)
	}
	answer.LastLog = uint64(has)
	return answer, err
}

// appendPiece stores the piece if it continues the file, and returns the file's size.
func appendPiece(part string, o *offer) (has int64, err error) {
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if has, err = f.Seek(0, io.SeekEnd); err != nil || has != o.Offset || len(o.piece) == 0 {
		return has, err
	}
	if _, err := f.Write(o.piece); err != nil {
		return 0, err
	}
	return has + int64(len(o.piece)), f.Sync()
}

// install hands Raft a complete file as if it came from the leader, whose term Raft checks again.
func (r *Raft) install(part string, o *offer) (installed bool, err error) {
	f, err := os.Open(part)
	if err != nil {
		return false, err
	}
	defer f.Close()
	if err := o.verify(f, r.streams.ctx.Err); err != nil {
		if r.streams.ctx.Err() == nil {
			err = errors.Join(err, os.Remove(part))
		}
		return false, err
	}
	answers := make(chan raft.RPCResponse, 1)
	r.trans.deliver(raft.RPC{Command: &o.Request, Reader: consumedFile{f}, RespChan: answers})
	select {
	case a := <-answers:
		resp, ok := a.Response.(*raft.InstallSnapshotResponse)
		return ok && resp.Success, a.Error
	case <-r.stop:
		return false, ErrClosed
	}
}

// consumedFile is removed once it has been read, which frees the space for the state.
type consumedFile struct{ file *os.File }

func (c consumedFile) Read(p []byte) (int, error) {
	n, err := c.file.Read(p)
	if errors.Is(err, io.EOF) {
		_ = c.file.Close()
		_ = os.Remove(c.file.Name()) // or else by removeOvertakenParts
	}
	return n, err
}
