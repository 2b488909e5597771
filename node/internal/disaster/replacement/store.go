package replacement

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// declaration is what two officers of this centre have declared.
type declaration struct {
	Code       string    `json:"code"`
	Lost       []string  `json:"lost"` // server IDs
	Reason     string    `json:"reason"`
	Way        Way       `json:"way"`
	Incomplete bool      `json:"incomplete,omitempty"`
	Voter      bool      `json:"voter,omitempty"` // the lost centre was one
	By         string    `json:"by"`
	Token      string    `json:"token"` // the recovery code
	Expires    time.Time `json:"expires"`

	// Only for [WayContinue].
	Pending   *forcedEntries `json:"pending,omitempty"` // the next start appends them
	Continued bool           `json:"continued,omitempty"`
}

// hasEnded reports whether the code has expired, or was made under a clock that was ahead.
func (d *declaration) hasEnded() bool {
	left := time.Until(d.Expires)
	return left < 0 || left > codeValidity+24*time.Hour
}

// stored is replacement.json. The file exists only during a recovery. Its parts are replaced, never changed.
type stored struct {
	Declaration *declaration           `json:"declaration,omitempty"`
	Commitment  *registrypb.LossNotice `json:"commitment,omitempty"`
}

// Store keeps a survivor's declaration and commitment. It needs [Store.Load] first, and is safe for concurrent use.
type Store struct {
	file  durable.JSONFile[stored]
	state func() *registry.State

	mu  sync.Mutex // guards now, and is held while it is written
	now stored
}

// Load reads the file. A damaged one is an error, since the node could otherwise follow two recoveries.
func (s *Store) Load(cfg config.Config, state func() *registry.State) error {
	s.file = durable.JSONFile[stored]{Path: datadir.Replacement.Path(cfg), Indent: " ", Checksum: true}
	s.state = state

	_, err := s.file.Load(&s.now)
	if errors.Is(err, durable.ErrDamaged) { // err would quote from the file
		return message.New("loss.file_damaged", "path", s.file.Path)
	}
	return err
}

func (s *Store) current() stored {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// change has f change a copy, which counts once it is on disk.
func (s *Store) change(f func(*stored) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	next := s.now
	if err := f(&next); err != nil || next == s.now {
		return err
	}
	if err := s.write(next); err != nil {
		return err
	}
	s.now = next
	return nil
}

func (s *Store) write(next stored) error {
	if next != (stored{}) {
		return s.file.Save(next)
	}
	if err := os.RemoveAll(s.file.Path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(s.file.Path))
}

func (s *Store) declare(d *declaration) error {
	return s.change(func(x *stored) error {
		x.Declaration = d
		return nil
	})
}

// commit stores a notice, unless another machine's recovery is open. The same machine may repeat it, also with more lost servers.
func (s *Store) commit(notice *registrypb.LossNotice) error {
	return s.change(func(x *stored) error {
		if earlier := x.Commitment; s.isOpen(earlier) && !bytes.Equal(earlier.GetCredentialSha256(), notice.GetCredentialSha256()) {
			return errCommitted(earlier)
		}
		x.Commitment = notice
		return nil
	})
}

func errCommitted(notice *registrypb.LossNotice) error {
	return message.New("loss.committed", "centre", codeOf(notice.GetSuccessor())).Wrap(rpc.ErrState)
}

// isOpen reports whether this replica has yet to revoke a server that a notice names.
func (s *Store) isOpen(notice *registrypb.LossNotice) bool {
	return slices.ContainsFunc(notice.GetLost(), func(id string) bool {
		m, err := s.state().MemberByServerID(id)
		return err != nil || registry.Active(m)
	})
}

// Commitment returns the notice of the unfinished recovery to which this centre has committed, or nil.
func (s *Store) Commitment() *registrypb.LossNotice {
	if notice := s.current().Commitment; s.isOpen(notice) {
		return notice
	}
	return nil
}

// Uncommitted returns an error while this centre is committed to an unfinished recovery.
func (s *Store) Uncommitted() error {
	if notice := s.Commitment(); notice != nil {
		return errCommitted(notice)
	}
	return nil
}

// MayDial refuses a Raft connection to a server that this centre has given up.
func (s *Store) MayDial(serverID string) error {
	if slices.Contains(s.Commitment().GetLost(), serverID) {
		return fmt.Errorf("%s was declared lost: %w", serverID, registry.ErrNotMember)
	}
	return nil
}

// MayAccept refuses a Raft connection from such a server, and from the machine of a withdrawn recovery. That machine has a genuine
// credential with the successor's serial, and differs only in its key.
func (s *Store) MayAccept(p identity.Peer) error {
	notice := s.Commitment()
	if notice == nil {
		return nil
	}
	_, serial, err := registry.ParseServerID(notice.GetSuccessor())
	if err != nil {
		return err
	}

	if p.Subject.Serial == serial && p.Subject.Generation == 0 && !bytes.Equal(p.Key[:], notice.GetCredentialSha256()) {
		return fmt.Errorf("%s belongs to another recovery: %w", p.Subject, registry.ErrNotMember)
	}
	return s.MayDial(p.Subject.ServerID())
}
