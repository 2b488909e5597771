package carrier

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Report is what a centre notes of a carrier: that it was written, read, or given up.
type Report struct {
	Carrier Carrier  `json:"carrier"`
	Place   string   `json:"place,omitempty"`  // where it lies now; empty = where it lay before
	Read    bool     `json:"read,omitempty"`   // every byte was, but for the faults
	Faults  []string `json:"faults,omitempty"` // what reading it has shown
	GivenUp string   `json:"given_up,omitempty"`

	Remains     bool         `json:"remains,omitempty"`      // it is given up but not destroyed. Releases before 0.3 made no difference
	Destruction *Destruction `json:"destruction,omitempty"`  // with GivenUp
	ImageRead   bool         `json:"image_read,omitempty"`   // its disc image was read back without a fault
	Contents    *Contents    `json:"contents,omitempty"`     // in the first report on a medium or a part
	AnnouncedBy string       `json:"announced_by,omitempty"` // the server that is about to finish the medium; see [MediumWriter.Announcement]
}

// Entry is a carrier with what is known of it.
type Entry struct {
	Carrier
	Place   string
	Faults  []string  // found by the last reading
	GivenUp string    // why it is used no more
	ReadAt  time.Time // last; zero = never, so that it does not count yet

	Contents    Contents
	ImageRead   bool
	Gone        bool // nothing is left to destroy
	Destruction *Destruction

	readings   []reading
	reportedAt time.Time // of the last report
	backAt     time.Time // when it last turned up after it was given up
}

type reading struct {
	at    time.Time
	sound bool
}

// ReportedAt returns the time of the last report on the carrier.
func (e *Entry) ReportedAt() time.Time { return e.reportedAt }

// Holds reports whether what the carrier has need not be written to another one: it was written, and nothing is known against it.
func (e *Entry) Holds() bool { return e.GivenUp == "" && len(e.Faults) == 0 }

// Sound reports whether the carrier is a copy to count on: every byte was read back, and nothing is known against it since.
func (e *Entry) Sound() bool { return e.Holds() && !e.ReadAt.IsZero() }

// Inventory is every carrier of a centre. The zero Inventory is empty.
type Inventory struct {
	entries []*Entry // in the order of their first reports
}

// Add takes a report. They come oldest first.
func (v *Inventory) Add(at time.Time, r Report) {
	e := v.Find(r.Carrier.Number)
	if e == nil {
		e = &Entry{Carrier: r.Carrier}
		v.entries = append(v.entries, e)
	}
	if e.IsAnnounced() {
		e.Carrier = r.Carrier
	}
	if r.Place != "" {
		e.Place = r.Place
	}
	if e.GivenUp != "" {
		e.backAt = at
	}
	e.GivenUp, e.reportedAt = r.GivenUp, at
	e.Gone, e.Destruction, e.ImageRead = r.GivenUp != "" && !r.Remains, r.Destruction, e.ImageRead || r.ImageRead
	if r.Contents != nil {
		e.Contents = *r.Contents
	}
	if r.Read {
		e.ReadAt, e.Faults = at, r.Faults
		e.readings = append(e.readings, reading{at, len(r.Faults) == 0})
	}
}

// Find returns the carrier with a number, nil if there is none.
func (v *Inventory) Find(number string) *Entry {
	i := slices.IndexFunc(v.entries, func(e *Entry) bool { return e.Number == number })
	if i < 0 {
		return nil
	}
	return v.entries[i]
}

// Entries returns the carriers, those first that were written first. They are the inventory's own.
func (v *Inventory) Entries() []*Entry { return v.entries }

// Same returns an error matching [ErrInvalid] if another carrier has the number of c.
func (v *Inventory) Same(c Carrier) error {
	e := v.Find(c.Number)
	if e == nil {
		return nil
	}
	if e.IsAnnounced() && e.Written.Equal(c.Written) {
		return nil
	}
	was, err := e.Encode()
	if err != nil {
		return err
	}
	is, err := c.Encode()
	if err == nil && !bytes.Equal(was, is) {
		err = fmt.Errorf("%w that was registered as %s: that one has %d files and was written %s; give each its own number", ErrInvalid, c.Number, e.Files, e.Written.Format(time.DateOnly))
	}
	return err
}

// Gap is files that no carrier of a set has: those from one mark to another. The last gap of a set has no end, and Until is the zero Mark.
type Gap struct{ From, Until Mark }

// Gaps returns what is still to be written for a set, in order. The next carrier begins with the first gap and may end with it.
func (v *Inventory) Gaps(repository, set string) []Gap {
	return v.gaps(repository, set, (*Entry).Holds)
}

// Covered returns the mark up to which a set has the repository on carriers that were read back.
func (v *Inventory) Covered(repository, set string) Mark {
	return v.gaps(repository, set, (*Entry).Sound)[0].From
}

// gaps leaves out carriers that do not count.
func (v *Inventory) gaps(repository, set string, counts func(*Entry) bool) (out []Gap) {
	var there []*Entry
	for _, e := range v.entries {
		if e.Repository == repository && e.Set == set && counts(e) {
			there = append(there, e)
		}
	}
	slices.SortFunc(there, func(a, b *Entry) int { return a.From.Compare(b.From) })
	from := Start
	for _, e := range there {
		if e.From.Compare(from) > 0 {
			out = append(out, Gap{from, e.From})
		}
		if e.To.Compare(from) > 0 {
			from = e.To
		}
	}
	return append(out, Gap{From: from})
}

// Sets returns the names of the sets that a repository has carriers of.
func (v *Inventory) Sets(repository string) []string {
	var out []string
	for _, e := range v.entries {
		if e.Repository == repository {
			out = append(out, e.Set)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Only returns an inventory of some of the carriers, which shares them with v.
func (v *Inventory) Only(want func(*Entry) bool) *Inventory {
	return &Inventory{slices.DeleteFunc(slices.Clone(v.entries), func(e *Entry) bool { return !want(e) })}
}

// Clone returns an inventory that shares nothing with v.
func (v *Inventory) Clone() *Inventory {
	entries := make([]*Entry, len(v.entries))
	for i, e := range v.entries {
		c := *e
		c.Faults, c.readings = slices.Clone(e.Faults), slices.Clone(e.readings)
		c.Contents.Orders, c.Contents.Centres, c.Contents.Ranges = maps.Clone(e.Contents.Orders), slices.Clone(e.Contents.Centres), slices.Clone(e.Contents.Ranges)
		if e.Destruction != nil {
			c.Destruction = new(*e.Destruction)
		}
		entries[i] = &c
	}
	return &Inventory{entries}
}

// SoundAt reports whether the last reading until some time found nothing wrong, and the carrier has not been given up since.
func (e *Entry) SoundAt(at time.Time) (sound bool) {
	for _, r := range e.readings {
		if !r.at.After(at) {
			sound = r.sound
		}
	}
	return sound && e.GivenUp == "" && !e.backAt.After(at)
}
