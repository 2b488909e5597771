package registry

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// HistoryLine is one event of a record, or all its routine passes of one kind.
type HistoryLine struct {
	Event  *registrypb.Event // of passes: the time of the first and the centre of the last, with nothing sealed
	Passes Passes            // zero for an event
	Cursor string            // lines are in its order
}

// HistoryQuery selects a page of a history. The zero value selects all.
type HistoryQuery struct {
	Before string // a cursor; empty: up to the newest line
	Limit  int    // the newest so many; 0: all

	// Routine reports whether a FIXITY_OK or DRILLED event is a routine pass, which only its sealed part can tell. It gets the events of
	// a subject oldest first, and must not call the reader. nil: none is.
	Routine func(*registrypb.Event) bool
}

// History returns what happened to a record, and to its repository since it is there, oldest first. Routine passes make one line for each
// kind and subject, whether they were counted or stored as events. earlier is the cursor for the page before, or empty.
func (r *Reader) History(record *registrypb.Record, q HistoryQuery) (lines []HistoryLine, earlier string, err error) {
	corrected, err := r.corrections()
	if err != nil {
		return nil, "", err
	}

	err = r.at(func(db keyReader) error {
		h := history{db: db, record: record, routine: q.Routine, corrected: corrected}
		if err := h.read(); err != nil {
			return err
		}
		lines = slices.DeleteFunc(h.lines, func(l HistoryLine) bool { return q.Before != "" && l.Cursor >= q.Before })
		slices.SortFunc(lines, func(a, b HistoryLine) int { return cmp.Compare(a.Cursor, b.Cursor) })
		if q.Limit > 0 && len(lines) > q.Limit {
			lines = lines[len(lines)-q.Limit:]
			earlier = lines[0].Cursor
		}
		var events []*registrypb.Event
		for _, l := range lines {
			if l.Passes.Count == 0 {
				events = append(events, l.Event)
			}
		}
		return answered(db, events)
	})
	if err != nil {
		return nil, "", fmt.Errorf("history of record %s: %w", record.GetNumber(), err)
	}
	return lines, earlier, nil
}

// history collects the lines of one record.
type history struct {
	db      keyReader
	record  *registrypb.Record
	routine func(*registrypb.Event) bool
	lines   []HistoryLine

	corrected corrections
}

func (h *history) read() error {
	if err := h.readSubject(&registrypb.Event{Seq: h.record.GetSeq()}); err != nil || !validID(h.record.GetRepository()) {
		return err
	}
	since, err := firstManifest(h.db, h.record)
	if err != nil {
		return err
	}
	return h.readSubject(&registrypb.Event{Repository: h.record.GetRepository(), ManifestSequence: since})
}

// readSubject adds the lines of the record itself, or of its repository from a manifest on.
func (h *history) readSubject(subject *registrypb.Event) error {
	repository := subject.GetRepository()
	tallies, from := seqKey(keyRecordTally, subject.GetSeq()), []byte(nil)
	stored, destroyed := int64(0), int64(math.MaxInt64)
	if repository != "" {
		tallies = key(keyRepositoryTally, repository, byte(0))
		from = key(keyRepositoryTally, repository, byte(0), subject.GetManifestSequence())
		stored = max(h.record.GetRegisteredAtMillis(), h.record.GetRelocatedAtMillis()) // manifest numbers come again after a revert
		destroyed = cmp.Or(h.record.GetDestroyedAtMillis(), destroyed)
	}
	sums := passSums{}
	single := map[string]*registrypb.Event{} // by kind
	unanswered := map[life.Event]bool{}      // kinds of events that no pass has followed yet
	err := scan(h.db, eventPrefix(subject), nil, func(_, v []byte) (bool, error) {
		e, err := h.corrected.decodeEvent(v)
		at, failure := e.GetAtMillis(), failureOf(e.GetKind())
		switch {
		case err != nil || e.GetManifestSequence() < subject.GetManifestSequence():
		case failure == "":
			unanswered[life.Event(e.GetKind())] = true
			h.add(e, Passes{})
		case at < stored || at > destroyed || e.GetMisdated():
		case h.isRoutine(e) && !unanswered[failure]:
			single[e.GetKind()] = e
			sums.add(&registrypb.Tally{Kind: e.GetKind(), Centre: e.GetCentre(), FirstMillis: at, LastMillis: at, Count: 1})
		default:
			unanswered[failure] = false
			h.add(e, Passes{})
		}
		return true, err
	})
	if err != nil {
		return err
	}
	err = scan(h.db, tallies, from, func(_, v []byte) (bool, error) {
		x, err := decode("tally", v, &registrypb.Tally{})
		if x = h.corrected.trueOf(x); err == nil && x != nil && x.GetFirstMillis() <= destroyed { // the order to destroy is a manifest, and so begins other tallies
			sums.add(x)
		}
		return true, err
	})
	for kind, x := range sums {
		if x.GetCount() == 1 && single[kind] != nil {
			h.add(single[kind], Passes{})
			continue
		}
		e := &registrypb.Event{Kind: kind, Centre: x.GetCentre(), AtMillis: x.GetFirstMillis(), Seq: subject.GetSeq(), Repository: repository}
		h.add(e, Passes{x.GetCount(), x.GetLastMillis()})
	}
	return err
}

func (h *history) isRoutine(e *registrypb.Event) bool {
	return e.GetKind() == string(life.Audited) || h.routine != nil && h.routine(e)
}

func (h *history) add(e *registrypb.Event, passes Passes) {
	cursor := fmt.Sprintf("%015d-%c-%x-%s", e.GetAtMillis(), eventPrefix(e)[0], e.GetId(), e.GetKind())
	if e.GetAfterMillis() != 0 {
		cursor = fmt.Sprintf("%015d-%s", e.GetAfterMillis(), cursor)
	}
	h.lines = append(h.lines, HistoryLine{e, passes, cursor})
}

// passSums adds tallies up by kind.
type passSums map[string]*registrypb.Tally

func (s passSums) add(x *registrypb.Tally) {
	sum, ok := s[x.GetKind()]
	if !ok {
		s[x.GetKind()] = x
		return
	}
	sum.Count += x.GetCount()
	sum.FirstMillis = min(sum.GetFirstMillis(), x.GetFirstMillis())
	if x.GetLastMillis() > sum.GetLastMillis() {
		sum.LastMillis, sum.Centre = x.GetLastMillis(), x.GetCentre()
	}
}

// firstManifest returns the manifest that brought a record into its repository. The record names a later one once the destruction of
// a neighbour has rewritten its snapshot.
func firstManifest(db keyReader, r *registrypb.Record) (uint64, error) {
	v, err := read(db, key(keySubmission, r.GetSubmission(), r.GetAuthority()))
	if err != nil {
		return 0, err
	}
	o, err := decodeOutcome(v)
	if err != nil || o.sequence >= r.GetManifestSequence() {
		return r.GetManifestSequence(), err
	}
	m, err := at(db, manifestKey(r.GetRepository(), o.sequence), &registrypb.Manifest{})
	if err != nil && !errors.Is(err, ErrNotFound) {
		return 0, err
	}
	then := &registrypb.Record{Repository: r.GetRepository(), Snapshot: m.GetSnapshot()}
	err = track(then, func(k []byte) ([]byte, error) { return read(db, k) })
	if then.GetSnapshot() != r.GetSnapshot() { // the outcome is that of a relocation which was reverted
		return r.GetManifestSequence(), err
	}
	return o.sequence, err
}
