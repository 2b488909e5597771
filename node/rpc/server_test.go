package rpc

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// A closed server is told as one that is away.
func TestInsideOfAClosedServer(t *testing.T) {
	i := NewInside()
	i.Close()
	conn, err := i.Dial(identity.Peer{}, "192.0.2.1:1", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Network.Status(t.Context(), &nodepb.StatusRequest{}); status.Code(err) != codes.Unavailable {
		t.Errorf("a call to a closed server = %v; want Unavailable", err)
	}
}

func TestCallerWithoutCredentialIsToldToSignIn(t *testing.T) {
	_, err := guard{}.check(WithCaller(t.Context(), identity.Peer{}), nodepb.Accounts_List_FullMethodName, false)
	if ReasonOf(err) != "DENIED" || !strings.Contains(err.Error(), "dengbei account sign-in") {
		t.Errorf("check() = %v; want a denial that names the command to sign in", err)
	}
}

// A voter that is denied takes itself for revoked, so only what the registry says of it may be told that way.
func TestOnlyVerdictsAreDenials(t *testing.T) {
	ctx := WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Code: "330100", Serial: 2, Roles: []identity.Role{identity.Centre}}})
	for _, tt := range []struct {
		give error
		want string
	}{
		{nil, ""},
		{registry.ErrNotMember, "DENIED"},
		{registry.ErrUnknownRegistrant, "DENIED"},
		{ErrNoLeader, "NO_LEADER"},
		{registry.ErrClosed, "STATE_CLOSED"},
		{registry.ErrCorrupt, "STATE_CORRUPT"},
		{errors.New("input/output error"), "INTERNAL"},
	} {
		g := guard{cfg: ServerConfig{Current: func(identity.Peer) error { return tt.give }, Logger: slog.New(slog.DiscardHandler)}}
		_, err := g.check(ctx, "/dengbei.node.v1.Network/Status", false)
		if got := ReasonOf(err); got != tt.want {
			t.Errorf("a caller about whom the registry says %v gets %q; want %q", tt.give, got, tt.want)
		}
	}
}
