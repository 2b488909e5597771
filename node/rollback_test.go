package node

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// rollBack restricts the centre as a detected rollback does, and returns its ID.
func (c *testCentre) rollBack(t *testing.T) string {
	t.Helper()
	if rolledBack, err := c.detectRollback(logbook.Position{Entries: 1000, Chain: [32]byte{1}}); !rolledBack || err != nil {
		t.Fatalf("detectRollback = %t, %v", rolledBack, err)
	}
	s, _ := c.rollback.Current()
	return s.ID
}

func TestAfterARollbackOfficersOnlyReadSuspendAndRelease(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	if err := c.firstAccounts(); err != nil {
		t.Fatal(err)
	}
	id := c.rollBack(t)
	for want, methods := range map[error][]string{
		nil: {"Accounts/SignIn", "Accounts/Suspend", "Rollbacks/Release", "Rollbacks/Show", "Records/Show", "Records/Find", "Logbooks/Read"},
		rpc.ErrRolledBack: {"Accounts/Unlock", "Accounts/AddToken", "Accounts/Reset", "Submissions/Decide", "Network/AutoApprove", "Uses/Restore",
			"Disposals/Approve", "Backups/Split", "REST/GET"},
	} {
		for _, m := range methods {
			if err := c.restrict(access.Full(m), access.Of(access.Full(m)).Roles); !errors.Is(err, want) {
				t.Errorf("%s: %v; want %v", m, err, want)
			}
		}
	}
	operator := c.services.Cluster.AccountSubject(c.serverID, "operator", identity.Operator)
	prepare := func(method string, request any) error {
		_, err := c.dualControl.Review(rpc.Call{Method: method, Caller: identity.Peer{Subject: operator, Verified: true}, Request: request})
		return err
	}
	if err := prepare(nodepb.Rollbacks_Release_FullMethodName, &nodepb.ReleaseNodeRequest{Rollback: "another"}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("release of another rollback: %v; want ErrState", err)
	}
	if err := prepare(nodepb.Rollbacks_Release_FullMethodName, &nodepb.ReleaseNodeRequest{Rollback: id}); !errors.Is(err, review.ErrWaits) {
		t.Errorf("release by one officer: %v; want ErrWaits", err)
	}
	if err := prepare(nodepb.Network_RotateGossipKey_FullMethodName, &nodepb.RotateRequest{}); !errors.Is(err, review.ErrWaits) {
		t.Fatal(err)
	}
	security, reviews := c.Caller(t, "security", identity.Security), dualcontrol.Server{Service: c.dualControl}
	waiting, err := reviews.List(security, &nodepb.ListReviewsRequest{})
	if err != nil || len(waiting.GetReviews()) != 2 {
		t.Fatalf("reviews %v, %v; want two", waiting, err)
	}
	for _, r := range waiting.GetReviews() { // the newest first, so the release comes last
		want := rpc.ErrRolledBack
		if r.GetMethod() == "Rollbacks/Release" {
			want = nil
		}
		if _, err := reviews.Decide(security, &nodepb.DecideReviewRequest{Id: r.GetId(), Approve: true}); !errors.Is(err, want) {
			t.Errorf("approval of %s: %v; want %v", r.GetMethod(), err, want)
		}
	}
}

func TestAfterARollbackAUnitWithACredentialOnlyReadsAndRevokes(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.rollBack(t)
	unit := rpc.CallerOf(c.Caller(t, "unit", identity.Registrant))

	for want, methods := range map[error][]string{
		nil:               {"Submissions/Show", "Browsers/Revoke"},
		rpc.ErrRolledBack: {"Submissions/Submit", "Submissions/Supply", "Series/Submit", "Browsers/Invite", "Registrants/Agree", "Custody/Sign"},
	} {
		for _, m := range methods {
			if _, err := c.oversee(rpc.Call{Method: access.Full(m), Caller: unit}, nil); !errors.Is(err, want) {
				t.Errorf("%s: %v; want %v", m, err, want)
			}
		}
	}
}

