package gateway

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/officer/access"
)

// headerKey names a request that is to be done once, however often it is sent.
const headerKey = "Idempotency-Key"

const (
	answerKept   = 24 * time.Hour
	answersEach  = 256      // of one caller; the oldest go first
	answersBytes = 16 << 20 // of all
	detached     = 5 * time.Minute
)

// keyed reports whether a route heeds [headerKey].
func (r Route) keyed() bool {
	return r.Verb == http.MethodPost && !r.descriptor().IsStreamingServer() && !access.Of(access.Full(r.Method)).Open()
}

// answers are the replies to requests with a key. Some hold secrets, so they lie in memory alone.
type answers struct {
	mu  sync.Mutex // guards all, and the replies in it
	all []*answer  // the oldest first
}

type answer struct {
	caller       string
	key, request [sha256.Size]byte
	at           time.Time
	reply        proto.Message // nil while the call is under way
	sizeBytes    int
}

// begin returns the reply to the same request before. If there is none, a is under way from now on.
func (s *answers) begin(a *answer) (proto.Message, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, size := 0, 0
	for i, old := range slices.Backward(s.all) {
		if size += old.sizeBytes; old.caller == a.caller {
			own++
		}
		switch {
		case old.reply != nil && (a.at.Sub(old.at) > answerKept || size > answersBytes || old.caller == a.caller && own > answersEach):
			s.all = slices.Delete(s.all, i, i+1)
		case old.caller != a.caller || old.key != a.key:
		case old.request != a.request:
			return nil, newProblem(http.StatusUnprocessableEntity, "KEY_REUSED", "this "+headerKey+" was that of another request, or in another session")
		case old.reply == nil:
			return nil, newProblem(http.StatusConflict, "UNDER_WAY", "the first request with this "+headerKey+" has no answer yet: ask again")
		default:
			return old.reply, nil
		}
	}
	s.all = append(s.all, a)
	return nil, nil
}

// end keeps a reply. What has failed may be tried again under its key: a review, for one, is made by failing.
func (s *answers) end(a *answer, reply proto.Message, failed error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed != nil {
		s.all = slices.DeleteFunc(s.all, func(other *answer) bool { return other == a })
		return
	}
	a.reply, a.sizeBytes = reply, 1<<10+proto.Size(reply)
}

// once makes a call unless it was made under this key. It goes on if the client hangs up, who will come back for the reply.
func (x *exchange) once(key string, req proto.Message, call func(context.Context) (proto.Message, error)) (proto.Message, error) {
	me, err := x.me() // who has lost his right gets no old reply either
	if err != nil {
		return nil, err
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(req)
	if err != nil {
		return nil, err
	}
	a := &answer{
		caller: me.GetRole() + " " + me.GetAccount() + "@" + me.GetCode(), key: sha256.Sum256([]byte(key)), at: time.Now(),
		request: sha256.Sum256(fmt.Appendf(nil, "%s %s %s", me.GetSession(), x.Method, encoded)),
	}
	if reply, err := x.answers.begin(a); reply != nil || err != nil {
		return reply, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), detached)
	defer cancel()
	reply, err := call(ctx)
	x.answers.end(a, reply, err)
	return reply, err
}
