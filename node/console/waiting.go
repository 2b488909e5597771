package console

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/nodepb"
)

const (
	countsValid   = 15 * time.Second // unless a form is sent meanwhile
	countsTimeout = time.Second      // after which a page does without them
)

// lostReceipts is counted beside the paths, for the list of deliveries from which those are missing.
const lostReceipts = "due/recovered"

// countCache keeps the counts of the people who use one handler. It is safe for concurrent use; nil keeps nothing.
type countCache struct{ now atomic.Pointer[accountCounts] }

// accountCounts is replaced as a whole, so that what was counted before a change is stored where nobody looks any more.
type accountCounts struct{ byAccount sync.Map }

type cachedCounts struct {
	byPath map[string]int
	at     time.Time
}

func newCountCache() *countCache {
	c := &countCache{}
	c.forget()
	return c
}

func (c *countCache) forget() { c.now.Store(&accountCounts{}) }

func (c *countCache) current() *accountCounts {
	if c == nil {
		return &accountCounts{}
	}
	return c.now.Load()
}

func countsKey(me *nodepb.MeReply) string {
	return fmt.Sprintln(me.GetCode(), me.GetSerial(), me.GetAccount(), me.GetRole(), me.GetRoles(), me.GetLimits())
}

func (a *accountCounts) put(me *nodepb.MeReply, own []inboxEntry) map[string]int {
	byPath := map[string]int{}
	for _, e := range own {
		byPath[e.Page[:strings.IndexAny(e.Page+"/", "/?#")]]++
		if e.Kind == "receipt" {
			byPath[lostReceipts]++
		}
	}
	byPath["due"] = len(own)
	a.byAccount.Store(countsKey(me), cachedCounts{byPath, time.Now()})
	return byPath
}

// waiting counts the rows of the person's inbox, by the first part of the path where each is done. "due" has the total. It is empty if the
// node does not tell in time. Callers do not change it.
func (c *console) waiting(v *visit) map[string]int {
	if c.me == nil || c.Client == nil || c.Inbox == nil { // nobody has signed in, or the caller made the client itself
		return nil
	}
	counts := c.counts.current()
	if x, ok := counts.byAccount.Load(countsKey(c.me)); ok && time.Since(x.(cachedCounts).at) < countsValid {
		return x.(cachedCounts).byPath
	}
	ctx, cancel := context.WithTimeout(v.ctx, countsTimeout)
	defer cancel()
	all, complete := c.entries(ctx, v, c.Inbox.Poll)
	if !complete {
		all = nil
	}
	return counts.put(c.me, ownEntries(all))
}
