package consensus

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// Entry is one entry of the log, as members hand it on.
type Entry struct {
	Index, Term uint64
	Type        uint8 // as Raft numbers them
	Data        []byte
}

// Command reports whether the entry is for the state machine; the others change the membership, or nothing.
func (e Entry) Command() bool { return raft.LogType(e.Type) == raft.LogCommand }

// Seen reports whether the state machine is handed the entry.
func (e Entry) Seen() bool { return e.Command() || raft.LogType(e.Type) == raft.LogConfiguration }

// Position is how far a member is. Two logs that have the same term at one index are the same up to there.
type Position struct {
	Term                 uint64 // the newest it knows
	Last, LastTerm       uint64 // end of the log
	Applied, AppliedTerm uint64 // end of the state: committed for certain
}

// Ahead reports whether a member at p has the more complete log of two, by the rule by which Raft elects.
func (p Position) Ahead(of Position) bool {
	return p.LastTerm > of.LastTerm || p.LastTerm == of.LastTerm && p.Last > of.Last
}

// Point is an entry with the membership that was in force there.
type Point struct {
	Index, Term        uint64
	Servers            []Server
	ConfigurationIndex uint64
}

// history is what a member has on disk.
type history struct {
	logs  *checkedStore
	snaps raft.SnapshotStore
}

// snapshot returns the newest snapshot, an empty one if there is none.
func (h history) snapshot() (SnapshotMeta, error) {
	metas, err := h.snaps.List()
	if err != nil || len(metas) == 0 {
		return SnapshotMeta{}, err
	}
	return *metas[0], nil
}

// position returns how far the member is whose state has applied an entry.
func (h history) position(applied uint64) (p Position, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("position in the log: %w", err)
		}
	}()
	snap, err := h.snapshot()
	if err != nil {
		return p, err
	}
	if p.Last, err = h.logs.LastIndex(); err != nil {
		return p, err
	}
	if p.Last < snap.Index {
		p.Last, p.LastTerm = snap.Index, snap.Term
	} else if p.Last > 0 {
		if p.LastTerm, err = h.term(p.Last); err != nil {
			return p, err
		}
	}
	if applied == 0 {
		return p, nil
	}
	if applied > p.Last {
		return p, fmt.Errorf("%w: it has applied entry %d, the log ends at %d", ErrStateAhead, applied, p.Last)
	}
	p.Applied = applied
	p.AppliedTerm, err = h.term(applied)
	if errors.Is(err, raft.ErrLogNotFound) && snap.Index >= applied {
		// The entries between were none for the state.
		p.Applied, p.AppliedTerm, err = snap.Index, snap.Term, nil
	}
	return p, err
}

// term returns the term of an entry that is in the log; else the error matches [raft.ErrLogNotFound].
func (h history) term(index uint64) (uint64, error) {
	var l raft.Log
	err := h.logs.GetLog(index, &l)
	return l.Term, err
}

// entries calls f for the entries from index on.
func (h history) entries(from uint64, f func(Entry) error) error {
	last, err := h.logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	for ; from <= last; from++ {
		var l raft.Log
		if err := h.logs.GetLog(from, &l); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", from, err)
		}
		if err := f(Entry{l.Index, l.Term, uint8(l.Type), l.Data}); err != nil {
			return err
		}
	}
	return nil
}

// point returns the membership in force at an entry up to which a state goes.
func (h history) point(index uint64) (p Point, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("membership at entry %d: %w", index, err)
		}
	}()
	metas, err := h.snaps.List() // newest first
	if err != nil {
		return p, err
	}
	var base SnapshotMeta
	if i := slices.IndexFunc(metas, func(m *SnapshotMeta) bool { return m.ConfigurationIndex <= index }); i >= 0 {
		base = *metas[i]
	}
	p.Index = index
	p.Term, err = h.term(index)
	if errors.Is(err, raft.ErrLogNotFound) && base.Index >= index {
		p.Index, p.Term, err = base.Index, base.Term, nil // the entries between were none for the state
	}
	if err != nil {
		return p, err
	}
	for i := index; i > base.Index; i-- {
		var l raft.Log
		if err := h.logs.GetLog(i, &l); err != nil {
			return p, err
		}
		if l.Type == raft.LogConfiguration {
			p.Servers, p.ConfigurationIndex = serversOf(raft.DecodeConfiguration(l.Data)), i
			return p, nil
		}
	}
	p.Servers, p.ConfigurationIndex = serversOf(base.Configuration), base.ConfigurationIndex
	return p, nil
}

func serversOf(c raft.Configuration) []Server {
	var out []Server
	for _, s := range c.Servers {
		out = append(out, Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return out
}

// Position returns how far this member is.
func (r *Raft) Position() (Position, error) {
	p, err := r.history().position(r.cfg.Applied())
	p.Term = r.Term()
	return p, err
}

// Point returns the membership that was in force at an entry that the state machine has applied.
func (r *Raft) Point(applied uint64) (Point, error) { return r.history().point(applied) }

// Entries calls f for the entries behind one that the caller's log ends with. The error matches [ErrOtherLog] if this log does not have
// that entry: it says something else there, or begins later.
func (r *Raft) Entries(index, term uint64, f func(Entry) error) error {
	h := r.history()
	if snap, err := h.snapshot(); err == nil && snap.Index == index && snap.Term == term { // the log may begin right after it
		return h.entries(index+1, f)
	}
	if here, err := h.term(index); index > 0 && (err != nil || here != term) {
		return fmt.Errorf("entry %d of term %d, here %d: %w", index, term, here, errors.Join(ErrOtherLog, err))
	}
	return h.entries(index+1, f)
}

func (r *Raft) history() history { return history{r.store, r.snaps} }

// Continues reports whether a member may follow this leader with the state that it has: this log leads to it. After a quorum was lost and
// the network went on without it, another member's state may hold what this log does not; Raft itself would never notice.
func (r *Raft) Continues(p Position) (bool, error) {
	if p.Applied == 0 || lineage(p.AppliedTerm) == lineage(r.Term()) {
		return true, nil
	}
	term, err := r.history().term(p.Applied)
	if errors.Is(err, raft.ErrLogNotFound) {
		return false, nil
	}
	return err == nil && term == p.AppliedTerm, err
}

// Forced reports whether this group once lost its quorum and went on: then [Raft.Continues] must be asked before a member is added.
func (r *Raft) Forced() bool { return lineage(r.Term()) != 0 }
