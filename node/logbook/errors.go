package logbook

import "errors"

var (
	// ErrMalformed is returned for a line that is no entry.
	ErrMalformed = errors.New("not an entry of a logbook")

	// ErrUnwritable is returned when an entry cannot be kept. What it is about should not happen then.
	ErrUnwritable = errors.New("the logbook cannot be written: make room on the disk of data_dir, or have the disk checked")

	// ErrDiverged is returned when entries do not follow on those that a copy has: one of the two was changed.
	ErrDiverged = errors.New("the logbook does not go on as its copy ends")
)
