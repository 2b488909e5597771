//go:build !windows

package rpc

import "dengbei/chunkstore"

var errStoreFull = chunkstore.ErrFull
