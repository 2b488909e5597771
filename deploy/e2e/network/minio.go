package network

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// EnvMinIO names MinIO's program, where it is not on PATH as minio.
const EnvMinIO = "DENGBEI_MINIO"

// NewMinIO is [NewObjectStore] for MinIO. Its bucket keeps versions, and locks nothing before [ObjectStore.Lock].
func NewMinIO(t testing.TB) *ObjectStore {
	t.Helper()
	return newObjectStore(t, EnvMinIO, "minio")
}

func (s *ObjectStore) asMinIO(server *exec.Cmd) {
	server.Args = []string{s.program, "server", "objects", "--certs-dir", "certs", "--address", loopback(s.ports[s3Port])}
	server.Env = append(server.Env, "MINIO_ROOT_USER="+s.AccessKey, "MINIO_ROOT_PASSWORD="+s.Secret,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_CI_CD=on") // the last keeps its buffers small
}

func (s *ObjectStore) makeBucket(ctx context.Context, t testing.TB) error {
	err := s.Client(t).MakeBucket(ctx, s.Bucket, minio.MakeBucketOptions{ObjectLocking: true})
	if minio.ToErrorResponse(err).Code == minio.BucketAlreadyOwnedByYou {
		return nil
	}
	return err
}

// Client returns a client of the store's administrator, which does not use the link.
func (s *ObjectStore) Client(t testing.TB) *minio.Client {
	t.Helper()
	c, err := minio.New(loopback(s.ports[s3Port]), &minio.Options{
		Creds: credentials.NewStaticV4(s.AccessKey, s.Secret, ""), Region: "us-east-1", Transport: &http.Transport{DisableKeepAlives: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Versions lists the versions and delete markers below a prefix.
func (s *ObjectStore) Versions(t testing.TB, prefix string) (all []minio.ObjectInfo) {
	t.Helper()
	for v := range s.Client(t).ListObjectsIter(t.Context(), s.Bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: true}) {
		if v.Err != nil {
			t.Fatal(v.Err)
		}
		all = append(all, v)
	}
	return all
}

// Lock has every new object locked for a day, in governance mode.
func (s *ObjectStore) Lock(t testing.TB) {
	t.Helper()
	if err := s.Client(t).SetObjectLockConfig(t.Context(), s.Bucket, new(minio.Governance), new(uint(1)), new(minio.Days)); err != nil {
		t.Fatal(err)
	}
}

// Unlock ends the locks of the objects below a prefix, as the passing of their day would.
func (s *ObjectStore) Unlock(t testing.TB, prefix string) {
	t.Helper()
	for _, v := range s.Versions(t, prefix) {
		if v.IsDeleteMarker {
			continue
		}
		err := s.Client(t).PutObjectRetention(t.Context(), s.Bucket, v.Key, minio.PutObjectRetentionOptions{GovernanceBypass: true, VersionID: v.VersionID})
		if err != nil && minio.ToErrorResponse(err).StatusCode != http.StatusNotFound {
			t.Fatal(err)
		}
	}
}

// Rot flips a bit of a sound, incompressible object on the store's disk. In SeaweedFS it may hit another object with the same content.
func (s *ObjectStore) Rot(t testing.TB, key string) {
	t.Helper()
	object, err := s.Client(t).GetObject(t.Context(), s.Bucket, key, minio.GetObjectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer object.Close()
	content, err := io.ReadAll(object)
	if err != nil || len(content) < 32 {
		t.Fatalf("rot %s: %d bytes, %v", key, len(content), err)
	}
	dir, piece, found := s.dir, content[len(content)/2:][:16], false
	if s.isMinIO {
		dir = filepath.Join(dir, "objects", s.Bucket, key)
	}
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		stored, _ := os.ReadFile(path) // directories and sockets have no content
		at := bytes.LastIndex(stored, piece)
		if at < 0 {
			return err
		}
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		found = true
		_, err = file.WriteAt([]byte{piece[0] ^ 1}, int64(at))
		return errors.Join(err, file.Close())
	})
	if err != nil || !found {
		t.Fatalf("rot %s: found on disk: %t, %v", key, found, err)
	}
}
