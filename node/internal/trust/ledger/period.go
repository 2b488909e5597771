package ledger

import (
	"context"
	"errors"
	"sort"
	"time"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// EachRecord calls f with the records that an authority registered from since and before until, oldest first. A zero until means up to now.
func EachRecord(ctx context.Context, state *registry.State, authority string, since, until time.Time, f func(*registrypb.Record)) error {
	var failed error
	first := sort.Search(int(state.Size()), func(i int) bool {
		at, err := state.Records(uint64(i), 1)
		failed = errors.Join(failed, err)
		return len(at) == 0 || at[0].GetRegisteredAtMillis() >= since.UnixMilli()
	})
	if failed != nil {
		return failed
	}
	for seq := uint64(first); ctx.Err() == nil; {
		page, err := state.Records(seq, 256)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, rec := range page {
			if !until.IsZero() && rec.GetRegisteredAtMillis() >= until.UnixMilli() {
				return nil
			}
			if seq = rec.GetSeq() + 1; rec.GetAuthority() == authority {
				f(rec)
			}
		}
	}
	return ctx.Err()
}
