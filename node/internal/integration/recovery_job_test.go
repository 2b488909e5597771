package integration

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

type recoverStream struct {
	grpc.ServerStream
	ctx    context.Context
	report *nodepb.RecoveryReport
}

func (s *recoverStream) Context() context.Context { return s.ctx }

func (s *recoverStream) Send(reply *nodepb.RecoverReply) error {
	s.report = reply.GetReport()
	return nil
}

// recoverByCommand calls the method of `dengbei recover` while the job runs. No shares are presented.
func (c *testCentre) recoverByCommand(t *testing.T, without ...string) (*nodepb.RecoveryReport, error) {
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer running.Wait()
	defer stop()
	running.Go(func() { c.Scheduler.Run(ctx, c.Recovery.RecoveryJob()) })

	stream := &recoverStream{ctx: c.Caller(t, "operator", identity.Operator)}
	err := recovery.EscrowServer{Service: c.Recovery}.Recover(&nodepb.RecoverRequest{Without: without}, stream)
	return stream.report, err
}

func (c *testCentre) runRecoveryJob(t *testing.T) error {
	return errorOf(c.Recovery.RecoveryJob().Run(t.Context()))
}

// restartedRecovery returns a centre with one record that has restarted just after its recovery began, and a switch for its holder.
func restartedRecovery(t *testing.T) (c *testCentre, silent *atomic.Bool) {
	t.Helper()
	c, silent = newTestCentre(t), new(atomic.Bool)
	secret := identity.Secret{1}
	c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	c.copyHolder(t, "330100")

	dial := c.Dial
	c.Dial = func(server string) (grpc.ClientConnInterface, error) {
		if silent.Load() {
			return nil, rpc.ErrAway
		}
		return dial(server)
	}
	c.burnBesideHolder(t)

	must(t, c.Recovery.Begin(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet))
	c.Rewire(t)
	return c, silent
}

func TestRecoveryGoesOnWithoutShares(t *testing.T) {
	t.Parallel()
	c, silent := restartedRecovery(t)

	silent.Store(true)
	if err := c.runRecoveryJob(t); !errors.Is(err, rpc.ErrAway) || len(c.Losses.Alarms()) > 0 {
		t.Fatalf("job with a silent holder = %v, lost %v; want ErrAway, and nothing given up", err, c.Losses.Alarms())
	}
	silent.Store(false)

	closed, closeTerminal := context.WithCancel(t.Context())
	closeTerminal()
	if err := c.Recovery.Follow(closed, servicetest.Quiet, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("Follow = %v; want it cancelled", err)
	}
	must(t, c.runRecoveryJob(t))
	c.Rewire(t)
	if recovering, err := c.Repos.Recovering(); recovering || err != nil || c.Recovery.UnderWay() {
		t.Fatalf("Recovering = %t, %v; want the job to have ended", recovering, err)
	}

	if r, err := c.recoverByCommand(t); err != nil || r.GetRecords() != 1 || r.GetSplit() != 1 || len(r.GetLost()) > 0 {
		t.Errorf("recover = %v, %v; want the report of the job", r, err)
	}
	c.Rewire(t)
	if _, err := c.recoverByCommand(t); !errors.Is(err, identity.ErrTooFewShares) {
		t.Errorf("recover after the report = %v; want the shares asked for", err)
	}
}

func TestRecoveryReportCoversEveryAttempt(t *testing.T) {
	t.Parallel()
	c, _ := restartedRecovery(t)

	began := time.Now()
	must(t, c.runRecoveryJob(t))
	took := time.Since(began)
	c.Rewire(t)

	r, err := c.recoverByCommand(t)
	must(t, err)
	fromHolder := func(s *nodepb.RecoverySource) bool {
		return strings.HasPrefix(s.GetServerId(), "330100-") && s.GetFiles() > 0 && s.GetSizeBytes() > 0
	}
	if !slices.ContainsFunc(r.GetSources(), fromHolder) || r.GetRepositoryFiles() == 0 {
		t.Errorf("sources %v of %d files; want the holder that the first attempt fetched them from", r.GetSources(), r.GetRepositoryFiles())
	}
	if seconds := r.GetSeconds(); seconds <= 0 || seconds > took.Seconds() {
		t.Errorf("the recovery took %f s; want the time of the first attempt, at most %s", seconds, took)
	}
}

