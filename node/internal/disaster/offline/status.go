package offline

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// stock is the carriers of the centre at one moment.
type stock struct {
	all       *carrier.Inventory
	outdated  map[string]bool
	uncertain map[string]bool // those of the outdated that only may have destroyed content
}

func (s *Service) stock(ctx context.Context) (v stock, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return v, err
	}
	return s.readStock(ctx)
}

func (s *Service) readStock(ctx context.Context) (v stock, err error) {
	if v.all, err = s.c.Offsite.AllCarriers(); err != nil {
		return v, err
	}
	outdated, err := s.c.Whereabouts.Outdated(ctx, v.all)
	v.outdated, v.uncertain = outdated.All, outdated.Uncertain
	if errors.Is(err, rpc.ErrRecovering) { // the orders are on the media, which a recovery has to list and read
		return v, nil
	}
	return v, err
}

// of returns the carriers of a set that count, without those that wait for their destruction, or of which only the announcement is known.
func (v stock) of(set string, counts func(*carrier.Entry) bool) *carrier.Inventory {
	announced := map[string]bool{}
	for _, e := range v.all.Entries() {
		announced[e.Number] = e.IsAnnounced()
	}

	return v.all.Only(func(e *carrier.Entry) bool {
		number := cmp.Or(e.Contents.PartOf, e.Number)
		return e.Set == set && counts(e) && !v.outdated[number] && !announced[number]
	})
}

func (v stock) outdatedOf(set string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.outdated)), func(number string) bool { return v.all.Find(number).Set != set })
}

func (v stock) uncertainOf(set string) []string {
	return slices.DeleteFunc(v.outdatedOf(set), func(number string) bool { return !v.uncertain[number] })
}

// eachRecord visits the records that this centre keeps or has destroyed, up to the log's size at the call.
func (s *Service) eachRecord(ctx context.Context, visit func(*registrypb.Record) error) error {
	state := s.c.Ledger.State()
	size := state.Size()
	for rec, err := range ledger.Records(ctx, state, state.Kept(s.c.Node.Centre)...) {
		if err == nil && rec.GetSeq() < size {
			err = visit(rec)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isDestroyed is false for a record that is only blocked.
func isDestroyed(rec *registrypb.Record) bool { return recordinfo.StandingOf(rec).Gone() }

// holdings tells which records some carriers of a set can bring back and prove.
type holdings struct {
	set      string
	carriers *carrier.Inventory
	coverage carrier.Coverage
	readable bool
	system   carrier.Contents  // of the newest medium with a system backup
	backups  map[string]uint64 // cache: the first backup that a repository lacks
}

func holdingsOf(set string, carriers *carrier.Inventory) *holdings {
	h := &holdings{set: set, carriers: carriers, coverage: carriers.Coverage(), backups: map[string]uint64{}}
	for _, e := range carriers.Entries() {
		if h.readable = h.readable || e.Kind == carrier.Readable; e.Contents.System >= max(h.system.System, 1) {
			h.system = e.Contents
		}
	}
	return h
}

func (h *holdings) has(rec *registrypb.Record, lost bool) bool {
	if lost && h.incomplete(rec.GetRepository()) {
		return false
	}
	_, whole := h.coverage.Of(rec.GetAuthority(), rec.GetSeq())
	return whole && rec.GetSeq() < h.system.System && (h.readable || rec.GetManifestSequence() < h.firstLacking(rec.GetRepository()))
}

func (h *holdings) incomplete(repository string) bool {
	return slices.ContainsFunc(h.carriers.Entries(), func(e *carrier.Entry) bool { return e.Repository == repository && e.Contents.Incomplete })
}

// firstLacking is 0 if a carrier leaves out what an order has released, and the set lacks the files that replace it.
func (h *holdings) firstLacking(repository string) uint64 {
	first, ok := h.backups[repository]
	if !ok {
		first = h.carriers.Gaps(repository, h.set)[0].From.Manifest
		if slices.ContainsFunc(h.carriers.Entries(), func(e *carrier.Entry) bool {
			return e.Repository == repository && e.From.Manifest < first && e.Contents.Orders[repository] >= first
		}) {
			first = 0
		}
		h.backups[repository] = first
	}
	return first
}

// Show implements [nodepb.OfflineSetsServer].
func (s Server) Show(ctx context.Context, _ *nodepb.ShowOfflineSetsRequest) (*nodepb.OfflineSetsReply, error) {
	return s.Status(ctx)
}

// Status counts the records on each set.
func (s *Service) Status(ctx context.Context) (*nodepb.OfflineSetsReply, error) {
	v, err := s.stock(ctx)
	if err != nil {
		return nil, err
	}
	beforeSplit, err := s.c.Offsite.SetsBeforeSplit(v.all)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.OfflineSetsReply{}
	var read, imaged []*holdings
	for _, e := range v.all.Only(func(e *carrier.Entry) bool { return !e.Away() && !e.Gone }).Entries() {
		i := slices.IndexFunc(reply.GetSets(), func(x *nodepb.OfflineSet) bool { return x.GetName() == e.Set })
		if i < 0 {
			i = len(reply.GetSets())
			read = append(read, holdingsOf(e.Set, v.of(e.Set, (*carrier.Entry).Sound)))
			imaged = append(imaged, holdingsOf(e.Set, v.of(e.Set, func(e *carrier.Entry) bool { return e.Sound() || e.Holds() && e.ImageRead })))
			escrowed := imaged[i].system.Escrowed && !beforeSplit[e.Set]
			reply.Sets = append(reply.Sets, &nodepb.OfflineSet{
				Name: e.Set, Readable: e.Kind == carrier.Readable, Escrowed: escrowed, Outdated: v.outdatedOf(e.Set), Uncertain: v.uncertainOf(e.Set),
			})
		}
		if x := reply.Sets[i]; e.Holds() && !slices.Contains(x.GetMedia(), string(e.Medium)) {
			x.Media = append(x.Media, string(e.Medium))
		}
	}
	return reply, s.eachRecord(ctx, func(rec *registrypb.Record) error {
		if isDestroyed(rec) || registry.Blocked(rec) {
			return nil
		}
		reply.Records++
		lost := s.c.Losses.Has(rec.GetNumber())
		for i, x := range reply.GetSets() {
			if read[i].has(rec, lost) {
				x.Records++
			}
			if imaged[i].has(rec, lost) {
				x.ImagedRecords++
			}
		}
		return nil
	})
}
