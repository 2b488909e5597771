package console

import (
	"cmp"
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
)

// gathering collects what a page is made of. After the first error nothing more is asked.
type gathering struct {
	c   *console
	ctx context.Context
	err error
}

func (c *console) gather(v *visit) *gathering { return &gathering{c: c, ctx: v.ctx} }

type method[Q, R any] = func(context.Context, *Q, ...grpc.CallOption) (*R, error)

// need makes a call; nil stands for an empty request.
func need[Q, R any](g *gathering, call method[Q, R], request *Q) (reply *R) {
	if g.err == nil {
		reply, g.err = call(g.ctx, cmp.Or(request, new(Q)))
	}
	return reply
}

// want is [need] for a part that is for the centre's own people in some roles. For others it is not even asked for: a refusal counts against them.
func want[Q, R any](g *gathering, name string, call method[Q, R], request *Q) *R {
	if !g.c.may(name) || g.c.me.GetVisitor() {
		return nil
	}
	return need(g, call, request)
}

// health asks how the members are; nil if nobody leads who could know.
func (g *gathering) health() *nodepb.HealthReply {
	if g.err != nil {
		return nil
	}
	h := need(g, g.c.Network.Health, nil)
	if status.Code(g.err) == codes.Unavailable {
		g.err = nil
	}
	return h
}

// each gives take the replies of a stream, unless opening it has failed.
func each[R any](stream interface{ Recv() (*R, error) }, err error, take func(*R) error) error {
	for err == nil {
		var r *R
		if r, err = stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = take(r)
		}
	}
	return err
}
