package opening

import (
	"maps"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/registrypb"
)

// A new scan is reviewed like an item, since it may show what the old one did not. It counts as opened only while its item is opened too,
// and it has no line in the catalogue or in the counts.

// reviewable returns [Service.holdings] with the records of their new scans, each after its items' record and with that one's opinion.
func (s *Service) reviewable() (all []held, _ error) {
	holdings, err := s.holdings()
	if err != nil {
		return nil, err
	}

	state := s.c.Ledger.State()
	for _, h := range holdings {
		rec, err := state.RecordBySeq(h.GetSeq())
		if err != nil {
			return nil, err
		}
		if all = append(all, h); rec.GetEnded() != nil {
			continue
		}

		records, err := recordinfo.ScanRecords(state, rec)
		if err != nil {
			return nil, err
		}
		for _, scans := range records {
			r := &registrypb.TransferredRecord{Seq: scans.GetSeq(), Number: scans.GetNumber(), Opening: h.GetOpening()}
			all = append(all, held{r, &registrypb.Transfer{Id: scans.GetSubmission(), Records: []*registrypb.TransferredRecord{r}}})
		}
	}
	return all, nil
}

// closeWithItems takes from the opened scans of a record those whose items are not opened.
func (s *Service) closeWithItems(x *registrypb.ScanOf, opened map[int]bool) error {
	original, err := s.c.Ledger.State().RecordBySeq(x.GetSeq())
	if err != nil {
		return err
	}
	items, err := s.Opened(original)
	maps.DeleteFunc(opened, func(n int, _ bool) bool { return n > len(x.GetOrdinals()) || !items[int(x.GetOrdinals()[n-1])] })
	return err
}
