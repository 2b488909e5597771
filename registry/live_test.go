package registry

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
)

func (l *log) put(value string, keys ...[]byte) {
	tx := newTx(l.s)
	for _, k := range keys {
		tx.set(k, []byte(value))
	}
	tx.commit()
}

// Each batch writes its number to a key that is kept in memory and to one that is not.
func TestReadersAreToldNothingOlderThanTheyHaveSeen(t *testing.T) {
	const batches = 3000
	l, plain := newLog(t), key(keyRecord, "x")
	var kept [][]byte
	for _, kind := range []byte{keyMember, keyPlace, keyRegistrant, keyUnit, keySM2} {
		kept = append(kept, key(kind, "x"))
	}
	number := func(k []byte) int {
		v, err := read(l.s.db, k)
		if err != nil && !errors.Is(err, ErrNotFound) {
			t.Error(err)
		}
		n, _ := strconv.Atoi(string(v)) // 0 for none
		return n
	}
	for _, k := range kept {
		before := number(k)
		if l.put("-1", k); before != 0 || number(k) != -1 {
			t.Errorf("%q is %d, and after it was written %d; want 0 and -1", k, before, number(k))
		}
	}
	l.put("0", kept[0])
	var reader sync.WaitGroup
	reader.Go(func() {
		for seen := 0; seen < batches && !t.Failed(); {
			if seen = number(plain); number(kept[0]) < seen {
				t.Errorf("a value from before batch %d, after one of it", seen)
			}
		}
	})
	for n := range batches {
		l.put(strconv.Itoa(n+1), kept[0], plain)
	}
	reader.Wait()
}

func TestGlanceSeesOneMoment(t *testing.T) {
	l, a, b := newLog(t), key(keyRecord, "a"), key(keyRecord, "b")
	l.put("0", a, b)
	var first, second []byte
	runs := 0
	err := l.s.glance(func(db keyReader) error {
		runs++
		first = must(read(db, a))(t)
		l.put(strconv.Itoa(runs), a, b)
		second = must(read(db, b))(t)
		return nil
	})
	if err != nil || string(first) != string(second) {
		t.Errorf("two keys of one batch are %s and %s, %v; want the same", first, second, err)
	}
}

func TestQuestionsForNobodyFillNoMemory(t *testing.T) {
	l := newLog(t)
	const each = 1 << 10
	for i := range 3 * maxKnownBytes / each {
		if _, err := l.s.Registrant(fmt.Sprintf("%0*d", each, i)); !errors.Is(err, ErrNotFound) {
			t.Fatal(err)
		}
	}
	if n := len(liveOf(l.s).known.Load().values); n > maxKnownBytes/each {
		t.Errorf("%d keys of %d bytes are kept; want %d bytes at most", n, each, maxKnownBytes)
	}
}
