package checkpoint

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

func newTestCosigner(t testing.TB, state *registry.State, path string) *Cosigner {
	t.Helper()
	own := fixture.CosignerOf(t, "330000")
	c, err := OpenCosigner(path, func(vkey string) *tlog.Cosigner {
		if vkey != own.VKey() {
			return nil
		}
		return own
	}, func() *registry.State { return state })
	if err == nil {
		err = c.Learn(nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCosignerSignsWhatItsOwnLeavesGive(t *testing.T) {
	ctx := context.Background()
	state, skey := fixture.LogOf(t, 3)
	path := filepath.Join(t.TempDir(), "cosigned.json")
	c := newTestCosigner(t, state, path)
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 2, fixture.RootAt(t, state, 2))); err != nil {
		t.Fatalf("Cosign(size 2) = %v; want a signature", err)
	}
	forked := fixture.RootAt(t, state, 3)
	forked[0] ^= 1
	for _, tt := range []struct {
		name string
		note []byte
		want error
	}{
		{"another root", fixture.SignedAt(t, skey, 3, forked), rpc.ErrDiverged},
		{"another root at the size signed before", fixture.SignedAt(t, skey, 2, forked), rpc.ErrDiverged},
		{"a smaller checkpoint than before", fixture.SignedAt(t, skey, 1, fixture.RootAt(t, state, 1)), ErrOvertaken},
		{"another root at a smaller size", fixture.SignedAt(t, skey, 1, forked), rpc.ErrDiverged},
		{"a checkpoint beyond this replica", fixture.SignedAt(t, skey, 9, forked), ErrBehind},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if line, err := c.Cosign(ctx, tt.note); !errors.Is(err, tt.want) {
				t.Errorf("Cosign = %q, %v; want %v", line, err, tt.want)
			}
		})
	}
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 2, fixture.RootAt(t, state, 2))); err != nil {
		t.Errorf("Cosign(size 2) again = %v; want the same promise repeated", err)
	}
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 3, fixture.RootAt(t, state, 3))); err != nil {
		t.Errorf("Cosign(size 3) = %v; want a signature", err)
	}
}

func TestCosignerKeepsItsPromiseOverARestart(t *testing.T) {
	ctx := context.Background()
	state, skey := fixture.LogOf(t, 3)
	path := filepath.Join(t.TempDir(), "cosigned.json")
	if _, err := newTestCosigner(t, state, path).Cosign(ctx, fixture.SignedAt(t, skey, 3, fixture.RootAt(t, state, 3))); err != nil {
		t.Fatal(err)
	}
	c := newTestCosigner(t, state, path)
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 2, fixture.RootAt(t, state, 2))); !errors.Is(err, ErrOvertaken) {
		t.Errorf("Cosign(size 2) after a restart = %v; want errOvertaken, 3 was signed", err)
	}
	fixture.Grow(t, state, 3, 5)
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 5, fixture.RootAt(t, state, 5))); err != nil {
		t.Errorf("Cosign(size 5) after a restart = %v; want a signature", err)
	}
}

func TestCosignerSignsAgainAfterAFailedWrite(t *testing.T) {
	for name, advance := range map[string]func(*Cosigner, tlog.Checkpoint) error{
		"Vouch": (*Cosigner).Vouch,
		"Learn": func(c *Cosigner, cp tlog.Checkpoint) error { return c.Learn([]Promise{{cp.Size, cp.Root[:]}}) },
	} {
		t.Run(name, func(t *testing.T) {
			state, _ := fixture.LogOf(t, 5)
			at := func(size uint64) tlog.Checkpoint {
				return tlog.Checkpoint{Size: size, Root: fixture.RootAt(t, state, size)}
			}
			path := filepath.Join(t.TempDir(), "cosigned.json")
			c := newTestCosigner(t, state, path)
			if err := c.Vouch(at(2)); err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(os.Remove(path), os.MkdirAll(filepath.Join(path, "in the way"), 0o700)); err != nil {
				t.Fatal(err)
			}
			for range 2 {
				if err := advance(c, at(4)); err == nil || errors.Is(err, rpc.ErrDiverged) {
					t.Errorf("size 4 while the file cannot be written = %v; want the error of the write", err)
				}
			}
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
			for _, size := range []uint64{3, 5} {
				if err := c.Vouch(at(size)); err != nil {
					t.Errorf("Vouch(size %d) once the file can be written = %v", size, err)
				}
			}
		})
	}
}

func TestCosignerRefusesANoteOfAnotherLogKey(t *testing.T) {
	state, _ := fixture.LogOf(t, 1)
	_, other := fixture.LogOf(t, 1)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(context.Background(), fixture.SignedAt(t, other, 1, fixture.RootAt(t, state, 1))); !errors.Is(err, tlog.ErrMalformed) {
		t.Errorf("Cosign with another log's key = %v; want ErrMalformed", err)
	}
}

