// Package call holds what the gRPC handlers of a node share: who the caller is and what that caller may know, the values and page sizes of
// requests, and a rate limiter.
package call
