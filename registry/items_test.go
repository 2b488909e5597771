package registry

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// testItemRoots has an authority sign one list for each record.
func testItemRoots(authority, list string, records ...Registered) *registrypb.PutItemRoots {
	c := &registrypb.PutItemRoots{Authority: authority}
	for _, r := range records {
		root := digestOf("items", list, r.Seq)
		signature := sayAs(authority, tlog.ItemStatement(testOrigin, r.Number, r.Seq, [32]byte(root)))
		c.Roots = append(c.Roots, &registrypb.ItemRoot{Record: r.Seq, Root: root, Signature: signature})
	}
	return c
}

// itemRoots is the list of some record, at times in a backup of its own.
func (g *scribe) itemRoots(code string) *registrypb.PutItemRoots {
	r := g.record(code)
	c := testItemRoots(code, pick(g, "a", "b"), r)
	if present, err := g.s.ItemRootOf(r.Seq); err == nil && g.seldom(2) {
		c.Roots[0].Replaces = present.GetSeq()
	}
	if repository := RepositoryID(code, "standard", 1); g.seldom(3) {
		c.Manifest = testManifest(repository, max(1, g.next(repository)))
	}
	return c
}

func TestItemRoots(t *testing.T) {
	l := newLog(t, testNetwork()...)
	records := l.apply(cmd(started, testSubmission("s", 3, 1)))[0].Records
	repository, size := RepositoryID(shangcheng, "standard", 1), l.s.Size()
	changed := func(c *registrypb.PutItemRoots, change func(*registrypb.PutItemRoots)) *registrypb.PutItemRoots {
		change(c)
		return c
	}
	for _, tt := range []struct {
		name   string
		give   *registrypb.PutItemRoots
		want   error
		leaves uint64 // added so far
	}{
		{"of another authority", testItemRoots(wenzhou, "a", records[0]), ErrUnknownRecord, 0},
		{"one of two signed for another root", changed(testItemRoots(shangcheng, "a", records[0], records[1]), func(c *registrypb.PutItemRoots) { c.Roots[1].Root[0]++ }), ErrSignature, 0},
		{"one record twice", testItemRoots(shangcheng, "a", records[0], records[0]), ErrMalformed, 0},
		{"with a time of its own", changed(testItemRoots(shangcheng, "a", records[0]), func(c *registrypb.PutItemRoots) { c.Roots[0].RegisteredAtMillis = 1 }), ErrMalformed, 0},
		{"two", testItemRoots(shangcheng, "a", records[0], records[1]), nil, 2},
		{"the same after a lost reply", testItemRoots(shangcheng, "a", records[0], records[1]), nil, 2},
		{"another list that ignores the first", testItemRoots(shangcheng, "b", records[0]), ErrStaleManifest, 2},
		{"in a backup that does not follow", changed(testItemRoots(shangcheng, "b", records[0]), func(c *registrypb.PutItemRoots) {
			c.Roots[0].Replaces, c.Manifest = size, testManifest(repository, 3)
		}), ErrStaleManifest, 2},
		{"in place of a lost one", changed(testItemRoots(shangcheng, "b", records[0]), func(c *registrypb.PutItemRoots) {
			c.Roots[0].Replaces, c.Manifest = size, testManifest(repository, 2)
		}), nil, 3},
	} {
		if err := l.apply(cmd(started+1, tt.give))[0].Err(); !errors.Is(err, tt.want) || l.s.Size() != size+tt.leaves {
			t.Errorf("%s: %v, %d leaves added; want %v, %d", tt.name, err, l.s.Size()-size, tt.want, tt.leaves)
		}
	}

	for i, manifest := range []int{2, 1} {
		x := must(l.s.ItemRootOf(records[i].Seq))(t)
		if want := testManifest(repository, manifest).GetSnapshot(); x.GetSnapshot() != want || x.GetRegisteredAtMillis() != started+1 {
			t.Errorf("root of record %d = %v; want it in snapshot %s", i, x, want)
		}
		if leaf := must(l.s.ItemsLeaf(testOrigin, x.GetSeq()))(t); !bytes.Equal(leaf, must(l.s.Leaf(x.GetSeq()))(t)) {
			t.Errorf("the root of record %d does not give its leaf", i)
		}
	}
	without, last, err := l.s.WithoutItemRoot(shangcheng, Number{})
	if err != nil || !slices.Equal(without, []uint64{records[2].Seq}) || last.String() != records[2].Number {
		t.Errorf("WithoutItemRoot = %v, %s, %v; want the third record", without, last, err)
	}
	if without, _, err := l.s.WithoutItemRoot(shangcheng, last); err != nil || len(without) > 0 {
		t.Errorf("after the last record: %v, %v", without, err)
	}
	if n := must(l.s.Registrations())(t); n != 3 {
		t.Errorf("%d registrations; item roots are none", n)
	}
}

func TestItemRootsWaitForEveryCentre(t *testing.T) {
	l := newLog(t, testNetwork()...)
	records := l.apply(cmd(started, testSubmission("s", 1, 1)))[0].Records
	for _, level := range []uint32{3, 4} {
		l.done(cmd(started, &registrypb.ReportLevel{Code: hangzhou, Serial: 1, Level: level}))
		if err := l.s.Admit(cmd(started, testItemRoots(shangcheng, "a", records...))); errors.Is(err, ErrLevel) != (level == 3) {
			t.Errorf("with a centre at level %d: %v", level, err)
		}
	}
}
