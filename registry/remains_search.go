package registry

import "dengbei/registry/registrypb"

// remainsSearchLevel is the level from which an owner registers its searches for what an order has destroyed.
const remainsSearchLevel = 9

// maxRemainsSearches bounds the searches of one order. A paper that stays open for years gets one for each change.
const maxRemainsSearches = 1_000_000

func (t *tx) putRemainsSearch(c *registrypb.RemainsSearch) Result {
	if !validID(c.GetRepository()) || len(c.GetSealed()) == 0 || c.GetNumber() >= maxRemainsSearches {
		return refuse(RejectMalformed, "search by %q in %q", c.GetAuthority(), c.GetRepository())
	}
	order, ok := load(t, releaseKey(c.GetRepository(), c.GetManifestSequence()), &registrypb.Release{})
	if !ok {
		return refuse(RejectNotAppraised, "manifest %d of %s releases nothing", c.GetManifestSequence(), c.GetRepository())
	}
	if _, ok := t.member(c.GetAuthority()); !ok || t.centreOf(order.GetAuthority()) != c.GetAuthority() {
		return refuse(RejectNotMember, "search by %q after an order of %s", c.GetAuthority(), order.GetAuthority())
	}

	k := key(keyRemainsSearch, c.GetRepository(), byte(0), c.GetManifestSequence(), searchKind(c.GetOfCopies()), uint64(c.GetNumber()))
	if t.has(k) {
		return Result{Existing: true}
	}
	t.set(k, marshal(c))
	return Result{}
}

// searchKind keeps the two kinds of searches after an order apart, so that each is numbered by itself.
func searchKind(ofCopies bool) byte {
	if ofCopies {
		return 1
	}
	return 0
}

// RemainsSearches returns the owner's searches of its data directory after an order, oldest first.
func (r *Reader) RemainsSearches(order *registrypb.Release) ([]*registrypb.RemainsSearch, error) {
	return r.searchesAfter(order, false)
}

// CopySearches returns the owner's lists of the machines and media with the content of an order, oldest first.
func (r *Reader) CopySearches(order *registrypb.Release) ([]*registrypb.RemainsSearch, error) {
	return r.searchesAfter(order, true)
}

func (r *Reader) searchesAfter(order *registrypb.Release, ofCopies bool) ([]*registrypb.RemainsSearch, error) {
	prefix := key(keyRemainsSearch, order.GetRepository(), byte(0), order.GetManifestSequence(), searchKind(ofCopies))
	return list(r, "searches after an order", prefix, func() *registrypb.RemainsSearch { return &registrypb.RemainsSearch{} }, nil)
}
