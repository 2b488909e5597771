package retrieval

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// ReadersServer serves readers at the counter.
type ReadersServer struct {
	nodepb.UnimplementedReadersServer
	*Service
}

// A request for opened items is decided by their opening review. The decision names no officer, and is good for one visit.
const (
	sealedOpened   = "opened"
	openedDecider  = "opening review" // no account has a space in its name
	openedValid    = 24 * time.Hour
	openedRestores = 3 // a download may break off
)

// itemID returns the ID of the item that a person has named by its ID or archival code.
func (s *Service) itemID(ctx context.Context, name string) (string, error) {
	if id, err := item.ParseID(name); err == nil {
		if _, err := registry.ParseNumber(id.Record); err == nil { // a code may have as many hyphens
			return name, nil
		}
	}
	switch ids, err := s.search.ByCode(ctx, name); {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", message.New("use.unknown_item", "text", call.Clip(name, 100)).Wrap(rpc.ErrNotFound)
	case len(ids) > 1:
		return "", message.New("use.several_items", "text", name, "items", strings.Join(ids[:min(len(ids), 10)], " ")).Wrap(rpc.ErrInvalid)
	default:
		return ids[0], nil
	}
}

// itemIDs is [Service.itemID] for a line that may have blanks: one archival code, or else several names.
func (s *Service) itemIDs(ctx context.Context, line string) (ids []string, _ error) {
	id, errWhole := s.itemID(ctx, line)
	names := strings.Fields(line)
	if errWhole == nil || len(names) < 2 {
		return []string{id}, errWhole
	}
	if id, err := s.itemID(ctx, strings.Join(names, "")); err == nil { // a catalogue's code is registered without its blanks
		return []string{id}, nil
	}
	if len(names) > use.MaxItems {
		return nil, message.New("use.no_items").Wrap(rpc.ErrInvalid)
	}

	for i, name := range names {
		id, err := s.itemID(ctx, name)
		if err != nil && i == 0 { // nothing says that the line is a list
			return nil, errWhole
		}
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// forReader returns the items of some names, each once. It refuses those that no approval would give to an officer.
func (s *Service) forReader(ctx context.Context, names []string) ([]*itemlist.Current, error) {
	var ids []string
	for _, name := range names {
		named, err := s.itemIDs(ctx, name)
		if err != nil {
			return nil, err
		}
		for _, id := range named {
			if !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
		if len(ids) > use.MaxItems {
			return nil, message.New("use.no_items").Wrap(rpc.ErrInvalid)
		}
	}

	found, err := s.entries(ctx, ids...)
	for _, e := range found {
		switch closed, destroyed := s.mayHave(ctx, e.Entry), s.checkNotDestroyed(e.Version()); {
		case errors.Is(closed, visibility.ErrTradeSecret):
			return nil, message.New("use.secret_item", "item", e.ID.String()).Wrap(rpc.ErrDenied)
		case closed != nil:
			return nil, closed
		case destroyed != nil:
			return nil, destroyed
		case e.Description.IsNotDigitised():
			return nil, errNotDigitised(e.ID)
		case len(e.Description.Files) == 0:
			return nil, message.New("use.no_files", "item", e.ID.String()).Wrap(rpc.ErrState)
		}
		if err := checkNotReplaced(e); err != nil {
			return nil, err
		}
	}
	return found, err
}

// isOpened reports whether the caller may give an item to anybody. It is opened, and so are all that share its files, unless its pages in
// these were checked.
func (s *sharers) isOpened(ctx context.Context, c *itemlist.Current) (bool, error) {
	s.turnTo(ctx, c.Record)
	if opened, err := s.opened(); err != nil || !opened[c.ID.Ordinal] {
		return false, err
	}
	sharing, err := s.service.lists.Sharing(ctx, c.Record)
	if err != nil {
		return false, err
	}

	closed := func(f item.File) bool { return sharing[f.FullPath()] == nil && s.labels().check(f.FullPath()) != nil }
	if s.labels().checkItem(c.ID.Ordinal) != nil || slices.ContainsFunc(c.Item.Files, closed) {
		return false, nil
	}
	if x, refusal := s.extentOf(ctx, c, noneNamed); refusal != nil || x == uncheckedPages {
		return false, nil
	}
	return s.service.hasOpenedFiles(ctx, c)
}

// stillOpened refuses items under a request that nobody approved, once their opening was withdrawn.
func (s *Service) stillOpened(ctx context.Context, a *asked, items []*itemlist.Current) error {
	hidden, err := s.keys.OpenHidden(a.GetDecision().GetSealed())
	if err != nil || hidden.Fields[sealedOpened] == "" {
		return err
	}

	sharers := &sharers{service: s}
	for _, c := range items {
		if opened, err := sharers.isOpened(ctx, c); err != nil {
			return err
		} else if !opened {
			return message.New("use.no_longer_opened", "item", c.ID.String()).Wrap(rpc.ErrDenied)
		}
	}
	return nil
}

// Check implements [nodepb.ReadersServer].
func (s ReadersServer) Check(ctx context.Context, req *nodepb.CheckReaderRequest) (*nodepb.CheckReaderReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if len(req.GetItems()) > use.MaxItems {
		return nil, message.New("use.no_items").Wrap(rpc.ErrInvalid)
	}
	if _, err := s.ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // an opening may just have been withdrawn
		return nil, err
	}
	found, err := s.forReader(ctx, req.GetItems())
	if err != nil {
		return nil, err
	}

	sharers := &sharers{service: s.Service}
	named := func(id item.ID) bool {
		return slices.ContainsFunc(found, func(c *itemlist.Current) bool { return c.ID == id })
	}
	reply := &nodepb.CheckReaderReply{Approvers: s.approvers(call.AskerOf(rpc.CallerOf(ctx).Subject))}
	for _, c := range found {
		extent, err := sharers.extentOf(ctx, c, named)
		if err != nil {
			return nil, err
		}
		x := itemlist.View(c.ID, c.Description)
		x.Files = nil
		extent.mark(x)
		if x.Opened, err = sharers.isOpened(ctx, c); err != nil {
			return nil, err
		}
		if opened, err := sharers.opened(); err == nil && opened[c.ID.Ordinal] && !x.GetOpened() {
			hasFiles, _ := s.hasOpenedFiles(ctx, c) // it only explains the refusal
			x.ScanUnopened = !hasFiles
		}
		reply.Items = append(reply.Items, x)
	}
	return reply, nil
}

// Serve implements [nodepb.ReadersServer]. If it is interrupted after the request, that waits like any other, and the same call goes on.
func (s ReadersServer) Serve(ctx context.Context, req *nodepb.ServeReaderRequest) (*nodepb.Use, error) {
	checked, err := s.Check(ctx, &nodepb.CheckReaderRequest{Items: req.GetItems()})
	if err != nil {
		return nil, err
	}
	u, err := s.serve(ctx, req, checked)
	if u != nil {
		u.Items = checked.GetItems()
		s.describeUnread(ctx, u)
	}
	return u, err
}

func (s ReadersServer) serve(ctx context.Context, req *nodepb.ServeReaderRequest, checked *nodepb.CheckReaderReply) (*nodepb.Use, error) {
	stale, err := s.ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE)
	if err != nil {
		return nil, err
	}
	closed := slices.IndexFunc(checked.GetItems(), func(x *nodepb.Item) bool { return !x.GetOpened() })
	switch {
	case len(checked.GetItems()) == 0:
		return nil, message.New("use.no_items").Wrap(rpc.ErrInvalid)
	case closed >= 0 && !rpc.CallerOf(ctx).Limits.None():
		return nil, message.New("use.limited_account", "item", checked.GetItems()[closed].GetId()).Wrap(rpc.ErrDenied)
	case closed >= 0 && len(checked.GetApprovers()) == 0:
		return nil, message.New("use.no_approver").Wrap(rpc.ErrState)
	}
	r := &nodepb.UseRequest{
		Id: req.GetId(), Selection: &nodepb.Selection{}, Recipient: req.GetRecipient(), Purpose: req.GetPurpose(),
		Basis: cmp.Or(strings.TrimSpace(req.GetBasis()), "到馆查阅"),
	}
	for _, x := range checked.GetItems() {
		r.Selection.Items = append(r.Selection.Items, x.GetId())
	}
	if stale != nil && closed < 0 {
		return s.serveLocally(ctx, r)
	}

	if _, err := (UsesServer{Service: s.Service}).Request(ctx, r); err != nil {
		return nil, err
	}
	a, err := s.find(ctx, r.GetId())
	if err != nil {
		return nil, err
	}
	if err := a.checkSame(ctx, r); err != nil {
		return nil, err
	}
	if closed >= 0 || a.GetDecision() != nil {
		return s.view(ctx, a.GetId())
	}
	return s.decide(ctx, a, a.openedDecision(s.ledger.Date()), keyring.Hidden{Fields: map[string]string{sealedOpened: "yes"}})
}

// serveLocally is the rest of [ReadersServer.Serve] without a quorum, for items that are all opened.
func (s *Service) serveLocally(ctx context.Context, r *nodepb.UseRequest) (*nodepb.Use, error) {
	a, err := s.newRequest(ctx, r)
	if err != nil {
		return nil, err
	}

	s.deferring.Lock()
	defer s.deferring.Unlock()
	switch known, err := s.knownUse(a.GetId()); {
	case err == nil:
		if a, err = s.openUse(known.Use); err != nil {
			return nil, err
		}
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	if err := a.checkSame(ctx, r); err != nil {
		return nil, err
	}

	if a.GetDecision() == nil {
		if err := s.keepDecided(a.Use, a.openedDecision(s.ledger.Date()), keyring.Hidden{Fields: map[string]string{sealedOpened: "yes"}}); err != nil {
			return nil, err
		}
	}
	return s.view(ctx, a.GetId())
}

// checkSame refuses another request with the same ID, of which the first is kept.
func (a *asked) checkSame(ctx context.Context, r *nodepb.UseRequest) error {
	if a.by != call.AskerOf(rpc.CallerOf(ctx).Subject) || !proto.Equal(a.made, r) {
		return message.New("use.id_taken").Wrap(rpc.ErrState)
	}
	return nil
}

func (a *asked) isOpened() bool { return a.decision.Fields[sealedOpened] != "" }

func (a *asked) openedDecision(now time.Time) *registrypb.DecideUse {
	return &registrypb.DecideUse{
		Id: a.GetId(), Centre: a.GetCentre(), Approved: true, DecidedBy: a.account(openedDecider),
		UntilMillis: now.Add(openedValid).UnixMilli(), Restores: openedRestores,
	}
}
