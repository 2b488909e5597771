package call

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// Check refuses a request that would fail, before a second officer is asked to approve it. It changes nothing.
type Check func(ctx context.Context, request proto.Message) error

// Checks are the preconditions of two-officer methods by their full names. A nil entry says that a method has none.
type Checks map[string]Check

// CheckOf makes a [Check] of a function for one type of request.
func CheckOf[T proto.Message](check func(context.Context, T) error) Check {
	return func(ctx context.Context, request proto.Message) error { return check(ctx, request.(T)) }
}

type approverKey struct{}

// WithApprover returns the context of a call that an approval carries out.
func WithApprover(ctx context.Context, decidedBy string) context.Context {
	return context.WithValue(ctx, approverKey{}, decidedBy)
}

// Approver returns who has approved a call: an account of this centre, "<account>@<code>" for a stand-in, or nothing.
func Approver(ctx context.Context) string {
	name, _ := ctx.Value(approverKey{}).(string)
	return name
}
