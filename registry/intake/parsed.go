package intake

import (
	"cmp"
	"io"
	"path/filepath"

	"dengbei/chunkstore/digest"
)

// A description is kept parsed if it has between so many bytes: a shorter one takes some milliseconds, and a longer one too much memory.
const minKeptParsedBytes, maxKeptParsedBytes = 256 << 10, 64 << 20

// parsed is the latest long description, which the inspection and the registration ask for again.
type parsed struct {
	id     digest.Digest
	stored digest.Digest // of its file
	sub    *Submission
}

// newParsed returns what is kept of sub, whose file has text, or nil.
func newParsed(id digest.Digest, sub *Submission, text []byte) *parsed {
	if len(text) < minKeptParsedBytes || len(text) > maxKeptParsedBytes {
		return nil
	}
	return &parsed{id: id, stored: digest.Of(text), sub: asParsed(sub)}
}

// asParsed returns a copy of a valid s that equals what [Parse] reads from its encoding.
func asParsed(s *Submission) *Submission {
	c := ordered(s)
	c.Agencies = append([]string(nil), s.Agencies...)
	for i := range c.Records {
		r := &c.Records[i]
		r.Secrecy, r.Metadata, r.BasicCatalogue = cmp.Or(r.Secrecy, SecrecyPublic), append([]Element(nil), r.Metadata...), false
		r.EarlierRules = false
		for j := range r.Files {
			r.Files[j].ModTime = describedTime(r.Files[j].ModTime)
		}
	}
	return c
}

// awaitsDecision reports whether the description of a submission in a phase is going to be read more than once.
func awaitsDecision(phase Phase) bool { return phase == Received || phase == Inspected }

// keepParsed lets p, unless it is nil, take the place of the one before.
func (q *Quarantine) keepParsed(p *parsed) {
	if p == nil {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if s, here := q.index.get(p.id); here && awaitsDecision(s.Phase) { // it may have been erased meanwhile
		q.parsed = p
	}
}

// forgetParsed drops the description of id. q.mu is held.
func (q *Quarantine) forgetParsed(id digest.Digest) {
	if q.parsed != nil && q.parsed.id == id {
		q.parsed = nil
	}
}

// keptParsed returns the description of id if it is kept, and its file still has the same bytes. Otherwise it returns nil.
func (q *Quarantine) keptParsed(id digest.Digest) *Submission {
	sub, stored := q.takeParsed(id)
	if sub == nil {
		return nil
	}

	f, err := q.root.Open(filepath.Join(id.Hex(), submissionName))
	if err != nil {
		return nil
	}
	defer f.Close()
	sum := digest.SHA256.New()
	if _, err := io.Copy(sum, io.LimitReader(f, maxKeptParsedBytes+1)); err != nil || digest.FromHash(digest.SHA256, sum) != stored {
		return nil
	}
	return sub
}

// takeParsed returns a copy of what is kept of id, or nil. The description of an accepted submission is given away, so that its backup
// does not run beside a second one.
func (q *Quarantine) takeParsed(id digest.Digest) (_ *Submission, stored digest.Digest) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := q.parsed
	if p == nil || p.id != id {
		return nil, stored
	}
	if s, _ := q.index.get(id); s.Phase == Accepted {
		q.parsed = nil
		return p.sub, p.stored
	}
	return asParsed(p.sub), p.stored // under the lock, since the next caller may be given p.sub
}
