package preservation

import (
	"cmp"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// A new scan has no term of its own: it is on no due list, no report names it, and it is destroyed with its item.

func notScans(rec *registrypb.Record) error {
	if rec.GetScanOf() != nil {
		return message.New("scan.with_item", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	return nil
}

// doomedScans are those of one record whose items an appraisal destroys.
type doomedScans struct {
	record   *registrypb.Record
	ordinals []uint32
	all      bool // no other is left
}

// doomedItems returns what an appraisal destroys.
func doomedItems(a *registrypb.Appraisal) []*registrypb.AppraisedItems {
	losing := slices.Clone(a.GetItems())
	for _, x := range a.GetRecords() { // without ordinals, for all its items
		losing = append(losing, &registrypb.AppraisedItems{Seq: x.GetSeq(), KeepUntilMillis: x.GetKeepUntilMillis()})
	}
	return slices.DeleteFunc(losing, func(x *registrypb.AppraisedItems) bool { return x.GetKeepUntilMillis() != 0 })
}

// isAmong reports whether some verdicts, which name ascending ordinals or none, are about a version.
func isAmong(verdicts []*registrypb.AppraisedItems, v registry.Version) bool {
	return slices.ContainsFunc(verdicts, func(x *registrypb.AppraisedItems) bool {
		_, named := slices.BinarySearch(x.GetOrdinals(), uint32(v.Ordinal))
		return x.GetSeq() == v.Record.GetSeq() && (named || len(x.GetOrdinals()) == 0)
	})
}

// scansOf returns the scans that are left of what an appraisal destroys. They go with the newest version of their item.
func (s *Service) scansOf(a *registrypb.Appraisal) (all []doomedScans, _ error) {
	lineage, doomed := s.ledger.State().Lineage(), doomedItems(a)
	seen := map[uint64]bool{}
	for _, x := range doomed {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return nil, err
		}

		for _, some := range lineage.Scans(rec) {
			scans := some.Record
			if seen[scans.GetSeq()] || scans.GetPurgedAtMillis() != 0 || scans.GetDestroyedAtMillis() != 0 {
				continue
			}
			seen[scans.GetSeq()] = true

			d, scanned := doomedScans{record: scans}, lineage.Scanned(registry.Version{Record: scans})
			for i, v := range scanned {
				if registry.ItemDestroyedAt(scans, i+1) == 0 && isAmong(doomed, v) {
					d.ordinals = append(d.ordinals, uint32(i+1))
				}
			}
			if len(d.ordinals) == 0 {
				continue
			}
			if err := storage.NotDestroyed(scans); err != nil { // its block may end, and it would then outlive its item
				return nil, err
			}
			d.all = len(d.ordinals)+len(registry.DestroyedItems(scans)) == len(scanned)
			all = append(all, d)
		}
	}
	return all, lineage.Err()
}

// addScans puts on a new appraisal the scans of what it destroys.
func (s *Service) addScans(a *registrypb.Appraisal) error {
	all, err := s.scansOf(a)
	if err != nil {
		return err
	}

	for _, d := range all {
		seq := d.record.GetSeq()
		if d.all {
			a.Records = append(a.Records, &registrypb.Appraised{Seq: seq})
			continue
		}
		root, err := s.ledger.State().ItemRootOf(seq)
		if err != nil {
			return err
		}
		a.Items = append(a.Items, &registrypb.AppraisedItems{Seq: seq, Root: root.GetSeq(), Ordinals: d.ordinals})
	}
	slices.SortStableFunc(a.Items, func(x, y *registrypb.AppraisedItems) int { return cmp.Compare(x.GetSeq(), y.GetSeq()) })
	return nil
}

// checkScans refuses an appraisal that would leave a scan without its item.
func (s *Service) checkScans(a *registrypb.Appraisal) error {
	if err := s.checkWaitingScans(a); err != nil { // first, since one may be registered meanwhile
		return err
	}

	all, err := s.scansOf(a)
	for _, d := range all {
		whole := slices.ContainsFunc(a.GetRecords(), func(x *registrypb.Appraised) bool { return x.GetSeq() == d.record.GetSeq() })
		partly := slices.ContainsFunc(a.GetItems(), func(x *registrypb.AppraisedItems) bool { return x.GetSeq() == d.record.GetSeq() })
		if !whole && !partly {
			return message.New("scan.since_appraisal", "record", d.record.GetNumber()).Wrap(rpc.ErrState)
		}
	}
	return err
}

// checkWaitingScans refuses to destroy an item whose new scan is not registered yet. That would erase pages which nobody has appraised.
func (s *Service) checkWaitingScans(a *registrypb.Appraisal) error {
	lineage, doomed := s.ledger.State().Lineage(), doomedItems(a)
	for _, waiting := range s.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Received, intake.Inspected, intake.Accepted, intake.Snapshotted}}) {
		if !recordinfo.IsScan(waiting.Batch) {
			continue
		}
		sub, _, err := s.quarantine.Submission(waiting.ID)
		if err != nil {
			return err
		}
		of, err := recordinfo.ScanOf(s.ledger.State(), sub)
		if err != nil {
			return err
		}

		for _, v := range lineage.Scanned(registry.Version{Record: &registrypb.Record{ScanOf: of}}) {
			if isAmong(doomed, v) {
				return message.New("scan.waits", "submission", waiting.ID.Hex()[:16]).Wrap(rpc.ErrState)
			}
		}
	}
	return lineage.Err()
}

// scansMayGo is [Service.mayGo] for scans. The same order checks the terms of their items, unless it passes these over as blocked.
func (s *Service) scansMayGo(scans *registrypb.Record) error {
	lineage := s.ledger.State().Lineage()
	for _, v := range lineage.Scanned(registry.Version{Record: scans}) {
		if registry.Blocked(v.Record) {
			return storage.NotDestroyed(v.Record)
		}
	}
	return lineage.Err()
}
