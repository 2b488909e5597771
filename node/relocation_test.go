package node

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// What a centre has lost for good comes back under its number when its registrant hands it in again.
func TestLostRecordsAreTakenAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, tt := range []struct {
		name       string
		contents   []string
		lose       func(t *testing.T, own *storage.Repository)
		repository string // where they lie afterwards
	}{
		{"packs that nobody has a copy of", []string{"one", "two"}, func(t *testing.T, own *storage.Repository) {
			for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
				if err != nil {
					t.Fatal(err)
				}
				if err := own.Files.Remove(t.Context(), e.Name); err != nil {
					t.Fatal(err)
				}
			}
		}, "330000-standard-2"},
		{"a repository whose password is in no escrow, and the quarantine", []string{"three"}, func(t *testing.T, own *storage.Repository) {
			if err := errors.Join(datadir.WriteFile(datadir.RepositoryPasswordPath(c.cfg, own.ID)+".closed", nil), os.Remove(datadir.RepositoryPasswordPath(c.cfg, own.ID))); err != nil {
				t.Fatal(err)
			}
			c.EmptyQuarantine(t)
		}, "330000-standard-3"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			id := servicetest.IDOf(t, c.Submit(t, tt.contents...))
			c.Accept(t, id)
			c.Register(t)
			before := c.RecordsOf(t, id)
			number := before[0].GetNumber()
			if err := c.Restore(t, number); err != nil {
				t.Fatal(err)
			}
			if r := c.Submit(t, tt.contents...); !r.GetExisting() || !slices.Contains(r.GetSubmission().GetNumbers(), number) {
				t.Errorf("answer while the bytes are here: %v; want the numbers", r)
			}

			own, err := c.base.Repos.Registered(t.Context(), before[0].GetRepository())
			if err != nil {
				t.Fatal(err)
			}
			tt.lose(t, own)
			if err := c.Restore(t, number); !errors.Is(err, rpc.ErrLost) || !strings.Contains(err.Error(), ledger.LostRemedy().Text) {
				t.Fatalf("Restore = %v; want ErrLost and the way back", err)
			}
			if c.losses, err = ledger.OpenLosses(c.cfg.Path("lost"), c.cfg.Centre, c.fsm.State, c.incidents, c.services.RecordIsBack); err != nil { // as after a restart
				t.Fatal(err)
			}
			c.rewire(t)
			if all := c.losses.Alarms(); len(all) != 1 || !strings.Contains(all[0].Error(), number) {
				t.Errorf("alarms %q; want record %s", all, number)
			}

			if r := c.Submit(t, tt.contents...); r.GetExisting() || r.GetReceipt().GetSubmission() != id.Hex() {
				t.Fatalf("answer %v; want a receipt for new bytes", r)
			}
			if err := c.services.Pipeline.Inspect(t.Context(), id); err != nil {
				t.Fatal(err)
			}
			if s := c.Phase(t, id, intake.Accepted); !slices.Contains(s.Numbers, number) {
				t.Errorf("numbers %q while it is stored again; want %s among them", s.Numbers, number)
			}
			c.Register(t)
			if s := c.Phase(t, id, intake.Registered); !s.Freed || len(s.Numbers) != len(tt.contents) {
				t.Errorf("state %+v; want its payload freed and its numbers", s)
			}
			c.Readable(t, id, tt.contents...)
			if err := c.Restore(t, number); err != nil {
				t.Error(err)
			}
			for i, rec := range c.RecordsOf(t, id) {
				was, is := commitment(t, before[i]), commitment(t, rec)
				if rec.GetNumber() != before[i].GetNumber() || was != is || rec.GetRepository() != tt.repository || rec.GetRelocatedAtMillis() == 0 {
					t.Errorf("record %v; want %s, certified as before, in %s", rec, before[i].GetNumber(), tt.repository)
				}
			}
			if all := c.losses.Alarms(); len(all) > 0 {
				t.Errorf("alarms %q; want none any more", all)
			}
		})
	}
}

