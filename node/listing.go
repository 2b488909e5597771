package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// unsealForCatalogue lets the catalogue show what this centre may know of a record. Most records of a large network are sealed to
// others, and to find that out by trying costs as much as registering one.
func (n *Node) unsealForCatalogue(rec *registrypb.Record) (catalogue.Details, bool) {
	if !sealedTo(n.cfg.Centre, rec.GetAuthority()) {
		return catalogue.Details{}, false
	}
	hidden, err := n.keys.openHidden(rec.GetContent().GetSealed())
	if err != nil {
		return catalogue.Details{}, false
	}
	title, files, size := hidden.title()
	return catalogue.Details{Title: title, Files: files, Bytes: size, Terms: hidden.terms(), Batch: hidden.Fields[hiddenBatch], Form: hidden.packageForm(), Converts: hidden.Fields[sealedConverts]}, files > 0 || size > 0
}

func (n *Node) isOwn(rec *registrypb.Record) bool { return rec.GetAuthority() == n.cfg.Centre }

// catalogueJob keeps the catalogue up with the state, also when a snapshot puts another state in its place.
func (n *Node) catalogueJob() job.Job {
	return job.Job{
		Name: "catalogue", Every: time.Second, Failure: job.Alarm(alarm.Failure, "the catalogue does not follow the registry"),
		Run: job.Plain(func(ctx context.Context) error { return n.catalogue.Follow(ctx, n.ledger.state()) }),
	}
}

// awaitCatalogue waits a moment until the catalogue has seen the log up to size.
func (n *Node) awaitCatalogue(ctx context.Context, size uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for {
		changed := n.catalogue.Changed()
		w, err := n.catalogue.Watermark(ctx)
		if err != nil || w >= size {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil // the answer says how far it is
		}
	}
}

// readCatalogue has the catalogue be as new as a read wants it.
func (n *Node) readCatalogue(ctx context.Context, level nodepb.ReadLevel) error {
	if err := n.ledger.Await(ctx, level); err != nil {
		return err
	}
	if level == nodepb.ReadLevel_LOCAL {
		return nil
	}
	return n.awaitCatalogue(ctx, n.ledger.state().Size())
}

// List answers from the catalogue and says how far that is.
func (s recordsService) List(ctx context.Context, req *nodepb.ListRecordsRequest) (*nodepb.ListRecordsReply, error) {
	n := s.n
	if err := n.readCatalogue(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	filter, err := n.filterOf(rpc.CallerOf(ctx).Subject, req)
	if err != nil {
		return nil, err
	}
	rows, watermark, err := n.listWithin(ctx, filter)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ListRecordsReply{Watermark: watermark}
	if reply.Records, err = s.page(ctx, rows, mostListBytes); err != nil {
		return nil, err
	}
	if n := len(reply.GetRecords()); n > 0 && (n == filter.Limit || n < len(rows)) {
		reply.NextBeforeSeq = rows[n-1].Seq
	}
	return reply, nil
}

// listWithin lists what is within the caller's limits. It goes on until the page is full: where a shorter one ends would tell what was left out.
func (n *Node) listWithin(ctx context.Context, f catalogue.Filter) (rows []catalogue.Row, _ uint64, _ error) {
	if rpc.CallerOf(ctx).Limits.None() {
		return n.catalogue.List(ctx, f)
	}
	want := f.Limit
	for f.Limit = mostListed; ; {
		more, watermark, err := n.catalogue.List(ctx, f)
		if err != nil {
			return nil, 0, err
		}
		for _, row := range more {
			rec, err := n.ledger.state().RecordBySeq(row.Seq)
			if err != nil {
				return nil, 0, err
			}
			if f.BeforeSeq = row.Seq; len(rows) < want && n.recordWithin(ctx, rec) {
				rows = append(rows, row)
			}
		}
		if len(rows) == want || len(more) < f.Limit || f.BeforeSeq == 0 {
			return rows, watermark, nil
		}
	}
}

// page returns what is known of the first rows, as many as have about so many bytes.
func (s recordsService) page(ctx context.Context, rows []catalogue.Row, sizeBytes int) (page []*nodepb.Record, err error) {
	for _, row := range rows {
		rec, err := s.n.ledger.state().RecordBySeq(row.Seq)
		if err != nil {
			return nil, err
		}
		v, err := s.view(ctx, rec)
		if err != nil {
			return nil, err
		}
		page = append(page, v)
		if sizeBytes -= proto.Size(v); sizeBytes <= 0 {
			break
		}
	}
	return page, nil
}

// Records or submissions in one answer.
const (
	usualListed   = 100
	mostListed    = 1000
	mostListBytes = rpc.MaxMessageBytes / 2 // and one record more
)

// filterOf returns what a request selects and the caller may ask for.
func (n *Node) filterOf(caller identity.Subject, req *nodepb.ListRecordsRequest) (catalogue.Filter, error) {
	f := catalogue.Filter{
		Registrant: req.GetRegistrant(), Class: req.GetClass(), Case: req.GetCase(), Batch: req.GetBatch(), Form: req.GetForm(), FileFormat: req.GetFileFormat(), Text: req.GetText(), Since: req.GetSinceMillis(), Until: req.GetUntilMillis(),
		BeforeSeq: req.GetBeforeSeq(), Limit: int(cmp.Or(req.GetLimit(), usualListed)),
	}
	if caller.Has(identity.Registrant) {
		f.Registrant = registrantOf(caller)
	}
	if err := n.maySearch(caller, req.GetText()+req.GetCase()+req.GetBatch()+req.GetForm()+req.GetFileFormat()); err != nil {
		return f, err
	}
	if f.Limit > mostListed {
		return f, fmt.Errorf("at most %d records in one answer, ask for the next page: %w", mostListed, rpc.ErrInvalid)
	}
	switch area, authority := req.GetArea(), req.GetAuthority(); {
	case area != "" && authority != "":
		return f, fmt.Errorf("area %s and authority %s: name one of them: %w", area, authority, rpc.ErrInvalid)
	case area != "":
		codes, err := registry.Area(area)
		if err != nil {
			return f, err
		}
		f.Authorities = codes
	case authority != "":
		f.Authorities = []string{authority}
	}
	switch state := life.State(strings.ToUpper(req.GetState())); state {
	case life.None:
	case life.Superseded:
		f.Ended = catalogue.Superseded
	case life.Cancelled:
		f.Ended = catalogue.Cancelled
	case life.Destroyed:
		f.Ended = catalogue.Destroyed
	case life.Registered, life.Certified:
		f.Ended = catalogue.InForce
		covered, err := n.ledger.state().LatestCheckpoint()
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return f, err
		}
		if size := covered.GetSize(); state == life.Registered {
			f.FromSeq = size
		} else {
			f.ToSeq = &size
		}
	default:
		return f, fmt.Errorf("state %q: want registered, certified, superseded, cancelled or destroyed: %w", req.GetState(), rpc.ErrInvalid)
	}
	return f, nil
}

// maySearch keeps people of other centres from finding out by search what they may not read: the catalogue knows every
// title, case and batch that this node can open.
func (n *Node) maySearch(caller identity.Subject, text string) error {
	if text == "" || caller.Has(identity.Registrant) || caller.Code == n.cfg.Centre || registry.Supervises(caller.Code, n.cfg.Centre) {
		return nil
	}
	return fmt.Errorf("%s searches titles, cases, batches and forms at centre %s, not at %s: %w", caller, caller.Code, n.cfg.Centre, rpc.ErrDenied)
}
