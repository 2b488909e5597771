package ingest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// What one registrant may have under way at this node. The others of its deliveries wait, and of those only so many.
const (
	maxDeliveries = 32
	maxQueued     = 512
)

// alwaysOpen is what one registrant may have announced however little is free. Of more it has half: nobody closes admission for the
// others, and what is taken in needs as much again for its backup.
const alwaysOpen = 64 << 20

// How long a delivery may take to say something, and to describe itself: 256 MiB at 4 Mbit/s.
const (
	Patience        = 2 * time.Minute
	descriptionTime = 10 * time.Minute
)

// Admission bounds what deliveries take of the node while they arrive: memory, and room on the disk, on which the registry's
// state lies too.
type Admission struct {
	reserve int64                   // bytes that stay free on the disk
	free    func() (int64, error)   // bytes that are
	waits   func(unit string) int64 // bytes on it of a registrant's submissions that come in parts and are not whole
	moved   func(sizeBytes int)     // is told what arrives

	descriptions chan struct{} // one element for each long description that is being read
	parsing      sync.Mutex    // held while a short one is parsed

	open  context.Context // ends when the node stops
	Close context.CancelFunc

	mu     sync.Mutex // guards the rest, held for an instant
	lines  map[line]*Attended
	units  map[string]*queue
	coming int64 // bytes that were announced and have not arrived
}

// line is what a sender hands in who goes on after a break.
type line struct {
	unit        string
	description digest.Digest
}

// queue is where the deliveries of one registrant wait for each other.
type queue struct {
	inside int           // deliveries under way and waiting
	due    int64         // its part of coming
	places chan struct{} // one element for each under way
	long   chan struct{} // one element if one of them has a long description, which stays in memory until it ends
}

// NewAdmission returns an admission that keeps reserve bytes free. free says how many are, and waits how many a registrant's incomplete deliveries take.
func NewAdmission(reserve int64, free func() (int64, error), waits func(unit string) int64) *Admission {
	r := &Admission{reserve: reserve, free: free, waits: waits, descriptions: make(chan struct{}, maxLongDescriptions), units: map[string]*queue{}, lines: map[line]*Attended{}}
	r.moved = func(int) {}
	r.open, r.Close = context.WithCancel(context.Background())
	return r
}

// Upload is one delivery under way.
type Upload struct {
	*Admission
	unit  string
	queue *queue
	taken []chan struct{} // places to give back
	due   int64           // its part of coming; guarded by mu
	line  line            // zero if its sender does not go on after a break
	later bool            // only the description comes now
}

// Enter waits for a place among the deliveries of a registrant. The upload must be left.
func (r *Admission) Enter(ctx context.Context, unit string) (*Upload, error) {
	r.mu.Lock()
	q := r.units[unit]
	if q == nil {
		q = &queue{places: make(chan struct{}, maxDeliveries), long: make(chan struct{}, 1)}
		r.units[unit] = q
	}
	crowded := q.inside == maxQueued
	if !crowded {
		q.inside++
	}
	r.mu.Unlock()
	if crowded {
		return nil, fmt.Errorf("%d deliveries of %s are under way or wait, end some first: %w", maxQueued, unit, intake.ErrBusy)
	}
	v := &Upload{Admission: r, unit: unit, queue: q}
	if err := v.take(ctx, q.places); err != nil {
		v.Leave()
		return nil, err
	}
	return v, nil
}

