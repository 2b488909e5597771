package objectstore

import (
	"context"
	"errors"
	"io/fs"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/internal/store/volumes"
)

func testLock(t *testing.T, store *network.ObjectStore) {
	ctx, admin, b := t.Context(), store.Client(t), openBucket(t, store.Volume("s3", "", 1<<30))
	f := b.files(owner)
	pack := func(content string) (chunkstore.Name, string) {
		name := put(t, f, chunkstore.Pack, []byte(content))
		key, _ := f.key(name)
		return name, key
	}
	versions := func(what, prefix string, want int) {
		t.Helper()
		if got := len(store.Versions(t, prefix)); got != want {
			t.Errorf("%s: %d versions and delete markers; want %d", what, got, want)
		}
	}
	lockedUntil := func(err error) time.Time {
		t.Helper()
		lock, ok := errors.AsType[*volumes.LockedError](err)
		if !ok {
			t.Fatalf("deletion = %v; want a LockedError", err)
		}
		return lock.Until
	}

	name, key := pack("under a legal hold")
	hold := minio.PutObjectLegalHoldOptions{VersionID: store.Versions(t, key)[0].VersionID, Status: new(minio.LegalHoldEnabled)}
	chunktest.Must(t, admin.PutObjectLegalHold(ctx, b.name, key, hold))
	pack("under a legal hold") // a newer version that is not
	for range 2 {
		until := lockedUntil(f.Erase(ctx, name))
		if _, err := f.Stat(name); !until.IsZero() || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a held file is locked until %s, and Stat = %v; want no date, and it out of use", until, err)
		}
		versions("held", key, 2)
	}
	hold.Status = new(minio.LegalHoldDisabled)
	chunktest.Must(t, errors.Join(admin.PutObjectLegalHold(ctx, b.name, key, hold), f.Sweep(ctx, func(chunkstore.Name) bool { return false }, time.Now())))
	versions("after the hold", key, 0)

	name, key = pack("in compliance mode")
	end := time.Now().Add(3 * time.Second).Truncate(time.Second)
	chunktest.Must(t, admin.PutObjectRetention(ctx, b.name, key, minio.PutObjectRetentionOptions{Mode: new(minio.Compliance), RetainUntilDate: &end}))
	if err := f.Erase(ctx, name); time.Now().Before(end) && !lockedUntil(err).Equal(end) {
		t.Errorf("Erase = %v; want a lock until %s", err, end)
	}
	network.Until(t, time.Minute, "the lock ends", func(ctx context.Context) error { return f.Erase(ctx, name) })
	versions("after the lock", key, 0)

	needed, neededKey := pack("removed by an intruder")
	_, overwritten := pack("overwritten by an intruder")
	_, repaired := pack("repaired")
	chunktest.Must(t, errors.Join(b.hide(ctx, neededKey), b.putBytes(ctx, overwritten, []byte("ransom"))))
	store.Lock(t)
	pack("repaired")
	name, _ = pack("of a failed backup")
	chunktest.Must(t, f.Remove(ctx, name))
	isNeeded := func(n chunkstore.Name) bool { return n == needed }
	chunktest.Must(t, f.Sweep(ctx, isNeeded, time.Now().Add(-time.Hour)))
	if left := time.Until(lockedUntil(f.Sweep(ctx, isNeeded, time.Now()))); left < 23*time.Hour {
		t.Errorf("the removed pack is locked for %s; want a day", left)
	}
	versions("removed by an intruder", neededKey, 2)
	versions("overwritten by an intruder", overwritten, 2)
	versions("repaired", repaired, 1)

	chunktest.Must(t, b.WriteMark(ctx, []byte("mark")))
	versions("the mark and its trial", volumes.MarkName, 1)
	versions("the locked trial objects", trialDir, 6)
	chunktest.Must(t, b.tryStore(ctx)) // they do not disturb another trial
}
