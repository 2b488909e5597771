package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// unsealForCatalogue lets the catalogue show what this centre may know of a record. Most records of a large network are sealed to
// others, and to find that out by trying costs as much as registering one.
func unsealForCatalogue(divisions *registry.DivisionTable, centre string, k *keyring.Keys, rec *registrypb.Record,
	unreadTerms func(*registrypb.Record, keyring.Hidden) bool) (catalogue.Details, bool) {
	if !keyring.SealedTo(divisions, centre, rec.GetAuthority()) {
		return catalogue.Details{}, false
	}
	own := divisions.CentreOf(rec.GetAuthority()) == centre
	hidden, err := k.OpenHidden(rec.GetContent().GetSealed())
	if err != nil { // without its key, its term is unknown and not absent
		return catalogue.Details{Title: rec.GetContent().GetTitle(), UnreadTerms: true}, own && len(rec.GetContent().GetSealed()) > 0
	}
	title, files, size := hidden.Title()
	return catalogue.Details{
		Title: title, Files: files, Bytes: size, Terms: SealedTerms(hidden), Batch: hidden.Fields[keyring.HiddenBatch], Form: PackageForm(hidden),
		Converts: hidden.Fields[keyring.SealedConverts], UnreadTerms: own && unreadTerms(rec, hidden),
	}, files > 0 || size > 0
}

// CatalogueOptions lets a catalogue index what a centre may know of records. looked says when a record was last inspected, and
// unreadTerms whether its files have to be read for its retention terms.
func CatalogueOptions(state func() *registry.State, centre string, k *keyring.Keys, looked func(*registrypb.Record) (catalogue.Look, bool),
	unreadTerms func(*registrypb.Record, keyring.Hidden) bool) catalogue.Options {
	return catalogue.Options{
		Unseal: func(rec *registrypb.Record) (catalogue.Details, bool) {
			return unsealForCatalogue(state().Divisions(), centre, k, rec, unreadTerms)
		},
		Case:   func(rec *registrypb.Record) string { return caseOf(k, rec) },
		Listed: func(rec *registrypb.Record) bool { return state().Keeps(centre, rec) },
		Looked: looked,
	}
}

// catalogueJob keeps the catalogue up with the state, also when a snapshot puts another state in its place.
func (s *Service) catalogueJob() job.Job {
	return job.Job{
		Name: "catalogue", Lasts: true, Every: time.Second, Failure: job.Alarm(alarm.Failure, message.New("catalogue.stale")),
		Run: job.Plain(func(ctx context.Context) error { return s.c.Catalogue.Follow(ctx, s.c.Ledger.State()) }),
	}
}

