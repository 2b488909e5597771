package ingest

import (
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// maxKeptSearches is how many searches wait for their inspection. One takes two bytes for each file.
const maxKeptSearches = 32

// searches passes what the gate has searched for secrecy levels on to the inspection. A submission's ID covers its files and how they
// are read, so an entry cannot become outdated. Without one, as after a restart, the inspection searches everything.
type searches struct {
	mu   sync.Mutex // guards byID
	byID map[digest.Digest]search
}

func (s *searches) keep(id digest.Digest, searched search) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil || len(s.byID) == maxKeptSearches { // some may never be inspected
		s.byID = map[digest.Digest]search{}
	}
	s.byID[id] = searched
}

// take gives the search of a submission to one caller, who may keep it again.
func (s *searches) take(id digest.Digest, sub *intake.Submission) search {
	s.mu.Lock()
	defer s.mu.Unlock()
	searched, ok := s.byID[id]
	if !ok {
		return newSearch(sub)
	}
	delete(s.byID, id)
	return searched
}
