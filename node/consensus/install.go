package consensus

import (
	"errors"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// InstallSnapshot implements [raft.Transport]. A member that becomes unfit meanwhile breaks off.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if err := t.unfit(); err != nil {
		return err
	}
	return t.NetworkTransport.InstallSnapshot(id, target, req, resp, fitReader{data, t.unfit})
}

type fitReader struct {
	io.Reader
	unfit func() error
}

func (r fitReader) Read(p []byte) (int, error) {
	if err := r.unfit(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// vetted is the last snapshot that Config.VetSnapshot accepted. The leader may have given up waiting by then, and sends it again.
type vetted struct {
	mu          sync.Mutex // guards the rest, held until Raft has the snapshot
	term, index uint64
}

// receiveSnapshot hands Raft a snapshot once it is vetted: Raft would store it first, and restore it at the next start. It does not wait,
// so that this member goes on voting. A refused snapshot is not read.
func (r *Raft) receiveSnapshot(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	v := &r.vetted
	if !v.mu.TryLock() {
		refuse(rpc, errors.New("another snapshot is being compared with the voters"))
		return
	}
	r.wg.Go(func() {
		defer v.mu.Unlock()
		known, stale := v.term == req.Term && v.index == req.LastLogIndex, req.Term < r.trans.term()
		if r.cfg.VetSnapshot != nil && !known && !stale {
			if err := r.cfg.VetSnapshot(r.streams.ctx, string(req.ID), serversOf(raft.DecodeConfiguration(req.Configuration))); err != nil {
				refuse(rpc, err)
				return
			}
			v.term, v.index = req.Term, req.LastLogIndex
		}
		r.trans.deliver(rpc)
	})
}
