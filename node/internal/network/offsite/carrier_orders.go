package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// releasedFile is where a file that an order has released goes on carriers.
type releasedFile struct {
	at      carrier.Mark
	order   *registrypb.Release
	content bool // it is a pack or a document
	guessed bool // a manifest is lost, or nothing says from which packs a later one was made
}

// releasedFiles caches [Service.releasedBy], which reads all earlier manifests.
type releasedFiles struct {
	mu sync.Mutex // guards of; held while manifests are read
	of map[string]releasedAnswer
}

// releasedAnswer holds until a manifest that it had to do without comes back, as all do in a recovery from media.
type releasedAnswer struct {
	files []releasedFile
	lost  []*registrypb.Manifest
}

// releasedBy returns the files that an order has released, and those from which earlier orders had repacked them.
func (s *Service) releasedBy(ctx context.Context, x *registrypb.Release) (found []releasedFile, _ error) {
	s.released.mu.Lock()
	defer s.released.mu.Unlock()
	key := fmt.Sprint(x.GetRepository(), " ", x.GetManifestSequence())
	if known, ok := s.released.of[key]; ok && !slices.ContainsFunc(known.lost, s.repos.HasManifest) {
		return known.files, nil
	}
	orders, err := s.ledger.State().Releases(x.GetRepository())
	if err != nil {
		return nil, err
	}
	history, err := s.ledger.State().LossHistory(x.GetRepository())
	if err != nil {
		return nil, err
	}

	orders = slices.DeleteFunc(orders, func(o *registrypb.Release) bool { return o.GetManifestSequence() >= x.GetManifestSequence() })
	l, wanted := loading{service: s, repository: x.GetRepository()}, map[string]releasedFile{}
	if err := s.addReleased(ctx, wanted, false, x); err != nil {
		return nil, err
	}

	var lost []*registrypb.Manifest
	for sequence := x.GetManifestSequence(); sequence > 0; sequence-- {
		m, err := s.ledger.State().Manifest(x.GetRepository(), sequence)
		if err != nil {
			return nil, err
		}
		files, err := l.brought(ctx, sequence)
		if errors.Is(err, rpc.ErrLost) { // it may have brought any of them
			if err := s.requireRecovered(); err != nil {
				return nil, err
			}
			found, lost = append(found, releasedFile{at: carrier.Mark{Manifest: sequence}, order: x, content: true, guessed: true}), append(lost, m)
			continue
		}
		if err != nil {
			return nil, err
		}
		follow, sure := false, false
		for _, f := range history { // see toWrite
			if f.GetFoundSequence() == sequence {
				files = append(files, manifest.File{Name: f.GetName()})
			}
		}
		for i, f := range files {
			file, ok := wanted[f.Name]
			if !ok {
				continue
			}
			_, document := filestore.DocumentDigest(f.Name)
			pack := strings.HasPrefix(f.Name, "data/")
			file.at, file.content = carrier.Mark{Manifest: sequence, Files: uint64(i)}, pack || document
			found = append(found, file)
			follow, sure = follow || pack, sure || (pack && !file.guessed)
		}
		if !follow {
			continue
		}
		sources, named := repackedFrom(m, orders)
		if err := s.addReleased(ctx, wanted, !sure || !named, sources...); err != nil {
			return nil, err
		}
	}

	if s.released.of == nil {
		s.released.of = map[string]releasedAnswer{}
	}
	s.released.of[key] = releasedAnswer{found, lost}
	return found, nil
}

// requireRecovered keeps a new server from asking for the destruction of media that it has yet to read.
func (s *Service) requireRecovered() error {
	recovering, err := s.repos.Recovering()
	if recovering {
		return message.New("recovery.pending").Wrap(rpc.ErrRecovering)
	}
	return err
}

// addReleased notes for each file of some orders which of them has released it.
func (s *Service) addReleased(ctx context.Context, files map[string]releasedFile, guessed bool, orders ...*registrypb.Release) error {
	for _, x := range orders {
		doc, err := s.repos.Order(ctx, x)
		if err != nil && !errors.Is(err, rpc.ErrLost) { // the caller meets a lost manifest in its turn
			return err
		}
		for _, name := range doc.Released {
			if known, ok := files[name]; !ok || known.guessed || !guessed {
				files[name] = releasedFile{order: x, guessed: guessed}
			}
		}
	}
	return nil
}

