package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
)

// recoverFiles runs the part of a recovery that brings the repository back.
func recoverFiles(t *testing.T, o *servicetest.Owner, patience time.Duration, without ...string) (*recovery.Session, error) {
	t.Helper()
	r := recovery.NewSession(o.Recovery, without, servicetest.Quiet)
	r.Patience = patience
	repo, err := o.State.Repository(fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	return r, r.Files(t.Context(), repo)
}

// A repository is closed, and what was in it called lost, only if everybody who may have it has answered.
func TestRecoveryCallsLostOnlyWhatNobodyHas(t *testing.T) {
	t.Parallel()
	const always = 1 << 40
	for _, tt := range []struct {
		name      string
		away      int64 // calls that the holder does not answer
		receipt   bool  // registered for the holder's copy
		manifests int   // that it has
		leaveOut  bool  // one pack is missing there
		patience  time.Duration
		without   []string
		err       error
		closed    string // part of the reason
		lostFrom  uint64
		lost      int // files in the report
	}{
		{name: "everything is there", receipt: true, manifests: 2},
		{name: "the only holder restarts meanwhile", receipt: true, manifests: 2, away: 3, patience: time.Minute},
		{name: "the receipt for a whole copy was not registered", manifests: 2},
		{name: "the only holder does not answer", receipt: true, manifests: 2, away: always, err: rpc.ErrAway},
		{name: "one that may have a copy does not answer", manifests: 2, away: always, err: rpc.ErrAway},
		{name: "the only holder is given up", receipt: true, manifests: 2, away: always, without: []string{"330100"}, closed: "from manifest 1 on", lostFrom: 1},
		{name: "nobody fetched the newest manifest", receipt: true, manifests: 1, closed: "from manifest 2 on", lostFrom: 2},
		{name: "nobody has a pack", receipt: true, manifests: 2, leaveOut: true, closed: "1 of its 4 files", lost: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			o := servicetest.NewOwner(t)
			h := o.Holder(t, "330100")
			packs := o.Backup(t, []byte("config"), []byte("one"), []byte("two"))
			o.Backup(t, []byte("three"))
			if tt.leaveOut {
				o.Give(t, h, tt.manifests, packs[1])
			} else {
				o.Give(t, h, tt.manifests)
			}
			if tt.receipt {
				o.Receipt(t, h)
			}
			o.Lost(t)
			h.Away.Store(tt.away)
			r, err := recoverFiles(t, o, tt.patience, tt.without...)
			if !errors.Is(err, tt.err) {
				t.Fatalf("recovery = %v; want %v", err, tt.err)
			}
			why, err := o.Repos.Closed(fixture.Owned)
			if err != nil || !strings.Contains(why, tt.closed) || (why == "") != (tt.closed == "") {
				t.Errorf("closed because of %q, %v; want %q", why, err, tt.closed)
			}
			if r.LostFrom[fixture.Owned] != tt.lostFrom || len(r.Report.Lost) != tt.lost {
				t.Errorf("lost from manifest %d on, and %q; want %d, %d files", r.LostFrom[fixture.Owned], r.Report.Lost, tt.lostFrom, tt.lost)
			}
			_, err = os.Stat(o.Repos.RecoveringMark(fixture.Owned))
			if done := errors.Is(err, fs.ErrNotExist); done != (tt.err == nil) {
				t.Errorf("the repository counts as back: %t", done)
			}

			// Whoever comes back later is asked again, also after it was given up.
			if tt.away != always {
				return
			}
			h.Away.Store(0)
			if _, err := recoverFiles(t, o, 0); err != nil {
				t.Fatalf("recovery after the holder is back = %v", err)
			}
			if got := o.Here(t); len(got) != o.Set.Len() {
				t.Errorf("%d files are back; want %d", len(got), o.Set.Len())
			}
			if why, err := o.Repos.Closed(fixture.Owned); err != nil || (why == "") != (tt.closed == "") {
				t.Errorf("closed because of %q, %v after the holder is back; want no change", why, err)
			}
		})
	}
}

// A repository may have been closed because of damage: what lies there with the right length is no proof that it is back.
func TestRecoveryMendsAClosedRepository(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	h := o.Holder(t, "330100")
	o.Backup(t, []byte("config"), []byte("one"))
	o.Lost(t)
	o.Give(t, h, 1)
	if _, err := recoverFiles(t, o, 0); err != nil {
		t.Fatal(err)
	}
	store, err := o.Holdings.Store(fixture.Owned, false)
	if err != nil {
		t.Fatal(err)
	}
	pack := digest.Of([]byte("one")).Hex()
	for name, rotten := range map[string]string{"config": "cOnfig", "data/" + pack[:2] + "/" + pack: "0ne"} {
		if err := os.WriteFile(filepath.Join(store.Files.Dir(), name), []byte(rotten), 0o400); err != nil {
			t.Fatal(err)
		}
	}
	if err := o.Repos.Close(fixture.Owned, "a pack is damaged"); err != nil {
		t.Fatal(err)
	}
	if _, err := recoverFiles(t, o, 0); err != nil {
		t.Fatal(err)
	}
	if got := o.Here(t); len(got) != 2 {
		t.Errorf("sound are %v; want both files", got)
	}
}

func TestRecoveryCountsFilesFromTheStart(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Backup(t, []byte("config"), []byte("one"), []byte("two"))
	o.Give(t, o.Holder(t, "330100"), 1)
	o.Lost(t)
	repo, err := o.State.Repository(fixture.Owned)
	fixture.Must(t, err)

	var counts [][2]uint64
	r := recovery.NewSession(o.Recovery, nil, func(_ string, done, total uint64) error {
		counts = append(counts, [2]uint64{done, total})
		return nil
	})
	fixture.Must(t, r.Files(t.Context(), repo))

	if len(counts) < 2 || counts[0] != [2]uint64{0, 2} || counts[len(counts)-1] != [2]uint64{2, 2} {
		t.Errorf("counts %v; want 0 of 2 packs first, and 2 of 2 last", counts)
	}
}
