package itemindex

import (
	"slices"

	"dengbei/registry/registrypb"
)

// withScanRecords adds to some corrections what they mean for the new scans of their items, which have these items' descriptions.
func withScanRecords(log Log, lists []*registrypb.Corrections) ([]*registrypb.Corrections, error) {
	recordAt := func(seq uint64) (*registrypb.Record, error) {
		found, err := log.Records(seq, 1)
		if len(found) == 0 {
			return nil, err
		}
		return found[0], err
	}

	all := slices.Clone(lists)
	for _, list := range lists {
		rec, err := recordAt(list.GetRecord())
		if err != nil {
			return nil, err
		}
		for _, seq := range rec.GetScans() {
			if seq > list.GetSeq() { // it is indexed with them
				break
			}
			scans, err := recordAt(seq)
			if err != nil {
				return nil, err
			}

			implied := &registrypb.Corrections{Authority: list.GetAuthority(), Seq: list.GetSeq(), Record: seq}
			for i, ordinal := range scans.GetScanOf().GetOrdinals() {
				if slices.Contains(list.GetClosed(), ordinal) {
					implied.Closed = append(implied.Closed, uint32(i+1))
				}
				if slices.Contains(list.GetItems(), ordinal) {
					implied.Items = append(implied.Items, uint32(i+1))
				}
			}
			if len(implied.GetItems()) > 0 {
				all = append(all, implied)
			}
		}
	}
	return all, nil
}
