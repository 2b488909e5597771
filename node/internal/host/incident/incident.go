// Package incident reports what a person must look at: it writes to the log and raises an alarm.
package incident

import (
	"log/slog"
	"sync"
	"time"

	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// Reporter reports the incidents of one node. It is safe for concurrent use.
type Reporter struct {
	log   *slog.Logger
	board *alarm.Board

	mu    sync.Mutex        // guards files
	files map[string]string // which file an incident is about, by its text
}

// NewReporter returns a reporter that logs to log and raises alarms on board.
func NewReporter(log *slog.Logger, board *alarm.Board) *Reporter {
	return &Reporter{log: log, board: board}
}

// Raise logs an incident and keeps it until somebody acknowledges it.
func (r *Reporter) Raise(kind alarm.Kind, what *message.Message, err error) {
	r.log.Error(what.Text, "alarm", kind, "err", err)
	r.board.RaiseError(kind, "", what.Wrap(err), time.Now())
}

// Halt is [Reporter.Raise] for a fault that lasts until the process ends. It cannot be acknowledged.
func (r *Reporter) Halt(kind alarm.Kind, what *message.Message, err error) {
	r.log.Error(what.Text, "alarm", kind, "err", err)
	r.board.HoldError(kind, what.Wrap(err))
}

// For returns [Reporter.Raise] for one kind of alarm.
func (r *Reporter) For(kind alarm.Kind) func(what *message.Message, err error) {
	return func(what *message.Message, err error) { r.Raise(kind, what, err) }
}

// Logger returns a logger whose errors also raise an alarm of this kind.
func (r *Reporter) Logger(kind alarm.Kind) *slog.Logger { return r.board.Logger(r.log, kind) }
