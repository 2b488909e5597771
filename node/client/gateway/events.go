package gateway

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"dengbei/node/officer/access"
)

// events answers a call that has many replies with server-sent events. The last is "end" or "problem", so a line that broke is told from both.
// What fails before the first reply is an ordinary problem.
func (x *exchange) events() (err error) {
	var only proto.Message
	if x.Takes != mediaLines {
		if only, err = x.request(); err != nil {
			return err
		}
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	defer x.body.end()
	ctx, fail := context.WithCancelCause(x.r.Context())
	defer fail(nil)
	stream, err := x.client.Conn().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: only == nil}, access.Full(x.Method))
	if err != nil {
		return err
	}
	if only == nil {
		_ = x.control.EnableFullDuplex()        // what cannot, answers behind the body
		x.w.Header().Set("Connection", "close") // the rest of the body may stay unread
		sending.Go(func() {
			if err := x.sendLines(stream); err != nil {
				fail(err)
			}
		})
	} else if err := stream.SendMsg(only); err != nil {
		return err
	}
	for begun := false; ; begun = true {
		reply := dynamicpb.NewMessage(x.descriptor().Output())
		var text []byte
		if err = stream.RecvMsg(reply); err == nil {
			text, err = encode(reply)
		}
		switch {
		case err == nil:
			if !x.event("message", text) {
				return nil
			}
			continue
		case errors.Is(err, io.EOF):
			x.event("end", []byte("{}"))
		case begun:
			x.event("problem", problemOf(cmp.Or(context.Cause(ctx), err)).encode())
		default:
			return cmp.Or(context.Cause(ctx), err)
		}
		return nil
	}
}

// event reports whether the client has taken it.
func (x *exchange) event(name string, data []byte) bool {
	x.w.Header().Set("Content-Type", mediaEvents)
	x.writing()
	_, err := fmt.Fprintf(x.w, "event: %s\ndata: %s\n\n", name, data)
	return err == nil && x.control.Flush() == nil
}

// sendLines sends a message for each line of the body.
func (x *exchange) sendLines(stream grpc.ClientStream) error {
	lines := bufio.NewScanner(x.body)
	lines.Buffer(nil, maxJSON)
	for lines.Scan() && lines.Err() == nil { // what came before an error is no line
		m, err := x.decode(lines.Bytes())
		if err == nil {
			err = stream.SendMsg(m)
		}
		if err != nil {
			return unlessEnded(err)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return tooLarge()
	}
	if lines.Err() != nil {
		return lines.Err()
	}
	return stream.CloseSend()
}

// unlessEnded drops the error of sending to a call that has ended: its replies say why.
func unlessEnded(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
