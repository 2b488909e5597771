package coverage

import "errors"

// ErrInvalid is returned for a file that could be read, and is not one of targets.
var ErrInvalid = errors.New("invalid targets")
