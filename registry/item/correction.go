package item

import (
	"strconv"
	"strings"
)

// Correction is what a corrected item has beside its present description. docs/formats/corrections.md specifies it.
type Correction struct {
	Ordinal   int        `json:"ordinal"`   // of the item in its record
	Revisions []Revision `json:"revisions"` // oldest first; at least one
}

// Revision is one change of an item's description. A proof shows only its time.
type Revision struct {
	AtMillis int64    `json:"at"`
	Replaces uint64   `json:"replaces,omitempty"` // position in the log of the record's corrections before it
	Officers []string `json:"officers,omitempty"`
	Reason   string   `json:"reason,omitempty"`
	Changes  []Change `json:"changes,omitempty"`
	Before   *Item    `json:"before,omitempty"` // without metadata and files

	ShortensTerm bool `json:"shortens_term,omitempty"` // two officers have agreed that the item may be due earlier
	Lost         bool `json:"lost,omitempty"`          // it was registered, but nobody can read what it changed
	FromSource   bool `json:"from_source,omitempty"`   // it has taken over a change in an import's source
	Inherited    bool `json:"inherited,omitempty"`     // it is what the item has from its earlier versions
}

// Change is that of one element. An empty value stands for its absence.
type Change struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
}

// Revisions returns the corrections of the item's description, oldest first.
func (it *Item) Revisions() []Revision {
	if it.Correction == nil {
		return nil
	}
	return it.Correction.Revisions
}

// Field returns the field that an element of DA/T 46 sets, as a catalogue would write it; "" for other elements.
func (it *Item) Field(element string) string {
	switch element {
	case "题名":
		return it.Title
	case "档号":
		return it.Code
	case "责任者":
		return it.Author
	case "文件编号":
		return it.DocumentNumber
	case "日期":
		return it.Date
	case "年度":
		return strings.TrimPrefix(strconv.Itoa(it.Year), "0")
	case "全宗号":
		return it.Fonds
	case "保管期限":
		if _, err := strconv.Atoi(it.Retention); err == nil {
			return it.Retention + "年"
		}
		return strings.Replace(it.Retention, Permanent, "永久", 1)
	}
	return ""
}
