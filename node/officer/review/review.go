// Package review keeps what one officer has prepared until another has decided on it (双人复核).
//
// A review is about one act: who wants to call which method with which request. Once it is approved, exactly that is
// done, at most once. Which acts need a review, and who may decide, is said elsewhere. Reviews lie on the node, so they work without a quorum.
//
// The package reads no clock: callers say what time it is. The files are described in docs/formats/accounts.md.
package review

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/durable"
)

var (
	// ErrWaits is returned for an act that nobody has approved yet.
	ErrWaits = errors.New("a second person has to approve")
	// ErrOwn is returned to somebody who decides on what he has prepared, or on his own account.
	ErrOwn = errors.New("nobody decides on what he has prepared, or on his own account: another officer must")
	// ErrUnknown is returned for a review that is not there.
	ErrUnknown = errors.New("there is none: see `dengbei review list`")
	// ErrState is returned for a review that is over, and for one too many.
	ErrState = errors.New("not possible with the reviews as they are")
)

// Act is what somebody wants to do. Two acts are the same if all of this is.
type Act struct {
	By      string `json:"by"`     // account
	Method  string `json:"method"` // as the table of rights has it
	Request string `json:"request"`
	About   string `json:"about,omitempty"` // the account that it changes, if any
}

// State is how far a review has got.
type State string

// The states.
const (
	Waiting  State = "waiting"
	Approved State = "approved"
	Refused  State = "refused"
	Done     State = "done"
	Expired  State = "expired"

	Running     State = "running"
	Failed      State = "failed"
	Interrupted State = "interrupted" // it is not known whether the act took effect
)

// Review is an act and the decision on it.
type Review struct {
	ID string `json:"id"`
	Act
	State     State     `json:"state"`
	Prepared  time.Time `json:"prepared"`
	Until     time.Time `json:"until"` // it has to be decided on, or done, before
	DecidedBy string    `json:"decided_by,omitempty"`
	Decided   time.Time `json:"decided,omitzero"`
	Reason    string    `json:"reason,omitempty"` // of the decision

	Call    string  `json:"call,omitempty"`    // the request message, "<type>:<base64>"; empty in those of earlier builds
	Collect bool    `json:"collect,omitempty"` // it runs only when its preparer repeats it
	Subject string  `json:"subject,omitempty"` // what it changes: a later act on the same subject makes its result outdated
	Outcome Outcome `json:"outcome,omitzero"`
	Unread  bool    `json:"unread,omitempty"` // the next repeat gets the outcome

	Referral Referral `json:"referral,omitzero"`
}

// Referral asks the stand-in, an officer of a superior centre, to decide on a review.
type Referral struct {
	To     string `json:"to"` // "<account>@<code>"
	By     string `json:"by"`
	Reason string `json:"reason"`

	// What was prepared, if the act is the second step of a procedure: its request has only an ID.
	SentenceZh string `json:"sentence_zh,omitempty"`
	SentenceEn string `json:"sentence_en,omitempty"`
}

// Open reports whether something is still to come of r.
func (r Review) Open() bool { return r.State == Waiting || r.State == Approved }

func (r Review) at(now time.Time) Review {
	if r.Open() && (!now.Before(r.Until) || r.isAhead(now)) {
		r.State = Expired
	}
	return r
}

// isAhead reports whether r was prepared or approved under a clock that was ahead. Its age is then not known.
func (r Review) isAhead(now time.Time) bool {
	return max(r.Prepared.Sub(now), r.Decided.Sub(now)) > time.Hour
}

const (
	approvedFor  = 24 * time.Hour
	maxOpen      = 128       // of one account: a province invites a hundred centres
	maxTextBytes = 48 << 10  // a batch of a hundred titles
	maxCallBytes = 256 << 10 // encoded; a list of all the country's divisions takes half
)

// Store is the reviews of a centre, which it keeps for good. It is safe for concurrent use. What returned without an error of the disk survives
// a loss of power.
type Store struct {
	dir   string
	waits time.Duration

	mu      sync.Mutex // guards all, held while a file is written
	all     map[string]Review
	damaged []string
}

// Open reads the reviews in dir, which is made if it is not there. A review waits so long for its decision.
func Open(dir string, waits time.Duration) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("reviews: %w", err)
	}
	files, err := os.ReadDir(dir)
	if err == nil && len(files) == 0 {
		err = durable.SyncDir(filepath.Dir(dir))
	}
	if err != nil {
		return nil, fmt.Errorf("reviews: %w", err)
	}
	s := &Store{dir: dir, waits: waits, all: map[string]Review{}}
	for _, f := range files {
		id, ok := strings.CutSuffix(f.Name(), ".json")
		if !ok {
			continue // of a write that was cut off
		}
		var r Review
		if found, err := s.file(id).Load(&r); err != nil || !found || r.ID != id {
			s.damaged = append(s.damaged, s.file(id).Path)
			continue
		}
		s.all[id] = r
	}
	return s, nil
}

// Damaged returns the files that [Open] could not read. They allow nothing.
func (s *Store) Damaged() []string { return s.damaged }

