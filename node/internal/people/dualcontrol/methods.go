package dualcontrol

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
)

// Handler runs a method that has one reply, without any check of rights.
type Handler func(ctx context.Context, request proto.Message) (proto.Message, error)

// Handlers collects the handlers of gRPC services by the methods' full names.
type Handlers map[string]Handler

// RegisterService implements [grpc.ServiceRegistrar].
func (h Handlers) RegisterService(service *grpc.ServiceDesc, server any) {
	for _, m := range service.Methods {
		h["/"+service.ServiceName+"/"+m.MethodName] = func(ctx context.Context, request proto.Message) (proto.Message, error) {
			reply, err := m.Handler(server, ctx, func(into any) error { proto.Merge(into.(proto.Message), request); return nil }, nil)
			if err != nil {
				return nil, err
			}
			return reply.(proto.Message), nil
		}
	}
}

// Collected reports whether a request runs only when its preparer repeats it: it returns a stream or a secret.
func Collected(method string, request proto.Message) bool {
	if asksForCertificate(request) { // which is public, and takes the place of an account's seed
		return false
	}
	return access.Descriptor(method).IsStreamingServer() || declaration.Of(method).GetReview().GetSecretReply()
}

func asksForCertificate(request proto.Message) bool {
	r, ok := request.(interface{ GetCsr() []byte })
	return ok && len(r.GetCsr()) > 0
}

// withoutAssigned returns a request without the fields that the registry assigns. They differ between a command and its repeat.
func withoutAssigned(request proto.Message) proto.Message {
	if put, ok := request.(*nodepb.PutAgreementRequest); ok && put.GetAgreement() != nil {
		put = proto.CloneOf(put)
		put.Agreement.OwnerApprovedAtMillis, put.Agreement.HolderApprovedAtMillis = 0, 0
		return put
	}
	if accept, ok := request.(*nodepb.AcceptAgreementsRequest); ok {
		accept = proto.CloneOf(accept)
		for _, a := range accept.GetAgreements() {
			a.OwnerApprovedAtMillis, a.HolderApprovedAtMillis = 0, 0
		}
		return accept
	}
	return request
}

// CallOf returns the method and the request of a review. One of an earlier build has no request.
func CallOf(r review.Review) rpc.Call {
	request, _ := decode(r.Call)
	return rpc.Call{Method: access.Full(r.Method), Request: request}
}

// encode is never empty, also for a message without fields.
func encode(m proto.Message) (string, error) {
	b, err := proto.Marshal(m)
	return string(m.ProtoReflect().Descriptor().FullName()) + ":" + base64.StdEncoding.EncodeToString(b), err
}

// decode is the inverse of [encode].
func decode(text string) (proto.Message, error) {
	name, b, err := split(text)
	if err != nil {
		return nil, err
	}
	t, err := protoregistry.GlobalTypes.FindMessageByName(name)
	if err != nil {
		return nil, fmt.Errorf("stored message %s: %w", name, err)
	}
	m := t.New().Interface()
	return m, proto.Unmarshal(b, m)
}

func split(text string) (protoreflect.FullName, []byte, error) {
	name, encoded, _ := strings.Cut(text, ":")
	b, err := base64.StdEncoding.DecodeString(encoded)
	return protoreflect.FullName(name), b, err
}
