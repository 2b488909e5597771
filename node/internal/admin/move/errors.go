package move

import (
	"errors"

	"dengbei/node/status/message"
)

// ErrRefused is returned when a directory's part in a move does not allow a start or a step.
var ErrRefused = errors.New("refused because of a move")

// refusal is in both languages, because a service's journal does not know its reader's.
type refusal struct{ why *message.Message }

// Error implements error.
func (r refusal) Error() string {
	chinese, _ := message.Translator{}.Detail(r.why)
	return chinese + "。\n" + r.why.Text
}

// Unwrap returns [ErrRefused].
func (refusal) Unwrap() error { return ErrRefused }
