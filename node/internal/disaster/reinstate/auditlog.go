package reinstate

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// earlierLog says how much of a lost node's audit log is here. Only a complete one is proven by the registered head.
type earlierLog struct {
	ServerID   string `json:"server_id"`
	Entries    uint64 `json:"entries"`
	Registered uint64 `json:"registered"`
}

// copyIdle is how long a holder may send nothing.
const copyIdle = 15 * time.Second

func (s *Service) logDir(serverID string) string { return datadir.AuditLogs.Path(s.c.Node, serverID) }

func (s *Service) restoreLogs(ctx context.Context, earlier []*registrypb.Member) error {
	members, err := s.c.Ledger.State().Members()
	if err != nil {
		return err
	}
	var others []string
	for _, m := range members {
		if m.GetCode() != s.c.Node.Centre {
			others = append(others, registry.MemberID(m))
		}
	}
	var logs []earlierLog
	for _, m := range earlier {
		id := registry.MemberID(m)
		head, err := s.c.Ledger.State().LogbookHead(id)
		if errors.Is(err, registry.ErrNotFound) {
			continue
		} else if err != nil {
			return err
		}
		l, holders := earlierLog{ServerID: id, Registered: head.GetEntries()}, vouch.Holders(id, others)
		rest := slices.DeleteFunc(slices.Clone(others), func(x string) bool { return slices.Contains(holders, x) }) // members have changed since
		for _, holder := range slices.Concat(holders, rest) {
			if l.Entries, err = s.fetchLog(ctx, holder, id, head); err != nil {
				return err
			} else if l.Entries == l.Registered {
				break
			}
		}
		logs = append(logs, l)
	}
	if slices.Equal(logs, s.current().Logs) {
		return nil
	}
	receipts, err := s.readReceipts(ctx, logs)
	if err != nil {
		return err
	}
	return s.update(func(st *state) { st.Logs, st.Receipts = logs, receipts })
}

// fetchLog adds what a holder has, and returns how many entries are here then. A copy that ends in another head is discarded.
func (s *Service) fetchLog(ctx context.Context, holder, id string, head *registrypb.LogbookHead) (uint64, error) {
	book, err := logbook.Open(s.logDir(id), id)
	if err != nil {
		return 0, err
	}
	if have := book.End().Entries; have < head.GetEntries() {
		reading, cancel := context.WithCancel(ctx)
		defer cancel()
		idle := time.AfterFunc(copyIdle, cancel)
		defer idle.Stop()
		err := s.c.ReadCopy(reading, holder, id, have, head.GetEntries(), func(lines []byte) error {
			idle.Reset(copyIdle)
			if err := volumes.KeepFree(book.Dir(), s.c.Node.ReserveBytes/2); err != nil {
				return err
			}
			return book.Take(lines)
		})
		if err != nil {
			s.c.Log.Info("a centre has not sent an earlier audit log", "centre", holder, "log", id, "err", err)
		}
	}
	end, err := book.End(), errors.Join(book.Close(), ctx.Err())
	if end.Entries == 0 || end.Entries >= head.GetEntries() && !bytes.Equal(end.Chain[:], head.GetChain()) {
		return 0, errors.Join(err, os.RemoveAll(s.logDir(id)))
	}
	return end.Entries, err
}

// readReceipts enters the submissions that were turned down, and returns the receipts of those that are lost.
func (s *Service) readReceipts(ctx context.Context, logs []earlierLog) (lost []logbook.Entry, _ error) {
	receipts, decisions := map[string]logbook.Entry{}, map[string]logbook.Entry{}
	for _, l := range logs {
		err := logbook.Read(s.logDir(l.ServerID), 0, l.Entries, func(lines []byte) error {
			for line := range bytes.Lines(lines) {
				e, _ := logbook.Parse(bytes.TrimSuffix(line, []byte("\n"))) // the auditor sees damage
				switch {
				case e.Action == rollback.ActionReceipt && s.missing(e):
					receipts[e.Object] = e
					delete(decisions, e.Object)
				case e.Action == "classified" && decisions[e.Object].Action == "": // all that release 0.2 wrote of such a refusal
					e.Reason, e.Actor = string(intake.Refused), "system"
					decisions[e.Object] = e
				case e.Action == ingest.ActionTurnedDown:
					decisions[e.Object] = e
				}
			}
			return ctx.Err()
		})
		if err != nil {
			return nil, err
		}
	}
	for id, receipt := range receipts {
		if decision, ok := decisions[id]; !ok {
			lost = append(lost, receipt)
		} else if err := s.c.Ingest.RestoreTurnedDown(receipt, decision); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(lost, func(a, b logbook.Entry) int { return b.Time().Compare(a.Time()) })
	return lost, nil
}

func (s *Service) missing(receipt logbook.Entry) bool {
	id, err := call.ParseID(receipt.Object)
	return err == nil && !s.c.Pipeline.Has(id)
}