// A reader or the item index may open a repository as soon as its password is back, and fetches its config for that.
func TestRecoveryWaitsForAReaderOfTheSameFile(t *testing.T) {
	t.Parallel()
	c, _ := restartedRecovery(t)
	repos, err := c.Ledger.State().Repositories(c.Config.Centre)
	must(t, err)
	store, err := c.Holdings.Store(repos[0].GetId(), true)
	must(t, err)

	known := repos[0].GetFiles()[0]
	file := manifest.File{Name: known.GetName(), SizeBytes: int64(len(known.GetContent())), SHA256: digest.Of(known.GetContent())}
	reading, err := filestore.RepairingStore{Store: store}.Receive(t.Context(), file)
	must(t, err)
	time.AfterFunc(time.Second, func() { reading.Close() })

	must(t, c.runRecoveryJob(t))
	if c.Recovery.UnderWay() {
		t.Error("the first attempt has not ended the recovery")
	}
}

func TestRecoveryIsFollowedPastAPassingFault(t *testing.T) {
	t.Parallel()
	c, _ := restartedRecovery(t)
	repos, err := c.Ledger.State().Repositories(c.Config.Centre)
	must(t, err)

	// A folder that is not empty cannot be removed like the mark, so an attempt fails when all files are back.
	mark := c.Repos.RecoveringMark(repos[0].GetId())
	must(t, os.Remove(mark))
	must(t, os.MkdirAll(filepath.Join(mark, "obstacle"), 0o700))

	var running sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer running.Wait()
	defer stop()
	running.Go(func() { c.Scheduler.Run(ctx, c.Recovery.RecoveryJob()) })

	var report *nodepb.RecoveryReport
	take := func(r *nodepb.RecoveryReport) error { report = r; return nil }
	if err := c.Recovery.Follow(ctx, servicetest.Quiet, take); !errors.Is(err, syscall.ENOTEMPTY) {
		t.Fatalf("Follow = %v; want a fault that stays", err)
	}

	mendAfterAFailure := func(string, uint64, uint64) error {
		if c.Offsite.RecoveryProgress().GetPhase() != "failed" {
			return nil
		}
		return os.RemoveAll(filepath.Join(mark, "obstacle"))
	}
	if err := c.Recovery.Follow(ctx, mendAfterAFailure, take); err != nil || report.GetRecords() != 1 || len(report.GetSources()) == 0 {
		t.Errorf("Follow = %v, report %v; want that of all attempts", err, report)
	}
}

func TestRecoveryJobTakesAHolderToGiveUp(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, silent := restartedRecovery(t)
	silent.Store(true)

	if r, err := c.recoverByCommand(t, "330100"); err != nil || len(r.GetLost()) == 0 {
		t.Errorf("recover --without = %v, %v; want the record lost", r, err)
	}
}

func TestRecoveryJobGivesUpNoKey(t *testing.T) {
	t.Parallel()
	c, _ := restartedRecovery(t)
	must(t, os.Remove(datadir.RepositoryPasswordPath(c.Config, fixture.Owned)))

	err := c.runRecoveryJob(t)
	if lost, _ := c.Repos.KeyLost(fixture.Owned); err == nil || lost || len(c.Losses.Alarms()) > 0 {
		t.Errorf("job without a password = %v, key lost: %t; want it to wait for the shares", err, lost)
	}
}

// Release 0.5 leaves keys and marks without a task, and so does a set-up that waits for media.
func TestRecoveryJobWaitsUntilOfficersBegin(t *testing.T) {
	t.Parallel()
	c, _ := restartedRecovery(t)
	must(t, os.Remove(datadir.RecoveryTask.Path(c.Config)))
	c.Rewire(t)

	must(t, c.runRecoveryJob(t))
	if recovering, err := c.Repos.Recovering(); !recovering || err != nil {
		t.Fatalf("Recovering = %t, %v; want nothing done", recovering, err)
	}

	must(t, c.Recovery.Begin(t.Context(), &identity.Secret{1}, nil, servicetest.Quiet))
	if r, err := c.recoverByCommand(t); err != nil || r.GetRecords() != 1 || len(r.GetLost()) > 0 {
		t.Errorf("recover = %v, %v; want the record back", r, err)
	}
}