// repackedFrom returns those of some orders whose released packs may be the source of the packs that a manifest has brought.
func repackedFrom(m *registrypb.Manifest, orders []*registrypb.Release) (sources []*registrypb.Release, named bool) {
	if m.GetSnapshot() != "" { // a backup brings new data
		return nil, true
	}
	for _, x := range orders {
		if x.GetRewritten() == m.GetSequence() {
			return []*registrypb.Release{x}, true
		}
	}
	return orders, false // no order names a salvage, or a plan that was made again
}

// isOn goes by whole backups for a plain carrier, which has their records' proofs too.
func (f releasedFile) isOn(e *carrier.Entry) bool {
	if e.Contents.PartOf != "" {
		return f.content && e.Contents.Orders[e.Repository] < f.order.GetManifestSequence() && e.From.Compare(f.at) <= 0 && f.at.Compare(e.To) < 0
	}
	return e.Written.UnixMilli() <= f.order.GetReleasedAtMillis() && e.From.Manifest <= f.at.Manifest && e.To.Compare(carrier.Mark{Manifest: f.at.Manifest}) > 0
}

// mediumHas reports whether a medium, apart from its parts, has something that an order destroys. The catalogue and the proofs of single
// items outlive them. A registry export has the sealed title that a purge erases.
func (s *Service) mediumHas(e *carrier.Entry, x *registrypb.Release) bool {
	// A medium notes only its own centre's orders, so for those of a centre that was merged with it later, the time decides.
	erased := e.Centre != x.GetAuthority() && e.Written.UnixMilli() > x.GetReleasedAtMillis()
	has := func(seq uint64) bool {
		rec, err := s.ledger.State().RecordBySeq(seq)
		return err != nil || e.Contents.Has(rec.GetAuthority(), seq) || x.GetTerms().GetPurge() != nil && seq < e.Contents.System && !erased
	}
	return e.Contents.Orders[x.GetRepository()] < x.GetManifestSequence() &&
		(slices.ContainsFunc(x.GetRecords(), has) || e.Kind == carrier.Readable && slices.ContainsFunc(x.GetItemRecords(), has))
}

// Evidence says how a carrier is known to have something that an order has destroyed. A higher value is stronger.
type Evidence int

// The kinds of evidence.
const (
	OlderPacks Evidence = iota + 1 // it has packs of earlier orders from before the records came, and so at most files that they share
	Guessed                        // the manifests cannot tell
	Traced
)

// Affected is a carrier that an order concerns.
type Affected struct {
	*carrier.Entry
	Evidence Evidence
}

// AffectedCarriers returns the carriers to which something may have been written that an order has destroyed. A medium stands for its parts.
// The manifest first has brought the first of the order's records; it is 0 if that is not known.
func (s *Service) AffectedCarriers(ctx context.Context, all *carrier.Inventory, x *registrypb.Release, first uint64) (affected []Affected, _ error) {
	evidence := map[string]Evidence{} // by number
	for _, e := range all.Entries() {
		lost, err := s.hasLostCopy(e, x)
		if err != nil {
			return nil, err
		}
		if lost || (e.Kind != "" && s.mediumHas(e, x)) {
			evidence[e.Number] = Traced
			continue
		}
		if e.Repository != x.GetRepository() {
			continue
		}

		files, err := s.releasedBy(ctx, x)
		if err != nil {
			return nil, err
		}
		number := cmp.Or(e.Contents.PartOf, e.Number)
		for _, f := range files {
			if f.isOn(e) {
				evidence[number] = max(evidence[number], f.evidence(x, first))
			}
		}
	}

	for _, e := range all.Entries() {
		if evidence[e.Number] != 0 {
			affected = append(affected, Affected{Entry: e, Evidence: evidence[e.Number]})
		}
	}
	return affected, nil
}

func (f releasedFile) evidence(x *registrypb.Release, first uint64) Evidence {
	switch {
	case f.order.GetManifestSequence() != x.GetManifestSequence() && f.at.Manifest < first:
		return OlderPacks
	case f.guessed:
		return Guessed
	}
	return Traced
}

// Outdated has the numbers of the carriers that the papers of disposals and purges want destroyed.
type Outdated struct {
	All       map[string]bool
	Uncertain map[string]bool // those of them that no paper knows to have the content
}

// DestructionOf returns what the witnesses have stated about a carrier, or nil.
func DestructionOf(e *carrier.Entry) *nodepb.CarrierDestruction {
	d := e.Destruction
	if d == nil {
		return nil
	}
	return &nodepb.CarrierDestruction{Number: e.Number, Witnesses: d.Witnesses[:], Method: e.GivenUp, Lost: d.Lost, By: d.By, ByName: d.ByName,
		AtMillis: e.ReportedAt().UnixMilli()}
}
