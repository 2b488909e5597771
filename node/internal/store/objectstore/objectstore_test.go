package objectstore

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/config"
	"dengbei/node/internal/store/volumes"
)

var owner = volumes.OwnerOf("330102-standard-1", false)

func openBucket(t *testing.T, v config.Volume) *bucket {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	b, err := Open(ctx, v, t.TempDir(), 0)
	chunktest.Must(t, err)
	return b.(*bucket)
}

func put(t *testing.T, f *files, kind chunkstore.Kind, content []byte) chunkstore.Name {
	t.Helper()
	name := chunktest.NameOf(kind, content)
	_, err := f.Put(t.Context(), name, bytes.NewReader(content))
	chunktest.Must(t, err)
	return name
}

// rot replaces an object behind the node's back.
func rot(t *testing.T, f *files, name chunkstore.Name) {
	t.Helper()
	key, err := f.key(name)
	chunktest.Must(t, err)
	content, err := f.bucket.getSmall(t.Context(), key)
	chunktest.Must(t, err)
	content[len(content)/2] ^= 1
	chunktest.Must(t, f.bucket.putBytes(t.Context(), key, content))
}

func TestSeaweedFS(t *testing.T) {
	chunktest.Long(t)
	store := network.NewObjectStore(t)
	if store == nil {
		t.Skip("SeaweedFS is not installed: a real object store is NOT tried")
	}
	store.Await(t)
	t.Run("ca_file decides whether the store is trusted", func(t *testing.T) {
		v := store.TLSVolume("s3", "trust", 1<<30)
		text, err := os.ReadFile(v.CAFile)
		chunktest.Must(t, err)
		block, _ := pem.Decode(text)
		exported := filepath.Join(t.TempDir(), "ca.cer")
		chunktest.Must(t, os.WriteFile(exported, block.Bytes, 0o600))
		for file, want := range map[string]string{exported: "<nil>", "": "unknown authority"} {
			v.CAFile = file
			if err := openBucket(t, v).WriteMark(t.Context(), []byte("mark")); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("WriteMark with ca_file %q = %v; want %s", file, err, want)
			}
		}
	})
	t.Run("the bucket is in the host name", func(t *testing.T) { testVirtualHosted(t, store) })
	testStore(t, store, store.TLSVolume) // the tests of whole nodes use plain HTTP
	store.Bucket = "locked"
	chunktest.Must(t, store.Client(t).MakeBucket(t.Context(), store.Bucket, minio.MakeBucketOptions{ObjectLocking: true}))
	t.Run("object lock", func(t *testing.T) { testLock(t, store) })
}

func TestMinIO(t *testing.T) {
	chunktest.Long(t)
	store := network.NewMinIO(t)
	if store == nil {
		t.Skip("MinIO is not installed: object lock is NOT tried")
	}
	store.Await(t)
	t.Run("object lock", func(t *testing.T) { testLock(t, store) })
	store.Bucket = "plain"
	chunktest.Must(t, store.Client(t).MakeBucket(t.Context(), store.Bucket, minio.MakeBucketOptions{}))
	testStore(t, store, store.Volume)
}

