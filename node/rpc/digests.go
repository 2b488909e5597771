package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"
)

// These are metadata and no fields of the request, so that a review covers the same restore by any client.
const checksSM3Header, discardsHeader = "dengbei-checks-sm3", "dengbei-discards"

// CheckingSM3 tells a node that the caller compares restored files with their certified SM3. The node then compares only their SHA-256.
func CheckingSM3(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, checksSM3Header, "1")
}

// CallerChecksSM3 reports whether a call was made with [CheckingSM3].
func CallerChecksSM3(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, checksSM3Header)) > 0
}

// Discarding tells a node that the caller compares restored files with both certified digests, and discards one that differs or breaks off.
// The node then checks only the blobs of a file, and sends a large one as it reads.
func Discarding(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, discardsHeader, "1")
}

// CallerDiscards reports whether a call was made with [Discarding].
func CallerDiscards(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, discardsHeader)) > 0
}
