package witnessing

import (
	"bytes"
	"context"
	"os"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// Stopped returns why this server signs and gives out nothing for the rest of this run, or nil.
func (s *Service) Stopped() error {
	if why := s.stopped.Load(); why != nil {
		return *why
	}
	return nil
}

// stopError matches [rpc.ErrState], whose text would add nothing.
type stopError struct{ *message.Message }

// Unwrap returns [rpc.ErrState].
func (stopError) Unwrap() error { return rpc.ErrState }

// stop keeps its first reason, and reports whether this is it.
func (s *Service) stop(kind alarm.Kind, what *message.Message, proof error) bool {
	var why error = stopError{what}
	if !s.stopped.CompareAndSwap(nil, &why) {
		return false
	}

	s.c.Keys.Stop(why)
	s.c.Cosigner.Stop(why)
	s.c.Incidents.Halt(kind, what, proof)
	return true
}

// leave stops a server that the network has revoked.
func (s *Service) leave(proof error) { s.stop(alarm.LeftOut, message.New("network.left_out"), proof) }

// PutBack is the proof that this server was put back, and that its registry is not the network's.
type PutBack struct {
	Proof    doubt     `json:"proof"`
	Detected time.Time `json:"detected"`
	Shared   *uint64   `json:"shared,omitempty"` // leaves of the public log that the witness has too; nil until they are compared
}

// PutBack returns nil unless this server has stopped for that reason. Callers do not change it.
func (s *Service) PutBack() *PutBack { return s.putBack.Load() }

// RegisteredAlone returns the first records that a server which was put back has, and its witness lacks. It has none until they are compared.
func (s *Service) RegisteredAlone(limit int) ([]*registrypb.Record, error) {
	if p := s.PutBack(); p != nil && p.Shared != nil {
		return s.c.Ledger.State().Records(*p.Shared, limit)
	}
	return nil, nil
}

func (s *Service) putBackFile() datadir.WatchedFile[PutBack] {
	return datadir.WatchedFile[PutBack]{
		Path: datadir.PutBack.Path(s.c.Node), Incidents: s.c.Incidents, Effect: message.New("store.stays_stopped"),
		Instead: func() (PutBack, error) { return PutBack{Detected: time.Now()}, nil },
	}
}

func (s *Service) stopWith(p *PutBack) bool {
	first := s.stop(alarm.PutBack, message.New("server.put_back"), message.New("server.keep_disk"))
	if first {
		s.putBack.Store(p)
	}
	return first
}

// stopAsPutBack is called with s.judging held.
func (s *Service) stopAsPutBack(proof doubt) {
	p := &PutBack{Proof: proof, Detected: time.Now()}
	if known := s.PutBack(); known != nil && known.Proof.Witness == "" { // its file was damaged
		s.putBack.Store(p)
	} else if !s.stopWith(p) {
		return
	}

	if err := s.putBackFile().Save(*p); err != nil { // completePutBack tries again
		s.c.Log.Warn("the proof of the rollback is not stored yet", "err", err)
	}
}

// resumeStop stops a server that has found proof in an earlier run, even where it reaches nobody.
func (s *Service) resumeStop() error {
	file := s.putBackFile()
	p, err := file.Load()
	if err != nil {
		return err
	}

	if !p.Detected.IsZero() {
		// The registry may have been rebuilt or recovered since.
		if unknown, err := s.isUnknown(p.Proof); unknown || err != nil || p.Proof.Witness == "" {
			s.stopWith(&p)
		} else if err := os.Remove(file.Path); err != nil {
			return err
		}
	}

	if _, err := os.Stat(datadir.DeclaredLost.Path(s.c.Node)); err == nil {
		s.leave(errRevoked)
	}
	return nil
}

// completePutBack finds out from where on the records are registered here alone.
func (s *Service) completePutBack(ctx context.Context) error {
	p := *s.PutBack()
	if p.Shared != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	compare := func(c *rpc.Client) error {
		shared, err := s.sharedLeaves(ctx, c.Witnessing)
		p.Shared = &shared
		return err
	}

	err := s.withoutCredential(p.Proof.Witness, compare)
	if err != nil && config.ValidAddress(p.Proof.Address) { // it may have joined or moved in the lost time
		err = s.callAddress(p.Proof.Address, compare)
	}
	if err != nil {
		return err
	}

	s.judging.Lock()
	defer s.judging.Unlock()
	if err := s.putBackFile().Save(p); err != nil {
		return err
	}
	s.putBack.Store(&p)
	return nil
}

// sharedLeaves bisects for the largest size at which both public logs have the same root.
func (s *Service) sharedLeaves(ctx context.Context, witness nodepb.WitnessingClient) (uint64, error) {
	state := s.c.Ledger.State()
	same, differs := uint64(0), state.Size()+1
	for same+1 < differs {
		size := (same + differs) / 2
		own, err := state.Root(size)
		if err != nil {
			return 0, err
		}
		theirs, err := witness.Evidence(ctx, &nodepb.ServerEvidenceRequest{RootAt: size})
		if err != nil {
			return 0, err
		}

		if bytes.Equal(own[:], theirs.GetRoot()) {
			same = size
		} else {
			differs = size
		}
	}
	return same, nil
}
