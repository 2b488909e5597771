package move

import "errors"

// ErrRefused is returned when a directory's part in a move does not allow a start or a step.
var ErrRefused = errors.New("refused because of a move")
