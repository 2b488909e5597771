package preservation

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// An approval is sealed with what its papers could lose later: a purge may remove the report, and an item list goes with its record.
const (
	hiddenGroup        = "group"  // as JSON
	hiddenRows         = "items:" // before a record's number
	hiddenPreparerName = "preparer_name"
	maxRowsBytes       = 100 << 10
)

// appraisedRecords returns the records that an appraisal names, or names items of.
func (s *Service) appraisedRecords(a *registrypb.Appraisal) (all []*registrypb.Record, _ error) {
	var seqs []uint64
	for _, x := range a.GetRecords() {
		seqs = append(seqs, x.GetSeq())
	}
	for _, x := range a.GetItems() {
		seqs = append(seqs, x.GetSeq())
	}
	for _, seq := range slices.Compact(seqs) {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		all = append(all, rec)
	}
	return all, nil
}

func rowsOf(rec *registrypb.Record, items []*nodepb.DisposedRecord) []*nodepb.DisposedRecord {
	prefix := rec.GetNumber() + "-"
	return slices.DeleteFunc(slices.Clone(items), func(r *nodepb.DisposedRecord) bool { return !strings.HasPrefix(r.GetNumber(), prefix) })
}

// keepForPapers adds the group and, as far as they fit, the rows of the items to the sealed values of an approval.
func (s *Service) keepForPapers(ctx context.Context, a *registrypb.Appraisal, hidden keyring.Hidden) error {
	report, err := appraisal.Parse([]byte(hidden.Fields[hiddenReport]))
	if err != nil {
		return err
	}
	group, errGroup := json.Marshal(report.Group)
	items, errItems := s.itemViews(ctx, &registrypb.Disposal{Appraisal: a})
	all, err := s.appraisedRecords(a)
	hidden.Fields[hiddenGroup] = string(group)
	room := maxRowsBytes - len(group)
	for _, rec := range all {
		rows := rowsOf(rec, items)
		if len(rows) == 0 || len(rec.GetContent().GetSealed()) == 0 {
			continue
		}
		plain, err := proto.Marshal(&nodepb.Disposal{Items: rows})
		if err != nil {
			return err
		}
		name, text := hiddenRows+rec.GetNumber(), recordinfo.EncryptWith(rec, plain)
		if size := len(name) + len(text); size <= room {
			hidden.Fields[name], room = text, room-size
		}
	}
	return cmp.Or(err, errGroup, errItems)
}

// Room in an order for the item lists of its records. Versions expire every night, and every centre keeps each order for good.
const maxListsBytes, maxVersionListBytes = 80 << 10, 2 << 10

// keepLists seals with the order what signed forms print of the item lists that it destroys.
func (d *Destruction) keepLists(ctx context.Context, roomBytes int) (err error) {
	s, hidden := d.Service, keyring.Hidden{Fields: map[string]string{}}
	if d.Order == nil {
		d.Order = &registrypb.ReleaseRecords{}
	} else if hidden, err = s.keys.OpenHidden(d.Order.GetSealed()); err != nil {
		return err
	}
	if err := s.records.KeepLists(ctx, d.Records, min(roomBytes, maxListsBytes), hidden); err != nil {
		return err
	}
	d.Order.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden)
	return err
}

// keptRows returns the rows of a record's items as they were approved; none if they were not kept, or the record is blocked.
func keptRows(approval keyring.Hidden, rec *registrypb.Record) []*nodepb.DisposedRecord {
	b, err := recordinfo.DecryptWith(rec, approval.Fields[hiddenRows+rec.GetNumber()])
	if kept := (&nodepb.Disposal{}); err == nil && proto.Unmarshal(b, kept) == nil {
		return kept.GetItems()
	}
	return nil
}

// addForPapers puts into a view what was kept with the approval, and what has happened to the records under other orders.
func (s *Service) addForPapers(ctx context.Context, d *registrypb.Disposal, v *nodepb.Disposal) error {
	approval, _ := s.keys.OpenHidden(d.GetApproval().GetSealed()) // there may be none yet
	if len(d.GetAppraisal().GetSealed()) == 0 {
		v.Group, v.PreparedBy = cmp.Or(approval.Fields[hiddenGroup], "[]"), approval.Fields[keyring.HiddenPreparedBy]
		v.PreparedByName = approval.Fields[hiddenPreparerName]
		v.Later = append(v.Later, &nodepb.LaterEvent{Kind: "report_removed"})
	}
	all, err := s.appraisedRecords(d.GetAppraisal())
	for _, rec := range all {
		v.Later = append(v.Later, slices.DeleteFunc(recordinfo.LaterEvents(rec, v.GetPreparedAtMillis()), func(e *nodepb.LaterEvent) bool {
			return strings.HasSuffix(e.GetKind(), "destroyed") &&
				slices.ContainsFunc(d.GetReleases(), func(x *registrypb.Release) bool { return x.GetReleasedAtMillis() == e.GetAtMillis() })
		})...)
		rows, kept := rowsOf(rec, v.GetItems()), keptRows(approval, rec)
		if len(kept) != len(rows) || s.records.Opener(rpc.CallerOf(ctx).Subject, rec) == nil {
			continue
		}
		for i, k := range kept {
			if r := rows[i]; k.GetTitle() != "" || k.GetFiles() > 0 { // else the list could not be read at the approval
				r.Title, r.Code, r.Files, r.SizeBytes, r.SharedFiles = k.GetTitle(), k.GetCode(), k.GetFiles(), k.GetSizeBytes(), k.GetSharedFiles()
			}
		}
	}
	return err
}
