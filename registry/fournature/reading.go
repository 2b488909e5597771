package fournature

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"
)

// Reading is what others looked at and this package does not: the reader of a delivery's own form (a bag, a DA/T 93 tree, an EEP), the
// check of a carrier, the repository that a record lies in.
type Reading struct {
	Tool Tool // who looked; its version stands in the report
	// Items are those that were looked at, by ID. Each passes unless a fault says otherwise. An item that this package looks at too
	// has the findings of both.
	Items []string
	// Extents say how much was looked at, for items that this package does not look at itself.
	Extents []Extent
	// Faults are what was found, in an order that the same delivery always gives.
	Faults []Fault
	// Omitted counts by item what was found beyond Faults, which have [MaxFindings] of it with the same result, here or in readings before.
	Omitted map[string]int
	// Digests are what the delivery itself says of its files. They are held against the bytes in the one pass that reads them (1-1a).
	Digests []DeclaredDigest
}

// Extent is how much was looked at for an item.
type Extent struct {
	Item  string
	Files int
	Bytes int64
}

// Unverified leaves it to a person that so many encapsulated packages of a record have signatures (1-1b).
func (r *Reading) Unverified(record, packages int) {
	r.Items = append(r.Items, "1-1b")
	r.note(record, problem{item: "1-1b", code: "signature_encapsulated", result: Open, params: map[string]string{"count": strconv.Itoa(packages)}})
}

func (r *Reading) note(record int, p problem) {
	r.Faults = append(r.Faults, Fault{Item: p.item, Finding: Finding{Code: p.code, Result: p.result, Record: record, Params: p.params,
		Message: message("finding."+p.code, p.params)}})
}

// Fault is one thing that was found. The finding's message must be filled in; its code must be stable.
type Fault struct {
	Item    string
	Finding Finding
}

// DeclaredDigest is a digest that came with a file beside those of the description.
type DeclaredDigest struct {
	Record    int    // ordinal of the record
	Path      string // of the file, as in the description
	Algorithm string // md5, sha1, sha224, sha256, sha384, sha512 or sm3
	Hex       string // in any case of letters
}

// weak algorithms prove nothing by themselves any more.
func weak(algorithm string) bool { return algorithm == "md5" || algorithm == "sha1" }

// claims are the digests of all readings, by record and path.
type claims []*DeclaredDigest

// claimed puts the digests of all readings together.
func claimed(readings []Reading) (claims, error) {
	var all claims
	for _, r := range readings {
		all = slices.Grow(all, len(r.Digests))
		for i := range r.Digests {
			d := &r.Digests[i]
			if !slices.Contains([]string{"md5", "sha1", "sha224", "sha256", "sha384", "sha512", "sm3"}, d.Algorithm) {
				return nil, fmt.Errorf("digest of %q: algorithm %q: want md5, sha1, sha224, sha256, sha384, sha512 or sm3", d.Path, d.Algorithm)
			}
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b *DeclaredDigest) int { return a.compare(b.Record, b.Path) })
	return all, nil
}

func (d *DeclaredDigest) compare(record int, path string) int {
	return cmp.Or(cmp.Compare(d.Record, record), strings.Compare(d.Path, path))
}

// of returns those of one file, in the order of the readings.
func (c claims) of(record int, path string) claims {
	first, _ := slices.BinarySearchFunc(c, path, func(d *DeclaredDigest, path string) int { return d.compare(record, path) })
	last := first
	for last < len(c) && c[last].compare(record, path) == 0 {
		last++
	}
	return c[first:last]
}

// sums hashes a file with the algorithms that were declared for it beside SHA-256 and SM3, which every file is hashed with.
type sums map[string]hash.Hash

func newSums(declared claims) sums {
	var s sums
	for _, d := range declared {
		var h hash.Hash
		switch d.Algorithm {
		case "md5":
			h = md5.New()
		case "sha1":
			h = sha1.New()
		case "sha224":
			h = sha256.New224()
		case "sha384":
			h = sha512.New384()
		case "sha512":
			h = sha512.New()
		default:
			continue
		}
		if s == nil {
			s = make(sums)
		}
		s[d.Algorithm] = h
	}
	return s
}

func (s sums) write(b []byte) {
	for _, h := range s {
		h.Write(b)
	}
}

// hex returns the digests by algorithm, nil if there are none.
func (s sums) hex() map[string]string {
	if s == nil {
		return nil
	}
	out := make(map[string]string, len(s))
	for algorithm, h := range s {
		out[algorithm] = hex.EncodeToString(h.Sum(nil))
	}
	return out
}
