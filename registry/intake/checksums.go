package intake

import "dengbei/chunkstore/digest"

// checksums keeps those of the submissions that wait for their inspection, for at most [MaxFiles] files in all.
type checksums struct {
	byID  map[digest.Digest][][]digest.Checksum
	files int
}

func (c *checksums) keep(id digest.Digest, checks [][]check) {
	c.forget(id)
	sums := make([][]digest.Checksum, len(checks))
	for record := range checks {
		for _, file := range checks[record] {
			sums[record] = append(sums[record], file.sum)
		}
		c.files += len(sums[record])
	}
	if c.byID[id] = sums; c.files > MaxFiles {
		c.forget(id)
	}
}

func (c *checksums) forget(id digest.Digest) {
	for _, record := range c.byID[id] {
		c.files -= len(record)
	}
	delete(c.byID, id)
}

// Checksums returns those of the files of a submission in phase [Received], by record and in path order. Each is of bytes that had both
// described digests; one that is not known is zero. The result is nil after a restart, and must not be changed.
func (q *Quarantine) Checksums(id digest.Digest) [][]digest.Checksum {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.checksums.byID[id]
}
