package storage

import (
	"errors"

	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// KnownAbsent reports whether a failure to read a record is no news: its loss is registered, or a recovery has not brought it back yet.
// Either has its alarm, so a job that tries the record again logs no warning.
func KnownAbsent(rec *registrypb.Record, err error) bool {
	return err != nil && (registry.Lost(rec) || errors.Is(err, rpc.ErrRecovering))
}
