package reading

import "dengbei/registry/inspection/delivery"

// Searched remembers, by record, the files of one submission in which a search for secrecy levels has found nothing. Its methods are
// the functions of the same names, and search no such file again. They must not run concurrently.
type Searched []*delivery.Searched

// of returns what is known of a record, which may be nothing.
func (s Searched) of(record int) *delivery.Searched {
	if record >= len(s) {
		return new(delivery.Searched)
	}
	if s[record] == nil {
		s[record] = new(delivery.Searched)
	}
	return s[record]
}