func testStore(t *testing.T, store *network.ObjectStore, volume func(name, prefix string, capacityBytes int64) config.Volume) {
	prefixes := 0
	create := func(t *testing.T, capacityBytes int64) *files {
		prefixes++
		f, err := openBucket(t, volume("s3", fmt.Sprint("centre/", prefixes), capacityBytes)).Open(t.Context(), owner, true)
		chunktest.Must(t, err)
		return f.(*files)
	}
	t.Run("conformance", func(t *testing.T) {
		chunktest.TestFiles(t, chunktest.Suite{
			New:   func(t *testing.T) repository.Files { return create(t, 1<<30) },
			Small: func(t *testing.T) repository.Files { return create(t, 512<<10) },
			Rot:   func(t *testing.T, f repository.Files, name chunkstore.Name) { rot(t, f.(*files), name) },
			Leftovers: func(t *testing.T, f repository.Files) []string {
				left, err := filepath.Glob(filepath.Join(f.(*files).spool, "*-*[0-9t]"))
				chunktest.Must(t, err)
				return left
			},
		})
	})
	t.Run("a transfer resumes, and damage is put aside", func(t *testing.T) { testReceive(t, create(t, 1<<30)) })
	t.Run("a listing has more than one page", func(t *testing.T) {
		f := create(t, 1<<30)
		const count = 1003
		var g errgroup.Group
		g.SetLimit(16)
		for i := range count {
			key, _ := f.key(chunktest.NameOf(chunkstore.Snapshot, fmt.Append(nil, i)))
			g.Go(func() error { return f.bucket.putBytes(t.Context(), key, nil) })
		}
		chunktest.Must(t, g.Wait())
		for _, byMarker := range []bool{false, true} {
			f.bucket.byMarker.Store(byMarker)
			listed := 0
			for _, err := range f.List(t.Context(), chunkstore.Snapshot) {
				chunktest.Must(t, err)
				listed++
			}
			if listed != count {
				t.Errorf("List yields %d files (by marker: %t); want %d", listed, byMarker, count)
			}
		}
	})
	t.Run("stock restic reads the bucket", func(t *testing.T) {
		f, content := create(t, 1<<30), chunktest.Noise("blob", 100_000)
		repo, err := repository.Init(t.Context(), f, chunktest.Password, repository.Options{Scrypt: chunktest.Cheap()})
		chunktest.Must(t, err)
		session := repo.NewSession()
		_, _, err = session.SaveBlob(t.Context(), repository.DataBlob, content)
		chunktest.Must(t, errors.Join(err, session.Flush(t.Context()), session.Close()))
		restic := chunktest.Stock(t, f.Dir(), "--no-lock", "--cacert", store.TLSVolume("", "", 0).CAFile, "cat", "blob", digest.Of(content).Hex())
		restic.Env = append(restic.Env, store.Env()...)
		if got := chunktest.Run(t, restic); got != string(content) {
			t.Errorf("restic reads %d other bytes", len(got))
		}
	})
	t.Run("a wrong secret or bucket is no empty store", func(t *testing.T) {
		t.Setenv("TEST_ID", store.AccessKey)
		t.Setenv("TEST_SECRET", "wrong")
		denied, missing := store.Volume("s3", "", 1<<30), store.Volume("s3", "", 1<<30)
		denied.CredentialsFile, denied.AccessKeyEnv, denied.SecretKeyEnv, missing.Bucket = "", "TEST_ID", "TEST_SECRET", "missing"
		for _, v := range []config.Volume{denied, missing} {
			if _, err := openBucket(t, v).ReadMark(t.Context()); !errors.Is(err, volumes.ErrUnreachable) {
				t.Errorf("ReadMark in %s = %v; want ErrUnreachable", v.Bucket, err)
			}
		}
	})
	t.Run("rot on the store's disk is damage", func(t *testing.T) { testRot(t, store, create(t, 1<<30)) })
	t.Run("deletion leaves no version", func(t *testing.T) { testVersions(t, create(t, 1<<30)) })
}

func testVirtualHosted(t *testing.T, store *network.ObjectStore) {
	v, address := store.VirtualHosted("s3", "hosted", 1<<30)
	client, transport, err := newClient(v)
	chunktest.Must(t, err)
	defer transport.CloseIdleConnections()
	transport.DialContext = func(ctx context.Context, network, host string) (net.Conn, error) {
		if !strings.HasPrefix(host, v.Bucket+".") {
			t.Errorf("a request goes to %s", host)
		}
		return dial(ctx, network, address)
	}
	hosted := openBucket(t, v)
	hosted.client = client
	f, err := hosted.Open(t.Context(), owner, true)
	chunktest.Must(t, err)
	name := put(t, f.(*files), chunkstore.Pack, []byte("content"))
	byPath := openBucket(t, store.Volume("s3", "hosted", 1<<30)).files(owner)
	chunktest.Must(t, errors.Join(byPath.Verify(t.Context(), name), f.(*files).Erase(t.Context(), name)))
	if _, err := byPath.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Erase: Stat = %v; want fs.ErrNotExist", err)
	}
}

