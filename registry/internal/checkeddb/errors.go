package checkeddb

import "errors"

var (
	// ErrOutdated is returned by an operation that finds the database filled from another source, so that it is replaced.
	ErrOutdated = errors.New("the database is outdated")
	// ErrNotRemoved is returned when a database has to be replaced and cannot be deleted.
	ErrNotRemoved = errors.New("the old database cannot be deleted")
)
