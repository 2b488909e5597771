package purge

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// eraser is the job that takes purged records out of this node's own files. The files of repositories go by the deletion orders.
type eraser struct {
	*Service
	progress  progress
	left      registry.Memo[*[]*registrypb.Purge] // shrinks as they are confirmed
	confirmed map[string]bool                     // IDs of the blocks that need no further look in this run
}

// progress lies in the data directory, not in the registry: a directory that is put back has to be erased again.
type progress struct {
	Done []string `json:"done"` // IDs of the blocks whose end this data directory has handled
}

func idOf(p *registrypb.Purge) string { return hex.EncodeToString(p.GetBlock().GetId()) }

// erasureID changes when further items are named after a purge, so that what was kept of them is erased too.
func erasureID(p *registrypb.Purge) string {
	if n := p.GetLaterErasures(); n > 0 {
		return fmt.Sprintf("%s/%d", idOf(p), n)
	}
	return idOf(p)
}

func (e *eraser) run(ctx context.Context) (next time.Duration, _ error) {
	state := e.c.Ledger.State()
	left, err := e.left.Get(state, registry.PurgesRevision, "", func() (*[]*registrypb.Purge, error) {
		all, err := state.Purges()
		return &all, err
	})
	*left = slices.DeleteFunc(*left, func(p *registrypb.Purge) bool {
		return p.GetPurgedAtMillis() == 0 && p.GetUnblocking() == nil || e.confirmed[erasureID(p)]
	})
	purges := *left
	if err != nil || len(purges) == 0 {
		return 0, err
	}
	if err := datadir.LoadProgress(e.c.Node, e.c.Log, datadir.Purged, "", &e.progress); err != nil {
		return 0, err
	}
	var fresh []*registrypb.Purge
	var failed []error
	for _, p := range purges {
		switch {
		case slices.Contains(e.progress.Done, erasureID(p)):
		case p.GetUnblocking() != nil:
			failed = append(failed, e.restore(ctx, p))
		default:
			err := e.verify(p)
			if failed = append(failed, err); err == nil {
				fresh = append(fresh, p)
			}
		}
	}
	if len(fresh) > 0 {
		failed = append(failed, e.erase(ctx, fresh))
	}
	for _, p := range purges {
		if !slices.Contains(e.progress.Done, erasureID(p)) {
			continue
		}
		confirmed, err := e.confirm(ctx, p)
		if e.confirmed[erasureID(p)] = confirmed; !confirmed {
			next, failed = lookAgain, append(failed, err)
		}
	}
	if err := errors.Join(failed...); err != nil {
		return 0, err
	}
	return next, nil
}

func (e *eraser) noteDone(purges ...*registrypb.Purge) error {
	done := slices.Clone(e.progress.Done)
	for _, p := range purges {
		done = append(done, erasureID(p))
	}
	err := datadir.SaveProgress(e.c.Node, datadir.Purged, "", progress{done})
	if err == nil {
		e.progress.Done = done
	}
	return err
}

// verify checks the signatures of the order that has blanked a record. A state that came in a snapshot has not passed this node's Apply.
func (e *eraser) verify(p *registrypb.Purge) error {
	state, seq := e.c.Ledger.State(), p.GetBlock().GetSeq()
	orders, err := state.PurgeOrders(p)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(orders, func(x *registrypb.Release) bool {
		return x.GetTerms().GetReason() == reason && slices.Contains(x.GetRecords(), seq)
	})
	if i < 0 {
		return fmt.Errorf("no order purges the record at %d: %w", seq, registry.ErrSignature)
	}
	return state.VerifyOrder(orders[i])
}

func (e *eraser) eraseRaft(ctx context.Context, applied uint64) error {
	err := e.c.Raft.Erase(ctx, applied)
	if !errors.Is(err, consensus.ErrNothingNew) {
		return err
	}
	// After a start Raft takes no snapshot until it has applied an entry. This one changes nothing.
	m, err := e.c.Ledger.State().MemberByServerID(e.c.ServerID)
	if err == nil {
		_, err = e.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{
			ReportLevel: &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: m.GetLevel()},
		}})
	}
	if err != nil {
		return err
	}
	return e.c.Raft.Erase(ctx, applied)
}

