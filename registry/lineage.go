package registry

import (
	"cmp"
	"maps"
	"slices"

	"dengbei/registry/registrypb"
)

// Version is one line of a record: the item as that registration has it.
type Version struct {
	Record  *registrypb.Record
	Ordinal int // 0 stands for every item of the record

	// Of a version that was reached from another:
	Link    *registrypb.ItemLink // the last one on the way
	Guessed bool                 // some link on the way was guessed, so that only restrictions pass
	Changed bool                 // some link on the way does not have the same files
}

// InForce is [ItemInForce].
func (v Version) InForce() bool { return ItemInForce(v.Record, v.Ordinal) }

// Lineage follows the links of items. It is the only code that does, and reads each record once, so it is for one question in one
// goroutine. Its answers count only if [Lineage.Err] is nil afterwards.
type Lineage struct {
	find    func(seq uint64) (*registrypb.Record, error)
	records map[uint64]*registrypb.Record
	related map[uint64][]*registrypb.Record
	scans   map[uint64][]Scans
	err     error

	// guesses says that an amendment without links may continue any item of its record. Apply does not guess: old logs must replay.
	guesses bool
}

// Lineage returns one for the present state.
func (r *Reader) Lineage() *Lineage { return NewLineage(r.RecordBySeq) }

// NewLineage returns one for the records that find returns.
func NewLineage(find func(seq uint64) (*registrypb.Record, error)) *Lineage {
	return &Lineage{
		find: find, guesses: true,
		records: map[uint64]*registrypb.Record{}, related: map[uint64][]*registrypb.Record{}, scans: map[uint64][]Scans{},
	}
}

func (t *tx) lineage() *Lineage {
	l := NewLineage(func(seq uint64) (*registrypb.Record, error) { return t.record(seq), nil })
	l.guesses = false
	return l
}

// Err returns the first failure to read a record.
func (l *Lineage) Err() error { return l.err }

// record returns nil after a failure, which reads as a record without links or decisions.
func (l *Lineage) record(seq uint64) *registrypb.Record {
	r, known := l.records[seq]
	if known {
		return r
	}

	r, err := l.find(seq)
	l.records[seq], l.err = r, cmp.Or(l.err, err)
	return r
}

// linksOf returns all links of a record to earlier ones.
func (l *Lineage) linksOf(r *registrypb.Record) []*registrypb.ItemLink {
	hasCopies := len(r.GetPredecessors()) > 0 // of all that would be guessed
	if !l.guesses || r.GetLinked() || hasCopies || !amendsItems(r) {
		return r.GetContinues()
	}
	guess := &registrypb.ItemLink{Other: r.GetContent().GetAmendment().GetSeq(), Guessed: true}
	return append([]*registrypb.ItemLink{guess}, r.GetContinues()...)
}

// follow returns the version at the other end of a link.
func (l *Lineage) follow(from Version, link *registrypb.ItemLink) Version {
	v := Version{Record: l.record(link.GetOther()), Link: link, Guessed: from.Guessed || link.GetGuessed()}
	v.Changed = from.Changed || !link.GetSameFiles()
	if from.Ordinal != 0 && link.GetFirst() != 0 {
		v.Ordinal = int(link.GetOtherFirst()) + from.Ordinal - int(link.GetFirst())
	}
	return v
}

// Previous returns the versions that one continues directly. At most one of them is not guessed.
func (l *Lineage) Previous(v Version) (all []Version) {
	links := l.linksOf(v.Record)
	if v.Ordinal != 0 {
		toSome := slices.IndexFunc(links, func(link *registrypb.ItemLink) bool { return link.GetFirst() != 0 })
		if toSome >= 0 {
			links = slices.Concat(links[:toSome], linksAt(links[toSome:], uint32(v.Ordinal)))
		}
	}

	for _, link := range links {
		all = append(all, l.follow(v, link))
	}
	return all
}

type lineKey struct {
	seq     uint64
	ordinal int
}

// Earlier returns all versions before one, the nearest first.
func (l *Lineage) Earlier(v Version) (all []Version) {
	seen := map[lineKey]bool{}
	for queue := []Version{v}; len(queue) > 0; queue = queue[1:] {
		for _, previous := range l.Previous(queue[0]) {
			if k := (lineKey{previous.Link.GetOther(), previous.Ordinal}); !seen[k] {
				seen[k], all, queue = true, append(all, previous), append(queue, previous)
			}
		}
	}
	return all
}

// Later returns the versions that have replaced one, oldest first.
func (l *Lineage) Later(v Version) (all []Version) {
	seen := map[uint64]bool{}
	for queue := []Version{v}; len(queue) > 0; queue = queue[1:] {
		links := queue[0].Record.GetContinuedBy()
		if v.Ordinal != 0 {
			links = linksAt(links, uint32(queue[0].Ordinal))
		}
		for _, link := range links {
			if next := l.follow(queue[0], link); !seen[link.GetOther()] {
				seen[link.GetOther()], all, queue = true, append(all, next), append(queue, next)
			}
		}
	}
	return all
}

