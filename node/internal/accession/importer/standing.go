package importer

import (
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// standings says what the registry and officers have said of items, for one plan or one record. It implements [importplan.Registered].
type standings struct {
	*Service
	id        string
	answers   map[string]answer
	confirmed []map[string]answer // those of all imports
	records   map[uint64]*registrypb.Record
}

func (s *Service) standingsOf(t *task) *standings {
	v := &standings{Service: s, id: t.id, answers: t.current().Answers, records: map[uint64]*registrypb.Record{}}
	for _, other := range s.all() {
		if answers := other.current().Answers; len(answers) > 0 {
			v.confirmed = append(v.confirmed, answers)
		}
	}
	return v
}

func (v *standings) record(seq uint64) (rec *registrypb.Record, err error) {
	if rec = v.records[seq]; rec == nil {
		rec, err = v.c.Ledger.State().RecordBySeq(seq)
		v.records[seq] = rec
	}
	return rec, err
}

// standing is what is known of one item. One of a lost record is new, since its files are needed again.
type standing struct {
	importplan.Known
	lost   *registrypb.Record
	listed bool // it has its fingerprint
}

func (v *standings) of(key importplan.Key) (st standing, err error) {
	e, err := v.index.find(key)
	if err != nil {
		return st, err
	}
	name := key.String()
	if e.ordinal > 0 {
		rec, err := v.record(e.seq)
		if err != nil {
			return st, err
		}
		switch now := recordinfo.ItemStanding(rec, e.ordinal); {
		case !now.InForce() && !v.answers[name].takesAgain(rec):
			return standing{Known: importplan.Known{Standing: importplan.Ended, Record: rec.GetNumber()}}, nil
		case !now.InForce():
		case v.c.Losses.Has(rec.GetNumber()):
			st.lost = rec
		default:
			st.Known = importplan.Known{Standing: importplan.Imported, Record: rec.GetNumber(), At: time.UnixMilli(rec.GetRegisteredAtMillis())}
			st.listed = copy(st.Fingerprint[:], e.fingerprint) > 0
			return st, nil
		}
	}
	if slices.ContainsFunc(v.confirmed, func(answers map[string]answer) bool { return answers[name].Confirmed }) {
		return standing{Known: importplan.Known{Standing: importplan.Confirmed}}, nil
	}
	if copy(st.Fingerprint[:], v.answers[name].Fingerprint) > 0 {
		st.Standing = importplan.Cleared
	}
	return st, nil
}

// Lookup implements [importplan.Registered]. Codes in the records of units are left to the inspection.
func (v *standings) Lookup(key importplan.Key, _ string) (importplan.Known, error) {
	st, err := v.of(key)
	if st.Standing == importplan.Imported && !st.listed { // another import has just registered it
		err = errOutdated
	}
	return st.Known, err
}

// All implements [importplan.Registered].
func (v *standings) All(visit func(importplan.Key, string) error) error {
	keys, err := v.index.keysOf(v.id)
	if err != nil {
		return err
	}
	for _, key := range keys {
		st, err := v.of(key)
		if err == nil && st.Standing == importplan.Imported {
			err = visit(key, st.Record)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// groupOf returns what the registry keeps of the fonds, year and retention term of an item, also after a purge.
func groupOf(it *importplan.Item) []byte {
	return digest.Of(fmt.Appendf(nil, "%q %d %q", it.Fonds, it.Year, it.Retention)).Bytes()[:registry.ImportGroupBytes]
}

// sift returns the outcomes of those waiting items of one group that must not be submitted, and the first lost record with any of the rest.
func (v *standings) sift(items []*importplan.Item) (outcomes []importplan.Outcome, lost *registrypb.Record, err error) {
	var deleted *registrypb.Record
	err = v.index.use(func() (err error) {
		if seq, ok := v.index.unknown[string(groupOf(items[0]))]; ok {
			deleted, err = v.record(seq)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	for _, it := range items {
		switch st, err := v.of(it.Key); {
		case err != nil:
			return nil, nil, err
		case st.Standing == importplan.Imported:
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.Done, Record: st.Record})
		case st.Standing == importplan.Confirmed:
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.Classified})
		case st.Standing == importplan.Ended:
			why := message.New("imports.ended", "record", st.Record)
			outcomes = append(outcomes, setAsideFor(it.Key, importplan.KindAfterDeletion, st.Record, why))
		case st.lost != nil && lost == nil:
			lost = st.lost
		case st.lost == nil && deleted != nil && !v.answers[it.Key.String()].takesAgain(deleted):
			number := deleted.GetNumber()
			why := message.New("imports.after_deletion", "record", number)
			outcomes = append(outcomes, setAsideFor(it.Key, importplan.KindAfterDeletion, number, why))
		}
	}
	return outcomes, lost, nil
}

func setAside(key importplan.Key, kind, path string, why error) importplan.Outcome {
	return importplan.Outcome{Key: key, State: importplan.SetAside, Problems: []*nodepb.ImportProblem{importplan.NewProblem(kind, path, why)}}
}

// setAsideFor is for an item that a record has, or may have had. The plan then forgets its row and its paths.
func setAsideFor(key importplan.Key, kind, record string, why error) importplan.Outcome {
	o := setAside(key, kind, "", why)
	o.Record = record
	return o
}
