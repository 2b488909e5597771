package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"reflect"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"dengbei/node/identity"
	"dengbei/node/officer/access"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// ErrDenied is returned when the caller's credential does not allow the method. Its text says which roles do.
var ErrDenied = errors.New("not allowed")

// ServerConfig is what a server needs besides its services.
type ServerConfig struct {
	// Current reports whether the network still knows a caller by this credential; if not, the error matches [registrypb.ErrNotMember] or
	// [registrypb.ErrUnknownRegistrant]. It is asked with every call of one that has shown any.
	Current func(identity.Peer) error
	// Admit finds out who an officer is, or a caller that shows a secret and no credential, and whether he is signed in. It is asked when a call
	// begins, and again while it lasts. Without it all of these are refused.
	Admit func(context.Context, Arrival) (identity.Peer, error)
	// Review is asked about calls that need a second person. Unless it refuses, or answers with a [Stored] reply, it is told how the call
	// ended. Without it they are refused.
	Review func(Call) (ended func(error), err error)
	// AlsoReview, if set, reports that a call needs its method's review for a reason that its request does not show.
	AlsoReview func(Call) bool
	// Oversee, if set, is told of every call before it is handled, with refused set if it will not be, and returns that or why else not. What
	// it returns is told of the answer before the caller gets it, and may put an error in its place.
	Oversee func(c Call, refused error) (end End, err error)
	// Roles, if set, returns all roles of the officer who holds a credential, which carries only the first.
	Roles func(identity.Peer) []identity.Role
	// Gate, if set, returns why the node cannot answer a method now. It is asked first, since it may wait for the replica that knows the caller.
	Gate func(ctx context.Context, method string) error
	// Logger gets refusals (Warn) and internal errors (Error). Required.
	Logger *slog.Logger
}

// workers are goroutines that serve one call after the other, so that not every call has to grow a stack. Calls above their number
// have goroutines of their own.
const workers = 256

// NewServer returns a gRPC server for connections that the peer port's multiplexer has accepted. Every call is checked
// against the table of rights before its handler runs.
func NewServer(cfg ServerConfig, opts ...grpc.ServerOption) *grpc.Server {
	g := guard{cfg, recheckEvery}
	return grpc.NewServer(append([]grpc.ServerOption{
		grpc.Creds(accepted{}),
		grpc.MaxRecvMsgSize(MaxMessageBytes),
		grpc.MaxSendMsgSize(MaxMessageBytes),
		grpc.ChainUnaryInterceptor(g.unary),
		grpc.ChainStreamInterceptor(g.stream),
		grpc.MaxConcurrentStreams(4096),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.WriteBufferSize(256 << 10), // taken from a pool while something is written
		experimental.BufferPool(newFrames()),
		grpc.NumStreamWorkers(workers),
		grpc.InitialWindowSize(1 << 20),
		grpc.InitialConnWindowSize(4 << 20),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 20 * time.Second, Timeout: 10 * time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
	}, opts...)...)
}

// recheckEvery is how long a person's call that lasts may go on after his right to it has ended.
const recheckEvery = 15 * time.Second

type guard struct {
	cfg     ServerConfig
	recheck time.Duration
}

// check returns who calls, as far as that is known, and why he may not.
func (g guard) check(ctx context.Context, method string, lasting bool) (identity.Peer, error) {
	caller, right := CallerOf(ctx), access.Of(method)
	if caller.Verified {
		if err := g.current(caller, method); err != nil {
			return caller, err
		}
	}
	if right.Open() || caller.Verified && !caller.Subject.Officer() {
		return caller, nil
	}
	a := Arrival{Method: method, Caller: caller, Secret: secretOf(ctx), From: identity.Address(AddressOf(ctx)), Lasting: lasting}
	if g.cfg.Admit == nil || !caller.Verified && a.Secret == "" {
		return caller, denied("a caller without a credential (officers run `dengbei account sign-in` first)", method)
	}
	admitted, err := g.cfg.Admit(ctx, a)
	switch {
	case err != nil && !admitted.Verified:
		return caller, err
	case err != nil:
		return admitted, err
	case !access.Allowed(method, admitted.Subject.Roles):
		return admitted, denied(admitted.Subject.String(), method)
	case !admitted.Limits.None() && !right.Has(access.Limited):
		return admitted, fmt.Errorf("%s is limited to some records, and %s is about all: %w", admitted.Subject, access.Short(method), ErrDenied)
	}
	return admitted, nil
}

func denied(who, method string) error {
	return message.New("account.wrong_role", "name", who, "method", method, "roles", access.Roles(method)).Wrap(ErrDenied)
}

