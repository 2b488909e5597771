package alarm

import (
	"context"
	"log/slog"

	"dengbei/node/status/message"
)

// Logger returns log for a part of which every error is an incident of one kind. Loggers that are derived from it only log.
func (b *Board) Logger(log *slog.Logger, kind Kind) *slog.Logger {
	return slog.New(raising{log.Handler(), b, kind})
}

type raising struct {
	slog.Handler
	board *Board
	kind  Kind
}

// Handle implements [slog.Handler].
func (h raising) Handle(ctx context.Context, r slog.Record) error {
	if text := r.Message + ":"; r.Level >= slog.LevelError {
		for a := range r.Attrs {
			text += " " + a.String()
		}
		h.board.RaiseError(h.kind, "", message.Match(text, "logged"), r.Time)
	}
	return h.Handler.Handle(ctx, r)
}
