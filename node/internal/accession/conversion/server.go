package conversion

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// Server is the gRPC service Conversions.
type Server struct {
	nodepb.UnimplementedConversionsServer
	*Service
}

// maxNamed bounds the records, items and formats of one request.
const maxNamed = 1000

// Risk implements [nodepb.ConversionsServer].
func (s Server) Risk(ctx context.Context, _ *nodepb.FormatRiskRequest) (*nodepb.FormatRisk, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	s.c.Lists.Await(ctx)
	r, err := s.risk(ctx)
	if err == nil {
		r.MissingPackages, _ = s.missingPackages()
		r.Validator, r.Recheck = s.converter.Installed(render.VeraPDF), s.recheckView()
	}
	return r, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Conversions_Start_FullMethodName: call.CheckOf(s.CheckStart)}
}

// CheckStart refuses a run that could not start now.
func (s *Service) CheckStart(ctx context.Context, req *nodepb.StartConversionRequest) error {
	_, err := s.plan(ctx, req)
	return err
}

var errRunning = message.New("conversion.running").Wrap(rpc.ErrState)

// plan returns the run that a request asks for.
func (s *Service) plan(ctx context.Context, req *nodepb.StartConversionRequest) (r run, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return r, err
	}
	switch named := len(req.GetRecords()) + len(req.GetItems()); {
	case req.GetAll() == (named > 0):
		return r, fmt.Errorf("name records or items to convert, or else all: %w", rpc.ErrInvalid)
	case named+len(req.GetFormats()) > maxNamed:
		return r, fmt.Errorf("at most %d records, items and formats in one conversion: %w", maxNamed, rpc.ErrInvalid)
	}
	if r := s.current(); r.active() {
		return r, errRunning
	}
	if err := s.c.Ingest.MaySubmitOwn(); err != nil {
		return r, err
	}
	if r.Formats = req.GetFormats(); len(r.Formats) > 0 {
		if err := s.checkFormats(ctx, r.Formats); err != nil {
			return r, err
		}
	}
	for _, text := range req.GetRecords() {
		number, err := s.checkRecord(ctx, text)
		if err != nil {
			return r, err
		}
		r.Records = append(r.Records, number)
	}
	if r.Items, err = s.checkItems(ctx, req.GetItems()); err != nil {
		return r, err
	}
	if err := s.addScans(&r); err != nil {
		return r, err
	}
	if missing, usable := s.missingPackages(); !usable {
		return r, message.New("conversion.no_converter", "command", "apt install "+strings.Join(missing, " ")).Wrap(rpc.ErrState)
	}
	return r, nil
}

// addScans adds the new scans of the records and items that a run names. They are pages of those items, in other records.
func (s *Service) addScans(r *run) error {
	numbers, named := slices.Clone(r.Records), map[string]bool{}
	for _, text := range r.Items {
		id, _ := item.ParseID(text) // it was checked
		numbers, named[text] = append(numbers, id.Record), true
	}

	lineage := s.c.Ledger.State().Lineage()
	for _, number := range slices.Compact(slices.Sorted(slices.Values(numbers))) {
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return err
		}
		isWhole := slices.Contains(r.Records, number)
		for _, scans := range lineage.Scans(rec) {
			for i, ordinal := range scans.Items {
				isNamed := isWhole || named[item.ID{Record: number, Ordinal: ordinal}.String()]
				if ordinal != 0 && isNamed && scans.Counts(i+1) && registry.ItemInForce(rec, ordinal) {
					r.Items = append(r.Items, item.ID{Record: scans.Record.GetNumber(), Ordinal: i + 1}.String())
				}
			}
		}
	}
	return lineage.Err()
}

func (s *Service) checkFormats(ctx context.Context, ids []string) error {
	stored, unread, err := s.c.Catalogue.Formats(ctx)
	if err != nil {
		return err
	}
	for _, id := range ids {
		known := unread > 0
		for _, f := range stored {
			known = known || f.ID == id
		}
		if !known || !s.policy.atRisk(id) {
			return fmt.Errorf("%.40q is no format at risk here, see `dengbei record conversions`: %w", id, rpc.ErrInvalid)
		}
	}
	return nil
}

