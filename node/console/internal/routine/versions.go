package routine

import "dengbei/node/nodepb"

// versionJobs returns the paths of the jobs that apply to a version of a series.
func versionJobs(rec *nodepb.Record) []string {
	switch {
	case rec.GetRecord().GetSeries() == "" || rec.GetUndisclosed():
		return nil
	case rec.GetSuspect() != "":
		return []string{"records/confirm-version"}
	}
	return []string{"records/reload-failed"}
}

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