func (s *Store) file(id string) durable.JSONFile[Review] {
	return durable.JSONFile[Review]{Path: filepath.Join(s.dir, id+".json"), Indent: " ", Checksum: true}
}

func (s *Store) put(r Review) error {
	if err := s.file(r.ID).Save(r); err != nil {
		return fmt.Errorf("review %s: %w", r.ID, err)
	}
	s.all[r.ID] = r
	return nil
}

// Take uses up the approval of an act. If there is none, it returns the review that waits for it, which it prepares if need be, and [ErrWaits].
// stands says whether somebody who has approved still may: if not, the review waits again.
func (s *Store) Take(a Act, stands func(account string) bool, now time.Time) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.take(Review{Act: a}, Done, stands, now)
}

// take puts the approved review of draft's act into the state taken.
func (s *Store) take(draft Review, taken State, stands func(account string) bool, now time.Time) (Review, error) {
	a := draft.Act
	if len(a.Request) > maxTextBytes || len(draft.Call) > maxCallBytes {
		return Review{}, fmt.Errorf("a request of %d bytes is more than anybody reviews, make several of it: %w", max(len(a.Request), len(draft.Call)*3/4), ErrState)
	}
	open := 0
	for _, r := range s.all {
		switch {
		case r.By != a.By || !r.at(now).Open():
		case r.Act != a:
			open++
		case r.State == Waiting:
			return r, ErrWaits
		case stands(r.DecidedBy):
			r.State, r.Outcome = taken, Outcome{}
			return r, s.put(r)
		default:
			r.State, r.DecidedBy, r.Decided, r.Reason = Waiting, "", time.Time{}, ""
			return r, cmp.Or(s.put(r), ErrWaits)
		}
	}
	if open >= maxOpen {
		return Review{}, fmt.Errorf("%s has %d reviews open, take some back with `dengbei review refuse`: %w", a.By, open, ErrState)
	}
	var id [6]byte
	rand.Read(id[:])
	draft.ID, draft.State, draft.Prepared, draft.Until = hex.EncodeToString(id[:]), Waiting, now, now.Add(s.waits)
	return draft, cmp.Or(s.put(draft), ErrWaits)
}

// Decide approves or refuses a review. Whoever prepared it may refuse it, and an approval can be taken back until it is used.
func (s *Store) Decide(id, by string, approve bool, reason string, now time.Time) (Review, error) {
	if approve {
		return s.decide(id, by, Approved, reason, now)
	}
	return s.decide(id, by, Refused, reason, now)
}

func (s *Store) decide(id, by string, next State, reason string, now time.Time) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	approve := next != Refused
	r, ok := s.all[id]
	switch r = r.at(now); {
	case !ok:
		return r, fmt.Errorf("review %.12q: %w", id, ErrUnknown)
	case !r.Open():
		return r, fmt.Errorf("review %s is %s: %w", id, r.State, ErrState)
	case len(reason) > maxTextBytes:
		return r, fmt.Errorf("a reason of %d bytes, at most %d: %w", len(reason), maxTextBytes, ErrState)
	case by == r.By && approve, by == r.About && by != r.By:
		return r, fmt.Errorf("review %s: %w", id, ErrOwn)
	case next == Approved && r.State == Approved:
		return r, nil
	}
	r.State, r.DecidedBy, r.Decided, r.Reason, r.Outcome = next, by, now, reason, Outcome{}
	if approve {
		r.Until = now.Add(approvedFor)
	}
	return r, s.put(r)
}

// EndMisdated stores as expired the open reviews that a clock has dated ahead. They would be open again when their date comes.
func (s *Store) EndMisdated(now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.all {
		if !r.Open() || !r.isAhead(now) {
			continue
		}
		if err := s.put(r.at(now)); err != nil {
			return err
		}
	}
	return nil
}

// Refer adds a referral to a review that waits.
func (s *Store) Refer(id string, to Referral, now time.Time) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.all[id].at(now)
	if r.State != Waiting {
		return r, fmt.Errorf("review %.12q does not wait: %w", id, ErrState)
	}
	r.Referral = to
	return r, s.put(r)
}

// Get returns a review, or an error matching [ErrUnknown].
func (s *Store) Get(id string, now time.Time) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.all[id]
	if !ok {
		return r, fmt.Errorf("review %.12q: %w", id, ErrUnknown)
	}
	return r.at(now), nil
}

// Remove deletes the reviews that match reports true for, whatever their state.
func (s *Store) Remove(match func(Review) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, r := range s.all {
		if !match(r) {
			continue
		}
		if err := os.Remove(s.file(id).Path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("review %s: %w", id, err)
		}
		delete(s.all, id)
	}
	return durable.SyncDir(s.dir)
}

// List returns all reviews, the newest first.
func (s *Store) List(now time.Time) []Review {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.SortedFunc(maps.Values(s.all), func(a, b Review) int { return cmp.Or(b.Prepared.Compare(a.Prepared), cmp.Compare(a.ID, b.ID)) })
	for i := range all {
		all[i] = all[i].at(now)
	}
	return all
}
