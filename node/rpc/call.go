package rpc

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/officer/access"
)

// Call is what is known of a call when it begins.
type Call struct {
	Method  string // "/package.Service/Method"
	Caller  identity.Peer
	Address string // of the caller, host:port
	Request any    // the first message, or the name of what it is about; nil if none came before the call was refused or ended
	New     bool   // the caller says that it is no repeat of an earlier call, see [AsNew]
	Via     string // IP address of the trusted proxy that has reported Address, if any
}

// End is told how a call ended, with its reply if it has a single one, and returns the error that the caller gets.
type End func(reply any, err error) error

// Arrival is what a caller shows with a call.
type Arrival struct {
	Method  string
	Caller  identity.Peer // by the credential of the connection, if there is one
	Secret  string        // of a session or API token; empty: none
	From    netip.Addr
	Lasting bool // the call began earlier
}

// begin has a call overseen and reviewed. refused is why it is not to be handled.
func (g guard) begin(ctx context.Context, method string, req any, refused error) (End, error) {
	c := Call{Method: method, Caller: CallerOf(ctx), Address: AddressOf(ctx), Via: ViaOf(ctx), Request: req, New: isNew(ctx)}
	end, err := End(func(_ any, err error) error { return err }), refused
	if g.cfg.Oversee != nil {
		end, err = g.cfg.Oversee(c, refused)
	}
	if err != nil || req == nil || !g.needsReview(c) { // without a request the call is over
		return end, err
	}
	if g.cfg.Review == nil {
		return nil, end(nil, ErrDenied)
	}
	ended, err := g.cfg.Review(c)
	if stored, ok := err.(*Stored); ok {
		return nil, cmp.Or(end(stored, nil), err)
	}
	if err != nil {
		return nil, end(nil, err)
	}
	return func(reply any, err error) error {
		ended(err)
		return end(reply, err)
	}, nil
}

func (g guard) needsReview(c Call) bool {
	right := access.Of(c.Method)
	return right.Reviewed(c.Request) || right.Review != nil && g.cfg.AlsoReview != nil && g.cfg.AlsoReview(c)
}

// overseen is a stream whose call begins with its first message: that says what the call is about.
type overseen struct {
	grpc.ServerStream
	ctx     context.Context
	begin   func(req any) (End, error)
	revoked atomic.Pointer[error] // why it may not go on

	once sync.Once
	end  End
	err  error
}

func (s *overseen) start(req any) { s.once.Do(func() { s.end, s.err = s.begin(req) }) }

// RecvMsg implements [grpc.ServerStream].
func (s *overseen) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	s.start(m)
	if why := s.revoked.Load(); why != nil {
		return *why
	}
	return s.err
}

// SendMsg implements [grpc.ServerStream].
func (s *overseen) SendMsg(m any) error {
	if why := s.revoked.Load(); why != nil {
		return *why
	}
	return s.ServerStream.SendMsg(m)
}

// Context implements [grpc.ServerStream].
func (s *overseen) Context() context.Context { return s.ctx }

func (s *overseen) finish(err error) error {
	s.start(nil)
	if s.err != nil {
		return s.err
	}
	if why := s.revoked.Load(); why != nil && err != nil {
		err = *why
	}
	return s.end(nil, err)
}