// restore has the catalogue and the item list catch up on a record whose block has ended.
func (e *eraser) restore(ctx context.Context, p *registrypb.Purge) error {
	rec, err := e.c.Ledger.State().RecordBySeq(p.GetBlock().GetSeq())
	if err != nil {
		return err
	}
	next := rec.GetSeq() + 1
	rows, _, err := e.c.Catalogue.List(ctx, catalogue.Filter{FromSeq: rec.GetSeq(), ToSeq: &next})
	if err != nil {
		return err
	}
	if title, _, _ := recordinfo.TitleOf(e.c.Keys, rec); len(rows) == 1 && rows[0].Title != title && !registry.Blocked(rec) {
		e.c.Catalogue.Refill() // it was entered during the block
	}
	if look, kept := preservation.LastLook(e.c.Node.Centre, e.c.Ledger.State(), e.c.Keys, e.c.Log, rec); kept {
		if err := e.c.Catalogue.PutLook(ctx, look); err != nil { // an inspection that was due meanwhile has dropped it
			return err
		}
		e.c.Files.Again(rec.GetNumber())
		e.c.Lists.Again(rec.GetNumber())
	}
	return e.noteDone(p)
}

// confirm registers this member's word that it has erased a record, once the awaited stores have followed too.
func (e *eraser) confirm(ctx context.Context, p *registrypb.Purge) (bool, error) {
	if p.GetUnblocking() != nil {
		return true, nil
	}
	state, seq := e.c.Ledger.State(), p.GetBlock().GetSeq()
	code, serial, err := registry.ParseServerID(e.c.ServerID)
	if err != nil {
		return false, err
	}
	known, err := state.PurgeConfirmations(seq)
	if slices.ContainsFunc(known, func(c *registrypb.ConfirmPurge) bool { return c.GetCode() == code && c.GetSerial() == serial }) || err != nil {
		return err == nil, err
	}
	if holds, err := e.stillHeld(ctx, seq); holds || err != nil {
		return false, err
	}
	if err := e.search(ctx, p); err != nil {
		return false, err
	}
	rec, errRecord := state.RecordBySeq(seq)
	network, errNetwork := state.Network()
	keys, errKeys := e.c.Keys.Signing()
	if err := errors.Join(errRecord, errNetwork, errKeys); err != nil {
		return false, err
	}
	if leaving, err := e.c.Storage.IsLeaving(rec.GetRepository()); leaving || err != nil { // no order reaches that copy
		return false, err
	}
	c := &registrypb.ConfirmPurge{Code: code, Serial: serial, Seq: seq, ErasedAtMillis: e.c.Ledger.Now().UnixMilli()}
	since := rec.GetRegisteredAtMillis()
	if since > c.GetErasedAtMillis() { // by a registry that is ahead, and the audit log goes by the clock
		since = rec.GetReceivedAtMillis()
	}
	if c.ExportedAtMillis, err = e.exportsSince(ctx, time.UnixMilli(since)); err != nil {
		return false, err
	}
	c.Signature = ed25519.Sign(keys.Receipt, registry.PurgeStatement(network.GetOrigin(), c))
	_, err = e.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConfirmPurge{ConfirmPurge: c}})
	return err == nil, err
}

// search has the owner search its data directory. A purge never waits for an upgrade: the job of package remains registers the result then.
func (e *eraser) search(ctx context.Context, p *registrypb.Purge) error {
	orders, err := e.c.Ledger.State().PurgeOrders(p)
	if err != nil {
		return err
	}
	if err := e.c.Remains.Search(ctx, storage.NamingOrder(orders)); !ledger.Waits(err) {
		return err
	}
	return nil
}

// exportsSince returns when registry snapshots were exported here, by the audit log.
func (e *eraser) exportsSince(ctx context.Context, since time.Time) (millis []int64, _ error) {
	const action = "dengbei.node.v1.Network/Export"
	book := e.c.Logbook
	before, err := logbook.Before(book.Dir(), since)
	if err != nil {
		return nil, err
	}
	err = logbook.Read(book.Dir(), before, book.End().Entries, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			if !bytes.Contains(line, []byte(action)) || len(millis) == registry.MaxPurgeExports {
				continue
			}
			if x, err := logbook.Parse(bytes.TrimSuffix(line, []byte("\n"))); err == nil && x.Action == action && x.Outcome == logbook.Begun && !x.Time().Before(since) {
				millis = append(millis, x.Time().UnixMilli())
			}
		}
		return ctx.Err()
	})
	return millis, err
}
