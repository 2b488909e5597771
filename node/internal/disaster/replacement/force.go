package replacement

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// forcedEntries are what a successor appends to its Raft log while its node does not run.
type forcedEntries struct {
	Tail     []consensus.Entry `json:"tail,omitempty"`
	EndIndex uint64            `json:"end_index"`
	Command  []byte            `json:"command"`
	Above    uint64            `json:"above"` // the newest term that any survivor has
}

// write makes a server the only voter of the continued log. It may be repeated after a crash. It returns [errChanged] for a log that has
// grown since the entries were checked.
func (f *forcedEntries) write(cfg config.Config, serverID string) (err error) {
	log, err := consensus.OpenOffline(datadir.Raft.Path(cfg))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	return f.writeTo(log, serverID)
}

func (f *forcedEntries) writeTo(log *consensus.Offline, serverID string) error {
	written := false
	err := log.Entries(f.EndIndex+1, func(e consensus.Entry) error {
		written = written || bytes.Equal(e.Data, f.Command)
		return nil
	})
	if err != nil || written {
		return err
	}

	if err := log.Follow(f.Tail); err != nil {
		return err
	}
	at, err := log.Position(0)
	if err != nil {
		return err
	}
	if at.Last != f.EndIndex {
		return errChanged
	}
	return log.Force(serverID, f.Command, f.Above)
}

// draftDir is where a member copies its registry. What a crash leaves of that name, the next start removes.
func draftDir(cfg config.Config) string { return datadir.State.Path(cfg, "snapshot-preview-recovery") }

// continueHere prepares the entries with which this centre, which has the CA, continues the log, and restarts the node to write them.
func (s *Service) continueHere(ctx context.Context, d declaration) (err error) {
	dir := draftDir(s.c.Node)
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	copied, err := s.copyRegistry(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, copied.state.Close()) }()

	if err := s.bestEntries(ctx, d.Lost, copied.end(), copied.extend); err != nil {
		return err
	}
	ca, err := s.c.CA.In(copied.state)
	if err != nil {
		return err
	}
	if ca == nil {
		return message.New("ca.damaged", "path", datadir.CA.Path(s.c.Node))
	}
	own, err := copied.state.MemberByServerID(s.c.ServerID)
	if err != nil {
		return err
	}

	terms := Terms{Lost: d.Lost, Reason: d.Reason}
	c, err := copied.command(ca, own, terms)
	if err != nil {
		return err
	}
	commitments, err := s.commitAll(ctx, &nodepb.CommitToRecoveryRequest{Notice: c.GetContinuation().GetNotice(), CaCertificates: ca.DER()})
	if err != nil {
		return err
	}

	if d.Pending, err = copied.force(ca, c, terms, commitments); err != nil {
		return err
	}
	if err := s.c.Store.declare(&d); err != nil {
		return err
	}
	s.c.Restart()
	return nil
}

func (s *Service) copyRegistry(dir string) (*draft, error) {
	applied, err := s.c.Ledger.State().Checkpoint(dir)
	if err != nil {
		return nil, err
	}
	point, err := s.c.Raft.Point(applied)
	if err != nil {
		return nil, err
	}
	return openDraft(dir, point)
}

// Resume writes the entries that the last run has prepared, if there are any. Raft must not run yet.
func (s *Store) Resume(cfg config.Config, serverID string) error {
	last := s.current().Declaration
	if last == nil || last.Pending == nil {
		return nil
	}

	err := last.Pending.write(cfg, serverID)
	if err != nil && !errors.Is(err, errChanged) { // after a change, the job prepares them again
		return fmt.Errorf("continue the log after the loss of %s: %w", last.Code, err)
	}

	next := *last
	next.Pending, next.Continued = nil, err == nil
	return s.declare(&next)
}