// current refuses a credential that is not for a method, or that the network knows no more.
func (g guard) current(caller identity.Peer, method string) error {
	if !access.Allowed(method, caller.Subject.Roles) && (g.cfg.Roles == nil || !access.Allowed(method, g.cfg.Roles(caller))) {
		g.cfg.Logger.Warn("call refused", "method", method, "centre", caller.Subject.String())
		return denied(caller.Subject.String(), method)
	}
	err := g.cfg.Current(caller)
	if errors.Is(err, registrypb.ErrNotMember) || errors.Is(err, registrypb.ErrUnknownRegistrant) {
		g.cfg.Logger.Warn("call refused", "method", method, "centre", caller.Subject.String(), "err", err)
		return fmt.Errorf("%s: %w: %w", caller.Subject, ErrDenied, err)
	}
	return err // else it says nothing of the caller, and a centre that is denied raises an alarm
}

// enter returns the context in which a call is handled, or refused.
func (g guard) enter(ctx context.Context, method string) (context.Context, error) {
	var closed error
	if g.cfg.Gate != nil {
		closed = g.cfg.Gate(ctx, method)
	}

	caller, err := g.check(ctx, method, false)
	if closed != nil && (err == nil || caller.Subject.Has(identity.Registrant)) { // a replica that is behind may not know a unit's credential
		err = closed
	}
	if admitted := infoOf(ctx).admitted; admitted != nil && err == nil && !access.Of(method).Open() {
		admitted()
	}
	if caller.Subject.Officer() || caller.Session != "" { // a unit's browser has a session too
		ctx = WithCaller(ctx, caller)
	}
	return ctx, err
}

func (g guard) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	reply, err := g.call(ctx, info.FullMethod, req, next)
	if err != nil {
		return nil, g.status(info.FullMethod, err)
	}
	return reply, nil
}

func (g guard) call(ctx context.Context, method string, req any, next grpc.UnaryHandler) (any, error) {
	ctx, err := g.enter(ctx, method)
	end, err := g.begin(ctx, method, req, err)
	if stored, ok := err.(*Stored); ok {
		return stored.Reply, nil
	}
	if err != nil {
		return nil, err
	}
	reply, err := next(ctx, req)
	return reply, end(reply, err)
}

// Do has a request of another protocol checked and overseen like a call of the server. secret is that of a session or API token, if one was shown.
func (cfg ServerConfig) Do(ctx context.Context, c Call, secret string, handle func(context.Context) error) error {
	var from net.Addr = insideAddr(c.Address)
	if proxy, err := netip.ParseAddr(c.Via); err == nil {
		client, _ := netip.ParseAddrPort(c.Address)
		from = identity.Proxied{Client: client, Proxy: proxy}
	}
	ctx = peer.NewContext(ctx, &peer.Peer{Addr: from, AuthInfo: callerInfo{peer: c.Caller}})
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(authorization, secret))
	_, err := guard{cfg: cfg}.call(ctx, c.Method, c.Request, func(ctx context.Context, _ any) (any, error) { return nil, handle(ctx) })
	return err
}

func (g guard) stream(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	ctx, err := g.enter(s.Context(), info.FullMethod)
	if err != nil {
		_, err = g.begin(ctx, info.FullMethod, nil, err)
		return g.status(info.FullMethod, err)
	}
	lasts, cut := context.WithCancel(ctx)
	defer cut()
	o := &overseen{ServerStream: s, ctx: lasts, begin: func(req any) (End, error) { return g.begin(ctx, info.FullMethod, req, nil) }}
	if caller := CallerOf(ctx); caller.Subject.Account != "" { // a centre that is revoked loses its connections
		go func() {
			if err := g.watch(s.Context(), info.FullMethod, caller); err != nil {
				o.revoked.Store(&err)
				cut()
			}
		}()
	}
	return g.status(info.FullMethod, o.finish(next(srv, o)))
}

// watch returns why a caller has lost his right to a call, or nil when that has ended.
func (g guard) watch(ctx context.Context, method string, caller identity.Peer) error {
	tick := time.NewTicker(g.recheck)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now, err := g.check(ctx, method, true)
		if err == nil && !reflect.DeepEqual(now.Limits, caller.Limits) {
			err = fmt.Errorf("the limits of %s have changed, call again: %w", caller.Subject, ErrDenied)
		}
		if Refused(err) || errors.Is(err, ErrAway) { // a node that is busy with its own state says nothing about the caller
			return err
		}
	}
}

// status converts err; what the table does not know stays on this node, with its text in the log only.
func (g guard) status(method string, err error) error {
	reason, out := toStatus(err)
	if reason == reasonInternal {
		g.cfg.Logger.Error("call failed", "method", method, "err", err)
	}
	return out
}
