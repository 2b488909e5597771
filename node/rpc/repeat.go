package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// Stored is what the Review of a [ServerConfig] returns for the repeat of a call that its approval has carried out, or for a call that has
// nothing left to do. The caller gets Reply, and the handler does not run.
type Stored struct{ Reply any }

// Error implements error.
func (*Stored) Error() string { return "the call was carried out when it was approved" }

const newCallHeader = "dengbei-new-call"

// AsNew marks calls as no repeats: one that needs two officers starts a new review instead of returning the result of the last.
func AsNew(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, newCallHeader, "1")
}

func isNew(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, newCallHeader)) > 0
}
