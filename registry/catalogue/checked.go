package catalogue

import (
	"dengbei/registry/internal/checkeddb"
	"dengbei/registry/internal/pagesum"
)

type (
	// CheckedDB is a derived database that is replaced by an empty one when it is damaged or outdated, as the catalogue is.
	CheckedDB = checkeddb.DB
	// CheckedOptions describe a [CheckedDB].
	CheckedOptions = checkeddb.Options
	// CheckedConn is the connections of a [CheckedDB] during an operation.
	CheckedConn = checkeddb.Conn
)

var (
	// ErrOutdated is returned by an operation on a [CheckedDB] to have it replaced.
	ErrOutdated = checkeddb.ErrOutdated
	// ErrUnchecked is returned by [OpenChecked] for a database that was made without checksums.
	ErrUnchecked = pagesum.ErrUnchecked
)

// NewCheckedDB returns a database that is not open yet.
func NewCheckedDB(opts CheckedOptions) *CheckedDB { return checkeddb.New(opts) }

// CheckedFile checks every page that SQLite reads from one database. It lets other derived databases detect damage as the catalogue does.
type CheckedFile = pagesum.File

// CreateChecked writes an empty database with page checksums, and opens it like [OpenChecked].
func CreateChecked(path string) (*CheckedFile, error) {
	if err := pagesum.Create(path); err != nil {
		return nil, err
	}
	return pagesum.Open(path)
}

// OpenChecked prepares the checks for a database that [CreateChecked] made. No connection to it may be open in this process.
func OpenChecked(path string) (*CheckedFile, error) { return pagesum.Open(path) }
