package removal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/prune"
	"dengbei/chunkstore/repository"
)

func list(t *testing.T, files repository.Files, kinds ...chunkstore.Kind) (names []chunkstore.Name) {
	t.Helper()
	for _, kind := range kinds {
		for e, err := range files.List(t.Context(), kind) {
			chunktest.Must(t, err)
			names = append(names, e.Name)
		}
	}
	return names
}

// takeAway removes files, and returns a function that puts them back.
func takeAway(t *testing.T, files repository.Files, names ...chunkstore.Name) (putBack func()) {
	t.Helper()
	contents := map[chunkstore.Name]string{}
	for _, name := range names {
		r, err := files.Open(t.Context(), name)
		chunktest.Must(t, err)
		b, err := io.ReadAll(r)
		chunktest.Must(t, errors.Join(err, r.Close()))
		contents[name] = string(b)
	}
	remove(t, files, names)
	return func() {
		for name, content := range contents {
			_, err := files.Put(t.Context(), name, strings.NewReader(content))
			chunktest.Must(t, err)
		}
	}
}

var seeds = []string{"late", "own1", "own2", "own3", "own4", "own5", "shared"}

// inPacks returns the seeds whose content is in any pack, whatever the index says.
func inPacks(t *testing.T, files repository.Files) []string {
	t.Helper()
	repo, err := open(t.Context(), files)
	chunktest.Must(t, err)
	has := map[repository.ID]bool{}
	for e, err := range files.List(t.Context(), chunkstore.Pack) {
		chunktest.Must(t, err)
		blobs, err := repo.PackHeader(t.Context(), e.Name, e.SizeBytes)
		chunktest.Must(t, err)
		for _, b := range blobs {
			has[b.ID] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(seeds), func(seed string) bool { return !has[repository.IDOf(digest.Of(content(seed)))] })
}

// readable returns the records that some snapshot gives back whole.
func readable(t *testing.T, files repository.Files) (records []string) {
	t.Helper()
	repo, err := open(t.Context(), files)
	chunktest.Must(t, err)
	var whole func(id repository.ID, dir string) bool
	whole = func(id repository.ID, dir string) bool {
		tree, err := repo.LoadTree(t.Context(), id)
		if err != nil {
			return false
		}
		for _, n := range tree.Nodes {
			if n.Subtree == nil {
				if _, err := repo.LoadBlob(t.Context(), repository.DataBlob, n.Content[0], nil); err != nil {
					return false
				}
			} else if whole(*n.Subtree, n.Name) && dir == "records" {
				records = append(records, n.Name)
			}
		}
		return true
	}
	all, _, err := repo.Snapshots(t.Context())
	chunktest.Must(t, err)
	for _, sn := range all {
		whole(sn.Tree, "")
	}
	slices.Sort(records)
	return slices.Compact(records)
}

// Whichever file is lost, a removal costs no other record anything: each is whole once the file turns up again.
func TestRemovalAroundEachLostFile(t *testing.T) {
	for _, tt := range []struct {
		name   string
		paths  []string
		unused prune.Limit
		kept   []string
	}{
		{"destruction", []string{"/records/1"}, prune.Limit{}, []string{"2", "3", "4", "5"}},
		{"expiry", doomed, prune.Limit{Percent: 20}, []string{"2", "4", "5"}},
		{"unused files", nil, prune.Limit{Percent: 20}, []string{"1", "2", "3", "4", "5"}},
	} {
		base := archive(t)
		for _, lost := range list(t, base, chunkstore.Snapshot, chunkstore.Index, chunkstore.Pack) {
			t.Run(fmt.Sprint(tt.name, " without one of ", lost.Kind), func(t *testing.T) {
				files := clone(t, base)
				s := store(files)
				s.Lost, s.MaxUnused = map[chunkstore.Name]bool{lost: true}, tt.unused
				putBack := takeAway(t, files, lost)
				before := readable(t, files)

				p, err := s.plan(t.Context(), tt.paths)
				chunktest.Must(t, err)
				chunktest.Must(t, Check(t.Context(), s, tt.paths, p))
				if slices.Contains(p.Surplus, lost) && !s.destroys(tt.paths) {
					t.Errorf("%s is released, although it was declared lost", lost)
				}
				remove(t, files, p.Surplus)

				after := readable(t, files)
				for _, record := range tt.kept {
					if slices.Contains(before, record) && !slices.Contains(after, record) {
						t.Errorf("record %s is not readable any more", record)
					}
				}
				if s.destroys(tt.paths) && slices.Contains(inPacks(t, files), "own1") && len(p.Untraced) == 0 {
					t.Error("the content stays, and no path is untraced")
				}
				if s.destroys(tt.paths) && len(p.Untraced) > 0 && lost.Kind == chunkstore.Index {
					t.Errorf("untraced are %q, although all snapshots and packs are there", p.Untraced)
				}

				if !slices.Contains(p.Surplus, lost) {
					putBack()
				}
				after = readable(t, files)
				if slices.ContainsFunc(tt.kept, func(record string) bool { return !slices.Contains(after, record) }) {
					t.Errorf("with the file back, readable are %q; want %q", after, tt.kept)
				}

				// What has turned up may refer to what is gone. That stops no later removal.
				s = store(files)
				p, err = Rewrite(t.Context(), s, []string{"/records/5"})
				chunktest.Must(t, err)
				remove(t, files, p.Surplus)
				if got := inPacks(t, files); slices.Contains(got, "own5") || !slices.Contains(readable(t, files), "2") {
					t.Errorf("after another removal the packs have %q, and readable are %q", got, readable(t, files))
				}
			})
		}
	}
}

func clone(t *testing.T, from repository.Files) *chunktest.Memory {
	t.Helper()
	to := new(chunktest.Memory)
	for _, name := range list(t, from, chunkstore.Kinds()...) {
		r, err := from.Open(t.Context(), name)
		chunktest.Must(t, err)
		_, err = to.Put(t.Context(), name, r)
		chunktest.Must(t, errors.Join(err, r.Close()))
	}
	return to
}

// Without its directories nobody can tell what a version shares with another. That is no reason for an automatic order to delete it.
func TestExpiryKeepsWhatALostDirectoryMayShare(t *testing.T) {
	files := archive(t)
	before := list(t, files, chunkstore.Pack)
	snapshot(t, files, map[string][]string{"6": {"own3", "own5"}})
	s := store(files)
	s.Lost, s.MaxUnused = map[chunkstore.Name]bool{}, prune.Limit{Percent: 20}
	trees := slices.DeleteFunc(list(t, files, chunkstore.Pack), func(n chunkstore.Name) bool { return slices.Contains(before, n) })
	s.Lost[trees[0]] = true
	putBack := takeAway(t, files, trees[0])

	p, err := Rewrite(t.Context(), s, []string{"/records/3"})
	chunktest.Must(t, err)
	remove(t, files, p.Surplus)
	putBack()
	if got, want := readable(t, files), []string{"1", "2", "4", "5", "6"}; !slices.Equal(got, want) {
		t.Errorf("readable are %q; want %q", got, want)
	}
}

func TestMissingPackRefusesThePlan(t *testing.T) {
	base := archive(t)
	for _, missing := range list(t, base, chunkstore.Pack) {
		files := clone(t, base)
		s := store(files)
		s.Partial = true
		takeAway(t, files, missing)
		if _, err := Rewrite(t.Context(), s, doomed); !errors.Is(err, prune.ErrUnsafe) {
			t.Errorf("Rewrite without %s = %v; want ErrUnsafe", missing, err)
		}
	}
}

// rotten changes what is read of one file.
type rotten struct {
	repository.Files
	name chunkstore.Name
}

func (r rotten) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	err := r.Files.ReadRange(ctx, name, off, buf)
	if name == r.name {
		buf[0] ^= 1
	}
	return err
}

