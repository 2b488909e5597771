package objectstore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/store/volumes"
)

// mockStore keeps objects in memory, lists two on a page, and differs from S3 in one way.
type mockStore struct {
	quirk string

	mu       sync.Mutex // guards the rest, held for a request
	objects  map[string][]byte
	requests int
}

func mocked(t *testing.T, quirk string) (*files, *mockStore) {
	s := &mockStore{quirk: quirk, objects: map[string][]byte{}}
	return scripted(t, s.serve), s
}

func (s *mockStore) serve(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	key := strings.TrimPrefix(r.URL.Path, "/archive/")
	content, exists := s.objects[key]

	switch {
	case r.URL.Query().Has("versioning"), r.URL.Query().Has("object-lock"):
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	case key == "":
		s.list(w, r)
	case s.quirk == "retention" && exists && (r.Method == http.MethodPut || r.Method == http.MethodDelete):
		refuse(w, http.StatusConflict, "FileImmutable")
	case r.Method == http.MethodPut:
		s.objects[key], _ = io.ReadAll(r.Body)
	case r.Method == http.MethodDelete:
		if s.quirk != "deletes nothing" {
			delete(s.objects, key)
		}
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		var first, last int
		fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last)
		if s.quirk == "no ranges" || s.quirk == "ignores a range beyond the end" && last >= len(content) {
			r.Header.Del("Range")
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
	}
}

func (s *mockStore) list(w http.ResponseWriter, r *http.Request) {
	tokens := r.FormValue("list-type") == "2" && s.quirk != "only markers"
	entry, next, after := "Contents", "NextMarker", r.FormValue("marker")
	if tokens {
		next, after = "NextContinuationToken", r.FormValue("continuation-token")
	} else if r.Form.Has("versions") {
		entry, next, after = "Version", "NextKeyMarker", r.FormValue("key-marker")
	}
	if s.quirk == "repeats" || s.quirk == "ignores tokens" && tokens {
		after = ""
	}

	var keys []string
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		rest, below := strings.CutPrefix(key, r.FormValue("prefix"))
		if _, tail, nested := strings.Cut(rest, "/"); nested && r.FormValue("delimiter") != "" {
			key = strings.TrimSuffix(key, tail)
		}
		if below && key > after && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	size, _ := strconv.Atoi(cmp.Or(r.FormValue("max-keys"), "2"))
	body := ""
	for _, key := range keys[:min(size, len(keys))] {
		if strings.HasSuffix(key, "/") {
			body += "<CommonPrefixes><Prefix>" + key + "</Prefix></CommonPrefixes>"
		} else {
			body += fmt.Sprintf("<%s><Key>%s</Key></%[1]s>", entry, key)
		}
	}
	const more = "<IsTruncated>true</IsTruncated>"
	if len(keys) > size && s.quirk != "only the first page" {
		body += fmt.Sprintf(more+"<%s>%s</%[1]s>", next, keys[size-1])
	}

	switch later := after != ""; {
	case s.quirk == "refuses tokens" && tokens:
		refuse(w, http.StatusNotImplemented, "NotImplemented")
		return
	case s.quirk == "no such key" && later:
		refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	case s.quirk == "a proxy's notice" && later:
		io.WriteString(w, "<html>系统维护</html>")
		return
	case s.quirk == "half a page" && later:
		io.WriteString(w, "<ListBucketResult>")
		return
	case s.quirk == "the same empty page" && later:
		body = more
	case s.quirk == "endless empty pages" && later:
		body = fmt.Sprintf(more+"<%s>%d</%[1]s>", next, s.requests)
	case s.quirk == "no IsTruncated":
		body = strings.ReplaceAll(body, more, "")
	}
	io.WriteString(w, "<ListBucketResult>"+body+"</ListBucketResult>")
}

// No trial comes first, as in a bucket that an earlier release added.
func TestListingIsWholeOrFails(t *testing.T) {
	keys := []string{"a/1", "b/1", "c/1", "d/1", "e/1"}
	for quirk, works := range map[string]bool{
		"none": true, "only markers": true, "ignores tokens": true, "refuses tokens": true,
		"repeats": false, "no such key": false, "a proxy's notice": false, "half a page": false,
		"the same empty page": false, "endless empty pages": false, "no IsTruncated": false,
	} {
		for kind, options := range map[string]minio.ListObjectsOptions{
			"folders": {}, "objects": {Recursive: true}, "versions": {Recursive: true, WithVersions: true},
		} {
			f, _ := mocked(t, quirk)
			for _, key := range keys {
				chunktest.Must(t, f.bucket.putBytes(t.Context(), key, nil))
			}
			var got []string
			var failed error
			for object, err := range f.bucket.list(t.Context(), options) {
				if got, failed = append(got, object.Key), err; len(got) > len(keys) {
					break
				}
			}

			whole := failed == nil && slices.EqualFunc(keys, got, strings.HasPrefix)
			if whole != works || !works && (!errors.Is(failed, volumes.ErrUnreachable) || errors.Is(failed, fs.ErrNotExist)) {
				t.Errorf("%s: the %s are %q, %v; want it to work: %t", quirk, kind, got, failed, works)
			}
		}
	}
}

func TestNewBucketIsTried(t *testing.T) {
	for quirk, want := range map[string]string{
		"only markers":                   "<nil>",
		"ignores a range beyond the end": "<nil>",
		"only the first page":            "leaves out",
		"repeats":                        "a page comes twice",
		"no ranges":                      "does not serve ranges",
		"deletes nothing":                "still there",
		"retention":                      "retention policy",
	} {
		f, store := mocked(t, quirk)
		err := f.bucket.WriteMark(t.Context(), []byte("mark"))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: WriteMark = %v; want %s", quirk, err, want)
		}

		store.mu.Lock()
		_, marked := store.objects[volumes.MarkName]
		delete(store.objects, volumes.MarkName)
		if marked != (err == nil) || len(store.objects) > 0 && quirk != "retention" && quirk != "deletes nothing" {
			t.Errorf("%s: marked is %t, and %q stay", quirk, marked, store.objects)
		}
		store.mu.Unlock()
	}
}

func TestCutPackIsDamageWhereItsRangeIsIgnored(t *testing.T) {
	f, _ := mocked(t, "ignores a range beyond the end")
	name := put(t, f, chunkstore.Pack, make([]byte, 1000))
	for _, off := range []int64{901, 1000, 5000} {
		if err := f.ReadRange(t.Context(), name, off, make([]byte, 100)); !errors.Is(err, io.ErrUnexpectedEOF) || chunkstore.Unreached(err) {
			t.Errorf("ReadRange at %d = %v; want io.ErrUnexpectedEOF", off, err)
		}
	}
}

func TestRetainedFileNeverCountsAsOutOfUse(t *testing.T) {
	f, _ := mocked(t, "retention")
	name := put(t, f, chunkstore.Index, []byte("index"))
	for _, err := range []error{f.Remove(t.Context(), name), f.Erase(t.Context(), name), f.bucket.Remove(t.Context(), owner)} {
		if !errors.Is(volumes.IgnoreLock(err), volumes.ErrRetention) {
			t.Errorf("deletion = %v; want ErrRetention", err)
		}
	}
	chunktest.Must(t, f.Verify(t.Context(), name))
}
