package integration

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// silent is a stream on which nothing comes after its messages.
type silent struct{ servicetest.SubmitStream }

func (s *silent) Recv() (*nodepb.SubmitRequest, error) {
	if len(s.Messages) > 0 {
		return s.SubmitStream.Recv()
	}
	<-s.Ctx.Done()
	return nil, s.Ctx.Err()
}

func TestDeliveryMayNotFallSilent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		returned := make(chan struct{})
		piece := &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: bytes.Repeat([]byte(" "), 1<<20), More: true}}}
		stream := ingest.Attend(&silent{servicetest.SubmitStream{Ctx: ctx, Messages: []*nodepb.SubmitRequest{piece, piece}}}, ingest.Patience, returned)
		v, err := ingest.NewAdmission(0, nil, fixture.NothingWaits).Enter(ctx, "unit")
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, _, err := (ingest.SubmissionsServer{}).ReceiveAnnouncement(stream, v); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != ingest.Patience {
			t.Errorf("half a description ends after %s with %v; want a deadline after %s", time.Since(began), err, ingest.Patience)
		}
		if _, err := stream.Recv(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Recv afterwards = %v; want the same end", err)
		}
		close(returned)
		cancel() // as gRPC does when the handler has returned
	})
}

func TestSubmitRefusesBeforeItTakesAnything(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, tt := range []struct {
		name  string
		alter func(*servicetest.SubmitStream)
		want  error
	}{
		{"a stranger", func(d *servicetest.SubmitStream) { d.Ctx = c.Caller(t, "stranger", identity.Registrant) }, registry.ErrUnknownRegistrant},
		{"a caller without a credential", func(d *servicetest.SubmitStream) { d.Ctx = t.Context() }, rpc.ErrElsewhere},
		{"more than the disk holds", func(*servicetest.SubmitStream) { c.withRoom(t, 1<<62, c.FreeBytes) }, intake.ErrFull},
		{"a file for which there is room, but not for its name", func(*servicetest.SubmitStream) {
			c.withRoom(t, 0, func() (int64, error) { return intake.BlockBytes, nil })
		}, intake.ErrFull},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := c.Deliver(t, "content")
			tt.alter(d)
			all := len(d.Messages)
			if err := (ingest.SubmissionsServer{Service: c.Ingest}).Submit(d); !errors.Is(err, tt.want) {
				t.Errorf("Submit = %v; want %v", err, tt.want)
			}
			if tt.want != intake.ErrFull && len(d.Messages) != all {
				t.Errorf("%d messages were read; want none", all-len(d.Messages))
			}
			if left := c.Quarantine.List(intake.Filter{}); len(left) > 0 || c.Ingest.Uploading() > 0 {
				t.Errorf("%d submissions and %d registrants are left", len(left), c.Ingest.Uploading())
			}
		})
	}
	c.withRoom(t, 0, func() (int64, error) { return intake.BlockBytes + int64(len("content")), nil })
	if r := c.Submit(t, "content"); r.GetReceipt() == nil {
		t.Errorf("with room again the answer is %v; want a receipt", r)
	}
}

// Backups and off-site copies stop before the disk is full: the registry's state lies on it.
func TestStoringLeavesRoomForTheRegistry(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "content")
	c.Config.ReserveBytes = 1 << 62
	c.Rewire(t)
	if _, err := c.Pipeline.RegisterOnce(t.Context()); !errors.Is(err, chunkstore.ErrFull) {
		t.Errorf("registerOnce = %v; want ErrFull", err)
	}
	if c.Phase(t, id, intake.Accepted); !strings.Contains(c.Pipeline.LastError(id), "free space there") {
		t.Errorf("it waits because of %q; want the way out", c.Pipeline.LastError(id))
	}
	c.Config.ReserveBytes = 0
	c.Rewire(t)
	c.Register(t)
	c.Readable(t, id, "content")
}

// withRoom has deliveries admitted as on a disk with so much free space, of which reserve must stay free.
func (c *testCentre) withRoom(t *testing.T, reserve int64, free func() (int64, error)) {
	c.Config.ReserveBytes, c.FreeBytes = reserve, free
	c.RewireServices(t)
}
