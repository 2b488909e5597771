package objectstore

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"dengbei/node/internal/store/volumes"
)

const (
	// fullPage is the number of entries after which S3 ends a page.
	fullPage = 1000
	// maxPageBytes is far more than a full page with the longest keys takes.
	maxPageBytes = 32 << 20
	// maxEmptyPages bounds a run of pages without entries. Sound stores send some while they skip deleted objects.
	maxEmptyPages = 1000
)

// errPaging is returned when the pages of a listing do not lead to its end.
var errPaging = errors.New("the store does not page its listing correctly")

// list yields the objects of every page, or ends with an error. Where continuation tokens (ListObjectsV2) fail, as reported of Huawei OBS,
// it goes on by markers. That is found out anew after each start, so it does not depend on when the bucket was added.
func (b *bucket) list(ctx context.Context, options minio.ListObjectsOptions) iter.Seq2[minio.ObjectInfo, error] {
	return func(yield func(minio.ObjectInfo, error) bool) {
		l := &listing{options: options, queries: map[string]bool{}, starts: map[pageEntry]bool{}}
		l.options.UseV1 = b.byMarker.Load()

		err := l.run(ctx, b, yield)
		if lacksTokens(err) && !l.options.UseV1 && !options.WithVersions {
			l.options.UseV1, l.options.StartAfter = true, l.last
			if err = l.run(ctx, b, yield); err == nil {
				b.byMarker.Store(true)
			}
		}

		switch {
		case err == nil:
		case minio.ToErrorResponse(err).Code == minio.NoSuchKey && len(l.queries) == 0: // some stores say so of an empty prefix
		case ctx.Err() != nil:
			yield(minio.ObjectInfo{}, b.failure(ctx, options.Prefix, err))
		default:
			yield(minio.ObjectInfo{}, volumes.Unreachable("list "+b.name+"/"+options.Prefix, err))
		}
	}
}

func lacksTokens(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return errors.Is(err, errPaging) || status == http.StatusNotImplemented || status == http.StatusBadRequest
}

// listing is the progress of one call of [bucket.list].
type listing struct {
	options minio.ListObjectsOptions
	last    string // the key yielded last
	abort   context.CancelCauseFunc

	queries    map[string]bool    // that were answered
	starts     map[pageEntry]bool // the first entry of each page
	emptyPages int                // since the last entry
}

// listingKey is the context key of a request's *listing.
type listingKey struct{}

// run returns nil at the end of the listing, or when yield wants no more.
func (l *listing) run(ctx context.Context, b *bucket, yield func(minio.ObjectInfo, error) bool) error {
	ctx, l.abort = context.WithCancelCause(context.WithValue(ctx, listingKey{}, l))
	defer l.abort(nil)

	for object := range b.client.ListObjectsIter(ctx, b.name, l.options) {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case object.Err != nil:
			return object.Err
		case object.Key == l.options.StartAfter: // a marker that is a common prefix may come again
			continue
		}
		if l.last = object.Key; !yield(object, nil) {
			return nil
		}
	}
	return context.Cause(ctx) // the client ends a cancelled listing as if it were complete
}

type pageEntry struct {
	Key, Prefix string
	VersionID   string `xml:"VersionId"`
}

// page is a reply to any of the three requests that list.
type page struct {
	XMLName     xml.Name
	IsTruncated *bool

	NextContinuationToken, NextMarker, NextKeyMarker string

	Contents, CommonPrefixes, Version, DeleteMarker []pageEntry
}

// check returns an error unless the reply to r takes the listing further.
func (l *listing) check(r *http.Request, reply []byte) error {
	var p page
	if err := xml.Unmarshal(reply, &p); err != nil || !strings.HasPrefix(p.XMLName.Local, "List") {
		return fmt.Errorf("the reply is no whole listing: %.80q", reply)
	}
	entries := slices.Concat(p.Contents, p.CommonPrefixes, p.Version, p.DeleteMarker)
	repeated := l.queries[r.URL.RawQuery] || len(entries) > 0 && l.starts[entries[0]]
	l.queries[r.URL.RawQuery] = true

	switch {
	case repeated:
		return fmt.Errorf("%w: a page comes twice", errPaging)
	case p.IsTruncated == nil && (len(entries) >= fullPage || p.NextContinuationToken+p.NextMarker+p.NextKeyMarker != ""):
		return fmt.Errorf("%w: a page does not say whether it is the last", errPaging)
	case p.IsTruncated != nil && *p.IsTruncated && r.URL.Query().Has("list-type") && p.NextContinuationToken == "":
		return fmt.Errorf("%w: a page has no continuation token", errPaging)
	case len(entries) > 0:
		l.starts[entries[0]], l.emptyPages = true, 0
	case l.emptyPages == maxEmptyPages:
		return fmt.Errorf("%w: %d pages in a row are empty", errPaging, maxEmptyPages)
	default:
		l.emptyPages++
	}
	return nil
}

// pageChecker checks each page of a listing before the client reads it. The client shows its caller no pages, follows a loop for ever,
// and takes any XML, such as a proxy's notice, for an empty last page.
type pageChecker struct{ next http.RoundTripper }

func (c pageChecker) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.next.RoundTrip(r)
	l, listed := r.Context().Value(listingKey{}).(*listing)
	if err != nil || !listed || response.StatusCode != http.StatusOK {
		return response, err
	}

	reply, err := io.ReadAll(io.LimitReader(response.Body, maxPageBytes))
	response.Body.Close()
	if err != nil {
		return nil, err
	}
	if err := l.check(r, reply); err != nil {
		l.abort(err) // or the client would try again
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(reply))
	return response, nil
}
