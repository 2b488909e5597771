package remains

import (
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Kinds of places that keep a paper open. They are public: add, never rename.
const (
	openSubmission = "submission" // its receipt number
	openStore      = "store"      // its path in the data directory
)

// MissingKey is the kind of open place that stands for an order or a search which this centre cannot open. Its subject is the repository.
const MissingKey = "missing_key"

// sealedSearch is the sealed field of a search, with a [nodepb.PlaceSearch] as JSON.
const sealedSearch = "search"

// history is what the registry has of the remains of one order.
type history struct {
	lists    leftover.Lists
	searches []*nodepb.PlaceSearch // oldest first
	unread   bool                  // a search is sealed to a key that this centre lacks
}

// Show returns the registered searches after an order, and the places in which content is known to remain.
func (s *Service) Show(order *registrypb.Release) (searches []*nodepb.PlaceSearch, open []*nodepb.OtherCopy, _ error) {
	h, err := s.historyOf(order)
	if h == nil || err != nil {
		return nil, nil, err
	}

	servers := h.servers()
	if h.unread { // it may have cleared or named any place of an earlier server
		servers, open = []string{s.c.ServerID}, []*nodepb.OtherCopy{{Kind: MissingKey, Subject: order.GetRepository()}}
	}
	for _, server := range servers {
		open = append(open, h.openAt(server)...)
	}
	return h.searches, open, nil
}

// historyOf returns nil without the key of an order, and for one that names no record.
func (s *Service) historyOf(order *registrypb.Release) (*history, error) {
	lists, err := s.c.Leftovers.ListsOf(order)
	if lists == nil || err != nil {
		return nil, err
	}
	all, err := s.c.Ledger.State().RemainsSearches(order)
	if err != nil {
		return nil, err
	}

	h := &history{lists: lists}
	for _, stored := range all {
		hidden, err := s.c.Keys.OpenHidden(stored.GetSealed())
		h.unread = h.unread || err != nil
		if hidden.Fields[sealedSearch] == "" {
			continue
		}

		search := &nodepb.PlaceSearch{}
		if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal([]byte(hidden.Fields[sealedSearch]), search); err != nil {
			return nil, err
		}
		h.searches = append(h.searches, search)
	}
	return h, nil
}

// servers returns those that have issued the order, found something or searched, and are not named as former ones.
func (h *history) servers() (all []string) {
	add := func(server string) {
		if !slices.Contains(all, server) {
			all = append(all, server)
		}
	}
	for i, list := range h.lists {
		if i == 0 || len(list.Entries) > 0 {
			add(list.Server)
		}
	}
	for _, search := range h.searches {
		add(search.GetCentre())
	}

	left := FormerServers(h.searches)
	return slices.DeleteFunc(all, func(server string) bool { return slices.Contains(left, server) })
}

// FormerServers returns the IDs of those that have left with remains or without a search. People must destroy their disks.
func FormerServers(searches []*nodepb.PlaceSearch) (ids []string) {
	for _, search := range searches {
		for _, p := range search.GetPlaces() {
			if p.GetOutcome() == former {
				ids = append(ids, p.GetName())
			}
		}
	}
	return ids
}

// unfinished returns the servers that have not searched yet, or still have something.
func (h *history) unfinished() []string {
	return slices.DeleteFunc(h.servers(), func(server string) bool { return len(h.outcomesAt(server)) > 0 && len(h.openAt(server)) == 0 })
}

// outcomesAt returns the newest outcome of each store and submission of a server.
func (h *history) outcomesAt(server string) map[string]string {
	known := map[string]string{}
	for _, search := range h.searches {
		if search.GetCentre() != server {
			continue
		}
		for _, p := range slices.Concat(search.GetPlaces(), search.GetSubmissions()) {
			known[p.GetName()] = p.GetOutcome()
		}
	}
	return known
}

// openAt returns the places of a server that keep the paper open.
func (h *history) openAt(server string) (open []*nodepb.OtherCopy) {
	known := h.outcomesAt(server)
	for _, id := range h.lists.Of(server).IDs() {
		if number := intake.ReceiptNumber(id.Hex()); isOpen(known, number) {
			open = append(open, &nodepb.OtherCopy{Kind: openSubmission, Subject: number})
		}
	}

	for _, d := range datadir.Declarations() {
		if known[string(d.Store)] == found && d.Store != datadir.Quarantine { // which is named by its submissions
			open = append(open, &nodepb.OtherCopy{Kind: openStore, Subject: string(d.Store)})
		}
	}
	return open
}

// isOpen reports whether a place is still to be searched.
func isOpen(known map[string]string, name string) bool {
	return known[name] == "" || known[name] == found
}
