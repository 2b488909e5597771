package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func TestDeferredDeletionIsNotDone(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	way := testDisposal(l.s, started+2, "old")
	l.apply(way[:11]...)
	done := way[11].GetPutDeletion()
	order := must(l.s.Releases(done.GetRepository()))(t)[0]
	deferred := func(until int64) *registrypb.Deletion {
		c := testDeletion(done.GetRepository(), done.GetManifestSequence(), shangcheng, 2)
		c.Locked, c.LockedUntilMillis = true, until
		c.Signature = ed25519.Sign(testKey("receipt", shangcheng), DeletionStatement(c))
		return c
	}
	stripped := deferred(0)
	stripped.Locked = false
	for _, tt := range []struct {
		name      string
		give      *registrypb.Deletion
		wantErr   error
		wantUntil int64
		wantDone  int
	}{
		{"a deferral", deferred(7), nil, 7, 0},
		{"another date", deferred(9), nil, 9, 0},
		{"a negative date", deferred(-1), ErrMalformed, 9, 0},
		{"a deferral's signature under a deletion", stripped, ErrSignature, 9, 0},
		{"the deletion", done, nil, 0, 1},
		{"a late deferral", deferred(7), nil, 0, 1},
	} {
		err := l.apply(cmd(started+20, tt.give))[0].Err()
		waits, deleted := must(l.s.Deferral(order, shangcheng))(t), must(l.s.Deletions(done.GetRepository(), done.GetManifestSequence()))(t)
		if !errors.Is(err, tt.wantErr) || waits.GetLockedUntilMillis() != tt.wantUntil || len(deleted) != tt.wantDone {
			t.Errorf("%s: %v, deferral %v, deletions %v; want %v, until %d, %d", tt.name, err, waits, deleted, tt.wantErr, tt.wantUntil, tt.wantDone)
		}
	}
	if level := levelOf(cmd(started, deferred(0))); level != 5 {
		t.Errorf("a deferral has level %d; want 5", level)
	}
}