// Newest returns the last version that is known to be the same item, which may be the one given.
func (l *Lineage) Newest(v Version) Version {
	for _, later := range l.Later(v) {
		if !later.Guessed {
			v = Version{Record: later.Record, Ordinal: later.Ordinal}
		}
	}
	return v
}

// DestroyedAt returns when an appraisal has destroyed the item that this is a version of, in milliseconds; 0 if none has. The files of
// an earlier version may still be stored, as in a container. A guessed version counts if it has just the files that were destroyed.
func (l *Lineage) DestroyedAt(v Version) int64 {
	if at := ItemDestroyedAt(v.Record, v.Ordinal); at != 0 {
		return at
	}

	newest := v
	for _, later := range l.Later(v) {
		if !later.Guessed || !later.Changed {
			newest = later
		}
	}

	r := newest.Record
	if r.GetExpired() || r.GetDestroyedAtMillis() == r.GetPurgedAtMillis() { // neither is an appraisal
		return ItemDestroyedAt(r, newest.Ordinal)
	}
	return cmp.Or(ItemDestroyedAt(r, newest.Ordinal), r.GetDestroyedAtMillis())
}

// Remnants returns the ordinals of those items of a record that are stored although their newest versions are destroyed.
func (l *Lineage) Remnants(r *registrypb.Record) (ordinals []int) {
	hasLostItems := func(other *registrypb.Record) bool {
		return other.GetDestroyedAtMillis() != 0 || len(other.GetItemVerdicts()) > 0
	}
	if r.GetDestroyedAtMillis() != 0 || !slices.ContainsFunc(l.Related(r), hasLostItems) {
		return nil
	}

	for _, link := range r.GetContinuedBy() {
		for i := range int(link.GetCount()) {
			ordinal := int(link.GetFirst()) + i
			if ItemDestroyedAt(r, ordinal) == 0 && l.DestroyedAt(Version{Record: r, Ordinal: ordinal}) != 0 {
				ordinals = append(ordinals, ordinal)
			}
		}
	}
	return ordinals
}

// All returns a version with those before, after and beside it.
func (l *Lineage) All(v Version) []Version {
	line := l.line(v)
	return append(line, l.beside(v, line)...)
}

// deciding is [Lineage.All] for terms and holds. For a whole record it goes item by item, so that the neighbours which an item had in
// another record do not count.
func (l *Lineage) deciding(v Version) []Version {
	if v.Ordinal != 0 {
		return l.All(v)
	}

	all := []Version{v}
	hasDecisions := func(r *registrypb.Record) bool {
		return r.GetKeepUntilMillis() != 0 || len(r.GetItemVerdicts())+len(r.GetHolds()) > 0
	}
	if !slices.ContainsFunc(l.Related(v.Record), hasDecisions) {
		return all
	}

	for _, link := range slices.Concat(l.linksOf(v.Record), v.Record.GetContinuedBy(), v.Record.GetUndone()) {
		if link.GetFirst() == 0 {
			other := l.follow(v, link)
			all = slices.Concat(all, []Version{other}, l.Earlier(other))
		}
		for i := range link.GetCount() {
			all = append(all, l.All(Version{Record: v.Record, Ordinal: int(link.GetFirst() + i)})[1:]...)
		}
	}
	return all
}

// Related returns the other records whose decisions may hold for items of one, or for whose items its own may, ascending.
func (l *Lineage) Related(r *registrypb.Record) (all []*registrypb.Record) {
	if known, ok := l.related[r.GetSeq()]; ok {
		return known
	}

	found := map[uint64]*registrypb.Record{}
	for _, v := range l.Earlier(Version{Record: r}) {
		found[v.Link.GetOther()] = v.Record
	}
	for queue := slices.Clone(r.GetLaterRecords()); len(queue) > 0; queue = queue[1:] {
		if _, seen := found[queue[0]]; !seen {
			found[queue[0]] = l.record(queue[0])
			queue = append(queue, found[queue[0]].GetLaterRecords()...)
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(found)), HasUndone) {
		for _, v := range l.Beside(Version{Record: r}) {
			found[v.Link.GetOther()] = v.Record
		}
	}

	for _, seq := range slices.Sorted(maps.Keys(found)) {
		all = append(all, found[seq])
	}
	l.related[r.GetSeq()] = slices.Clip(all)
	return l.related[r.GetSeq()]
}

// awaitingLinks stands for whatever an amendment without links may have. No count of decisions reaches it.
const awaitingLinks = 1 << 30

// Inherited returns a number that changes with whatever the items of a record have from their other versions, but for holds. It is 0
// if they have nothing.
func (l *Lineage) Inherited(r *registrypb.Record) uint64 {
	related := l.Related(r)
	var decisions, links uint64
	for _, other := range related {
		term := max(other.GetKeepUntilMillis(), -other.GetKeepUntilMillis())
		decisions += other.GetCorrections() + uint64(len(other.GetItemVerdicts())+len(other.GetScans())) + uint64(term)
	}

	for _, other := range append(related, r) {
		for _, link := range other.GetContinues() {
			if link.GetClosed() || link.GetExtended() || link.GetTightened() {
				decisions++
			}
		}
		decisions += uint64(len(other.GetUndone()))
		if other.GetLinked() {
			links++
		} else if len(l.linksOf(other)) > len(other.GetContinues()) {
			decisions += awaitingLinks
		}
		if other.GetDestroyedAtMillis() != 0 {
			links++
		}
	}
	if decisions == 0 {
		return 0
	}
	return decisions + links
}