func TestWhatWasRegisteredBeforeARollbackCannotBeRefused(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id, earlier := c.Received(t, "正文"), t.TempDir()
	c.Inspected(t, id, "PASS")
	if err := errors.Join(os.CopyFS(earlier, os.DirFS(c.cfg.Path("quarantine"))), c.services.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil)); err != nil {
		t.Fatal(err)
	}
	c.Register(t)
	numbers := c.State(t, id).Numbers
	quarantine, err := intake.OpenQuarantine(earlier)
	if err != nil {
		t.Fatal(err)
	}
	defer quarantine.Close()
	c.quarantine = quarantine
	c.rewire(t)
	release := &nodepb.ReleaseNodeRequest{Rollback: c.rollBack(t)}
	if _, err := (rollback.Server{Service: c.services.Rollbacks}).Release(c.Caller(t, "operator", identity.Operator), release); err != nil {
		t.Fatal(err)
	}
	err = c.services.Pipeline.Decide(id, "refuse", c.Officer("registrar"), []string{"不予受理"})
	if got := c.State(t, id).Numbers; !errors.Is(err, rpc.ErrState) || !slices.Equal(got, numbers) {
		t.Errorf("refusal: %v, numbers %q; want ErrState and %q", err, got, numbers)
	}
}

func TestReleaseDropsOnlyAlarmsAboutRefetchedFiles(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	release := &nodepb.ReleaseNodeRequest{Rollback: c.rollBack(t)}
	c.incidents.RaiseFile(alarm.Healed, alarm.Refetched, "config", message.New("file.replaced"), os.ErrNotExist)
	c.incidents.Raise(alarm.Healed, message.New("file.rewritten"), os.ErrNotExist)
	if _, err := (rollback.Server{Service: c.services.Rollbacks}).Release(c.Caller(t, "operator", identity.Operator), release); err != nil {
		t.Fatal(err)
	}
	if left := c.alarms.Incidents(); len(left) != 1 || left[0].Cause != "" {
		t.Errorf("alarms after the release: %v; want only the one without a cause", left)
	}
}

// A full disk fails the announcement of a head, and the head is registered all the same.
func TestUnannouncedHeadOfTheOwnLogIsNoRollback(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	older, errOlder := c.logbook.Announce()
	own, err := c.logbook.Announce()
	fixture.Must(t, errors.Join(errOlder, err))

	for _, head := range []logbook.Position{own, {Entries: own.Entries + 1, Chain: own.Chain}} {
		fixture.Must(t, errors.Join(c.registerLogbook(t.Context(), head), c.rollback.Announce(older)))
		c.checkAuditHead()
		if got, want := c.rollback.Restricted(), head != own; got != want {
			t.Errorf("with head %d of %d entries the node is restricted: %t; want %t", head.Entries, own.Entries, got, want)
		}
	}
}

func TestVolumeThatARollbackHasForgottenIsNamed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	c, disk, stored := all[0], config.Volume{Name: "disk2", Path: t.TempDir()}, time.Now()
	restart := func(when string, want ...string) {
		t.Helper()
		c.stop()
		c.start()
		if got, err := c.node().base.Storage.VolumesOutOfReach("330000-standard-1", stored.UnixMilli()); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%s, a purge names %q, %v; want %q", when, got, err, want)
		}
		settle(t, c)
		c.node().services.Reinstate.Changed(nodepb.Volumes_Add_FullMethodName)
	}
	add := func() {
		fixture.Must(t, c.node().services.Volumes.Add(t.Context(), disk))
		c.node().services.Reinstate.Changed(nodepb.Volumes_Add_FullMethodName)
	}

	settle(t, c)
	add()
	for _, when := range []string{"after a rollback", "after a second one"} {
		fixture.Must(t, os.Remove(datadir.Volumes.Path(c.cfg)))
		restart(when, disk.Name)
	}
	if texts := strings.Join(fixture.AlarmTexts(&c.node().alarms), "; "); !strings.Contains(texts, disk.Path) {
		t.Errorf("alarms %q; want one that names %s", texts, disk.Path)
	}

	add()
	restart("once it was found empty and taken out of the configuration")
}
