package importplan

import (
	"errors"
	"fmt"
	"io/fs"

	"dengbei/node/internal/host/clip"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

var (
	// ErrAway is returned when the source is unmounted, empty, stale or does not answer. No file is to blame, and it may come back.
	ErrAway = errors.New("the source is away")
	// ErrIrregular is returned for a link, a device or a pipe.
	ErrIrregular error = message.New("import_plan.link")
	// ErrNoItem is returned for a key that the plan does not have.
	ErrNoItem = fmt.Errorf("no such item in the plan: %w", fs.ErrNotExist)
)

// awayError is an [ErrAway] in the words of its message.
type awayError struct{ *message.Message }

// Unwrap returns [ErrAway].
func (awayError) Unwrap() error { return ErrAway }

func away(path string) error { return awayError{message.New("import_plan.away", "path", path)} }

func invalid(m *message.Message) error { return m.Wrap(rpc.ErrInvalid) }

// forCaller makes a source that is away the fault of a request, which cannot wait for it.
func forCaller(err error) error {
	if cause, ok := errors.AsType[awayError](err); ok {
		return invalid(cause.Message)
	}
	return err
}

// short fits a value into a message.
func short(value string) string { return clip.Bytes(value, 200) }