// checkRecord returns the number of a record that may be converted, as the registry writes it.
func (s *Service) checkRecord(ctx context.Context, number string) (string, error) {
	rec, err := s.c.Records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number})
	switch {
	case err != nil:
		return "", err
	case rec.GetAuthority() != s.c.Node.Centre:
		return "", fmt.Errorf("the items of record %s are at centre %s: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	case !registry.Convertible(rec):
		return "", message.New("conversion.not_in_force", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	return rec.GetNumber(), nil
}

// checkItems returns the IDs of items that exist.
func (s *Service) checkItems(ctx context.Context, texts []string) (ids []string, err error) {
	ordinals := map[string][]int{}
	for _, text := range texts {
		id, err := item.ParseID(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		id = recordinfo.PresentID(s.c.Ledger.State(), id)
		if id.Record, err = s.checkRecord(ctx, id.Record); err != nil {
			return nil, err
		}
		ids, ordinals[id.Record] = append(ids, id.String()), append(ordinals[id.Record], id.Ordinal)
	}
	for number, some := range ordinals {
		if _, err := s.titles(ctx, number, some); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

// titles returns those of some items of a record, in their order.
func (s *Service) titles(ctx context.Context, number string, ordinals []int) (titles []string, err error) {
	rec, err := s.c.Records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number})
	if err != nil {
		return nil, err
	}
	found, err := s.c.Lists.FindCurrent(ctx, rec, ordinals...)
	for _, e := range found {
		titles = append(titles, fmt.Sprintf("%.200s", e.Item.Title))
	}
	return titles, err
}

// Start implements [nodepb.ConversionsServer].
func (s Server) Start(ctx context.Context, req *nodepb.StartConversionRequest) (*nodepb.ConversionRun, error) {
	next, err := s.plan(ctx, req)
	if err != nil {
		return nil, err
	}
	next.ID, next.By = strings.ToLower(rand.Text()[:12]), rpc.CallerOf(ctx).Subject
	next.StartedAt, next.LogSize = time.Now(), s.c.Ledger.State().Size()
	err = s.update(func(r *run) error {
		if r.active() {
			return errRunning
		}
		*r = next
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.poke()
	return s.view(), nil
}

// Stop implements [nodepb.ConversionsServer].
func (s Server) Stop(ctx context.Context, req *nodepb.StopConversionRequest) (*nodepb.ConversionRun, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	err := s.update(func(r *run) error {
		if !r.active() || req.GetId() != "" && req.GetId() != r.ID {
			return message.New("conversion.not_running").Wrap(rpc.ErrState)
		}
		r.Stopped = true
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.poke()
	return s.view(), nil
}

// poke has the job look at the run again.
func (s *Service) poke() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.run.Stopped && s.interrupt != nil {
		s.interrupt()
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Show implements [nodepb.ConversionsServer].
func (s Server) Show(ctx context.Context, _ *nodepb.ShowConversionRequest) (*nodepb.ConversionRun, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	v := s.view()
	if v.GetEndedAtMillis() != 0 { // one that is under way is asked for too often
		s.addTitles(ctx, v.GetFailures())
	}
	return v, nil
}

// addTitles names failed items as far as their lists can be read in time. Their IDs name them in any case.
func (s *Service) addTitles(ctx context.Context, failures []*nodepb.ConversionFailure) {
	ctx, cancel := context.WithTimeout(ctx, countingTime)
	defer cancel()
	byRecord, ordinals := map[string][]*nodepb.ConversionFailure{}, map[string][]int{}
	for _, f := range failures {
		if id, err := item.ParseID(f.GetItem()); err == nil {
			byRecord[id.Record], ordinals[id.Record] = append(byRecord[id.Record], f), append(ordinals[id.Record], id.Ordinal)
		}
	}
	for number, some := range byRecord {
		titles, _ := s.titles(ctx, number, ordinals[number])
		for i, title := range titles {
			some[i].Title = title
		}
	}
}

func (s *Service) view() *nodepb.ConversionRun {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.run
	if r.ID == "" {
		return &nodepb.ConversionRun{}
	}
	v := &nodepb.ConversionRun{
		Id: r.ID, By: call.AccountOf(r.By), StartedAtMillis: call.MillisOf(r.StartedAt), EndedAtMillis: call.MillisOf(r.EndedAt), Items: max(r.Total, r.handled()),
		Registered: r.Registered, Pending: uint64(len(r.Pending)), Waiting: r.Waiting, Failed: r.Failed, LastError: s.lastError,
	}
	switch {
	case r.Stopped && r.active():
		v.State = "stopping"
	case r.Stopped:
		v.State = "stopped"
	case !r.active():
		v.State = "done"
	case r.Counted:
		v.State = "running"
	default:
		v.State = "counting"
	}
	for _, f := range r.Failures {
		v.Failures = append(v.Failures, &nodepb.ConversionFailure{Item: f.Item, Reason: f.Reason, Detail: f.Detail})
	}
	slices.SortFunc(v.Failures, func(a, b *nodepb.ConversionFailure) int { return strings.Compare(a.GetItem(), b.GetItem()) })
	return v
}
