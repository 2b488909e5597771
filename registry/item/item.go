// Package item is the list of a record's items (件) and the Merkle tree over it. docs/formats/items.md specifies the bytes.
//
// The list has one line of JSON for each item, with a random salt. Its root is registered in the log, so one line can be proved
// without showing the others.
package item

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// ErrID is returned for a text that is not the ID of an item.
var ErrID = errors.New("not the ID of an item: want a registration number, \"-\" and at least four digits")

// ErrMalformed is returned for a list or a line that this package did not write.
var ErrMalformed = errors.New("malformed item list")

// Permanent is the retention term of what is kept for ever.
const Permanent = "permanent"

// Item is one 件.
type Item struct {
	Title          string `json:"title"`
	Code           string `json:"code,omitempty"`            // archival code (档号)
	Author         string `json:"author,omitempty"`          // 责任者
	DocumentNumber string `json:"document_number,omitempty"` // 文号
	Date           string `json:"date,omitempty"`            // YYYY-MM-DD, YYYY-MM or YYYY
	Year           int    `json:"year,omitempty"`
	Fonds          string `json:"fonds,omitempty"`
	Volume         string `json:"volume,omitempty"`
	Retention      string `json:"retention,omitempty"` // [Permanent], years in decimal, or words: 长期, 短期, 合同终止后10年
	Opening        string `json:"opening,omitempty"`   // OPEN or CONTROLLED
	TradeSecret    bool   `json:"trade_secret,omitempty"`
	Restricted     bool   `json:"restricted,omitempty"` // its secrecy code is not GK, or it is a trade secret

	// Accompanying marks a member of a ZIP or TAR file that belongs to no item, such as the catalogue. It is in the list so that it
	// can be found by its digest and proved; searches and counts leave it out.
	Accompanying bool `json:"accompanying,omitempty"`

	Metadata []Element `json:"metadata,omitempty"` // all that the delivery says of it, in its order
	Files    []File    `json:"files,omitempty"`    // none: a catalogue row that was submitted without its files

	Correction *Correction `json:"correction,omitempty"` // nil: it is described as it was registered
}

// Element is one metadata element, by its name in DA/T 46.
type Element struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// File is one file of an item.
type File struct {
	Path      string `json:"path"`                // in the record's payload, or in Container
	Container string `json:"container,omitempty"` // path of the ZIP or TAR file that holds it
	SizeBytes int64  `json:"size"`
	SHA256    string `json:"sha256"` // hex
	SM3       string `json:"sm3"`    // hex

	Package bool `json:"package,omitempty"` // it is the item's encapsulated package (EEP), which may hold its documents
}

// FullPath returns the path by which a record's file list names the file.
func (f File) FullPath() string {
	if f.Container == "" {
		return f.Path
	}
	return f.Container + "/" + f.Path
}

// ID names an item by its record and its place in that record's list.
type ID struct {
	Record  string // registration number
	Ordinal int    // from 1
}

// String returns the ID as people see it, such as 330102-2026-000007-5-0012.
func (id ID) String() string { return fmt.Sprintf("%s-%04d", id.Record, id.Ordinal) }

// ParseID is the inverse of [ID.String]. It leaves the check digit of the registration number to the registry.
func ParseID(text string) (ID, error) {
	const hyphens = 4 // three in the number
	if strings.Count(text, "-") == hyphens {
		at := strings.LastIndexByte(text, '-')
		ordinal, err := strconv.Atoi(text[at+1:])
		if id := (ID{text[:at], ordinal}); err == nil && ordinal > 0 && id.String() == text {
			return id, nil
		}
	}
	return ID{}, fmt.Errorf("%.60q: %w", text, ErrID)
}

// TextBoundary stands in an item's extracted text where an excerpt has to end, as around another reading of a scanned line. It is invisible.
const TextBoundary = "\u2063"
