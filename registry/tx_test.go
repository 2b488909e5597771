package registry

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// Every way to read sees every way to write, in one batch and across batches: a map is the model.
func TestEveryReadSeesEveryWrite(t *testing.T) {
	const prefix = 0xF0 // of no key of the registry
	random := rand.New(rand.NewPCG(1, 2))
	s := openFSM(t, t.TempDir()).State()
	model := map[string][]byte{}
	draw := func() []byte { return []byte{prefix + byte(random.IntN(2)), byte(random.IntN(6))} }
	tx := newTx(s)
	steps := 20_000
	if testing.Short() {
		steps = 2_000
	}
	for step := range steps {
		k, m := draw(), &registrypb.Registrant{Name: fmt.Sprint(step)}
		model[string(k)] = marshal(m)
		switch random.IntN(4) {
		case 0:
			tx.set(k, marshal(m))
		case 1:
			tx.setValue(k, marshal(m))
		case 2:
			tx.store(k, m)
		case 3:
			tx.remove(k)
			delete(model, string(k))
		}
		if random.IntN(8) == 0 {
			tx.commit()
			tx = newTx(s)
		}

		if step%1000 == 999 { // a scan steps over every old version in the memtable
			if err := liveOf(s).Flush(); err != nil {
				t.Fatal(err)
			}
		}

		k = draw()
		want, there := model[string(k)]
		for name, read := range map[string]func([]byte) ([]byte, bool){"get": tx.get, "seek": tx.seek, "value": tx.value,
			"load": func(k []byte) ([]byte, bool) {
				m, ok := load(tx, k, &registrypb.Registrant{})
				return marshal(m), ok
			}} {
			if got, ok := read(k); ok != there || !bytes.Equal(got, want) {
				t.Fatalf("step %d: %s of %x = %q, %v; want %q, %v", step, name, k, got, ok, want, there)
			}
		}

		most := 1 + random.IntN(6)
		var scanned, listed []string
		err := tx.scan(k[:1], k, func(k, v []byte) (bool, error) {
			scanned = append(scanned, string(k)+string(v))
			return len(scanned) < most, nil
		})
		for _, other := range slices.Sorted(maps.Keys(model)) {
			if other[0] == k[0] && other >= string(k) && len(listed) < most {
				listed = append(listed, other+string(model[other]))
			}
		}
		if err != nil || !slices.Equal(scanned, listed) {
			t.Fatalf("step %d: %d from %x on = %q, %v; want %q", step, most, k, scanned, err, listed)
		}
	}
	tx.commit()
}

// A replica that catches up writes as it goes. An entry that it cannot read stops it, and shows what it had written by then.
func TestManyEntriesAreNotHeldInMemory(t *testing.T) {
	l := &log{t, must(openOn(vfs.NewMem(), "state", Options{Level: 1}))(t)}
	t.Cleanup(func() { _ = l.s.Close() })
	l.done(testNetwork()...)
	before := l.s.Applied()
	var entries []LogEntry
	add := func(m proto.Message) {
		entries = append(entries, LogEntry{Index: before + 1 + uint64(len(entries)), Data: must(EncodeEntry(cmd(started, m)))(t)})
	}
	for i := range maxBatchBytes/maxCaseCopyBytes + 2 {
		part := testSubmission(fmt.Sprint("s", i), maxCaseCopyBytes/maxCaseBytes, i+1)
		part.SealedCase = make([]byte, maxCaseBytes)
		add(part)
	}
	add(testVote(l.member(wenzhou)))
	defer func() {
		if stopped := recover(); stopped == nil || l.s.Applied() == before {
			t.Errorf("Apply ended with %v after writing %d entries; want it stopped, with some written", stopped, l.s.Applied()-before)
		}
	}()
	l.s.Apply(entries)
}
