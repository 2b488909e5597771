package storage

import (
	"errors"
	"io/fs"

	"dengbei/registry/intake"
)

// DefaultClass is the protection class of a submission that names none.
const DefaultClass = "standard"

// IsNotExist also matches what the quarantine says.
func IsNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, intake.ErrNotFound)
}

// RestorePiece is how much content one message carries.
const RestorePiece = 512 << 10
