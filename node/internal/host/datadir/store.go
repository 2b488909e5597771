package datadir

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dengbei/node/config"
)

// Store names a store by its place in the data directory. A directory ends with a slash, and * stands for any part of one name.
type Store string

// Path returns the place of a store, or of something below it. The store's name must have no *.
func (s Store) Path(cfg config.Config, below ...string) string {
	return filepath.Join(cfg.Path(string(s)), filepath.Join(below...))
}

// File returns the JSON file of a store that is known by name. The name is empty if the store is one file.
func (s Store) File(cfg config.Config, name string) string {
	if !strings.HasSuffix(string(s), ".json") {
		return s.Path(cfg, name+".json")
	}
	return cfg.Path(strings.Replace(string(s), "*", name, 1))
}

// Kind says what the loss of a store would cost, and so which rule it has to keep.
type Kind string

// The kinds of stores.
const (
	Key      Kind = "key"      // keys and credentials
	Registry Kind = "registry" // what all centres agree on
	Records  Kind = "records"  // what other centres hold copies of
	Costly   Kind = "costly"   // derived, but too slow to make again: kept in a repository and copied off-site
	Decision Kind = "decision" // what officers have ordered: it returns after a recovery, and damage opens nothing
	Local    Kind = "local"    // secrets, findings and work in hand, which only this machine has
	Progress Kind = "progress" // how far a job is; may be deleted while the node is stopped
	Cache    Kind = "cache"    // derived; may be deleted while the node is stopped
)

// Disposable reports whether no answer changes once a store of this kind has been deleted and rebuilt.
func (k Kind) Disposable() bool { return k == Cache || k == Progress }

// Recovery is what a new machine gets of a lost machine's store.
type Recovery string

// What a recovery does. The values are the words of the manual.
const (
	MadeAgain   Recovery = "made again"
	Replaced    Recovery = "new ones"
	FromShares  Recovery = "from the shares"
	FromNetwork Recovery = "from other centres"
	FromProfile Recovery = "from the profile"
	Proposed    Recovery = "proposed"
	Gone        Recovery = "gone"
)

// Merger is what the successor gets of a closed centre's store.
type Merger string

// What a merger does. The values are the words of the manual.
const (
	Ends      Merger = "ends"
	TakenOver Merger = "taken over"
	Rebuilt   Merger = "made again" // by the successor, for the records that it takes over
	Shared    Merger = "shared"     // the successor has it already
)

// Holding is the most that a store can have of an item.
type Holding string

// What a store can hold. The values are the words of the manual.
const (
	Files   Holding = "content" // its files, or parts of them
	Words   Holding = "words"   // its text, or search terms from it
	Titles  Holding = "titles"  // its title, code or file names
	Remarks Holding = "remarks" // what people have typed, which may quote any of these
	Digests Holding = "digests" // nothing that can be read
)

// Erasure is how a purged or destroyed item leaves a store.
type Erasure string

// What a purge or a disposal does. The values are the words of the manual.
const (
	NoContent Erasure = "no content" // the store has no title, file name or content of a record
	ByOrder   Erasure = "deletion order"
	Erased    Erasure = "erased"    // the deletion takes the record out, and needs a step for that
	Removed   Erasure = "removed"   // the purge deletes the whole store
	Awaited   Erasure = "awaited"   // the store's own job takes the record out, and the deletion needs a check for that
	Followed  Erasure = "followed"  // the store's own job takes the record out, and the deletion does not wait
	Temporary Erasure = "temporary" // the store goes when its work ends; the deletion removes what a crash has left
	Stays     Erasure = "stays"
)

// Unreported says which damage to a store may go unreported, provided that every answer stays right.
type Unreported string

// The damage that may go unreported. The zero value is none.
const (
	Deletion   Unreported = "deletion"    // nothing else lists the file
	FlippedBit Unreported = "flipped bit" // any value is as good as another
	Content    Unreported = "content"     // only its size matters
	AnyDamage  Unreported = "any"         // it has unused space, and checks what it reads
)

// Damage is what happens to a store that is damaged.
type Damage struct {
	Effect     string // for the manual
	Unreported Unreported

	Fixed   bool   // its files never change, so a repair brings back the same bytes
	InPlace bool   // its files change without being written anew
	Alias   string // a word by which a message may name such a file
}

// Declaration describes one store.
type Declaration struct {
	Store Store
	Files []string // patterns like those of a [Store], if it is not just that one. **/ stands for any directory
	Name  string
	Kind  Kind

	Damage   Damage
	Recovery Recovery
	Merger   Merger
	Purge    Erasure

	// Unless Purge is [NoContent], a store says what it can hold, and what a disposal does to that.
	Holds    Holding
	Disposal Erasure

	// Gone is what a recovery reports as gone: all of a local store, or the secrets of another. Its label has the code "gone." + Gone.
	Gone string
}

// Patterns returns the files of the store.
func (d Declaration) Patterns() []string {
	if d.Files == nil {
		return []string{string(d.Store)}
	}
	return d.Files
}

// MayLieIn reports whether the store may have files below a directory, whose path is relative to the data directory and has slashes.
// Temporary files in repositories do not count: they are encrypted, and their repositories remove them.
func (d Declaration) MayLieIn(dir string) bool {
	top, _, _ := strings.Cut(dir, "/")
	return slices.ContainsFunc(d.Patterns(), func(pattern string) bool {
		if strings.HasPrefix(pattern, "**/") {
			return Store(top+"/") != Repositories && Store(top+"/") != Held
		}
		return strings.HasPrefix(pattern, top+"/")
	})
}

// Regexp returns a regular expression for the paths that fit the store's patterns. Of several stores that fit, the first has the file.
func (d Declaration) Regexp() string {
	wildcards := strings.NewReplacer(`\*\*/`, `(.*/)?`, `\*`, `[^/]*`)

	var choices []string
	for _, pattern := range d.Patterns() {
		choice := wildcards.Replace(regexp.QuoteMeta(pattern))
		if strings.HasSuffix(pattern, "/") {
			choice += ".+"
		}
		choices = append(choices, choice)
	}
	return "^(" + strings.Join(choices, "|") + ")$"
}

var matchers = sync.OnceValue(func() (all []*regexp.Regexp) {
	for _, d := range Declarations() {
		all = append(all, regexp.MustCompile(d.Regexp()))
	}
	return all
})

// DeclarationOf returns the store of a file, whose path is relative to the data directory and has slashes.
func DeclarationOf(file string) (Declaration, bool) {
	i := slices.IndexFunc(matchers(), func(m *regexp.Regexp) bool { return m.MatchString(file) })
	if i < 0 {
		return Declaration{}, false
	}
	return Declarations()[i], true
}

// Walk calls f for each file in a data directory, with its relative path and its store. That is the zero value for an undeclared file.
// What is removed meanwhile is left out.
func Walk(dir string, f func(file string, d Declaration) error) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}

		file, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		file = filepath.ToSlash(file)
		d, _ := DeclarationOf(file)
		return f(file, d)
	})
}

// GoneAfterRecovery returns what only a lost machine had, as values of [Declaration.Gone].
func GoneAfterRecovery() (all []string) {
	for _, d := range Declarations() {
		if d.Gone != "" && !slices.Contains(all, d.Gone) {
			all = append(all, d.Gone)
		}
	}
	return all
}
