package carrier

import (
	"slices"
	"sort"
)

// Kind says how a medium of a complete set (全套离线备份) holds records. Such a medium is a carrier too, and may have the carriers of
// several repositories inside it: its parts.
type Kind string

// The kinds.
const (
	Encrypted Kind = "encrypted"
	Readable  Kind = "readable"
)

// Contents says what a medium holds. Of a part it has only the first three fields.
type Contents struct {
	PartOf     string            `json:"part_of,omitempty"`
	Incomplete bool              `json:"incomplete,omitempty"` // it lacks files that were lost
	Orders     map[string]uint64 `json:"orders,omitempty"`     // the newest deletion order of each repository before it was written

	Centres   []string    `json:"centres,omitempty"`    // whose records Ranges is about
	Ranges    [][2]uint64 `json:"ranges,omitempty"`     // log positions, first and last, of the records whose proofs or bags it has
	FirstFile uint64      `json:"first_file,omitempty"` // how many files of the first record are on other media
	EndFile   uint64      `json:"end_file,omitempty"`   // before which file the last record is cut; 0: it is not
	Records   uint64      `json:"records,omitempty"`

	TradeSecrets  bool   `json:"trade_secrets,omitempty"`
	System        uint64 `json:"system,omitempty"`          // size of the log in its registry export; 0: it has none
	Escrowed      bool   `json:"escrowed,omitempty"`        // its escrow bundle has all keys
	BegunAtMillis int64  `json:"begun_at_millis,omitempty"` // registry time before its bundle and its export were read; 0 before release 0.5
	Image         string `json:"image,omitempty"`           // file in which the node left its disc image
	ImageBytes    int64  `json:"image_bytes,omitempty"`     // size of that file
}

// Has reports whether the medium has something of the record of an authority at a log position.
func (c *Contents) Has(authority string, seq uint64) bool {
	return slices.Contains(c.Centres, authority) && slices.ContainsFunc(c.Ranges, func(r [2]uint64) bool { return r[0] <= seq && seq <= r[1] })
}

// Destruction is what two witnesses state about a carrier.
type Destruction struct {
	Witnesses [2]string `json:"witnesses"`
	By        string    `json:"by"`
	ByName    string    `json:"by_name,omitempty"` // the officer's name then
	Lost      bool      `json:"lost,omitempty"`    // it could not be found, and may still exist
}

// Coverage is the records that some media have together.
type Coverage struct {
	spans map[string][]Gap // by authority, merged and in order; a mark is a log position and a file of its record
}

// Coverage returns what the media of the inventory have.
func (v *Inventory) Coverage() Coverage {
	all := map[string][]Gap{}
	for _, e := range v.entries {
		for i, r := range e.Contents.Ranges {
			span := Gap{Mark{Manifest: r[0]}, Mark{Manifest: r[1] + 1}}
			if i == 0 {
				span.From.Files = e.Contents.FirstFile
			}
			if i == len(e.Contents.Ranges)-1 && e.Contents.EndFile > 0 {
				span.Until = Mark{r[1], e.Contents.EndFile}
			}
			for _, code := range e.Contents.Centres {
				all[code] = append(all[code], span)
			}
		}
	}
	for code, spans := range all {
		slices.SortFunc(spans, func(a, b Gap) int { return a.From.Compare(b.From) })
		merged := spans[:1]
		for _, s := range spans[1:] {
			if last := &merged[len(merged)-1]; s.From.Compare(last.Until) > 0 {
				merged = append(merged, s)
			} else if s.Until.Compare(last.Until) > 0 {
				last.Until = s.Until
			}
		}
		all[code] = merged
	}
	return Coverage{all}
}

// Of reports whether a record is there as a whole, and else how many of its first files are.
func (c Coverage) Of(authority string, seq uint64) (files uint64, whole bool) {
	spans, start := c.spans[authority], Mark{Manifest: seq}
	i := sort.Search(len(spans), func(i int) bool { return spans[i].Until.Compare(start) > 0 })
	if i == len(spans) || spans[i].From.Compare(start) > 0 {
		return 0, false
	}
	return spans[i].Until.Files, spans[i].Until.Manifest > seq
}
