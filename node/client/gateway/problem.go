package gateway

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/rpc"
)

// problem is an error as RFC 9457 has it.
type problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Reason string `json:"reason"` // as over gRPC
}

func newProblem(status int, reason, detail string) *problem {
	return &problem{http.StatusText(status), status, detail, reason}
}

// Error implements error.
func (p *problem) Error() string { return p.Detail }

func problemOf(err error) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	e, ok := errors.AsType[*rpc.Error](err)
	if !ok {
		s := status.Convert(rpc.ToStatus(err))
		e = &rpc.Error{Code: s.Code(), Reason: rpc.ReasonOf(err), Message: s.Message()}
	}
	answer := runtime.HTTPStatusFromCode(e.Code)
	if e.Code == codes.FailedPrecondition {
		answer = http.StatusConflict // the request is in order, and may succeed later
	}
	return newProblem(answer, cmp.Or(e.Reason, code.Code(e.Code).String()), e.Message)
}

func (p *problem) encode() []byte {
	text, _ := json.Marshal(p) // texts and a number
	return text
}

func (p *problem) write(w http.ResponseWriter) {
	if p.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	w.Header().Set("Content-Type", mediaProblem)
	w.WriteHeader(p.Status)
	_, _ = w.Write(append(p.encode(), '\n')) // whoever has gone away needs no answer
}
