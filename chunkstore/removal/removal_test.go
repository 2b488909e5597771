package removal

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/check"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
)

var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// content is a file, one chunk long.
func content(seed string) []byte { return chunktest.Noise(seed, 20_000) }

func open(ctx context.Context, files repository.Files) (*repository.Repository, error) {
	return repository.Open(ctx, files, chunktest.Password, repository.Options{})
}

// snapshot stores records, each with some files, as one snapshot.
func snapshot(t *testing.T, files repository.Files, records map[string][]string) {
	t.Helper()
	repo, err := open(t.Context(), files)
	chunktest.Must(t, err)
	s := repo.NewSession()
	defer s.Close()
	var top repository.Tree
	sn := &repository.Snapshot{Time: noon}
	for _, name := range sorted(records) {
		var tree repository.Tree
		for _, seed := range records[name] {
			id, _, err := s.SaveBlob(t.Context(), repository.DataBlob, content(seed))
			chunktest.Must(t, err)
			tree.Nodes = append(tree.Nodes, repository.Node{Name: seed, Type: repository.TypeFile, SizeBytes: 20_000, Content: []repository.ID{id}})
		}
		id, err := s.SaveTree(t.Context(), &tree)
		chunktest.Must(t, err)
		top.Nodes = append(top.Nodes, repository.Node{Name: name, Type: repository.TypeDir, Subtree: &id})
		sn.Paths = append(sn.Paths, "/records/"+name)
	}
	id, err := s.SaveTree(t.Context(), &top)
	chunktest.Must(t, err)
	sn.Tree, err = s.SaveTree(t.Context(), &repository.Tree{Nodes: []repository.Node{{Name: "records", Type: repository.TypeDir, Subtree: &id}}})
	chunktest.Must(t, err)
	_, err = s.SaveSnapshot(t.Context(), sn)
	chunktest.Must(t, err)
}

func sorted(m map[string][]string) []string {
	var names []string
	for n := range m {
		names = append(names, n)
	}
	slices.Sort(names)
	return names
}

// archive has five records in three snapshots. What the doomed ones hold lies in packs with that of others, who hold some of it too.
func archive(t *testing.T) *chunktest.Memory {
	t.Helper()
	files := new(chunktest.Memory)
	_, err := repository.Init(t.Context(), files, chunktest.Password, repository.Options{Scrypt: chunktest.Cheap()})
	chunktest.Must(t, err)
	snapshot(t, files, map[string][]string{"1": {"own1", "shared"}, "2": {"own2", "shared"}})
	snapshot(t, files, map[string][]string{"3": {"late", "own3"}})
	snapshot(t, files, map[string][]string{"4": {"late", "own4"}, "5": {"own5"}})
	return files
}

var doomed = []string{"/records/1", "/records/3"}

func store(files repository.Files) Store {
	registered := map[chunkstore.Name]bool{}
	for _, k := range chunkstore.Kinds() {
		for e := range files.List(context.Background(), k) {
			registered[e.Name] = true
		}
	}
	return Store{Files: files, Open: open, Stays: func(n chunkstore.Name) bool { return registered[n] }}
}

