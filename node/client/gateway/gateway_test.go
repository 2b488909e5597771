package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"dengbei/node/identity"
	"dengbei/node/rpc"
)

// open returns the API of a node that answers everything with an empty reply, for somebody who has every role.
func open(t testing.TB) http.Handler {
	server := rpc.NewServer(rpc.ServerConfig{
		Current: func(identity.Peer) error { return nil }, Logger: slog.New(slog.DiscardHandler),
		Admit:  func(_ context.Context, a rpc.Arrival) (identity.Peer, error) { return a.Caller, nil },
		Review: func(rpc.Call) (func(error), error) { return func(error) {}, nil },
	}, grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if err := unlessEnded(stream.RecvMsg(&emptypb.Empty{})); err != nil {
			return err
		}
		return stream.SendMsg(&emptypb.Empty{})
	}))
	inside := rpc.NewInside()
	go server.Serve(inside)
	t.Cleanup(server.Stop)
	caller := identity.Peer{Verified: true, Subject: identity.Subject{Account: "all", Roles: append(identity.OfficerRoles(), identity.Registrant)}}
	return New(func(r *http.Request, secret string) (*rpc.Client, error) {
		return inside.Dial(caller, r.RemoteAddr, secret, nil)
	})
}

// Whatever is wrong with a request is told as the client's fault, in JSON.
func FuzzRequest(f *testing.F) {
	api, routes := open(f), Routes()
	for i := range routes {
		f.Add(uint8(i), "0", "limit=1&level=1", `{"id":"a"}`)
		f.Add(uint8(i), "\xff", "", "{}\n")
	}
	parameter := regexp.MustCompile(`{\w+}`)
	f.Fuzz(func(t *testing.T, which uint8, word, query, body string) {
		route := routes[int(which)%len(routes)]
		r := httptest.NewRequest(route.Verb, Prefix+parameter.ReplaceAllLiteralString(route.Path, "0"+url.PathEscape(word)), strings.NewReader(body))
		r.URL.RawQuery = query
		r.Header = http.Header{"Content-Type": {route.Takes}, "Authorization": {"Bearer " + word}, headerKey: {word}, headerOffset: {word}, headerSignature: {word}}
		w := httptest.NewRecorder()
		if api.ServeHTTP(w, r); w.Code >= 500 || w.Code >= 400 && !json.Valid(w.Body.Bytes()) {
			t.Errorf("%s %s: %d %s", r.Method, r.URL, w.Code, w.Body)
		}
	})
}

func TestQueriesCanSayEverything(t *testing.T) {
	for _, r := range Routes() {
		for fields, i := r.descriptor().Input().Fields(), 0; r.Takes == "" && r.describe == nil && i < fields.Len(); i++ {
			if fields.Get(i).Message() != nil {
				t.Errorf("%s cannot be a parameter of a GET: take the option idempotency_level from %s", fields.Get(i).FullName(), r.Method)
			}
		}
	}
}

func TestAnswersAreKeptForAWhile(t *testing.T) {
	var s answers
	now := time.Now()
	ask := func(key int, want string) *answer {
		t.Helper()
		a, got := &answer{key: sha256.Sum256(fmt.Append(nil, key)), at: now}, "new"
		if reply, err := s.begin(a); err != nil {
			got = problemOf(err).Reason
		} else if reply != nil {
			got = "kept"
		}
		if got != want {
			t.Fatalf("key %d is %s; want %s", key, got, want)
		}
		return a
	}
	first := ask(0, "new")
	ask(0, "UNDER_WAY")
	s.end(first, nil, rpc.ErrNoLeader)
	for key := range answersEach + 1 {
		s.end(ask(key, "new"), &emptypb.Empty{}, nil)
	}
	ask(1, "kept")
	ask(0, "new")
	now = now.Add(answerKept + time.Second)
	ask(answersEach, "new")
}
