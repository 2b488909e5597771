package routine

import "dengbei/node/nodepb"

func confirmVersion(r *Request) error {
	return withReason(r, func(reason string) error {
		return r.done(failure(r.Suspects.Confirm(r.Ctx, &nodepb.MarkVersionRequest{Number: r.id(), Reason: reason})))
	})
}

func failReload(r *Request) error {
	return withReason(r, func(reason string) error {
		return r.done(failure(r.Suspects.FailReload(r.Ctx, &nodepb.MarkVersionRequest{Number: r.id(), Reason: reason})))
	})
}
