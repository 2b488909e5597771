package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// maxAtGate is how many packages are read at the gate at a time, each of another unit: a reader may take some hundred megabytes.
const maxAtGate = 2

// gate keeps packages out that say that they are classified, or would harm who unpacks them. Our own program sends none, but the
// description that a unit signs need not say what the catalogue within its package does.
type gate struct {
	state  func() *registry.State
	time   func(*intake.Submission) time.Duration // that reading it may take
	places chan struct{}
	units  sync.Map // by registrant, a channel with one element while it is at the gate

	searches *searches
	ocr      func() bool // reports whether scans will be looked for
}

// Gate returns the check that every delivery passes before the quarantine takes it.
func (d *Pipeline) Gate() intake.Gate {
	ocr := func() bool { return d.OCR != nil }
	return (&gate{state: d.ledger.State, time: d.timeFor, places: make(chan struct{}, maxAtGate), searches: &d.searches, ocr: ocr}).Check
}

// Check is an [intake.Gate].
func (g *gate) Check(ctx context.Context, id digest.Digest, sub *intake.Submission, open func(int, string) (io.ReadCloser, error)) error {
	if reading.Plain(sub) {
		return nil // and waits for nobody
	}
	if _, err := g.state().Outcome(sub.Authority, id.Bytes()); err == nil {
		return nil // it was registered and lost, and comes back however strict readers have become since
	}
	own, _ := g.units.LoadOrStore(sub.Registrant, make(chan struct{}, 1))
	for _, place := range []chan struct{}{own.(chan struct{}), g.places} {
		select {
		case place <- struct{}{}:
			defer func() { <-place }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	limit := g.time(sub)
	inTime, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	searched := searchSmallFiles(inTime, sub, open, g.ocr())
	err := searched.Bar(inTime, sub, open)
	if err == nil {
		g.searches.keep(id, searched)
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return &intake.RuleError{Rule: intake.RuleOpens, Item: "records", What: fmt.Sprintf("reading their packages takes longer than %s", limit),
			Way: "hand them in as several smaller deliveries"}
	}
	return err
}