// holds returns the records of a repository with every file in them, all of it read.
func holds(t *testing.T, files repository.Files) string {
	t.Helper()
	repo, err := open(t.Context(), files)
	chunktest.Must(t, err)
	findings, err := check.Check(t.Context(), repo, check.Options{ReadData: true})
	chunktest.Must(t, err)
	for _, f := range findings {
		if !f.Harmless {
			t.Fatalf("the repository is damaged: %v", f)
		}
	}
	all, _, err := repo.Snapshots(t.Context())
	chunktest.Must(t, err)
	found := map[string]bool{}
	for _, sn := range all {
		root, err := repo.LoadTree(t.Context(), sn.Tree)
		chunktest.Must(t, err)
		records, err := repo.LoadTree(t.Context(), *root.Nodes[0].Subtree)
		chunktest.Must(t, err)
		for _, r := range records.Nodes {
			tree, err := repo.LoadTree(t.Context(), *r.Subtree)
			chunktest.Must(t, err)
			text := r.Name + ":"
			for _, f := range tree.Nodes {
				b, err := repo.LoadBlob(t.Context(), repository.DataBlob, f.Content[0], nil)
				chunktest.Must(t, err)
				if digest.Of(b) != digest.Of(content(f.Name)) {
					t.Errorf("%s of record %s has other bytes", f.Name, r.Name)
				}
				text += " " + f.Name
			}
			found[text] = true
		}
	}
	var out []string
	for text := range found {
		out = append(out, text)
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

const (
	all  = "1: own1 shared; 2: own2 shared; 3: late own3; 4: late own4; 5: own5"
	rest = "2: own2 shared; 4: late own4; 5: own5"
)

func remove(t *testing.T, files repository.Files, names []chunkstore.Name) {
	t.Helper()
	for _, n := range names {
		chunktest.Must(t, files.Remove(t.Context(), n))
	}
}

func TestOnlyThePathsGo(t *testing.T) {
	files := archive(t)
	s := store(files)
	p, err := Rewrite(t.Context(), s, doomed)
	if err != nil || len(p.Moves) != 2 || len(p.Surplus) == 0 {
		t.Fatalf("Rewrite = %+v, %v; want two snapshots changed", p, err)
	}
	if got := holds(t, files); got != all {
		t.Fatalf("before anything was released: %s; want %s", got, all)
	}
	if err := Check(t.Context(), s, doomed, p); err != nil {
		t.Fatalf("Check = %v", err)
	}
	remove(t, files, p.Surplus)
	if got := holds(t, files); got != rest {
		t.Errorf("afterwards: %s; want %s", got, rest)
	}
	repo, err := open(t.Context(), files)
	chunktest.Must(t, err)
	for seed, want := range map[string]bool{"own1": false, "own3": false, "shared": true, "late": true, "own2": true, "own5": true} {
		if got := len(repo.Locate(repository.DataBlob, repository.IDOf(digest.Of(content(seed))))) > 0; got != want {
			t.Errorf("the repository has %s: %t; want %t", seed, got, want)
		}
	}
	if p, err := Rewrite(t.Context(), store(files), doomed); err != nil || len(p.Moves)+len(p.Surplus) != 0 {
		t.Errorf("Rewrite of what is done = %+v, %v; want nothing", p, err)
	}
}

// A backup that comes between plan and release may count on what is surplus.
func TestPlanIsHeldAgainstWhatCameSince(t *testing.T) {
	files := archive(t)
	s := store(files)
	p, err := Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	snapshot(t, files, map[string][]string{"6": {"own1", "own6"}})
	if err := Check(t.Context(), s, doomed, p); !errors.Is(err, ErrNeeded) {
		t.Fatalf("Check = %v; want ErrNeeded, for the new record holds a file of a doomed one", err)
	}
	s = store(files)
	p, err = Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	chunktest.Must(t, Check(t.Context(), s, doomed, p))
	remove(t, files, p.Surplus)
	if got, want := holds(t, files), rest+"; 6: own1 own6"; got != want {
		t.Errorf("afterwards: %s; want %s", got, want)
	}
}

// oneSnapshot has four records in one pack.
func oneSnapshot(t *testing.T) *chunktest.Memory {
	t.Helper()
	files := new(chunktest.Memory)
	_, err := repository.Init(t.Context(), files, chunktest.Password, repository.Options{Scrypt: chunktest.Cheap()})
	chunktest.Must(t, err)
	snapshot(t, files, map[string][]string{"1": {"own1"}, "2": {"own2"}, "3": {"own3"}, "4": {"own4"}})
	return files
}

// Each of two waiting plans copies the content of the other. They must end, and leave none of it.
func TestPlansThatTakeTurns(t *testing.T) {
	files := oneSnapshot(t)
	paths := [][]string{{"/records/1"}, {"/records/3"}}
	_, err := Rewrite(t.Context(), store(files), paths[0])
	chunktest.Must(t, err)
	between, err := Rewrite(t.Context(), store(files), []string{"/records/2"})
	chunktest.Must(t, err)
	remove(t, files, between.Surplus)

	plans := make([]*Plan, len(paths))
	for turn := 1; turn < 8; turn++ {
		i := turn % len(paths)
		if plans[i] != nil && Check(t.Context(), store(files), paths[i], plans[i]) == nil {
			remove(t, files, plans[i].Surplus)
			if gone := "own" + path.Base(paths[i][0]); slices.Contains(inPacks(t, files), gone) {
				t.Errorf("the plan of turn %d leaves %s in a pack", turn, gone)
			}
			return
		}
		plans[i], err = Rewrite(t.Context(), store(files), paths[i])
		chunktest.Must(t, err)
	}
	t.Error("each plan keeps outdating the other")
}

// Two plans can wait at once, and the index files of one name packs that the other takes away.
func TestNextPlanDropsTheIndexEntriesOfRemovedPacks(t *testing.T) {
	for name, paths := range map[string][]string{"unused files": nil, "another record": {"/records/5"}} {
		t.Run(name, func(t *testing.T) {
			files := archive(t)
			first, err := Rewrite(t.Context(), store(files), doomed)
			chunktest.Must(t, err)

			repo, err := open(t.Context(), files)
			chunktest.Must(t, err)
			for _, name := range slices.DeleteFunc(slices.Clone(first.Surplus), func(n chunkstore.Name) bool { return n.Kind != chunkstore.Index }) {
				f, err := repo.LoadIndexFile(t.Context(), name)
				chunktest.Must(t, err)
				_, err = repo.SaveIndexFile(t.Context(), f)
				chunktest.Must(t, err)
			}
			remove(t, files, first.Surplus)

			plan := func() (*Plan, error) { return Rewrite(t.Context(), store(files), paths) }
			want := strings.TrimSuffix(rest, "; 5: own5")
			if paths == nil {
				plan, want = func() (*Plan, error) { return Unused(t.Context(), store(files)) }, rest
			}
			next, err := plan()
			chunktest.Must(t, err)
			remove(t, files, next.Surplus)
			if got := holds(t, files); got != want {
				t.Errorf("afterwards: %s; want %s", got, want)
			}
		})
	}
}

func TestCheckRefusesAPlanThatTakesMore(t *testing.T) {
	files := archive(t)
	s := store(files)
	p, err := Rewrite(t.Context(), s, doomed)
	chunktest.Must(t, err)
	for e, err := range files.List(t.Context(), chunkstore.Pack) {
		chunktest.Must(t, err)
		if slices.Contains(p.Surplus, e.Name) {
			continue
		}
		more := &Plan{Moves: p.Moves, Surplus: append(slices.Clone(p.Surplus), e.Name)}
		if err := Check(t.Context(), s, doomed, more); err == nil {
			t.Errorf("%s may go as well, says Check", e.Name)
		}
	}
	other := &Plan{Moves: slices.Clone(p.Moves), Surplus: p.Surplus}
	other.Moves[slices.IndexFunc(other.Moves, func(m Move) bool { return !m.To.IsZero() })].To = digest.Digest{} // of the others nothing is left
	if err := Check(t.Context(), s, doomed, other); err == nil {
		t.Error("the rest of a snapshot may go, says Check")
	}
}

var errPower = errors.New("power is gone")

// Whatever change is the last one before the power goes, nothing is lost, and the next run ends where one that was not stopped does.
func TestPowerGoesBetweenAnyTwoChanges(t *testing.T) {
	points := 0
	for ; ; points++ {
		files := archive(t)
		var n atomic.Int64
		mortal := &chunktest.Faulty{Files: files, Decide: func(c chunktest.Call) chunktest.Fault {
			if c.Changes() && n.Add(1) > int64(points) {
				return chunktest.Fault{Err: errPower}
			}
			return chunktest.Fault{}
		}}
		s := store(files)
		s.Files = mortal
		_, err := Rewrite(t.Context(), s, doomed)
		if got := holds(t, files); got != all {
			t.Fatalf("stopped after %d changes: %s; want %s", points, got, all)
		}
		if err == nil {
			break
		}
		if !errors.Is(err, errPower) {
			t.Fatalf("stopped after %d changes: %v", points, err)
		}
		s.Files = files
		p, err := Rewrite(t.Context(), s, doomed)
		chunktest.Must(t, err)
		chunktest.Must(t, Check(t.Context(), s, doomed, p))
		for i := range p.Surplus { // they may go in any order, and not all at once
			remove(t, files, p.Surplus[i:i+1])
		}
		if got := holds(t, files); got != rest {
			t.Fatalf("stopped after %d changes, then done: %s; want %s", points, got, rest)
		}
	}
	if points < 5 {
		t.Errorf("%d points to stop at; want more", points)
	}
	t.Logf("%d points", points)
}
