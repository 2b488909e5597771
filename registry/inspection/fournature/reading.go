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
	"path"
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
	Digests DeclaredDigests
	// DataFiles are, by record, the paths of database dumps and of what comes with them. Their formats have no signatures, so item 3-3
	// does not warn that it cannot tell them.
	DataFiles map[int][]string
}

func dataFiles(readings []Reading) map[fileOf]bool {
	all := map[fileOf]bool{}
	for n := range readings {
		for record, paths := range readings[n].DataFiles {
			for _, path := range paths {
				all[fileOf{record, path}] = true
			}
		}
	}
	return all
}

// doubtsFormat reports a warning that the signatures do not confirm what a file's name says.
func (p problem) doubtsFormat() bool {
	return slices.Contains([]string{"format_unknown", "format_name_only", "format_ambiguous", "format_extension"}, p.code)
}

// leavesUnidentified reports a file of no known format. One that is known only by an ending which any data can have counts too.
func (p problem) leavesUnidentified(name string) bool {
	isGeneric := path.Ext(name) != "" && HasGenericEnding(name)
	return p.code == "format_unknown" || isGeneric && p.doubtsFormat() && p.code != "format_extension"
}

// HasGenericEnding reports a name without an ending, or with one that any data can have.
func HasGenericEnding(name string) bool {
	return slices.Contains([]string{"", ".bin", ".dat", ".data", ".db", ".img", ".out", ".raw", ".tmp"}, strings.ToLower(path.Ext(name)))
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

// DeclaredDigests are digests that came with files beside those of the description. There may be several for each of a million files, so they are kept
// without pointers. The zero value has none.
type DeclaredDigests struct {
	all  []claim
	sums []byte
	err  error // about the first that cannot be compared
}

// algorithms are those that a digest can be declared by.
var algorithms = []string{"md5", "sha1", "sha224", "sha256", "sha384", "sha512", "sm3"}

// claim is one declared digest.
type claim struct {
	record, file int32
	reading      int32  // that has the sum
	from, to     uint32 // in its sums
	by           uint8  // in algorithms
}

func (c claim) algorithm() string { return algorithms[c.by] }

// Add adds a digest of a file, which is named by the ordinals of its record and of itself in the record's files. An algorithm other than md5, sha1, sha224,
// sha256, sha384, sha512 or sm3 makes [Inspect] fail.
func (d *DeclaredDigests) Add(record, file int, algorithm string, sum []byte) {
	by := slices.Index(algorithms, algorithm)
	if by < 0 {
		d.err = cmp.Or(d.err, fmt.Errorf("digest of file %d of record %d: algorithm %q: want one of %s", file, record, algorithm, strings.Join(algorithms, ", ")))
		return
	}
	from := len(d.sums)
	d.sums = append(d.sums, sum...)
	d.all = append(d.all, claim{record: int32(record), file: int32(file), from: uint32(from), to: uint32(len(d.sums)), by: uint8(by)})
}

// weak algorithms prove nothing by themselves any more.
func weak(algorithm string) bool { return algorithm == "md5" || algorithm == "sha1" }

// claims are the digests of all readings, by record and file.
type claims []claim

// claimed puts the digests of all readings together.
func claimed(readings []Reading) (claims, error) {
	var all claims
	for i := range readings {
		d := &readings[i].Digests
		if d.err != nil {
			return nil, d.err
		}
		all = slices.Grow(all, len(d.all))
		for _, c := range d.all {
			c.reading = int32(i)
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b claim) int {
		return cmp.Or(a.compare(b), cmp.Compare(a.reading, b.reading), cmp.Compare(a.from, b.from))
	})
	return all, nil
}

func (c claim) compare(o claim) int {
	return cmp.Or(cmp.Compare(c.record, o.record), cmp.Compare(c.file, o.file))
}

// of returns those of one file, in the order of the readings.
func (c claims) of(e *examined) claims {
	want := claim{record: int32(e.record), file: e.ordinal}
	first, _ := slices.BinarySearchFunc(c, want, claim.compare)
	last := first
	for last < len(c) && c[last].compare(want) == 0 {
		last++
	}
	return c[first:last]
}

// stated returns a declared digest in hex.
func (in *inspection) stated(c claim) string {
	return hex.EncodeToString(in.p.Readings[c.reading].Digests.sums[c.from:c.to])
}

// sums hashes a file with the algorithms that were declared for it beside SHA-256 and SM3, which every file is hashed with.
type sums map[string]hash.Hash

func newSums(declared claims) sums {
	var s sums
	for _, d := range declared {
		var h hash.Hash
		switch d.algorithm() {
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
		s[d.algorithm()] = h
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
