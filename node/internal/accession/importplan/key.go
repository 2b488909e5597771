package importplan

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// Key identifies an item by its archival code or, without one, by the paths of its files.
type Key [16]byte

// String returns the key in hex.
func (k Key) String() string { return hex.EncodeToString(k[:]) }

// ParseKey is the inverse of [Key.String].
func ParseKey(text string) (Key, error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(Key{}) {
		return Key{}, fmt.Errorf("item %.40q: %w", text, rpc.ErrInvalid)
	}
	return Key(b), nil
}

// Fingerprint is a digest of an item's row and of the paths and sizes of its files, in any order.
type Fingerprint [16]byte

// Identify returns what a plan computes for the row and the files from which an item was registered.
func Identify(it *item.Item) (Key, Fingerprint) {
	var id identity
	for _, e := range it.Metadata {
		id.addElement(e.Name, e.Value)
	}
	for _, f := range it.Files {
		id.addFile(f.Path, f.SizeBytes)
	}
	return id.key(it.Code), Fingerprint(id.all)
}

// sum is a digest of a set, which needs no order.
type sum [16]byte

func hashOf(kind, a, b string) sum {
	h := sha256.Sum256([]byte(kind + a + "\x00" + b))
	return sum(h[:16])
}

func (s *sum) add(h sum) {
	for at := 0; at < len(s); at += 8 {
		binary.BigEndian.PutUint64(s[at:], binary.BigEndian.Uint64(s[at:])+binary.BigEndian.Uint64(h[at:]))
	}
}

// identity collects the key and the fingerprint of an item.
type identity struct {
	fileIdentity
	byRow bool // its paths do not tell it from others, since it shares its files or has none
	row   sum  // of its elements
}

// fileIdentity is the part that a plan keeps in memory for each row.
type fileIdentity struct {
	paths, all sum
	times      Times
}

// Times is a digest of the modification times of an item's files, in any order.
type Times uint64

// Add adds a file.
func (t *Times) Add(path string, modNanos int64) {
	*t += Times(traitOf(hashOf("t", path, strconv.FormatInt(modNanos, 10))))
}

// addElement leaves out what changes with other rows: the running number, and the description of the volume.
func (id *identity) addElement(name, value string) {
	if name != fieldSequence && !strings.HasPrefix(name, volumePrefix) {
		id.all.add(hashOf("e", name, value))
	}
	id.row.add(hashOf("e", name, value))
	id.byRow = id.byRow || name == item.SharedPagesElement || name == item.DigitisationElement && value == item.NotDigitised
}

func (id *fileIdentity) addFile(path string, sizeBytes int64) {
	id.paths.add(hashOf("p", path, ""))
	id.all.add(hashOf("f", path, strconv.FormatInt(sizeBytes, 10)))
}

func (id *identity) key(code string) Key {
	if code == "" && id.byRow {
		return Key(id.row)
	}
	return id.fileIdentity.key(code)
}

func (id *fileIdentity) key(code string) Key {
	if code == "" {
		return Key(id.paths)
	}
	return Key(hashOf("c", typed.CodeKey(code), ""))
}

// Standing is what the registry, or an officer, says of an item.
type Standing int

// The standings.
const (
	New       Standing = iota
	Imported           // it is in an imported record
	Ended              // it was cancelled, destroyed or purged, or may be a registered item
	Confirmed          // an officer has confirmed that it is classified
	Cleared            // an officer has cleared its question; this holds while the fingerprint is the same, or for any if that is zero
)

// Known is what is known of an item outside the plan. The zero value is a new item.
type Known struct {
	Standing    Standing
	Record      string      // registration number, if there is one
	Fingerprint Fingerprint // with Imported and Cleared
	Mentioned   bool        // with New: an ended registration or an exclusion has its key, and does not keep it out

	// With Imported:
	Key        Key       // under which it was registered; zero stands for the one that was looked up
	Ordinal    int       // in its record
	At         time.Time // when its files were last known to be the registered ones
	Times      Times     // that they had then; 0 = not known
	Revised    bool      // some item of its record has a correction or a new scan
	Unverified bool      // release 0.4 has registered it
	Unasked    bool      // likewise, and no officer is known to have cleared its row
	Answered   bool      // an officer has cleared a question about it in this import

	// Problems say why an item is Ended or Confirmed, if more is known. With them a confirmed item keeps its key, so that it can be let in.
	Problems []*nodepb.ImportProblem
}

func (k Known) isMentioned() bool { return k.Standing != New || k.Mentioned }

// isLost reports an item of a lost record, which comes back only as it was.
func (k Known) isLost() bool { return k.Standing == Cleared && k.Fingerprint == Fingerprint{} }

// Registered tells [Build] what is not to be imported.
type Registered interface {
	// Lookup is called a few times for each row. code is empty if the item has none.
	Lookup(key Key, code string) (Known, error)
	// All visits the items that were imported from this source and are still kept. Those that it no longer has are listed as gone.
	All(visit func(key Key, record string) error) error
}
