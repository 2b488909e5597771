package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// checksSM3Header is metadata and no field of the request, so that a review covers the same restore by any client.
const checksSM3Header = "dengbei-checks-sm3"

// CheckingSM3 tells a node that the caller compares restored files with their certified SM3. The node then compares only their SHA-256.
func CheckingSM3(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, checksSM3Header, "1")
}

// CallerChecksSM3 reports whether a call was made with [CheckingSM3].
func CallerChecksSM3(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, checksSM3Header)) > 0
}
