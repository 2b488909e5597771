package rollback

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/registry"
)

// clockOffset allows for the difference between the audit log's clock and the registry's.
const clockOffset = time.Minute

// ownRestrictions returns the restrictions that a server which was put back may have alone, oldest first. They leave no leaf, so it
// cannot tell exactly, and lists all since the last record that the network has too.
func (s *Service) ownRestrictions(ctx context.Context, p *witnessing.PutBack) ([]*nodepb.LostEntry, error) {
	state := s.cfg.Ledger.State()
	since, err := lastSharedRecordAt(state, p)
	if err != nil {
		return nil, err
	}
	all, err := s.loggedRestrictions(ctx, since.Add(-clockOffset))
	if err != nil {
		return nil, err
	}

	// The audit log lacks what the node has blocked with another record, and what waits here since an earlier time.
	add := func(method, object string, atMillis int64) {
		action := access.Short(method)
		if !slices.ContainsFunc(all, func(e *nodepb.LostEntry) bool { return e.GetAction() == action && e.GetObject() == object }) {
			all = append(all, &nodepb.LostEntry{AtMillis: atMillis, Action: action, Object: object})
		}
	}
	purges, err := state.Purges()
	if err != nil {
		return nil, err
	}
	for _, x := range purges {
		inForce := x.GetUnblocking() == nil && x.GetBlock().GetAuthority() == s.cfg.Centre
		if !inForce || x.GetBlockedAtMillis() < since.UnixMilli() {
			continue
		}
		rec, err := state.RecordBySeq(x.GetBlock().GetSeq())
		if err != nil {
			return nil, err
		}
		add(nodepb.Purges_Block_FullMethodName, rec.GetNumber(), x.GetBlockedAtMillis())
	}

	methods := map[ledger.RestrictionKind]string{
		ledger.Block: nodepb.Purges_Block_FullMethodName, ledger.ClassifiedItems: nodepb.Purges_Block_FullMethodName,
		ledger.Hold: nodepb.Disposals_Hold_FullMethodName, ledger.RevokedBrowser: nodepb.Browsers_Revoke_FullMethodName,
		ledger.RevokedCredential: nodepb.Network_AddRegistrant_FullMethodName,
	}
	s.cfg.Ledger.EachPending(func(kind ledger.RestrictionKind, subject string, atMillis int64) {
		add(methods[kind], subject, atMillis)
	})

	slices.SortStableFunc(all, func(x, y *nodepb.LostEntry) int { return cmp.Compare(x.GetAtMillis(), y.GetAtMillis()) })
	return all[:min(len(all), maxLostEntries)], nil
}

// lastSharedRecordAt returns an instant before the two registries parted. Until they are compared, that is the beginning of time.
func lastSharedRecordAt(state *registry.State, p *witnessing.PutBack) (time.Time, error) {
	if p.Shared == nil {
		return time.UnixMilli(0), nil
	}

	for seq := *p.Shared; seq > 0; seq-- {
		rec, err := state.RecordBySeq(seq - 1)
		if !errors.Is(err, registry.ErrNotFound) { // other leaves are no records
			return time.UnixMilli(rec.GetRegisteredAtMillis()), err
		}
	}
	return time.UnixMilli(0), nil
}

func (s *Service) loggedRestrictions(ctx context.Context, since time.Time) (found []*nodepb.LostEntry, _ error) {
	before, err := logbook.Before(s.cfg.Logbook.Dir(), since)
	if err != nil {
		return nil, err
	}

	err = logbook.Read(s.cfg.Logbook.Dir(), before, math.MaxUint64, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, _ := logbook.Parse(bytes.TrimSuffix(line, []byte("\n"))) // the auditor sees damage
			if e.Outcome == logbook.Done && mayRestrict("/"+e.Action) && !e.Time().Before(since) && len(found) < maxLostEntries {
				found = append(found, &nodepb.LostEntry{
					Number: e.Number, AtMillis: call.MillisOf(e.Time()), Actor: e.Actor, Action: access.Short(e.Action), Object: e.Object,
				})
			}
		}
		return ctx.Err()
	})
	return found, err
}

// mayRestrict includes the methods that restrict only by some of their requests, which the audit log does not have.
func mayRestrict(method string) bool {
	others := []string{
		nodepb.Purges_Approve_FullMethodName, nodepb.Disposals_Stop_FullMethodName, nodepb.Network_AddRegistrant_FullMethodName,
		nodepb.Corrections_Correct_FullMethodName, nodepb.Accounts_Suspend_FullMethodName, nodepb.Accounts_Close_FullMethodName,
	}
	return declaration.Has(method, nodepb.MethodRule_RESTRICTS) || slices.Contains(others, method)
}
