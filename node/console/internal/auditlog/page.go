package auditlog

import (
	"slices"

	"dengbei/node/logbook"
)

// Page is the newest part of what a search finds.
type Page struct {
	Rows       []Row  // the newest first
	From, Last uint64 // what was looked through
	Earlier    uint64 // the last entry of the next page; 0 if there is none
	Loads      int    // page loads that match a search, and are not shown
	Unreadable int
}

// Page reads backwards from the entry last, until it has most rows or [searchedBlocks] were read.
func (s *Search) Page(first, last uint64, most int) (p Page, _ error) {
	p.From, p.Last = last+1, last
	ended := map[uint64]bool{}
	for blocks := 0; blocks < searchedBlocks && p.From > first && len(p.Rows) < most; blocks++ {
		from := max(first, p.From-min(p.From, s.blockSize()))
		rows, err := s.block(from, p.From-1)
		if err != nil {
			return p, err
		}
		p.From = from
		for _, r := range slices.Backward(rows) {
			if ended[r.Begun] = true; ended[r.Number] && !s.loads { // its end stands for both
				continue
			}
			if r.hidden {
				p.Loads++
			} else if p.Rows = append(p.Rows, r); len(p.Rows) == most {
				p.From = r.Number
				break
			}
		}
	}
	if p.Unreadable = s.unreadable; p.From > first {
		p.Earlier = p.From - 1
	}
	return p, nil
}

// Export gives write all that is found, oldest first and in words. It breaks off at a line that cannot be read, so that no file hides it.
func (s *Search) Export(first, last uint64, write func(logbook.Entry) error) error {
	for ; first <= last; first += s.blockSize() {
		rows, err := s.block(first, min(last, first+s.blockSize()-1))
		if err == nil && s.unreadable > 0 {
			err = logbook.ErrMalformed
		}
		for i := 0; err == nil && i < len(rows); i++ {
			if !rows[i].hidden {
				err = write(rows[i].translated(s.c))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