// KeptUntil returns the end of the longest term that an appraisal has given to any version of an item. It is 0 if there is none, and
// may be [KeptForEver].
func (l *Lineage) KeptUntil(v Version) (millis int64) {
	for _, x := range l.deciding(v) {
		var ordinals []uint32
		if x.Ordinal != 0 {
			ordinals = append(ordinals, uint32(x.Ordinal))
		}

		whole, own := x.Record.GetKeepUntilMillis(), ItemsKeptUntil(x.Record, ordinals...)
		if whole == KeptForEver || own == KeptForEver {
			return KeptForEver
		}
		millis = max(millis, whole, own)
	}
	return millis
}

// Hold is one with the record that it was entered for.
type Hold struct {
	*registrypb.HoldRecord
	Record *registrypb.Record
}

// InForce reports whether nobody has lifted it.
func (h Hold) InForce() bool { return h.GetLiftedAtMillis() == 0 }

// holdsOfVersions returns those on any version of an item, also lifted ones.
func (l *Lineage) holdsOfVersions(v Version) (all []Hold) {
	seen := map[*registrypb.HoldRecord]bool{}
	for _, x := range l.deciding(v) {
		for _, h := range x.Record.GetHolds() {
			names := x.Ordinal == 0 || len(h.GetItems()) == 0 || hasOrdinal(h.GetItems(), uint32(x.Ordinal))
			if !names || seen[h] {
				continue
			}
			if seen[h] = true; !l.wasCopied(h, x.Record, v.Record) {
				all = append(all, Hold{h, x.Record})
			}
		}
	}
	return all
}

// wasCopied reports whether release 0.6 has copied the hold of one record on the way to another. The copy then counts in its place.
func (l *Lineage) wasCopied(h *registrypb.HoldRecord, from, to *registrypb.Record) bool {
	if from.GetSeq() >= to.GetSeq() {
		return false
	}
	return slices.ContainsFunc(append(l.Related(to), to), func(r *registrypb.Record) bool {
		return r.GetSeq() <= to.GetSeq() && holdOf(r, CarriedHoldID(h, r.GetSeq())) != nil
	})
}

// Holds returns those on any version of an item and on its scans, also lifted ones. A scan has those of its item.
func (l *Lineage) Holds(v Version) (all []Hold) {
	if v.Record.GetScanOf() != nil {
		for _, scanned := range l.Scanned(v) {
			all = append(all, l.Holds(scanned)...)
		}
		return distinctHolds(all)
	}

	all = l.holdsOfVersions(v)
	for _, scans := range l.Scans(v.Record) {
		if v.Ordinal == 0 || slices.Contains(scans.Items, v.Ordinal) {
			for _, h := range scans.Record.GetHolds() {
				if !l.wasCopied(h, scans.Record, v.Record) {
					all = append(all, Hold{h, scans.Record})
				}
			}
		}
	}
	return all
}

func distinctHolds(all []Hold) (distinct []Hold) {
	for _, h := range all {
		if !slices.ContainsFunc(distinct, func(other Hold) bool { return other.HoldRecord == h.HoldRecord }) {
			distinct = append(distinct, h)
		}
	}
	return distinct
}

// Held reports whether one of [Lineage.Holds] is in force, or a record that might have one cannot be read.
func (l *Lineage) Held(v Version) bool {
	return slices.ContainsFunc(l.Holds(v), Hold.InForce) || l.err != nil
}

// versionsOf returns those of some items of a record, or without ordinals the one that stands for all.
func versionsOf(r *registrypb.Record, ordinals []uint32) (all []Version) {
	for _, ordinal := range ordinals {
		all = append(all, Version{Record: r, Ordinal: int(ordinal)})
	}
	if len(all) == 0 {
		all = append(all, Version{Record: r})
	}
	return all
}

// held reports a hold on any version of some items of a record, or of any.
func (t *tx) held(r *registrypb.Record, ordinals ...uint32) bool {
	l := t.lineage()
	return slices.ContainsFunc(versionsOf(r, ordinals), func(v Version) bool { return slices.ContainsFunc(l.holdsOfVersions(v), Hold.InForce) })
}

// keptByVersions reports whether an appraisal of another version keeps one of some items of a record, or of any.
func (t *tx) keptByVersions(r *registrypb.Record, ordinals ...uint32) bool {
	if len(r.GetContinues())+len(r.GetContinuedBy())+len(r.GetUndone()) == 0 {
		return false
	}
	l := t.lineage()
	return slices.ContainsFunc(versionsOf(r, ordinals), func(v Version) bool { return isBeyond(l.KeptUntil(v), t.meta.now) })
}
