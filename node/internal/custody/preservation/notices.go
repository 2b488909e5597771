package preservation

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// IsNews reports whether a unit is still told of a deletion. Some clerks sign in only once a quarter.
func IsNews(deletedAtMillis int64, now time.Time) bool {
	return now.Sub(time.UnixMilli(deletedAtMillis)) < 100*24*time.Hour
}

// Concerns reports whether a unit may have its own files of a record, also after a transfer. The archive makes new scans itself.
func Concerns(unit string, rec *registrypb.Record) bool {
	return (rec.GetRegistrant() == unit || registry.CurrentUnit(rec) == unit) && rec.GetScanOf() == nil
}

// Listed joins the numbers that a notice names. Of many it gives the first, and how many follow.
func Listed(numbers []string) string {
	const most = 20
	if len(numbers) <= most {
		return strings.Join(numbers, ", ")
	}
	return fmt.Sprintf("%s … (+%d)", strings.Join(numbers[:most], ", "), len(numbers)-most)
}

// DueOfUnit tells a unit what appraisals have lately destroyed of its records, with one notice for each.
func (s *Service) DueOfUnit(unit string, now time.Time) (items []*nodepb.DueItem, _ error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	for _, d := range all {
		var last int64
		for _, x := range d.GetReleases() {
			last = max(last, x.GetReleasedAtMillis())
		}
		if !IsNews(last, now) {
			continue
		}
		records, err := s.appraisedRecords(d.GetAppraisal())
		if err != nil {
			return nil, err
		}

		notice := &nodepb.DueItem{Kind: "destroyed", Subject: unit, SinceMillis: last}
		var numbers []string
		for _, rec := range records {
			if Concerns(unit, rec) {
				numbers = append(numbers, destroyedBy(d.GetAppraisal(), rec)...)
			}
		}
		if numbers = slices.Compact(slices.Sorted(slices.Values(numbers))); len(numbers) > 0 {
			notice.Count = uint32(len(numbers))
			items = append(items, call.Remind(notice, message.New("due.own_destroyed", "items", Listed(numbers))))
		}
	}
	return items, err
}

// destroyedBy returns the number of a record that an appraisal has destroyed, or else the IDs of such items of it.
func destroyedBy(a *registrypb.Appraisal, rec *registrypb.Record) (numbers []string) {
	if rec.GetDestroyedAtMillis() != 0 && bytes.Equal(rec.GetDisposal(), a.GetId()) {
		return []string{rec.GetNumber()}
	}
	for _, v := range rec.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() == 0 || !bytes.Equal(v.GetAppraisal(), a.GetId()) {
			continue
		}
		for _, ordinal := range v.GetOrdinals() {
			numbers = append(numbers, item.ID{Record: rec.GetNumber(), Ordinal: int(ordinal)}.String())
		}
	}
	return numbers
}
