package itemlist

import (
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
)

// merge is an item before and after it took the work of its earlier versions.
type merge struct{ stated, now item.Item }

// Unproved is what an item has from its earlier versions. Its proof lacks that, since a verifier takes only corrections that were
// signed for the item's own record.
type Unproved struct {
	Notice []*nodepb.LaterEvent // says so, without any of the description
	Fields []*nodepb.LaterEvent // see [certificate.InheritedFields]
}

// Unproved returns the zero value if the proof of an entry has its description.
func (l *Lists) Unproved(e *Entry) (u Unproved, _ error) {
	if e.merged == nil {
		return u, nil
	}
	for _, f := range certificate.InheritedFields(e.merged.stated, e.merged.now) {
		u.Fields = append(u.Fields, &nodepb.LaterEvent{Kind: f.Kind, Subject: f.Subject, Detail: f.Detail})
	}

	corrected, err := l.correctedVersion(e.Version())
	switch {
	case err != nil:
		return Unproved{}, err
	case corrected.Ordinal != 0:
		u.Notice = recordinfo.Standing{{Reason: recordinfo.CorrectedEarlier, Detail: corrected.String()}}.Events(e.ID.String())
	case len(u.Fields) > 0:
		u.Notice = recordinfo.Standing{{Reason: recordinfo.KeptFromEarlier}}.Events(e.ID.String())
	}
	return u, nil
}

// correctedVersion returns the nearest earlier version whose proof has a correction, or the zero ID. Nobody is told of a blocked one.
func (l *Lists) correctedVersion(v registry.Version) (item.ID, error) {
	lineage := l.ledger.State().Lineage()
	for _, earlier := range lineage.Earlier(v) {
		standing := recordinfo.StandingOf(earlier.Record)
		if earlier.Guessed || standing.Withheld() || standing.Gone() {
			continue
		}

		at, err := l.CorrectedAfter(earlier.Record, earlier.Ordinal, 0)
		if err != nil {
			return item.ID{}, err
		}
		if at != 0 {
			return item.ID{Record: earlier.Record.GetNumber(), Ordinal: earlier.Ordinal}, lineage.Err()
		}
	}
	return item.ID{}, lineage.Err()
}
