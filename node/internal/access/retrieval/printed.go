package retrieval

import (
	"context"
	"encoding/hex"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
)

// printedUses are the recent requests under which a reader's copy was drawn. The registry counts only downloads against a request.
type printedUses struct {
	IDs    []string `json:"ids"`              // of those that an officer has approved
	Copies []string `json:"copies,omitempty"` // "REQUEST ITEM" for each copy that its record's history has
}

func (s *Service) printed() (p printedUses, _ error) {
	err := datadir.LoadProgress(s.cfg, s.log, datadir.PrintedUses, "", &p)
	return p, err
}

// NotePrinted is told that a page of a document's part was drawn. For a reader's copy, it ends the reminder of the request, and notes in the
// record's history that content was given out, so that the papers of a disposal or purge name the copy.
func (s *Service) NotePrinted(ctx context.Context, d *Document, part *itemlist.Entry) {
	if d.Copy == nil {
		return
	}
	s.printing.Lock()
	defer s.printing.Unlock()

	id := hex.EncodeToString(d.use)
	made := id + " " + part.ID.String()
	p, err := s.printed()
	if slices.Contains(p.Copies, made) {
		return
	}

	// The event comes first: after a failure it is repeated, and never missing.
	note := message.New("note.printed", "item", part.ID.String(), "id", id)
	s.outbox.Note(life.Restored, ledger.AboutRecord(part.Record), call.AskerOf(rpc.CallerOf(ctx).Subject), note.Text)

	oldest := hex.EncodeToString(registry.VerificationsSince(time.Now().Add(-approvalNews).UnixMilli()))
	isOld := func(other string) bool { return other < oldest }
	p.IDs, p.Copies = slices.DeleteFunc(p.IDs, isOld), append(slices.DeleteFunc(p.Copies, isOld), made)
	if !d.opened && !slices.Contains(p.IDs, id) {
		p.IDs = append(p.IDs, id)
	}
	if err == nil {
		err = datadir.SaveProgress(s.cfg, datadir.PrintedUses, "", p)
	}
	if err != nil {
		s.log.Warn("a request whose copy was printed stays in the inbox", "err", err)
	}
}