func TestCheckReadsTheReplacements(t *testing.T) {
	files := archive(t)
	s := store(files)
	p, err := Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	written := slices.DeleteFunc(list(t, files, chunkstore.Pack), s.Stays)
	if len(written) < 2 {
		t.Fatalf("new packs: %v; want some for data and for trees", written)
	}
	for _, name := range written {
		s.Files = rotten{files, name}
		if err := Check(t.Context(), s, doomed, p); !errors.Is(err, ErrNeeded) {
			t.Errorf("Check with %s damaged = %v; want ErrNeeded", name, err)
		}
	}
}

// Another program has replaced the index. The plan may never be carried out, so it must not take that index away.
func TestPlanLeavesTheRepositoryWhole(t *testing.T) {
	files := archive(t)
	s := store(files)
	registered := s.Stays
	s.Stays = func(n chunkstore.Name) bool { return n.Kind != chunkstore.Index && registered(n) }
	p, err := Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	if got := holds(t, files); got != all {
		t.Errorf("before anything was released: %s; want %s", got, all)
	}
	remove(t, files, p.Surplus)
	if got := holds(t, files); got != rest {
		t.Errorf("afterwards: %s; want %s", got, rest)
	}
}

func TestSalvageBringsBackOnlyWhatWasKept(t *testing.T) {
	files := archive(t)
	s := store(files)
	p, err := Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	written := slices.DeleteFunc(list(t, files, chunkstore.Pack), s.Stays)
	bringOld := takeAway(t, files, p.Surplus...)
	s = store(files)
	takeAway(t, files, written...)
	if got := readable(t, files); slices.Contains(got, "2") {
		t.Fatalf("without the new packs, readable are %q", got)
	}

	bringOld()
	names, err := Salvage(t.Context(), s)
	chunktest.Must(t, err)
	others := list(t, files, chunkstore.Snapshot, chunkstore.Index, chunkstore.Pack)
	remove(t, files, slices.DeleteFunc(others, func(n chunkstore.Name) bool { return s.Stays(n) || slices.Contains(names, n) }))
	if got, want := readable(t, files), []string{"2", "4", "5"}; !slices.Equal(got, want) {
		t.Errorf("readable are %q; want %q", got, want)
	}
	if got, want := inPacks(t, files), []string{"late", "own2", "own4", "own5", "shared"}; !slices.Equal(got, want) {
		t.Errorf("the packs have %q; want %q", got, want)
	}
}
