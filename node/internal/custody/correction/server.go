package correction

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/item"
)

// Limits of one request, which the second officer has to read.
const (
	maxChanges     = 100
	maxValueBytes  = 6000
	maxReasonBytes = 900
	titleBytes     = 150
)

// fileNamesElement says which files an item was registered with.
const fileNamesElement = "计算机文件名"

// Server answers the calls of the Corrections service.
type Server struct {
	nodepb.UnimplementedCorrectionsServer
	*Service
}

// Check implements [nodepb.CorrectionsServer].
func (s Server) Check(ctx context.Context, req *nodepb.CorrectItemRequest) (*nodepb.CorrectItemRequest, error) {
	r, err := s.read(ctx, req)
	if err != nil {
		return nil, err
	}
	return r.request(req.GetReason()), nil
}

// Correct implements [nodepb.CorrectionsServer].
func (s Server) Correct(ctx context.Context, req *nodepb.CorrectItemRequest) (*nodepb.ItemCorrected, error) {
	defer s.c.Repositories.Urgent.Begin()() // a new record's text may still be being extracted
	s.correcting.Lock()
	defer s.correcting.Unlock()

	r, err := s.readChecked(ctx, req)
	if err != nil {
		return nil, err
	}

	officers := []string{call.AccountOf(rpc.CallerOf(ctx).Subject)}
	if approver := call.Approver(ctx); strings.Contains(approver, "@") { // a stand-in
		officers = append(officers, approver)
	} else if approver != "" {
		officers = append(officers, approver+"@"+s.c.Centre)
	}

	b := Batch{Reason: req.GetReason(), Officers: officers, Changes: []Change{{r.id, r.now.Metadata}}, codeOf: r.codeOf, uses: &nodepb.UsesOfClosed{}}
	stopped, err := s.apply(ctx, b)
	if err != nil {
		return nil, err
	}
	return &nodepb.ItemCorrected{StoppedAppraisals: stopped, Uses: b.uses}, nil
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Corrections_Correct_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.CorrectItemRequest) error {
		_, err := s.readChecked(ctx, req)
		return err
	})}
}

// readChecked refuses a request that hides an effect from the second officer, or that another correction has overtaken.
func (s *Service) readChecked(ctx context.Context, req *nodepb.CorrectItemRequest) (*revised, error) {
	r, err := s.read(ctx, req)
	if err == nil && !proto.Equal(req, r.request(req.GetReason())) {
		return nil, message.New("correction.changed", "item", r.id.String()).Wrap(rpc.ErrState)
	}
	return r, err
}

func (r *revised) request(reason string) *nodepb.CorrectItemRequest {
	return &nodepb.CorrectItemRequest{
		Id: r.id.String(), Title: call.Clip(r.old.Title, titleBytes), Changes: itemlist.ViewChanges(r.changes),
		Reason: strings.TrimSpace(reason), Effects: r.effects(reason), CodeOf: r.codeOf,
	}
}

func validReason(reason string) bool {
	return strings.TrimSpace(reason) != "" && len(reason) <= maxReasonBytes
}

// read returns what a request would make of its item.
func (s *Service) read(ctx context.Context, req *nodepb.CorrectItemRequest) (*revised, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	id, err := item.ParseID(req.GetId())
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	if !validReason(req.GetReason()) || len(req.GetChanges()) > maxChanges {
		return nil, message.New("correction.request").Wrap(rpc.ErrInvalid)
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}

	e, err := s.c.Retrieval.Entry(ctx, id)
	if err != nil {
		return nil, err
	}
	label, err := s.labelOf(e.Record)
	if err != nil {
		return nil, err
	}
	metadata, err := edit(e.ID, e.Item.Metadata, req.GetChanges())
	if err != nil {
		return nil, err
	}
	r, err := s.revise(e.Record, label, e.ID, e.Item, metadata)
	if err != nil {
		return nil, err
	}

	return r, s.c.Files.Assign(func(a *filelist.Assignment) error { return codesOf(a, nil).compare(ctx, r) })
}

// edit returns metadata with typed values.
func edit(id item.ID, metadata []item.Element, changes []*nodepb.ElementChange) ([]item.Element, error) {
	edited, seen := slices.Clone(metadata), map[string]bool{}
	for _, c := range changes {
		e, err := readChange(id, metadata, c)
		if err != nil {
			return nil, err
		}
		if seen[e.Name] {
			return nil, message.New("correction.request").Wrap(rpc.ErrInvalid)
		}
		seen[e.Name] = true
		edited = itemlist.WithElement(edited, e.Name, e.Value)
	}
	return edited, nil
}

// readChange takes the name of an element that the item has, or a usual heading. Any other name is probably mistyped.
func readChange(id item.ID, metadata []item.Element, c *nodepb.ElementChange) (item.Element, error) {
	name := strings.TrimSpace(c.GetName())
	if len(name)+len(c.GetTo()) > maxValueBytes {
		return item.Element{}, message.New("correction.request").Wrap(rpc.ErrInvalid)
	}

	if itemlist.JoinedValue(metadata, name) == "" {
		if name = delivery.ReadElement(name, "").Name; name == "" {
			return item.Element{}, message.New("correction.unknown_element", "item", id.String(), "name", call.Clip(c.GetName(), 60)).Wrap(rpc.ErrInvalid)
		}
	}
	if slices.Contains([]string{item.DigitisationElement, fileNamesElement}, name) {
		return item.Element{}, fixedElement(id, name)
	}

	typed := delivery.ReadElement(name, c.GetTo())
	if typed.Advice != "" {
		return item.Element{}, message.New("correction.value", "name", name, "example", typed.Advice).Wrap(rpc.ErrInvalid)
	}
	return item.Element{Name: name, Value: typed.Value}, nil
}

func fixedElement(id item.ID, name string) error {
	return message.New("correction.fixed_element", "item", id.String(), "name", name).Wrap(rpc.ErrInvalid)
}
