package call

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/clip"
	"dengbei/node/rpc"
)

// TimeOf is the reverse of [MillisOf].
func TimeOf(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

// Records or submissions in one answer.
const (
	DefaultPageSize = 100
	MaxPageSize     = 1000
	MaxPageBytes    = rpc.MaxMessageBytes / 2 // and one record more
)

// MillisOf is 0 for the zero time.
func MillisOf(t time.Time) int64 { return max(t.UnixMilli(), 0) }

// Seconds does not overflow.
func Seconds(n int64) time.Duration {
	return time.Duration(min(max(n, -1), math.MaxInt32)) * time.Second
}

// Clip shortens a text for an answer to whole characters of at most so many bytes, and an ellipsis.
func Clip(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return clip.Bytes(text, maxBytes) + "…"
}

// ParseID reads the ID of a submission from a request.
func ParseID(s string) (digest.Digest, error) {
	d, err := digest.Parse(s)
	if err != nil {
		return d, fmt.Errorf("submission ID %q: %w: %w", s, rpc.ErrInvalid, err)
	}
	return d, nil
}

// Witnesses returns the names of the two people who see a destruction.
func Witnesses(names []string) (clean []string, _ error) {
	for _, w := range names {
		if w = strings.TrimSpace(w); w != "" && len(w) <= 200 && !strings.ContainsAny(w, "\r\n") && !slices.Contains(clean, w) {
			clean = append(clean, w)
		}
	}
	if len(clean) != 2 || len(names) != 2 {
		return nil, fmt.Errorf("witnesses (监销人) %q: name two people who see it done: %w", names, rpc.ErrInvalid)
	}
	return clean, nil
}
