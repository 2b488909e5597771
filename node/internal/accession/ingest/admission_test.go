package ingest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

func TestReceptionKeepsRoom(t *testing.T) {
	const mib = 1 << 20
	free := int64(1100 * mib)
	r := NewAdmission(100*mib, func() (int64, error) { return free, nil }, fixture.NothingWaits)
	enter := func(unit string) *Upload {
		t.Helper()
		v, err := r.Enter(t.Context(), unit)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	expect := func(step string, v *Upload, size int64, fits bool) {
		t.Helper()
		if err := v.Expect(size * mib); fits != (err == nil) || !fits && !errors.Is(err, intake.ErrFull) {
			t.Errorf("%s: Expect(%d MiB) = %v; want room %t", step, size, err, fits)
		}
	}
	one, same, two, three := enter("one"), enter("one"), enter("two"), enter("three")
	expect("more than half of what is above the reserve", one, 501, false)
	expect("half of it", one, 500, true)
	expect("more of the same registrant", same, 1, false)
	expect("another one", two, 400, true)
	expect("what the others have announced", three, 101, false)
	one.Arrived(300 * mib)
	free -= 300 * mib
	expect("what has arrived counts once", three, 100, true)
	one.Leave()
	two.Leave()
	three.Leave()
	expect("what did not arrive is given back", same, 350, true)
	same.Leave()
	free = 160 * mib
	expect("all that a disk has which is nearly full", enter("one"), 60, true)
	if len(r.units) != 1 {
		t.Errorf("%d registrants are remembered; want the one that is here", len(r.units))
	}
}

func TestReceptionBoundsEachRegistrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewAdmission(0, func() (int64, error) { return 0, nil }, fixture.NothingWaits)
		enter := func(unit string) *Upload {
			t.Helper()
			v, err := r.Enter(t.Context(), unit)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
		// waits reports whether do is still held up once everything has come to rest, and what it waits for.
		waits := func(do func(context.Context) error) (held bool, end func()) {
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() { done <- do(ctx) }()
			synctest.Wait()
			return len(done) == 0, func() { cancel(); synctest.Wait() }
		}
		greedy := make([]*Upload, maxDeliveries)
		for i := range greedy {
			greedy[i] = enter("greedy")
		}
		held, end := waits(func(ctx context.Context) error {
			v, err := r.Enter(ctx, "greedy")
			if err == nil {
				v.Leave()
			}
			return err
		})
		if !held {
			t.Errorf("delivery %d of one registrant does not wait", maxDeliveries+1)
		}
		end()
		other, third := enter("other"), enter("third")

		// Long descriptions: read two at a time, and one of each registrant under way.
		for _, v := range []*Upload{greedy[0], other} {
			if err := v.Describe(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if held, end = waits(third.Describe); !held {
			t.Error("a third long description is read beside two others")
		}
		end()
		greedy[0].Described() // and stalls from here on
		other.Described()
		if held, end = waits(greedy[1].Describe); !held {
			t.Error("a registrant has two deliveries with a long description under way")
		}
		end()
		if held, end = waits(enter("fourth").Describe); held {
			t.Error("a long description waits for a delivery that has described itself")
		}
		end()
		for _, v := range greedy {
			v.Leave()
		}
		if held, end = waits(func(ctx context.Context) error { return enter("greedy").Describe(ctx) }); held {
			t.Error("what a registrant had is not given back")
		}
		end()
	})
}

// Who comes back while the centre still reads back what it has waits for that, and may describe the delivery afterwards.
func TestDescriptionMayWaitForAnEarlierStream(t *testing.T) {
	q, err := intake.OpenQuarantine(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	encoded, err := intake.Encode(fixture.Submission("first"))
	if err != nil {
		t.Fatal(err)
	}
	sum := digest.Of(encoded)
	synctest.Test(t, func(t *testing.T) {
		r := NewAdmission(0, nil, fixture.NothingWaits)
		defer r.Close()
		ctx, breakOff := context.WithCancel(t.Context())
		defer breakOff()
		enter := func() (*Upload, *fixture.Upload) {
			t.Helper()
			v, err := r.Enter(ctx, "330102/unit")
			if err != nil {
				t.Fatal(err)
			}
			return v, &fixture.Upload{Ctx: ctx, Say: make(chan *nodepb.SubmitRequest, 2), Hear: make(chan *nodepb.SubmitReply, 1)}
		}
		returned := make(chan struct{})
		defer close(returned)
		earlier, line := enter()
		if err := earlier.GoOn(Attend(line, Patience, returned), sum); err != nil {
			t.Fatal(err)
		}
		v, s := enter()
		for _, a := range []*nodepb.Announcement{{Digest: sum.Bytes()}, {Submission: encoded}} {
			s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: a}}
		}
		done := make(chan error, 1)
		go func() {
			service := SubmissionsServer{Service: &Service{quarantine: q}}
			_, _, err := service.ReceiveAnnouncement(Attend(s, Patience, returned), v)
			done <- err
		}()
		time.Sleep(2 * descriptionTime)
		earlier.Leave()
		if err := <-done; err != nil {
			t.Errorf("after %s behind an earlier stream the description is refused: %v", 2*descriptionTime, err)
		}
		v.Leave()
	})
}

func TestKeptDescriptionsLeaveRoomForTheRegistry(t *testing.T) {
	q, err := intake.OpenQuarantine(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	const reserve = 1 << 20
	half := make([]byte, 2*minKeptDescription)
	for _, tt := range []struct{ free, kept int64 }{{reserve, 0}, {2 * reserve, int64(len(half))}} {
		v, err := NewAdmission(reserve, func() (int64, error) { return tt.free, nil }, fixture.NothingWaits).Enter(t.Context(), "330102/unit")
		if err != nil {
			t.Fatal(err)
		}
		sum := digest.Of(half)
		s := &fixture.Upload{Ctx: t.Context(), Say: make(chan *nodepb.SubmitRequest, 2), Hear: make(chan *nodepb.SubmitReply, 1)}
		for _, a := range []*nodepb.Announcement{{Digest: sum.Bytes()}, {Submission: half, More: true}} {
			s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: a}}
		}
		close(s.Say) // the line breaks
		returned := make(chan struct{})
		service := SubmissionsServer{Service: &Service{quarantine: q}}
		if _, _, err := service.ReceiveAnnouncement(Attend(s, Patience, returned), v); err == nil {
			t.Error("half a description is taken")
		}
		close(returned)
		v.Leave()
		if got := q.KeptDescriptionBytes("330102/unit", sum); got != tt.kept {
			t.Errorf("with %d bytes free, of which %d are the registry's, %d of a description are kept; want %d", tt.free, reserve, got, tt.kept)
		}
	}
}

func TestReceptionRefusesACrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewAdmission(0, nil, fixture.NothingWaits)
		ctx, cancel := context.WithCancel(t.Context())
		for range maxQueued {
			go func() {
				if v, err := r.Enter(ctx, "unit"); err == nil {
					<-ctx.Done()
					v.Leave()
				}
			}()
		}
		synctest.Wait()
		if _, err := r.Enter(ctx, "unit"); !errors.Is(err, intake.ErrBusy) {
			t.Errorf("Enter behind %d others = %v; want ErrBusy", maxQueued, err)
		}
		cancel()
		synctest.Wait()
		if len(r.units) > 0 {
			t.Errorf("%d registrants are remembered after all have left", len(r.units))
		}
	})
}
