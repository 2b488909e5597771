package integration

import (
	"errors"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
)

func TestARepeatedImportIsCancelledUnderANewReview(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 1, nil)
	store, err := review.Open(t.TempDir(), time.Hour)
	must(t, err)

	req := &nodepb.CancelImportRequest{Id: h.id, Name: h.show().GetSettings().GetName(), Reason: "读错了", Records: 1}
	ask := func() error {
		// The fixture restarts the importer between the steps.
		reviews := dualcontrol.New(dualcontrol.Config{
			Centre: h.Config.Centre, ServerID: h.ServerID, Log: h.Log, Store: store, Accounts: h.Accounts, Checks: h.imports.Preconditions(),
			Audit: func(logbook.Entry) error { return nil }, StandIn: func() string { return "" }, BlockedSince: h.Info.BlockedSince,
		})
		return errorOf(reviews.Review(rpc.Call{Method: nodepb.ImportChecks_Cancel_FullMethodName, Caller: rpc.CallerOf(h.ctx), Request: req}))
	}
	askAndApprove := func() {
		t.Helper()
		err := ask()
		pending, waits := review.PendingOf(err)
		if !waits {
			t.Fatalf("the request: %v; want that it waits for a review", err)
		}

		r, err := store.Start(pending.ID, "deputy", "", time.Now())
		must(t, err)
		h.cancel(false)
		must(t, errorOf(store.Finish(r, review.Done, review.Outcome{At: time.Now(), Result: r.Call}, true))) // any message serves as the result
	}

	askAndApprove() // nobody fetches its result
	h.start()
	h.run()
	h.awaitLists()
	askAndApprove()

	_, isStored := errors.AsType[*rpc.Stored](ask())
	wantEqual(t, "a repeat gets the result while nothing is in force", isStored, true)
}
