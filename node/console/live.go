package console

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// A page with parts marked data-live asks for its own address as server-sent events, and gets itself again whenever it has changed.
// Looking counts as being active and stands in the logbook, so it gets rarer, and ends: a forgotten window keeps nobody signed in.
const (
	liveFor     = 5 * time.Minute
	liveFirst   = 300 * time.Millisecond
	liveSlowest = 20 * time.Second
)

// live is a stream of pages.
type live struct {
	last string
}

func (l *live) send(v *visit, page string) {
	if page != l.last {
		l.last = page
		event(v, "page", page)
	}
}

func event(v *visit, name, data string) {
	v.sending()
	v.w.Header().Set("Content-Type", "text/event-stream")
	fmt.Fprintf(v.w, "event: %s\ndata: %s\n\n", name, strings.NewReplacer("\r", "", "\n", "\ndata: ").Replace(data))
	_ = http.NewResponseController(v.w).Flush() // the request's context tells that the browser has gone
}

// follow ends with the event "end", also after an error, which the browser sees when it loads the page.
func (c *console) follow(v *visit, p Page) {
	v.live = &live{}
	defer event(v, "end", "-")
	for wait, end := liveFirst, time.Now().Add(liveFor); time.Now().Before(end); wait = min(wait*5/4, liveSlowest) {
		select {
		case <-v.ctx.Done():
			return
		case <-time.After(wait):
		}
		if p.show(c, v) != nil || !strings.Contains(v.live.last, " data-live>") {
			return
		}
	}
}
