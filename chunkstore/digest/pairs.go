package digest

// queueLength is how many contents wait at most.
const queueLength = 1024

// Pairs is [Pair] for many contents, one after the other. It keeps small ones and hashes them together, which takes a third of the time or
// less where the processor can work on several at once. It is for one goroutine.
type Pairs struct {
	// RoomBytes is how much it keeps in memory, at most. A content of more than a quarter of that is hashed as it comes.
	RoomBytes int

	held    []byte
	waiting []queued
	begun   int   // where the present content begins in held
	large   *Pair // has the present content instead, if not nil
}

// queued is a content that waits, and where its digests go.
type queued struct {
	from, to    int
	sha256, sm3 *Digest
}

// Begin begins a content. What was written of one that has not ended is dropped.
func (p *Pairs) Begin() { p.held, p.large = p.held[:p.begun], nil }

// Write adds b to the content; it never fails.
func (p *Pairs) Write(b []byte) (int, error) {
	if p.large == nil && len(p.held)-p.begun+len(b) > p.RoomBytes/4 {
		p.large = NewPair()
		p.large.Write(p.held[p.begun:])
		p.held = p.held[:p.begun]
	}
	if p.large != nil {
		return p.large.Write(b)
	}
	if need := len(p.held) + len(b); need > cap(p.held) {
		p.held = append(make([]byte, 0, min(4*need, p.RoomBytes)), p.held...)
	}
	p.held = append(p.held, b...)
	return len(b), nil
}

// End ends the content. Its digests are stored in sha256 and sm3 by this or a later call, [Pairs.Flush] at the latest.
func (p *Pairs) End(sha256, sm3 *Digest) {
	if p.large != nil {
		*sha256, *sm3 = p.large.Sums()
		p.large = nil
		return
	}
	p.waiting = append(p.waiting, queued{p.begun, len(p.held), sha256, sm3})
	if p.begun = len(p.held); p.begun > p.RoomBytes-p.RoomBytes/4 || len(p.waiting) == queueLength {
		p.Flush()
	}
}

// Flush stores the digests of all contents that have ended. It is not for the middle of one.
func (p *Pairs) Flush() {
	contents := make([][]byte, len(p.waiting))
	for i, q := range p.waiting {
		contents[i] = p.held[q.from:q.to]
	}
	for i, sum := range SM3OfEach(contents) {
		*p.waiting[i].sm3 = sum
	}
	for i, sum := range OfEach(contents) {
		*p.waiting[i].sha256 = sum
	}
	clear(p.waiting)
	p.held, p.waiting, p.begun = p.held[:0], p.waiting[:0], 0
}