func testReceive(t *testing.T, f *files) {
	ctx, content := t.Context(), chunktest.Noise("received", 300_000)
	name, size := chunktest.NameOf(chunkstore.Pack, content), int64(len(content))
	in, err := f.Receive(name, size, false)
	chunktest.Must(t, err)
	if _, err := f.Receive(name, size, false); !errors.Is(err, chunkstore.ErrBusy) {
		t.Errorf("a second Receive = %v; want ErrBusy", err)
	}
	_, err = in.Write(make([]byte, size))
	if err = errors.Join(err, in.Commit(ctx)); !errors.Is(err, digest.ErrMismatch) {
		t.Errorf("Commit of other bytes = %v; want ErrMismatch", err)
	}
	for _, until := range []int64{1000, size} {
		in, err = f.Receive(name, size, false)
		chunktest.Must(t, err)
		if until == size && in.Offset() != 1000 {
			t.Errorf("the transfer resumes at %d; want 1000", in.Offset())
		}
		_, err = in.Write(content[in.Offset():until])
		if until == size {
			err = errors.Join(err, in.Commit(ctx), f.Verify(ctx, name))
		}
		chunktest.Must(t, errors.Join(err, in.Close()))
	}
	if _, err := f.Receive(name, size, false); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Receive of a stored file = %v; want fs.ErrExist", err)
	}
	rot(t, f, name)
	chunktest.Must(t, f.Quarantine(name))
	aside, err := f.Damaged()
	if _, gone := f.Stat(name); err != nil || len(aside) != 1 || aside[0].Name != name || !errors.Is(gone, fs.ErrNotExist) {
		t.Errorf("after Quarantine: Damaged() = %v, %v, and Stat = %v", aside, err, gone)
	}
	chunktest.Must(t, f.DropDamaged(name))
	if aside, err := f.Damaged(); err != nil || len(aside) > 0 {
		t.Errorf("after DropDamaged: Damaged() = %v, %v", aside, err)
	}
}

func testVersions(t *testing.T, f *files) {
	ctx, b := t.Context(), f.bucket
	versions := func(prefix string) (n int) {
		for _, err := range b.list(ctx, minio.ListObjectsOptions{Prefix: prefix, Recursive: true, WithVersions: true}) {
			chunktest.Must(t, err)
			n++
		}
		return n
	}
	name := put(t, f, chunkstore.Pack, []byte("destroyed")) // from before versioning
	key, err := f.key(name)
	chunktest.Must(t, errors.Join(err, b.client.EnableVersioning(ctx, b.name)))
	kept := put(t, f, chunkstore.Pack, []byte("kept"))
	put(t, f, chunkstore.Pack, []byte("destroyed"))
	chunktest.Must(t, b.client.RemoveObject(ctx, b.name, key, minio.RemoveObjectOptions{}))
	put(t, f, chunkstore.Pack, []byte("destroyed"))
	if n := versions(key); n != 4 {
		t.Fatalf("%d versions; want three and a delete marker", n)
	}
	chunktest.Must(t, errors.Join(f.Erase(ctx, name), f.Verify(ctx, kept)))
	if _, err := f.Stat(name); versions(key) != 0 || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after Erase: %d versions, Stat = %v; want none", versions(key), err)
	}
	chunktest.Must(t, errors.Join(b.Remove(ctx, owner), b.Recount(ctx)))
	if space, _ := b.Space(""); versions(f.root) != 0 || space.UsedBytes != 0 {
		t.Errorf("after Remove: %d versions, %d bytes; want none", versions(f.root), space.UsedBytes)
	}
}

