package witnessing

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// A restriction that no member knows of can be lost in a rollback that no server notices. Only people can make up for that, so they are
// told of it.

// onlyHere notes such restrictions. It is stored, since it lasts over a restart.
type onlyHere struct {
	SinceMillis int64  `json:"since_millis"`    // of the first
	Index       uint64 `json:"index,omitempty"` // the applied position after the last
}

// NoteRestriction comes before a restriction's call returns. It gives the witnesses in reach this server's position, since a rollback
// before the next round would leave them nothing to show. It reports whether this server has a restriction that no member knows of.
func (s *Service) NoteRestriction() (isOnlyHere bool) {
	index := s.c.Raft.LastApplied().Index
	if s.Closed() == nil { // else a new position could replace the proof of an earlier rollback
		if err := s.leavePositions(s.running); err != nil {
			s.c.Log.Debug("the next round leaves this server's position", "err", err)
		}
	}
	if s.areRestrictionsKnown(index) {
		return false
	}

	err := s.kept.change(s.c.ServerID, func(k *kept) {
		if k.OnlyHere.SinceMillis == 0 {
			k.OnlyHere.SinceMillis = time.Now().UnixMilli()
		}
		k.OnlyHere.Index = max(k.OnlyHere.Index, index)
	})
	if err != nil {
		s.c.Log.Warn("the next start will not say that a restriction is only on this server", "err", err)
	}
	return true
}

// MarkOnlyHere says so in the reply of a method with the mark RESTRICTS. Each has the field.
func MarkOnlyHere(reply any) {
	m, ok := reply.(proto.Message)
	if !ok {
		return
	}
	if field := m.ProtoReflect().Descriptor().Fields().ByName("only_here"); field != nil {
		m.ProtoReflect().Set(field, protoreflect.ValueOfBool(true))
	}
}

// areRestrictionsKnown reports whether other centres know of all that waits here, and of all that is registered up to an index. A lone
// centre has nobody to tell.
func (s *Service) areRestrictionsKnown(index uint64) bool {
	if !s.hasOthers() {
		return true
	}
	if s.c.Outbox.HasWithdrawals() { // members keep none
		return false
	}

	positionKept := !s.c.Raft.IsOnlyVoter() // then another centre has committed each entry
	reaches := func(p *nodepb.SignedPosition) bool { return p.GetIndex() >= index }
	var names []string
	members, _ := s.memberIDs()
	for _, id := range members {
		s.note(id, func(w *witness) {
			positionKept = positionKept || slices.ContainsFunc(w.keeps.Positions, reaches)
			names = append(names, w.restrictions...)
		})
	}

	isUnknown := func(f ledger.RestrictionFile) bool { return !slices.Contains(names, f.Name) }
	return positionKept && !slices.ContainsFunc(s.c.Outbox.RestrictionFiles(), isUnknown)
}

func (s *Service) hasOnlyHere() bool { return s.kept.of(s.c.ServerID).OnlyHere != onlyHere{} }

// endOnlyHere drops the note once the members know.
func (s *Service) endOnlyHere() error {
	noted := s.kept.of(s.c.ServerID).OnlyHere
	if noted == (onlyHere{}) || !s.areRestrictionsKnown(noted.Index) {
		return nil
	}

	return s.kept.change(s.c.ServerID, func(k *kept) {
		if k.OnlyHere == noted { // else another has come meanwhile
			k.OnlyHere = onlyHere{}
		}
	})
}

// DueOnlyHere reminds officers for as long as this server has a restriction that no member knows of.
func (s *Service) DueOnlyHere() []*nodepb.DueItem {
	noted := s.kept.of(s.c.ServerID).OnlyHere
	if noted == (onlyHere{}) {
		return nil
	}

	item := &nodepb.DueItem{Kind: "only_here", Subject: s.c.Node.Centre, SinceMillis: noted.SinceMillis}
	return []*nodepb.DueItem{call.Remind(item, message.New("witness.only_here"))}
}