func (v *Upload) take(ctx context.Context, place chan struct{}) error {
	select {
	case place <- struct{}{}:
		v.taken = append(v.taken, place)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Describe waits until a long description may be read. The first place is the registrant's own, so that nobody waits for
// another's deliveries, only for their descriptions.
func (v *Upload) Describe(ctx context.Context) error {
	if err := v.take(ctx, v.queue.long); err != nil {
		return err
	}
	return v.take(ctx, v.descriptions)
}

// Described gives the place of a long description to the next one.
func (v *Upload) Described() {
	if last := len(v.taken) - 1; v.taken[last] == v.descriptions {
		<-v.descriptions
		v.taken = v.taken[:last]
	}
}

// Parse reads a description, of the short ones one at a time: each may take forty times its length in memory meanwhile.
func (r *Admission) Parse(description []byte) (*intake.Submission, error) {
	if len(description) <= longDescriptionBytes {
		r.parsing.Lock()
		defer r.parsing.Unlock()
	}
	return intake.Parse(description)
}

// Fits reports whether there would be room for so many bytes of a registrant if more were free than are.
func (r *Admission) Fits(unit string, sizeBytes, more int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	room, err := r.room(unit, more)
	return err != nil || sizeBytes <= room // [Upload.Expect] tells
}

// room returns how much a registrant may announce if more bytes were free than are. What waits for further parts counts as if it were
// still to come. r.mu is held.
func (r *Admission) room(unit string, more int64) (int64, error) {
	free, err := r.free()
	room, own := free+more-r.reserve, r.waits(unit)
	half := max((room+own)/2, alwaysOpen)
	if q := r.units[unit]; q != nil {
		own += q.due
	}
	return min(room-r.coming, half-own), err
}

// Expect refuses a delivery that would leave too little free once it and all others under way have arrived, or too little for
// other registrants, with an error that matches [intake.ErrFull].
func (v *Upload) Expect(sizeBytes int64) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	room, err := v.room(v.unit, 0)
	if err != nil {
		return err
	}
	if sizeBytes > room {
		return fmt.Errorf("%w: free space on its disk, then send again: %d bytes are announced, there is room for %d of one registrant", intake.ErrFull, sizeBytes, max(room, 0))
	}
	v.expect(sizeBytes)
	return nil
}

// expect adds to what is coming. v.mu is held.
func (v *Upload) expect(sizeBytes int64) {
	v.due += sizeBytes
	v.queue.due += sizeBytes
	v.coming += sizeBytes
}

// Arrived says that so many of the bytes expected are on the disk, where they count by themselves.
func (v *Upload) Arrived(sizeBytes int) {
	v.moved(sizeBytes)
	v.stored(int64(sizeBytes))
}

// stored is Arrived for bytes that other work need not yield to.
func (v *Upload) stored(sizeBytes int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.expect(-min(sizeBytes, v.due))
}

// GoOn says that stream is where a delivery of the registrant goes on, now and after a break. An earlier stream of it ends first:
// its line is dead, and the node would notice only later.
func (v *Upload) GoOn(stream *Attended, description digest.Digest) error {
	l := line{v.unit, description}
	for {
		v.mu.Lock()
		earlier := v.lines[l]
		if earlier == nil {
			v.lines[l], v.line = stream, l
		}
		v.mu.Unlock()
		if earlier == nil {
			return nil
		}
		earlier.cancel(fmt.Errorf("the same delivery goes on over another connection: %w", intake.ErrAborted))
		select {
		case <-earlier.left:
		case <-stream.Context().Done():
			return context.Cause(stream.Context())
		}
	}
}

// GoesOn reports whether [Upload.GoOn] was called.
func (v *Upload) GoesOn() bool { return v.line != line{} }

// Leave gives back everything the delivery had.
func (v *Upload) Leave() {
	for _, place := range v.taken {
		<-place
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.GoesOn() {
		close(v.lines[v.line].left)
		delete(v.lines, v.line)
	}
	v.expect(-v.due)
	if v.queue.inside--; v.queue.inside == 0 {
		delete(v.units, v.unit)
	}
}

// Attended is the stream of a delivery that may not fall silent.
type Attended struct {
	nodepb.Submissions_SubmitServer
	ctx      context.Context
	cancel   context.CancelCauseFunc // ends it for another stream
	left     chan struct{}           // closed when its delivery has left admission, if it may go on
	messages chan receivedMessage
	last     error // what ended it, once it has ended
	patience time.Duration
	batch    fileBatch // what is left of the last message
}

type receivedMessage struct {
	request *nodepb.SubmitRequest
	err     error
}

// Attend reads a stream beside its handler, until that has returned: only this ends a call that nobody sends anything to.
func Attend(stream nodepb.Submissions_SubmitServer, patience time.Duration, returned <-chan struct{}) *Attended {
	a := &Attended{Submissions_SubmitServer: stream, messages: make(chan receivedMessage), patience: patience, left: make(chan struct{})}
	a.ctx, a.cancel = context.WithCancelCause(stream.Context())
	go func() {
		for {
			m, err := stream.Recv()
			select {
			case a.messages <- receivedMessage{m, err}:
			case <-returned:
				return
			}
			if err != nil {
				return
			}
		}
	}()
	return a
}

// Context ends with the stream, or when the delivery goes on over another one.
func (a *Attended) Context() context.Context { return a.ctx }

// Recv returns the next message, or an error matching [context.DeadlineExceeded] if it does not come in time. The files of a batch
// come as one message each, whose data is valid until the next call.
func (a *Attended) Recv() (*nodepb.SubmitRequest, error) {
	if a.last != nil {
		return nil, a.last
	}
	if len(a.batch.sizes) > 0 {
		return a.batch.next(), nil
	}

	silence := time.NewTimer(a.patience)
	defer silence.Stop()
	var m receivedMessage
	select {
	case m = <-a.messages:
	case <-silence.C:
		m.err = fmt.Errorf("nothing came for %s, send the delivery again: %w", a.patience, context.DeadlineExceeded)
	case <-a.ctx.Done():
		m.err = context.Cause(a.ctx)
	}
	if f := m.request.GetFile(); len(f.GetBatchBytes()) > 0 {
		if m.err = a.batch.take(f); m.err == nil {
			m.request = a.batch.next()
		}
	}
	a.last = m.err
	return m.request, m.err
}
