// Package cases takes closed cases (办件) from an office's system over HTTP, keeps them until they are safe at the archive, and tells the
// system what has become of each. The agent submits them; this package knows no centre.
//
// A case is answered only when its files and its row are on disk.
package cases

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// State is how far a version of a case has got. The values are public: add, never rename.
type State string

// The states.
const (
	Stored     State = "stored"     // it waits at the agent
	Submitted  State = "submitted"  // it is in a batch
	Registered State = "registered" // and its proof is here
	Returned   State = "returned"
	Refused    State = "refused"
	Ended      State = "ended" // officers have cancelled or purged it since
)

// Terms are what the cases of one record have in common.
type Terms struct {
	Class       string   `json:"class,omitempty"`
	Secrecy     string   `json:"secrecy,omitempty"`
	Opening     string   `json:"opening,omitempty"`
	TradeSecret bool     `json:"trade_secret,omitempty"`
	Statement   string   `json:"statement,omitempty"`
	Agencies    []string `json:"agencies,omitempty"` // of a joint case, which shares no record
}

// Case is one version of a case.
type Case struct {
	Serial     int64 // in the order of arrival
	ID         string
	Version    int // from 1
	ReceivedAt time.Time
	Terms      Terms
	Folder     string // in its record
	Content    string // see [ContentOf]
	SizeBytes  int64

	State   State
	Reasons []string
	Number  string // of its record
	Item    string
	HeldIn  string // number of the record that has it now
	Proof   string
	Safe    bool // another centre has it, so the system need not keep it

	dir      string // name of the directory with its files
	party    string // it shares a record only with cases that have the same
	corrects string // ID of the returned submission that it was last in
	tries    int    // how often the centre has sent it back for no fault of its own
	revision int    // of its outcome
}

// Outcome is what a system is told of a case.
type Outcome struct {
	Answer
	State   State    `json:"state"`
	Number  string   `json:"number,omitempty"`
	Item    string   `json:"item,omitempty"`
	Proof   string   `json:"proof,omitempty"`
	Safe    bool     `json:"safe"`
	Reasons []string `json:"reasons,omitempty"`
}

// Answer is the part of an outcome that never changes.
type Answer struct {
	ID         string    `json:"id"`
	Version    int       `json:"version"`
	ReceivedAt time.Time `json:"received_at"`
}

func (c *Case) outcome() Outcome {
	return Outcome{Answer{c.ID, c.Version, c.ReceivedAt}, c.State, c.Number, c.Item, c.Proof, c.Safe, c.Reasons}
}

func (c *Case) isDecided() bool { return c.State != Stored && c.State != Submitted }

// folderOf returns a name that every file system takes, that an officer recognises, and that no other key has.
func folderOf(id, key string) string {
	const shownRunes = 48
	readable := []rune(strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' {
			return r
		}
		return '_'
	}, id))

	sum := sha256.Sum256([]byte(key))
	return fmt.Sprintf("%s_%x", string(readable[:min(len(readable), shownRunes)]), sum[:6])
}

// ContentOf returns, by folder, a digest of the paths and bytes of each case in a record, with its description.
func ContentOf(files []intake.File) map[string]string {
	lines := map[string][]string{}
	for _, f := range files {
		folder := delivery.CaseFolder(f.Path)
		lines[folder] = append(lines[folder], fmt.Sprintf("%q %s\n", f.Path, f.SHA256.Hex()))
	}

	contents := map[string]string{}
	for folder, own := range lines {
		slices.Sort(own)
		sum := sha256.Sum256([]byte(strings.Join(own, "")))
		contents[folder] = hex.EncodeToString(sum[:])
	}
	return contents
}