// A leader that was refused a forked checkpoint gets no signature by asking for a smaller one.
func TestCosignerComparesEveryRoot(t *testing.T) {
	ctx := context.Background()
	state, skey := fixture.LogOf(t, 5)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, 2, fixture.RootAt(t, state, 2))); err != nil {
		t.Fatal(err)
	}
	var forked [32]byte
	for _, size := range []uint64{5, 4, 3, 4} {
		if line, err := c.Cosign(ctx, fixture.SignedAt(t, skey, size, forked)); !errors.Is(err, rpc.ErrDiverged) {
			t.Errorf("Cosign(another root at size %d) = %q, %v; want ErrDiverged", size, line, err)
		}
	}
	for _, size := range []uint64{3, 5} {
		if _, err := c.Cosign(ctx, fixture.SignedAt(t, skey, size, fixture.RootAt(t, state, size))); err != nil {
			t.Errorf("Cosign(size %d) after the forks = %v; want a signature", size, err)
		}
	}
}

// A call that comes late to a centre whose own tree was changed is no fork of the leader's.
func TestCosignerBlamesNoLeaderForItsOwnTree(t *testing.T) {
	dir := t.TempDir()
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	skey, vkey := fixture.NewLogKey(t)
	fixture.BeginLog(t, state, vkey, 3)
	late, latest := fixture.SignedAt(t, skey, 2, fixture.RootAt(t, state, 2)), fixture.SignedAt(t, skey, 3, fixture.RootAt(t, state, 3))
	if err := state.Close(); err != nil {
		t.Fatal(err)
	}
	fixture.ChangeState(t, dir, []byte{'h', 0, 0}, fixture.FlipLast) // hash of the first leaf
	state = fixture.OpenLog(t, dir)
	c := newTestCosigner(t, state, filepath.Join(t.TempDir(), "cosigned.json"))
	if _, err := c.Cosign(t.Context(), latest); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Cosign(t.Context(), late); !errors.Is(err, ErrOwnLog) {
		t.Errorf("Cosign of a true checkpoint that was overtaken = %v; want errOwnLog", err)
	}
	if _, err := c.Cosign(t.Context(), fixture.SignedAt(t, skey, 2, [32]byte{})); !errors.Is(err, rpc.ErrDiverged) || errors.Is(err, ErrOwnLog) {
		t.Errorf("Cosign of a forked one = %v; want the leader blamed", err)
	}
}

// BenchmarkCosign recomputes a log of 2,000 leaves and reports what one costs.
func BenchmarkCosign(b *testing.B) {
	const leaves = 2000
	state, _ := fixture.LogOf(b, leaves)
	c := newTestCosigner(b, state, filepath.Join(b.TempDir(), "cosigned.json"))
	before, n := fixture.CpuMicros(b), 0
	for b.Loop() {
		if _, _, err := c.grown(c.tree, leaves); err != nil {
			b.Fatal(err)
		}
		n += leaves
	}
	b.ReportMetric(1000*float64(fixture.CpuMicros(b)-before)/float64(n), "cpu-ns/leaf")
}

// After its start a centre signs nothing before it knows what the others have signed, and then nothing smaller.
func TestCosignerLearnsFromTheOthersFirst(t *testing.T) {
	ctx := context.Background()
	state, skey := fixture.LogOf(t, 4)
	own := fixture.CosignerOf(t, "330000")
	root := func(size uint64) []byte { r := fixture.RootAt(t, state, size); return r[:] }
	c, err := OpenCosigner(filepath.Join(t.TempDir(), "cosigned.json"), func(string) *tlog.Cosigner { return own }, func() *registry.State { return state })
	if err != nil {
		t.Fatal(err)
	}
	sign := func(size uint64) error {
		_, err := c.Cosign(ctx, fixture.SignedAt(t, skey, size, fixture.RootAt(t, state, size)))
		return err
	}
	if err := sign(4); !errors.Is(err, ErrNotConsulted) {
		t.Errorf("Cosign after the start = %v; want errNotConsulted", err)
	}
	for name, other := range map[string]Promise{"beside": {3, root(2)}, "beyond": {5, root(4)}} {
		if err := c.Learn([]Promise{{2, root(2)}, other}); !errors.Is(err, rpc.ErrDiverged) {
			t.Errorf("Learn of a checkpoint %s this log = %v; want ErrDiverged", name, err)
		}
		if err := sign(4); !errors.Is(err, ErrNotConsulted) {
			t.Errorf("Cosign after that = %v; want nothing signed", err)
		}
	}
	if err := c.Learn([]Promise{{2, root(2)}, {}, {3, root(3)}}); err != nil {
		t.Fatal(err)
	}
	if err := sign(2); !errors.Is(err, ErrOvertaken) {
		t.Errorf("Cosign below what another voter has signed = %v; want errOvertaken", err)
	}
	if err := sign(4); err != nil {
		t.Errorf("Cosign above it = %v", err)
	}
}