func commitment(t *testing.T, rec *registrypb.Record) [32]byte {
	t.Helper()
	sum, err := registry.Commitment(fixture.Origin, rec)
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// A replica that is behind may take a submission into a second snapshot. Its payload is freed only once the registered one is
// known to be whole.
func TestRegisteredBehindTheReplica(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, tt := range []struct {
		name string
		lost bool
	}{{"the registered copy is whole", false}, {"the registered copy is lost", true}} {
		t.Run(tt.name, func(t *testing.T) {
			id := c.Accepted(t, tt.name)
			c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
			first := c.State(t, id).Snapshot
			command, err := c.services.Pipeline.Proposal(t.Context(), id)
			if err != nil {
				t.Fatal(err)
			}
			c.Propose(t, proto.CloneOf(command))

			// As if this had not been applied here.
			own, err := c.base.Repos.Class(t.Context(), storage.DefaultClass)
			if err != nil {
				t.Fatal(err)
			}
			bag := storage.Bag{Submission: id, Path: snapshotpath.Bag(id, 0), Dir: c.quarantine.RecordDir(id, 0)}
			sub, _, err := c.quarantine.Submission(id)
			if err != nil {
				t.Fatal(err)
			}
			a := ingest.Accepted{ID: id, Sub: sub, State: c.State(t, id)}
			if bag.Digests, err = c.services.Pipeline.SameBag(&a, c.RecordsOf(t, id)[0]); err != nil {
				t.Fatal(err)
			}
			second, err := storagetest.SnapshotInto(t, c.base.Repos, own, storage.Batch{Bags: []storage.Bag{bag}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			command.GetRegisterSubmission().Manifest = second.Manifest
			b, err := proto.Marshal(command)
			if err != nil {
				t.Fatal(err)
			}
			if err := c.services.Pipeline.SetState(id, func(s *intake.State) error {
				s.Snapshot = &intake.Snapshot{Repository: own.ID, Snapshot: second.Snapshot.Hex(), Path: snapshotpath.Submission(id), Manifest: second.Document, Command: b}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			if tt.lost {
				gone, err := digest.Parse(first.Snapshot)
				if err != nil {
					t.Fatal(err)
				}
				if err := own.Files.Remove(t.Context(), chunkstore.Name{Kind: chunkstore.Snapshot, ID: gone}); err != nil {
					t.Fatal(err)
				}
			}
			c.Register(t)
			if tt.lost { // that closed the repository, and the next one takes it
				c.services.Pipeline.RetryNow()
				c.Register(t)
			}
			if s := c.Phase(t, id, intake.Registered); !s.Freed || len(s.Numbers) != 1 {
				t.Errorf("state %+v; want it freed, with its number", s)
			}
			c.Readable(t, id, tt.name)
			if moved := c.RecordsOf(t, id)[0].GetSnapshot() != first.Snapshot; moved != tt.lost {
				t.Errorf("the record was moved: %t; want %t", moved, tt.lost)
			}
		})
	}
}

// Where nobody has a repository's newest manifest any more, what was registered is read on, and the next repository takes what comes.
func TestALostManifestEndsNoRegistration(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	first := c.Accepted(t, "one")
	c.Register(t)
	rec := c.RecordsOf(t, first)[0]
	m, err := c.ledger.State().Manifest(rec.GetRepository(), rec.GetManifestSequence())
	if err != nil {
		t.Fatal(err)
	}
	lost, err := digest.FromBytes(digest.SHA256, m.GetDigest())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(c.docs.Path(rec.GetRepository(), lost)); err != nil {
		t.Fatal(err)
	}
	c.base.Repos.Forget(rec.GetRepository()) // as after a restart
	second := c.Accepted(t, "two")
	if _, err := c.services.Pipeline.RegisterOnce(t.Context()); !errors.Is(err, rpc.ErrLost) {
		t.Errorf("registerOnce = %v; want to hear what is lost", err)
	}
	c.services.Pipeline.RetryNow() // which would rest for some seconds
	c.Register(t)
	if got := c.RecordsOf(t, second)[0].GetRepository(); got == rec.GetRepository() {
		t.Errorf("the second record lies in %s, to which nothing can be added", got)
	}
	if err := c.Restore(t, rec.GetNumber()); err != nil {
		t.Errorf("the first record: %v", err)
	}
}
