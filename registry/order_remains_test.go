package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func TestRemainsAreSignedWithTheDeletion(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	way := testDisposal(l.s, started+2, "old")
	l.apply(way[:11]...)
	id, sequence := way[11].GetPutDeletion().GetRepository(), way[11].GetPutDeletion().GetManifestSequence()
	with := func(remains ...*registrypb.Remains) *registrypb.Deletion {
		c := testDeletion(id, sequence, shangcheng, 2)
		c.Remains = remains
		c.Signature = ed25519.Sign(testKey("receipt", shangcheng), DeletionStatement(c))
		return c
	}
	packs, volume := &registrypb.Remains{Repository: id, UnlistedPacks: 2}, &registrypb.Remains{Repository: id, Volume: "nas"}
	stripped := with(packs, volume)
	stripped.Remains = stripped.Remains[:1]

	for _, tt := range []struct {
		name        string
		give        *registrypb.Deletion
		wantErr     error
		wantRemains int
	}{
		{"remains of nothing", with(&registrypb.Remains{Repository: id}), ErrMalformed, 0},
		{"a name with a line break", with(&registrypb.Remains{Repository: id, Volume: "a\nb"}), ErrMalformed, 0},
		{"one left out after signing", stripped, ErrSignature, 0},
		{"both", with(packs, volume), nil, 2},
		{"a later word without them", with(), nil, 2},
	} {
		err, remains := l.apply(cmd(started+20, tt.give))[0].Err(), 0
		for _, d := range must(l.s.Deletions(id, sequence))(t) {
			remains += len(d.GetRemains())
		}
		if !errors.Is(err, tt.wantErr) || remains != tt.wantRemains {
			t.Errorf("%s: %v, %d remains; want %v, %d", tt.name, err, remains, tt.wantErr, tt.wantRemains)
		}
	}
	if level := levelOf(cmd(started, with(packs))); level != 7 {
		t.Errorf("a deletion with remains has level %d; want 7", level)
	}
}
