package registry

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// VerificationIDBytes is the length of a verification's ID. It begins with the time, so that a list of IDs is one in time.
const VerificationIDBytes = eventIDBytes

// What a leader admits of one verification.
const (
	maxQuestionBytes   = 32 << 10
	maxAnswerBytes     = 192 << 10
	maxVerifiedRecords = 1000
)

// putVerification keeps a question, and its answer with it or later. The first answer stays.
func (t *tx) putVerification(c *registrypb.Verification) Result {
	if len(c.GetId()) != VerificationIDBytes || !validCode(c.GetAuthority()) || len(c.GetQuestion()) == 0 || c.GetAskedAtMillis() != 0 ||
		c.GetAnsweredAtMillis() != 0 || len(c.GetAnswer()) == 0 && len(c.GetRecords()) > 0 {
		return refuse(RejectMalformed, "verification %x of %q", c.GetId(), c.GetAuthority())
	}
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "verification %x of %s", c.GetId(), c.GetAuthority())
	}
	for _, seq := range c.GetRecords() {
		if r, ok := t.findRecord(seq); !ok || !t.answersFor(c.GetAuthority(), r) {
			return refuse(RejectUnknownRecord, "verification %x of %s about position %d", c.GetId(), c.GetAuthority(), seq)
		}
	}
	k := verificationKey(c.GetAuthority(), c.GetId())
	v := proto.CloneOf(c)
	v.AskedAtMillis = t.meta.now
	if b, ok := t.get(k); ok {
		asked, err := decode("verification", b, &registrypb.Verification{})
		if err != nil {
			halt("read the state", err)
		}
		if asked.GetAnsweredAtMillis() != 0 || len(c.GetAnswer()) == 0 { // a retry after a lost reply, or another officer was quicker
			return Result{Existing: true}
		}
		v.AskedAtMillis, v.Question = asked.GetAskedAtMillis(), asked.GetQuestion()
	}
	waiting := key(keyWaiting, v.GetAuthority(), v.GetId())
	if len(v.GetAnswer()) == 0 {
		t.set(waiting, []byte{})
	} else {
		v.AnsweredAtMillis = t.meta.now
		t.remove(waiting)
	}
	t.set(k, marshal(v))
	for _, seq := range v.GetRecords() {
		t.addEvent(&registrypb.Event{Id: v.GetId(), Kind: string(life.Verified), Centre: v.GetAuthority(), AtMillis: t.meta.now, Seq: seq})
	}
	return Result{}
}

func verificationKey(authority string, id []byte) []byte { return key(keyVerification, authority, id) }

func (s *State) admitVerification(c *registrypb.Verification) error {
	if n := len(c.GetQuestion()); n > maxQuestionBytes {
		return fmt.Errorf("question of %d sealed bytes, at most %d: %w", n, maxQuestionBytes, ErrTooLarge)
	}
	if n := len(c.GetAnswer()); n > maxAnswerBytes {
		return fmt.Errorf("answer of %d sealed bytes, at most %d: %w", n, maxAnswerBytes, ErrTooLarge)
	}
	if n := len(c.GetRecords()); n > maxVerifiedRecords {
		return fmt.Errorf("verification of %d records, at most %d: %w", n, maxVerifiedRecords, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

// Verification returns a question to an authority by its ID, with the answer if there is one.
func (r *Reader) Verification(authority string, id []byte) (*registrypb.Verification, error) {
	if !validCode(authority) || len(id) != VerificationIDBytes {
		return nil, fmt.Errorf("verification %x: %w", id, ErrNotFound)
	}
	return one(r, fmt.Sprintf("verification %x", id), verificationKey(authority, id), &registrypb.Verification{})
}

// Verifications gives the questions to an authority to f, oldest first, from the one behind the ID after on (nil = the first), until f
// returns false. With waiting only those that wait for an officer.
func (r *Reader) Verifications(authority string, after []byte, waiting bool, f func(*registrypb.Verification) bool) error {
	if !validCode(authority) {
		return nil
	}
	kind := byte(keyVerification)
	if waiting {
		kind = keyWaiting
	}
	var from []byte
	if after != nil {
		from = append(key(kind, authority, after), 0)
	}
	err := r.at(func(db keyReader) error {
		return scan(db, key(kind, authority), from, func(k, b []byte) (bool, error) {
			if waiting {
				var err error
				if b, err = read(db, verificationKey(authority, bytes.Clone(k[1+len(authority):]))); err != nil {
					return false, err
				}
			}
			v, err := decode("verification", b, &registrypb.Verification{})
			return err == nil && f(v), err
		})
	})
	if err != nil {
		return fmt.Errorf("verifications of %s: %w", authority, err)
	}
	return nil
}

// VerificationsSince returns the ID behind which the questions stand that were asked at an instant or later.
func VerificationsSince(millis int64) []byte {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(max(millis, 0)))
	return b[2:]
}

// answered gives events that a verification or a restore left behind what is sealed with it: it stands once in the state, however many
// records it was about.
func answered(db keyReader, events []*registrypb.Event) error {
	for _, e := range events {
		if len(e.GetSealed()) > 0 || e.GetRepository() != "" {
			continue
		}
		var err error
		switch life.Event(e.GetKind()) {
		case life.Verified:
			var v *registrypb.Verification
			v, err = at(db, verificationKey(e.GetCentre(), e.GetId()), &registrypb.Verification{})
			e.Sealed = v.GetAnswer()
		case life.Restored, life.Drilled:
			var r *registrypb.Restore
			r, err = at(db, restoreKey(e.GetCentre(), e.GetId()), &registrypb.Restore{})
			if e.Sealed = r.GetOutcome(); len(e.GetSealed()) == 0 {
				e.Sealed = r.GetOrder()
			}
		}
		if err != nil && !errors.Is(err, ErrNotFound) { // else an event by itself, with nothing to say
			return err
		}
	}
	return nil
}

// at returns the message at k, or an error matching [ErrNotFound] and none.
func at[M proto.Message](db keyReader, k []byte, into M) (none M, err error) {
	b, err := read(db, k)
	if err != nil {
		return none, err
	}
	return decode("what an event is about", b, into)
}
