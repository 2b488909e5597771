package transfer

import (
	"cmp"
	"encoding/hex"
	"log/slog"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

// saveEvery is how many records of a unit a start reads again at most.
const saveEvery = 256

// savedBacklog is a [unitBacklog] on disk. It is derived, and counts only while its basis holds.
type savedBacklog struct {
	Basis   backlogBasis `json:"basis"`
	Next    uint64       `json:"next"`
	Waiting [][4]int64   `json:"waiting"` // position, registration, deadline, source
}

// backlogBasis changes with a merger, an assignment, and a registry that was restored from an earlier state.
type backlogBasis struct {
	LogSize  uint64         `json:"log_size"`
	LogRoot  string         `json:"log_root"`
	Assigned uint64         `json:"assigned"`
	Kept     string         `json:"kept"`
	Level    registry.Level `json:"level"`
	LeftOut  bool           `json:"left_out"` // release 0.5 dropped superseded records with left-out items
	Sources  bool           `json:"sources"`  // release 0.6 did not note those of conversions
}

func (s *Service) basisAt(logSize uint64) (backlogBasis, error) {
	state := s.c.Ledger.State()
	root, errRoot := state.Root(logSize)
	here, err := state.Divisions().Of(s.c.Node.Centre)
	return backlogBasis{logSize, hex.EncodeToString(root[:]), s.backlog.assigned, strings.Join(state.Kept(s.c.Node.Centre), " "), here.Level, true, true}, cmp.Or(errRoot, err)
}

func backlogName(unit string) string { return digest.Of([]byte(unit)).Hex() }

// loadBacklog returns an empty backlog unless a valid one is saved.
func (s *Service) loadBacklog(unit string) *unitBacklog {
	var saved savedBacklog
	errLoad := datadir.LoadProgress(s.c.Node, slog.New(slog.DiscardHandler), datadir.Backlog, backlogName(unit), &saved)
	if basis, err := s.basisAt(saved.Basis.LogSize); errLoad != nil || err != nil || basis != saved.Basis {
		return &unitBacklog{}
	}
	b := &unitBacklog{next: saved.Next}
	for _, t := range saved.Waiting {
		b.waiting = append(b.waiting, term{uint64(t[0]), t[1], t[2], t[3]})
	}
	return b
}

// saveBacklog ignores a failure, which only makes the next start read more.
func (s *Service) saveBacklog(unit string, b *unitBacklog) {
	if b.unsaved < saveEvery || b.guessed {
		return
	}
	basis, err := s.basisAt(s.c.Ledger.State().Size())
	saved := savedBacklog{Basis: basis, Next: b.next}
	for _, t := range b.waiting {
		saved.Waiting = append(saved.Waiting, [4]int64{int64(t.seq), t.registered, t.deadline, t.source})
	}
	if err == nil && datadir.SaveProgress(s.c.Node, datadir.Backlog, backlogName(unit), saved) == nil {
		b.unsaved = 0
	}
}
