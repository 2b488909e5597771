package integration

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/replication/replicationpb"
)

// stalledPacks is a line on which a recovery's request for packs gets no answer until release is closed.
type stalledPacks struct {
	grpc.ClientConnInterface
	stalls  func() bool
	reached func()
	release <-chan struct{}
}

func (l stalledPacks) NewStream(ctx context.Context, d *grpc.StreamDesc, method string, o ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := l.ClientConnInterface.NewStream(ctx, d, method, o...)
	return stalledStream{s, l}, err
}

type stalledStream struct {
	grpc.ClientStream
	line stalledPacks
}

func (s stalledStream) SendMsg(m any) error {
	if req, ok := m.(*replicationpb.FetchRequest); ok && req.GetFiles()[0].GetLength() == 0 && s.line.stalls() {
		s.line.reached()
		select {
		case <-s.line.release:
		case <-s.Context().Done():
		}
	}
	return s.ClientStream.SendMsg(m)
}

// burnBesideHolder is Burn that leaves the documents, since the fixture's holder serves the same ones.
func (c *testCentre) burnBesideHolder(t *testing.T) {
	t.Helper()
	aside := t.TempDir()
	servicetest.CopyInto(t, c.Config.Path("documents"), aside)
	c.Burn(t)
	servicetest.CopyInto(t, aside, c.Config.Path("documents"))
}

// stalledRecovery is a recovery that has the indexes, and has asked for the packs.
type stalledRecovery struct {
	*testCentre
	item   string // ID
	finish func() *nodepb.RecoveryReport
}

// stallRecovery registers a record of several megabytes, calls beforeFire, and recovers the centre as far as its packs.
func stallRecovery(t *testing.T, beforeFire func(*testCentre)) *stalledRecovery {
	t.Helper()
	c, secret := newTestCentre(t), identity.Secret{1}
	files, noise := map[string]string{"退休批复.txt": "同意退休"}, rand.NewChaCha8([32]byte{})
	for _, name := range "abcdefghijklmnopqrst" {
		content := make([]byte, 300_000)
		noise.Read(content)
		files[string(name)+".bin"] = string(content)
	}
	rec := c.Delivered(t, intake.Record{Title: "人事档案", Secrecy: intake.SecrecyPublic}, files)
	c.ListItems(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	c.Permit(t, "unit")
	beforeFire(c)
	c.copyHolder(t, "330100")

	reached, release, dial := make(chan struct{}), make(chan struct{}), c.Dial
	once := sync.OnceFunc(func() { close(reached) })
	c.Dial = func(server string) (grpc.ClientConnInterface, error) {
		conn, err := dial(server)
		return stalledPacks{conn, func() bool { return c.Repos.IndexesBack.Load() }, once, release}, err
	}
	c.burnBesideHolder(t)

	var report *nodepb.RecoveryReport
	ended := make(chan error, 1)
	go func() {
		var err error
		report, err = c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
		ended <- err
	}()
	select {
	case <-reached:
	case err := <-ended:
		t.Fatalf("the recovery has ended with %v, and has not asked for packs after the indexes", err)
	}

	return &stalledRecovery{testCentre: c, item: servicetest.ItemID(rec, len(files)), finish: func() *nodepb.RecoveryReport {
		close(release)
		must(t, <-ended)
		if report.GetRecords() != 1 || len(report.GetLost())+len(report.GetMismatches()) > 0 {
			t.Errorf("recovered %v; want the record whole", report)
		}
		return report
	}}
}

// An item is found and read while its pack has not come, although the recovery has begun to receive that pack.
func TestItemIsFoundAndReadBeforeItsPack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	r := stallRecovery(t, func(*testCentre) {})
	index := r.WithoutOCR()
	r.Indexed(t, index)

	registrar := r.Caller(t, "zhang", identity.Registrar)
	found, err := search.Server{Service: index}.List(registrar, &nodepb.ListItemsRequest{Text: "退休批复"})
	if must(t, err); len(found.GetHits()) != 1 || found.GetHits()[0].GetItem().GetId() != r.item || found.GetCoverage().GetIncomplete() {
		t.Fatalf("found %v; want item %s of a complete catalogue", found, r.item)
	}

	rec, err := r.Ledger.State().RecordByNumber(found.GetHits()[0].GetItem().GetRecord())
	must(t, err)
	entries, err := r.Lists.FindCurrent(t.Context(), rec, 1)
	must(t, err)
	payload, err := r.Lists.OpenPayload(t.Context(), rec)
	must(t, err)
	file, err := payload.Open(entries[0].Item.Files[0])
	must(t, err)
	got, want := make([]byte, 300_000), make([]byte, 300_000)
	rand.NewChaCha8([32]byte{}).Read(want)
	if n, err := file.ReadAt(got, 0); n != len(got) || string(got) != string(want) {
		t.Errorf("read %d bytes of the first item, %v; want its content", n, err)
	}
	must(t, file.Close(), payload.Close())

	first, err := r.Repos.Readable(t.Context(), fixture.Owned)
	if second, errAgain := r.Repos.Readable(t.Context(), fixture.Owned); first != second || errors.Join(err, errAgain) != nil {
		t.Errorf("each read opens the repository again: %v, %v", err, errAgain)
	}
	r.finish()
}

