package rpc

import "errors"

// errStoreFull stands in for the error of package chunkstore, which the Windows client does not contain.
var errStoreFull = errors.New("the store is full")
