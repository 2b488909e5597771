package catalogue

import "dengbei/registry/internal/pagesum"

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