// scripted returns a repository in a store that answers as serve does. It has the faults that a real one does not show on demand.
func scripted(t *testing.T, serve http.HandlerFunc) *files {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		serve(w, r)
	}))
	t.Cleanup(server.Close)
	credentials := filepath.Join(t.TempDir(), "credentials")
	chunktest.Must(t, os.WriteFile(credentials, []byte("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n"), 0o600))
	return openBucket(t, config.Volume{Endpoint: server.URL, Bucket: "archive", CapacityBytes: 1 << 40, CredentialsFile: credentials}).files(owner)
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func TestFaultsOfTheStore(t *testing.T) {
	content := chunktest.Noise("content", 5000)
	name := chunktest.NameOf(chunkstore.Pack, content)
	t.Run("a throttled upload is sent again in full", func(t *testing.T) {
		var requests atomic.Int32
		put(t, scripted(t, func(w http.ResponseWriter, r *http.Request) {
			if got, _ := io.ReadAll(r.Body); !bytes.Equal(got, content) || r.Header.Get("X-Amz-Content-Sha256") != name.ID.Hex() {
				t.Errorf("%d bytes arrive, signed as %s", len(got), r.Header.Get("X-Amz-Content-Sha256"))
			}
			if requests.Add(1) == 1 {
				refuse(w, http.StatusServiceUnavailable, "SlowDown")
			}
		}), chunkstore.Pack, content)
		if requests.Load() != 2 {
			t.Errorf("%d requests; want 2", requests.Load())
		}
	})
	t.Run("an exhausted quota is a full disk", func(t *testing.T) {
		f := scripted(t, func(w http.ResponseWriter, _ *http.Request) { refuse(w, http.StatusForbidden, "QuotaExceeded") })
		if _, err := f.Put(t.Context(), name, bytes.NewReader(content)); !errors.Is(err, chunkstore.ErrFull) {
			t.Errorf("Put = %v; want ErrFull", err)
		}
		if _, err := f.Receive(name, maxObjectBytes+1, true); !errors.Is(err, chunkstore.ErrSize) {
			t.Errorf("Receive of more than one PUT takes = %v; want ErrSize", err)
		}
	})
	t.Run("a broken download is no damage", func(t *testing.T) {
		f := scripted(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", fmt.Sprint(len(content)))
			w.Write(content[:100])
		})
		for _, err := range []error{f.Verify(t.Context(), name), f.ReadRange(t.Context(), name, 0, make([]byte, len(content)))} {
			if !chunkstore.Unreached(err) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, digest.ErrMismatch) {
				t.Errorf("reading = %v; want only that the store was not reached", err)
			}
		}
	})
	t.Run("what does not read back is not received", func(t *testing.T) {
		f := scripted(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				io.WriteString(w, "other bytes")
			}
		})
		in, err := f.Receive(name, int64(len(content)), true)
		chunktest.Must(t, err)
		defer in.Close()
		_, err = in.Write(content)
		if err = errors.Join(err, in.Commit(t.Context())); err == nil || !strings.Contains(err.Error(), "does not return what it has accepted") {
			t.Errorf("Commit = %v; want the read-back to fail", err)
		}
	})
	t.Run("a listing that breaks off is an error", func(t *testing.T) {
		for _, fault := range []string{"refused", "repeated", "cancelled"} {
			ctx, cancel := context.WithCancel(t.Context())
			f := scripted(t, func(w http.ResponseWriter, r *http.Request) {
				if r.FormValue("continuation-token") != "" && fault == "refused" {
					refuse(w, http.StatusForbidden, "AccessDenied")
					return
				}
				fmt.Fprintf(w, "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>next</NextContinuationToken>"+
					"<Contents><Key>%s%s</Key></Contents></ListBucketResult>", r.FormValue("prefix"), name.ID.Hex())
			})
			var results []error
			for _, err := range f.List(ctx, chunkstore.Index) {
				if results = append(results, err); fault == "cancelled" {
					cancel()
				}
			}
			if cancel(); len(results) != 2 || results[0] != nil || results[1] == nil {
				t.Errorf("second page %s: List yields %v; want a file and an error", fault, results)
			}
		}
	})
}

func TestCredentials(t *testing.T) {
	for text, want := range map[string]string{
		"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=a/b+c=":                                      "",
		"\ufeffexport AWS_ACCESS_KEY_ID='id'\r\n\r\nexport AWS_SECRET_ACCESS_KEY=\"a/b+c=\" \r\n": "",
		"# 备份\n[default]\naws_access_key_id = id\raws_secret_access_key = a/b+c=\n":               "",
		"id\na/b+c=\n":  "want the lines",
		"\xff\xfeA\x00": "UTF-8",
		"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=a/b+c=\nAWS_ACCESS_KEY_ID=other": "twice",
	} {
		id, secret, err := parseCredentials(text)
		if want == "" && (id != "id" || secret != "a/b+c=") || want != "" && !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), "a/b") {
			t.Errorf("parseCredentials(%q) = %q, %q, %v; want %q", text, id, secret, err, want)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	if _, _, err := readCredentials(config.Volume{AccessKeyEnv: "UNSET_ID", SecretKeyEnv: "UNSET_SECRET"}); err == nil {
		t.Error("credentials that the configuration does not name are used")
	}
}
