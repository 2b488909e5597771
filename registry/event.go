package registry

import (
	"cmp"
	"fmt"
	"slices"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// eventIDBytes is the length of an event's ID.
const eventIDBytes = 16

// maxSealedEvent bounds the sealed part of an event in bytes.
const maxSealedEvent = 16 << 10

// putEvent keeps an event. Which kinds there are is Admit's to know: a later build may have more.
func (t *tx) putEvent(e *registrypb.Event) Result {
	if len(e.GetId()) != eventIDBytes || !validID(e.GetKind()) || !validCode(e.GetCentre()) || !validMillis(e.GetAtMillis()) || e.GetAtMillis() == 0 {
		return refuse(RejectMalformed, "event %x of %q", e.GetId(), e.GetCentre())
	}
	if after := e.GetAfterMillis(); after != 0 && (!validMillis(after) || after <= e.GetAtMillis()) {
		return refuse(RejectMalformed, "event %x of %s, after %d", e.GetId(), e.GetCentre(), after)
	}
	if _, ok := t.member(e.GetCentre()); !ok {
		return refuse(RejectNotMember, "event of %s", e.GetCentre())
	}
	if e.GetHeld() {
		if e.GetKind() != string(life.FixityFailed) || !validID(e.GetRepository()) || !t.has(key(keyReceipt, e.GetRepository(), byte(0), e.GetCentre())) {
			return refuse(RejectUnknownRepository, "event of %s about its copy of %q", e.GetCentre(), e.GetRepository())
		}
	} else if e.GetRepository() == "" {
		if r, ok := t.findRecord(e.GetSeq()); !ok || t.centreOf(r.GetAuthority()) != e.GetCentre() {
			return refuse(RejectUnknownRecord, "event of %s about position %d", e.GetCentre(), e.GetSeq())
		}
	} else if p, ok := load(t, key(keyRepository, e.GetRepository()), &registrypb.Repository{}); !ok || p.GetOwner() != e.GetCentre() {
		return refuse(RejectUnknownRepository, "event of %s about %q", e.GetCentre(), e.GetRepository())
	}
	if t.has(eventKey(e)) {
		return Result{Existing: true}
	}
	t.addEvent(t.dated(e))
	return Result{}
}

func (t *tx) addEvent(e *registrypb.Event) {
	if isCheck(e) {
		e = t.datedCheck(e)
	}
	t.set(eventKey(e), marshal(e))
}

func eventKey(e *registrypb.Event) []byte {
	return append(appendPlace(eventPrefix(e), e.GetAfterMillis(), e.GetAtMillis()), e.GetId()...)
}

func eventPrefix(e *registrypb.Event) []byte {
	if e.GetRepository() != "" {
		return key(keyRepositoryEvent, e.GetRepository(), byte(0))
	}
	return key(keyRecordEvent, e.GetSeq())
}

func (s *State) admitEvent(e *registrypb.Event) error {
	if !slices.Contains(life.Observations(), life.Event(e.GetKind())) {
		return fmt.Errorf("event %.40q: want one of %v: %w", e.GetKind(), life.Observations(), ErrMalformed)
	}
	if e.GetAfterMillis() != 0 && !isCheck(e) {
		return fmt.Errorf("event %s: only a check is placed apart from its date: %w", e.GetKind(), ErrMalformed)
	}
	if len(e.GetSealed()) > maxSealedEvent {
		return fmt.Errorf("event with %d sealed bytes, at most %d: %w", len(e.GetSealed()), maxSealedEvent, ErrTooLarge)
	}
	return s.admitCode(e.GetCentre())
}

// Events returns what happened to a record, or to everything in its repository since it is there: the newest events, at most
// limit of them, oldest first. [Reader.History] has all, and the passes that were only counted.
func (r *Reader) Events(record *registrypb.Record, limit int) ([]*registrypb.Event, error) {
	corrected, err := r.corrections()
	if err != nil {
		return nil, err
	}

	var out []*registrypb.Event
	byTime := func(a, b *registrypb.Event) int { return cmp.Compare(placeOf(a), placeOf(b)) }
	add := func(_, v []byte) (bool, error) {
		e, err := corrected.decodeEvent(v)
		if err == nil && !isMisdatedPass(e) && (e.GetRepository() == "" || e.GetManifestSequence() >= record.GetManifestSequence()) {
			out = append(out, e)
		}
		if len(out) > 2*limit { // a record may have been restored any number of times
			slices.SortStableFunc(out, byTime)
			out = slices.Delete(out, 0, len(out)-limit)
		}
		return true, err
	}
	err = r.at(func(db keyReader) error {
		if err := scan(db, seqKey(keyRecordEvent, record.GetSeq()), nil, add); err != nil || !validID(record.GetRepository()) {
			return err
		}
		return scan(db, key(keyRepositoryEvent, record.GetRepository(), byte(0)), nil, add)
	})
	if err == nil {
		slices.SortStableFunc(out, byTime)
		out = out[max(0, len(out)-limit):]
		err = r.at(func(db keyReader) error { return answered(db, out) })
	}
	if err != nil {
		return nil, fmt.Errorf("events of record %s: %w", record.GetNumber(), err)
	}
	return out, nil
}

// NewestEvent returns the newest event of one of some kinds that happened to the record at a position alone, or an error matching
// [ErrNotFound].
func (r *Reader) NewestEvent(seq uint64, kinds ...life.Event) (newest *registrypb.Event, err error) {
	err = r.RecordEvents(seq, kinds, func(e *registrypb.Event) { newest = e })
	if err == nil && newest == nil {
		err = ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("newest event %v of the record at %d: %w", kinds, seq, err)
	}
	return newest, nil
}

// RecordEvents calls f with the events of some kinds that happened to the record at a position alone, oldest first. f must not call the reader.
func (r *Reader) RecordEvents(seq uint64, kinds []life.Event, f func(*registrypb.Event)) error {
	return r.reading(func() error {
		return scan(r.db, seqKey(keyRecordEvent, seq), nil, func(_, v []byte) (bool, error) {
			e, err := decode("event", v, &registrypb.Event{})
			if err == nil && slices.Contains(kinds, life.Event(e.GetKind())) {
				f(e)
			}
			return true, err
		})
	})
}

// RepositoryEvents calls f with the events of some kinds that happened to everything in a repository, oldest first, until f returns
// false. Checks with a wrong date are marked as misdated. f must not call the reader.
func (r *Reader) RepositoryEvents(repository string, kinds []life.Event, f func(*registrypb.Event) bool) error {
	corrected, err := r.corrections()
	if err != nil {
		return err
	}

	err = r.at(func(db keyReader) error {
		if !validID(repository) {
			return ErrNotFound
		}
		return scan(db, key(keyRepositoryEvent, repository, byte(0)), nil, func(_, v []byte) (bool, error) {
			e, err := corrected.decodeEvent(v)
			return err == nil && (!slices.Contains(kinds, life.Event(e.GetKind())) || f(e)), err
		})
	})
	if err != nil {
		return fmt.Errorf("events of repository %.80s: %w", repository, err)
	}
	return nil
}