// A drive can be read while the recovery runs. What no manifest names does not stay.
func TestCarrierIsReadDuringARecovery(t *testing.T) {
	t.Parallel()
	var disc string
	r := stallRecovery(t, func(c *testCentre) { disc = c.writeDisc(t) })
	stray := addStrayPack(t, disc)

	if s := r.bring(t, disc); s.Stored == 0 || len(s.Faults) > 0 {
		t.Errorf("the disc brought %d files, faults %q", s.Stored, s.Faults)
	}
	r.finish()

	own, err := r.Repos.Registered(t.Context(), fixture.Owned)
	must(t, err)
	if _, err := os.Stat(filepath.Join(own.Files.Dir(), "data", stray[:2], stray)); err == nil {
		t.Error("what no manifest names has stayed")
	}
}

// Beside the rest of a recovery, a repository that is back takes no file: it would stay unregistered.
func TestCarrierIsRefusedOnceTheFilesAreBack(t *testing.T) {
	t.Parallel()
	c, secret := newTestCentre(t), identity.Secret{1}
	c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	disc := c.writeDisc(t)
	c.copyHolder(t, "330100")
	c.burnBesideHolder(t)

	operator, refusal := c.Caller(t, "operator", identity.Operator), error(nil)
	_, err := c.Recovery.Recover(operator, &secret, nil, func(phase string, _, _ uint64) error {
		if phase == "verify" {
			refusal = recovery.RecoveryServer{Service: c.Recovery}.Bring(servicetest.NewBringStream(t, operator, disc))
		}
		return nil
	})
	if must(t, err); !errors.Is(refusal, rpc.ErrState) {
		t.Errorf("Bring while the records are compared = %v; want ErrState", refusal)
	}
}

// A list whose index nobody has yet is not lost: a carrier may bring the index.
func TestListIsNotLostWhileItsIndexIsMissing(t *testing.T) {
	t.Parallel()
	c, secret := newTestCentre(t), identity.Secret{1}
	rec := c.Delivered(t, intake.Record{Title: "人事档案"}, map[string]string{"退休批复.txt": "同意退休"})
	c.ListItems(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	indexes, err := filepath.Glob(filepath.Join(c.copyHolder(t, "330100"), "index", "*"))
	must(t, err)
	for _, index := range indexes {
		must(t, os.Remove(index))
	}
	c.burnBesideHolder(t)
	must(t, c.Recovery.RestoreKeys(secret))

	if _, err := c.Lists.FindCurrent(t.Context(), rec, 1); !errors.Is(err, rpc.ErrRecovering) || errors.Is(err, rpc.ErrLost) {
		t.Errorf("Find = %v; want ErrRecovering, and nothing lost", err)
	}
}
