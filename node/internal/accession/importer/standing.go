package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// standings says what the registry and officers have said of items, for one plan or one record. It implements [importplan.Registered].
type standings struct {
	*Service
	ctx        context.Context // of that plan or record
	id         string
	answers    map[string]answer
	confirmed  []map[string]answer // those of all imports
	exclusions *exclusion.View

	// What was looked up so far:
	lineage   *registry.Lineage
	records   map[uint64]*registrypb.Record
	cancelled map[uint64]bool // see [standings.mayReturn]
	withheld  map[uint64]search.Withheld
	lists     map[string]*importplan.List
}

func (s *Service) standingsOf(ctx context.Context, t *task) (v *standings, err error) {
	v = &standings{
		Service: s, ctx: ctx, id: t.id, answers: t.current().Answers, records: map[uint64]*registrypb.Record{},
		cancelled: map[uint64]bool{}, withheld: map[uint64]search.Withheld{}, lists: map[string]*importplan.List{},
		lineage: s.c.Ledger.State().Lineage(),
	}
	for _, other := range s.all() {
		if answers := other.current().Answers; len(answers) > 0 {
			v.confirmed = append(v.confirmed, answers)
		}
	}

	v.exclusions, err = s.c.Exclusions.View()
	return v, err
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

func (v *standings) of(key importplan.Key, code string) (st standing, err error) {
	e, own, err := v.resolve(key)
	if err != nil {
		return st, err
	}

	var ended *registrypb.Record
	if e.ordinal > 0 {
		rec, err := v.record(e.seq)
		if err != nil {
			return st, err
		}
		switch {
		case !registry.ItemInForce(rec, e.ordinal):
			ended = rec
		case v.c.Losses.Has(rec.GetNumber()): // it was decided on, and only the same submission is taken
			return standing{Known: importplan.Known{Standing: importplan.Cleared}, lost: rec}, nil
		default:
			st.Known = importplan.Known{
				Standing: importplan.Imported, Key: own, Record: rec.GetNumber(), Ordinal: e.ordinal, Unverified: isOldRecord(rec),
				At: time.UnixMilli(max(rec.GetReceivedAtMillis(), e.comparedAtMillis)), Times: importplan.Times(e.times),
				Revised: v.index.revisionsOf(rec) != 0,
			}
			st.Answered = len(v.answers[key.String()].Fingerprint) > 0
			st.Unasked = st.Unverified && !st.Answered
			st.listed = copy(st.Fingerprint[:], e.fingerprint) > 0
			return st, nil
		}
	}

	if st.Known, err = v.keptOut(key, code); err != nil || st.Standing != importplan.New {
		return st, err
	}
	a := v.answers[key.String()]
	if ended != nil {
		if st.Known, err = v.afterEnd(ended, e.ordinal, a, own == key); err != nil || st.Standing != importplan.New {
			return st, err
		}
		st.Mentioned = true
	}
	if copy(st.Fingerprint[:], a.Fingerprint) > 0 {
		st.Standing = importplan.Cleared
	}
	return st, nil
}

// afterEnd returns the standing of an item that is no longer in force: that of a new item if it is to be imported again.
// carried says that it is sure to get back its label and term, which a row under an alias is not.
func (v *standings) afterEnd(rec *registrypb.Record, ordinal int, a answer, carried bool) (importplan.Known, error) {
	ended := importplan.Known{Standing: importplan.Ended, Record: rec.GetNumber()}
	version := registry.Version{Record: rec, Ordinal: ordinal}
	if at := v.lineage.DestroyedAt(version); at != 0 && !registry.Blocked(rec) {
		if slices.Contains(a.Released, rec.GetNumber()) {
			return importplan.Known{}, nil
		}
		why := message.New("imports.destroyed", "item", item.ID{Record: rec.GetNumber(), Ordinal: ordinal}.String(), "destroyed", exclusion.DateOf(at))
		ended.Problems = []*nodepb.ImportProblem{importplan.NewProblem(importplan.KindAfterDeletion, "", why)}
		return ended, nil
	}

	switch withheld, err := v.isWithheld(rec, ordinal); {
	case err != nil || v.lineage.Err() != nil:
		return ended, errors.Join(err, v.lineage.Err())
	case withheld:
		why := withParam(errWithheld(rec.GetNumber()), withheldParam, "true")
		ended.Problems = []*nodepb.ImportProblem{importplan.NewProblem(importplan.KindAfterDeletion, "", why)}
	case a.takesAgain(rec), carried && v.mayReturn(rec, ordinal):
		return importplan.Known{}, nil
	case v.mayReturn(rec, ordinal):
		appraised := v.lineage.KeptUntil(version) != 0
		if restricted, err := v.c.Lists.RestrictedByCorrection(rec, ordinal); err != nil || !restricted && !appraised {
			return importplan.Known{}, err
		}
		why := message.New("imports.corrected_before", "record", rec.GetNumber(), "item", item.ID{Record: rec.GetNumber(), Ordinal: ordinal}.String())
		ended.Problems = []*nodepb.ImportProblem{importplan.NewProblem(importplan.KindAfterDeletion, "", why)}
	}
	return ended, nil
}

// keptOut returns the standing of an item that was purged or confirmed as classified, and that of a new item for any other.
func (v *standings) keptOut(key importplan.Key, code string) (importplan.Known, error) {
	all, err := v.exclusions.OfItem(key, code)
	if err != nil {
		return importplan.Known{}, err
	}
	registered := slices.ContainsFunc(all, func(x *registrypb.Exclusion) bool { return x.GetReason() == registrypb.Exclusion_CONFIRMED })

	open, err := v.inForce(key, slices.DeleteFunc(all, exclusion.IsQuestion))
	if err != nil {
		return importplan.Known{}, err
	}
	if len(open) > 0 {
		o, err := v.keptOutcome(key, open, nil)
		known := importplan.Known{Standing: importplan.Ended, Record: o.Record, Problems: o.Problems}
		if o.State == importplan.Classified {
			known.Standing = importplan.Confirmed
		}
		return known, err
	}

	// Until all members are upgraded, only the state of an import has the answer.
	name := key.String()
	if !registered && slices.ContainsFunc(v.confirmed, func(answers map[string]answer) bool { return answers[name].Confirmed }) {
		return importplan.Known{Standing: importplan.Confirmed}, nil
	}
	return importplan.Known{Mentioned: len(all) > 0}, nil
}

// inForce returns the exclusions that officers have not overruled for an item.
func (v *standings) inForce(key importplan.Key, all []*registrypb.Exclusion) (open []*registrypb.Exclusion, _ error) {
	if len(all) == 0 {
		return nil, nil
	}

	a := v.answers[key.String()]
	for _, x := range all {
		overruled := slices.Contains(a.Released, idOf(x))
		if exclusion.IsQuestion(x) {
			overruled = slices.Contains(a.Cleared, idOf(x))
		} else if x.GetReason() == registrypb.Exclusion_PURGED {
			rec, err := v.record(x.GetRecord())
			if err != nil {
				return nil, err
			}
			overruled = a.takesAgain(rec)
		}

		if !overruled {
			open = append(open, x)
		}
	}
	return open, nil
}

// Lookup implements [importplan.Registered]. Codes in the records of units are left to the inspection.
func (v *standings) Lookup(key importplan.Key, code string) (importplan.Known, error) {
	st, err := v.of(key, code)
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
		st, err := v.of(key, "")
		if err == nil && st.Standing == importplan.Imported && st.Key == key {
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
		switch st, err := v.of(it.Key, it.Code); {
		case err != nil:
			return nil, nil, err
		case st.Standing == importplan.Imported:
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.Done, Record: st.Record})
		case st.Standing == importplan.Confirmed:
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.Classified, Problems: st.Problems})
		case st.Standing == importplan.Ended && len(st.Problems) > 0:
			outcomes = append(outcomes, importplan.Outcome{Key: it.Key, State: importplan.SetAside, Record: st.Record, Problems: st.Problems})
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