// burnWithNewestBackup burns a centre whose second record has no copy, and brings its keys back. documents has all its manifests.
func burnWithNewestBackup(t *testing.T) (c *testCentre, old, newest *registrypb.Record, documents string) {
	t.Helper()
	c, documents = newTestCentre(t), t.TempDir()
	secret, copied := identity.Secret{1}, t.TempDir()
	old = c.Delivered(t, intake.Record{Title: "人事档案"}, map[string]string{"退休批复.txt": "同意退休"})
	c.ListItems(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	c.copyHolder(t, "330100")
	servicetest.CopyInto(t, c.Config.Path("documents"), copied)

	newest = c.Delivered(t, intake.Record{Title: "会议纪要"}, map[string]string{"纪要.txt": "散会"})
	c.ListItems(t)
	servicetest.CopyInto(t, c.Config.Path("documents"), documents)

	c.Burn(t)
	servicetest.CopyInto(t, copied, c.Config.Path("documents"))
	must(t, c.Recovery.RestoreKeys(secret))
	return c, old, newest, documents
}

func TestItemIsReadAlthoughTheNewestBackupIsLost(t *testing.T) {
	t.Parallel()
	c, old, newest, documents := burnWithNewestBackup(t)

	must(t, errorOf(c.Lists.FindCurrent(t.Context(), old, 1)))
	if _, err := c.Lists.FindCurrent(t.Context(), newest, 1); !errors.Is(err, rpc.ErrRecovering) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Find behind the gap = %v; want ErrRecovering, since a carrier may have it", err)
	}

	first, err := c.Repos.Readable(t.Context(), fixture.Owned)
	must(t, err)
	if second, _ := c.Repos.Readable(t.Context(), fixture.Owned); second != first {
		t.Error("each read opens the repository again")
	}

	must(t, os.RemoveAll(c.Config.Path("documents")))
	servicetest.CopyInto(t, documents, c.Config.Path("documents"))
	if third, _ := c.Repos.Readable(t.Context(), fixture.Owned); third == first {
		t.Error("the missing manifest has come, and is not followed")
	}
}

func TestJobsDoNotWarnOfARegisteredLoss(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, _, newest, _ := burnWithNewestBackup(t)
	must(t, errorOf(c.Recovery.Recover(t.Context(), nil, []string{"330100"}, servicetest.Quiet)))
	if rec, err := c.Ledger.State().RecordBySeq(newest.GetSeq()); err != nil || !registry.Lost(rec) {
		t.Fatalf("the loss is not registered: %v", err)
	}

	var logged strings.Builder
	c.Log = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn}))
	c.Rewire(t)
	must(t, errorOf(c.Search.IndexLists(t.Context())), errorOf(c.Lister.MakeSome(t.Context())), errorOf(c.FileLists.Some(t.Context(), time.Now())))
	if logged.Len() > 0 {
		t.Errorf("the jobs have logged: %s", &logged)
	}
}

func TestItemIsReadAlthoughOnlyTheNewestManifestWasCopied(t *testing.T) {
	t.Parallel()
	c, old, newest, documents := burnWithNewestBackup(t)
	must(t, os.RemoveAll(c.Config.Path("documents")))
	servicetest.CopyInto(t, documents, c.Config.Path("documents"))

	must(t, errorOf(c.Lists.FindCurrent(t.Context(), old, 1)))
	if _, err := c.Lists.FindCurrent(t.Context(), newest, 1); !errors.Is(err, rpc.ErrRecovering) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Find without its index = %v; want ErrRecovering", err)
	}
	if alarms := c.IncidentTexts(); len(alarms) > 0 {
		t.Errorf("what is not back yet raises %q", alarms)
	}
}