// AwaitCatalogue waits a moment until the catalogue has seen the log up to size, and every assignment.
func (s *Service) AwaitCatalogue(ctx context.Context, size uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for {
		changed := s.c.Catalogue.Changed()
		w, err := s.c.Catalogue.Watermark(ctx)
		if err != nil || w >= size && s.AssignmentsCurrent(ctx) == nil {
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
func (s *Service) readCatalogue(ctx context.Context, level nodepb.ReadLevel) error {
	if err := s.c.Ledger.Await(ctx, level); err != nil {
		return err
	}
	if level == nodepb.ReadLevel_LOCAL && s.awaited.Load() { // the first read waits, since a crash takes the catalogue back
		return nil
	}
	defer s.awaited.Store(true)
	return s.AwaitCatalogue(ctx, s.c.Ledger.State().Size())
}

// List answers from the catalogue and says how far that is.
func (s RecordsServer) List(ctx context.Context, req *nodepb.ListRecordsRequest) (*nodepb.ListRecordsReply, error) {
	if req.GetForExport() {
		if err := s.c.Ledger.CheckDecisions(s.c.Node.Centre); err != nil {
			return nil, err
		}
	}
	if err := s.readCatalogue(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	filter, err := s.filterOf(rpc.CallerOf(ctx).Subject, req)
	if err != nil {
		return nil, err
	}
	rows, watermark, err := s.listWithin(ctx, filter)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ListRecordsReply{Watermark: watermark}
	if reply.Records, err = s.RecordPage(ctx, rows, call.MaxPageBytes); err != nil {
		return nil, err
	}
	if n := len(reply.GetRecords()); n > 0 && (n == filter.Limit || n < len(rows)) {
		reply.NextBeforeSeq = rows[n-1].Seq
	}
	return reply, nil
}

// listWithin lists what is within the caller's limits. It goes on until the page is full: where a shorter one ends would tell what was left out.
func (s *Service) listWithin(ctx context.Context, f catalogue.Filter) (rows []catalogue.Row, _ uint64, _ error) {
	searches := f.Text+f.Case+f.Batch != "" // a hit would tell what a blocked record is about
	purges, err := s.c.Ledger.State().Purges()
	if err != nil {
		return nil, 0, err
	}
	if rpc.CallerOf(ctx).Limits.None() && (!searches || len(purges) == 0) && s.AssignmentsCurrent(ctx) == nil {
		return s.c.Catalogue.List(ctx, f)
	}
	want, within := f.Limit, s.RecordsWithin(ctx)
	for f.Limit = call.MaxPageSize; ; {
		more, watermark, err := s.c.Catalogue.List(ctx, f)
		if err != nil {
			return nil, 0, err
		}
		for _, row := range more {
			rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return nil, 0, err
			}
			if f.BeforeSeq = row.Seq; len(rows) < want && recordinfo.MayKnowOf(ctx, rec) && within(rec) && !(searches && registry.Blocked(rec)) {
				rows = append(rows, row)
			}
		}
		if len(rows) == want || len(more) < f.Limit || f.BeforeSeq == 0 {
			return rows, watermark, nil
		}
	}
}

// RecordPage returns what is known of the first rows, as many as have about so many bytes.
func (s *Service) RecordPage(ctx context.Context, rows []catalogue.Row, sizeBytes int) (page []*nodepb.Record, err error) {
	for _, row := range rows {
		rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
		if err != nil {
			return nil, err
		}
		v, err := s.recordView(ctx, rec)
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

// filterOf returns what a request selects and the caller may ask for.
func (s *Service) filterOf(caller identity.Subject, req *nodepb.ListRecordsRequest) (catalogue.Filter, error) {
	f := catalogue.Filter{
		Registrant: req.GetRegistrant(), Class: req.GetClass(), Case: req.GetCase(), Batch: req.GetBatch(), Form: req.GetForm(), FileFormat: req.GetFileFormat(), Text: req.GetText(), Since: req.GetSinceMillis(), Until: req.GetUntilMillis(),
		BeforeSeq: req.GetBeforeSeq(), Limit: int(cmp.Or(req.GetLimit(), call.DefaultPageSize)),
	}
	if caller.Has(identity.Registrant) {
		f.Registrant = call.RegistrantOf(caller)
	} else if u, err := s.c.Ledger.State().Unit(f.Registrant); err == nil {
		f.Formerly = u.GetUntilMillis() != 0
	}
	if err := s.MaySearch(caller, req.GetText()+req.GetCase()+req.GetBatch()+req.GetForm()+req.GetFileFormat()); err != nil {
		return f, err
	}
	if f.Limit > call.MaxPageSize {
		return f, fmt.Errorf("at most %d records in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	switch area, authority := req.GetArea(), req.GetAuthority(); {
	case area != "" && authority != "":
		return f, fmt.Errorf("area %s and authority %s: name one of them: %w", area, authority, rpc.ErrInvalid)
	case area != "":
		codes, err := s.c.Ledger.State().Divisions().Area(area)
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
		covered, err := s.c.Ledger.State().LatestCheckpoint()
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

// MaySearch keeps people of other centres from finding out by search what they may not read: the catalogue knows every
// title, case and batch that this node can open.
func (s *Service) MaySearch(caller identity.Subject, text string) error {
	if text == "" || caller.Has(identity.Registrant) || caller.Code == s.c.Node.Centre || s.c.Ledger.State().Divisions().Supervises(caller.Code, s.c.Node.Centre) {
		return nil
	}
	return fmt.Errorf("%s searches titles, cases, batches and forms at centre %s, not at %s: %w", caller, caller.Code, s.c.Node.Centre, rpc.ErrDenied)
}

// PackageForm is the form of the record, whatever container it lay in.
func PackageForm(h keyring.Hidden) string {
	form, _, _ := strings.Cut(h.Fields[keyring.SealedPackage], "+")
	return cmp.Or(form, delivery.FormFolder)
}

// SealedTerms is the inverse of [keyring.Hidden.SealTerms]. What another centre has sealed wrongly is not known.
func SealedTerms(h keyring.Hidden) catalogue.Terms {
	number := func(name string, limit int) int {
		n, err := strconv.Atoi(h.Fields[name])
		if err != nil || n < intake.Permanent || n > limit {
			return 0
		}
		return n
	}
	return catalogue.Terms{Formed: max(number(keyring.SealedFormed, 9999), 0), Retention: number(keyring.SealedRetention, 999), Digitised: h.Fields[keyring.SealedDigitised] != ""}
}

// AssignmentsCurrent returns nil if the catalogue knows the keeper of each of its records.
func (s *Service) AssignmentsCurrent(ctx context.Context) error {
	place, err := s.c.Catalogue.Assigned(ctx)
	if err != nil {
		return err
	}
	_, next, err := s.c.Ledger.State().Assigned(place, 1)
	if err == nil && next != place {
		err = fmt.Errorf("the catalogue is reading an assignment: %w", registry.ErrRebuilding)
	}
	return err
}
