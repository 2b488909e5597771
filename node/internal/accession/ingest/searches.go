package ingest

import (
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/reading"
)

// maxKeptSearches is how many searches wait for their inspection. One takes a byte for each file.
const maxKeptSearches = 32

// searches passes what the gate has searched for secrecy levels on to the inspection. A submission's ID covers its files and how they
// are read, so an entry cannot become outdated. Without one, as after a restart, the inspection searches everything.
type searches struct {
	mu   sync.Mutex // guards byID
	byID map[digest.Digest]reading.Searched
}

func (s *searches) keep(id digest.Digest, searched reading.Searched) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil || len(s.byID) == maxKeptSearches { // some may never be inspected
		s.byID = map[digest.Digest]reading.Searched{}
	}
	s.byID[id] = searched
}

// take gives the search of a submission to one caller.
func (s *searches) take(id digest.Digest, sub *intake.Submission) reading.Searched {
	s.mu.Lock()
	defer s.mu.Unlock()
	searched, ok := s.byID[id]
	if !ok {
		return make(reading.Searched, len(sub.Records))
	}
	delete(s.byID, id)
	return searched
}
