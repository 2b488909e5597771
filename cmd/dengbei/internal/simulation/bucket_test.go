//go:build e2e && linux

package simulation

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// bucketServer serves a directory over the part of S3 that nodes use. Real stores refuse requests that are signed years ahead of their
// clock; package objectstore is tested against those.
type bucketServer struct {
	*httptest.Server
	dir      string
	full     atomic.Bool
	refusals atomic.Int64 // because it was full

	mu sync.Mutex // held during a request, which makes writes atomic
}

func newBucketServer(dir string) *bucketServer {
	s := &bucketServer{dir: dir}
	s.Server = httptest.NewServer(s)
	return s
}

func s3Error(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}

func (s *bucketServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // its node was killed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch path, query := s.path(r.URL.Path), r.URL.Query(); {
	case query.Has("versioning"):
		fmt.Fprint(w, "<VersioningConfiguration/>")
	case query.Has("object-lock"):
		s3Error(w, http.StatusNotFound, "ObjectLockConfigurationNotFoundError")
	case query.Has("list-type"):
		err = listObjects(w, path, query.Get("prefix"), query.Get("delimiter") != "")
	case r.Method == http.MethodPut && s.full.Load():
		s.refusals.Add(1)
		s3Error(w, http.StatusInsufficientStorage, "XMinioStorageFull")
	case r.Method == http.MethodPut && r.Header.Get("X-Amz-Copy-Source") != "":
		if body, err = readObject(s.path(r.Header.Get("X-Amz-Copy-Source"))); err == nil {
			err = writeObject(path, body)
			fmt.Fprint(w, "<CopyObjectResult/>")
		}
	case r.Method == http.MethodPut:
		err = writeObject(path, body)
	case r.Method == http.MethodDelete:
		err = os.RemoveAll(path)
		w.WriteHeader(http.StatusNoContent)
	default:
		if body, err = readObject(path); err == nil || errors.Is(err, errRotten) && r.Method == http.MethodHead {
			w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(body)))
			http.ServeContent(w, r, "", today(), bytes.NewReader(body))
			return
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		s3Error(w, http.StatusNotFound, "NoSuchKey")
	} else if err != nil {
		s3Error(w, http.StatusInternalServerError, "InternalError")
	}
}

func (s *bucketServer) path(key string) string { return filepath.Join(s.dir, filepath.Clean("/"+key)) }

var errRotten = errors.New("checksum mismatch")

// readObject fails for a damaged pack, as a store with checksums does.
func readObject(path string) ([]byte, error) {
	body, err := os.ReadFile(path)
	if err == nil && isPack(path) && fmt.Sprintf("%x", sha256.Sum256(body)) != filepath.Base(path) {
		err = errRotten
	}
	return body, err
}

func writeObject(path string, body []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, body, 0o600))
}

func listObjects(w io.Writer, bucket, prefix string, delimited bool) error {
	type object struct {
		Key  string
		Size int64
	}
	type folder struct{ Prefix string }
	var list struct {
		XMLName        xml.Name `xml:"ListBucketResult"`
		Contents       []object
		CommonPrefixes []folder
	}
	for path, size := range filesBelow(filepath.Dir(bucket + "/" + prefix)) {
		rest, matches := strings.CutPrefix(path, bucket+"/"+prefix)
		if name, _, deeper := strings.Cut(rest, "/"); matches && deeper && delimited {
			list.CommonPrefixes = slices.Compact(append(list.CommonPrefixes, folder{prefix + name + "/"}))
		} else if matches {
			list.Contents = append(list.Contents, object{prefix + rest, size})
		}
	}
	return xml.NewEncoder(w).Encode(list)
}
