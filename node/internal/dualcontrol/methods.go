package dualcontrol

import (
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"dengbei/node/access"
	"dengbei/node/nodepb"
)

// Check refuses a request that would fail as things are. It changes nothing.
type Check func(ctx context.Context, request proto.Message) error

// CheckOf makes a [Check] of a function for one type of request.
func CheckOf[T proto.Message](check func(context.Context, T) error) Check {
	return func(ctx context.Context, request proto.Message) error { return check(ctx, request.(T)) }
}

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

// secretField matches the names of fields that hold secrets.
var secretField = regexp.MustCompile(`(^|_)(token|secret|password|seed|share|link)s?$`)

// HoldsSecret reports whether a message of this type can hold a secret.
func HoldsSecret(m protoreflect.MessageDescriptor) bool {
	return holdsSecret(m, map[protoreflect.FullName]bool{})
}

func holdsSecret(m protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) bool {
	if seen[m.FullName()] {
		return false
	}
	seen[m.FullName()] = true
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		text := f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind
		if text && secretField.MatchString(string(f.Name())) || f.Message() != nil && holdsSecret(f.Message(), seen) {
			return true
		}
	}
	return false
}

// Collected reports whether a request runs only when its preparer repeats it: it returns a stream or a secret.
func Collected(method string, request proto.Message) bool {
	if asksForCertificate(request) { // which is public, and takes the place of an account's seed
		return false
	}
	m := access.Descriptor(method)
	return m.IsStreamingServer() || HoldsSecret(m.Output())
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
	return request
}

// subjectOf names what a request changes; nothing if its method has only one subject.
func subjectOf(request proto.Message) string {
	switch r := request.(type) {
	case *nodepb.PutAgreementRequest:
		return r.GetAgreement().GetId()
	case *nodepb.InviteBrowserRequest:
		return r.GetUnit()
	case interface{ GetAccount() string }:
		return r.GetAccount()
	case interface{ GetId() string }:
		return r.GetId()
	case interface{ GetCode() string }:
		return r.GetCode()
	}
	return ""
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
