package tlog

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"testing"

	xtlog "golang.org/x/mod/sumdb/tlog"
)

// Both are written out for speed; the standards' own code must agree.
func TestSaltIsHKDF(t *testing.T) {
	seed := bytes.Repeat([]byte{7}, SeedSize)
	for _, id := range []FieldID{0, 7, 14, 0x0102} {
		want, err := hkdf.Key(sha256.New, seed, nil, "dengbei/salt/v1"+string([]byte{byte(id >> 8), byte(id)}), SaltSize)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Salt(seed, id); err != nil || !bytes.Equal(got[:], want) {
			t.Errorf("Salt(%s) = %x, %v; want %x", id, got, err, want)
		}
	}
	salts := make([][SaltSize]byte, 2*macsAtOnce+1)
	if err := Salts(salts, seed, 3); err != nil {
		t.Fatal(err)
	}
	for i, got := range salts {
		if want, err := Salt(seed, FieldID(3+i)); err != nil || got != want {
			t.Errorf("salt %d from field 3 on = %x, %v; want %x", i, got, err, want)
		}
	}
	if _, err := Salt(seed[1:], 0); !errors.Is(err, ErrMalformed) {
		t.Errorf("Salt of a short seed: %v; want ErrMalformed", err)
	}
}

func TestCommitIsTheTreeHash(t *testing.T) {
	var hashes []xtlog.Hash
	read := xtlog.HashReaderFunc(func(indexes []int64) ([]xtlog.Hash, error) {
		out := make([]xtlog.Hash, len(indexes))
		for i, x := range indexes {
			out[i] = hashes[x]
		}
		return out, nil
	})
	var digests [][32]byte
	for n := range int64(20) {
		d := sha256.Sum256([]byte{byte(n)})
		more, err := xtlog.StoredHashes(n, d[:], read)
		if err != nil {
			t.Fatal(err)
		}
		hashes, digests = append(hashes, more...), append(digests, d)
		want, err := xtlog.TreeHash(n+1, read)
		if err != nil {
			t.Fatal(err)
		}
		if got := Commit(digests); got != want {
			t.Errorf("Commit of %d digests = %x; want %x", n+1, got, want)
		}
	}
}

// BenchmarkLeaf makes the commitment of a registration, as every node does for each record.
func BenchmarkLeaf(b *testing.B) {
	seed, value := bytes.Repeat([]byte{7}, SeedSize), bytes.Repeat([]byte{'7'}, 64)
	b.ReportAllocs()
	for b.Loop() {
		var salts [FieldRegistrant][SaltSize]byte
		if err := Salts(salts[:], seed, 0); err != nil {
			b.Fatal(err)
		}
		var digests [RegistrationFieldCount][32]byte
		for id := range FieldRegistrant { // the hidden ones come ready-made
			digests[id] = FieldDigest(id, salts[id], value)
		}
		Commit(digests[:])
	}
}
