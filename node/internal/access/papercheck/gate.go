package papercheck

import (
	"context"
	"net/http"

	"dengbei/node/rpc"
)

// Behind returns [Handler.ServeAnswer] for a node that answers only while ready returns nil. The public is not told the reason.
func (h *Handler) Behind(ready func(context.Context) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if ready(r.Context()) != nil {
			h.refuseHolder(w, r, rpc.ErrNoLeader)
			return
		}
		h.ServeAnswer(w, r)
	}
}
