package carrier

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
)

// SetFor returns the name of the set that lies with the holder by media of a code.
func SetFor(holder string) string { return "at-" + holder }

// SeedFor returns the name of the set that brings an online holder what it lacks. Such a set is no copy of its own.
func SeedFor(holder string) string { return "seed-" + holder }

// Seeds reports whether a carrier is of a set for an online holder.
func (c Carrier) Seeds() bool { return c.isFor(SeedFor) }

// Away reports whether a carrier is of a set for a holder, who reads it.
func (c Carrier) Away() bool { return c.isFor(SetFor) || c.Seeds() }

func (c Carrier) isFor(setFor func(holder string) string) bool {
	holder, ok := strings.CutPrefix(c.Set, setFor(""))
	return ok && centre.MatchString(holder)
}

// Shipment (移交清单) lists the carriers of one repository that a holder by media has once the newest have arrived. Its sender signs the encoding.
type Shipment struct {
	Format    string    `json:"format"` // dengbei-shipment/v1; set by [Shipment.Encode]
	Agreement string    `json:"agreement"`
	Owner     string    `json:"owner"`
	Holder    string    `json:"holder"`
	Seal      string    `json:"seal"` // number of the seal (封条) on the box
	Made      time.Time `json:"made_at"`
	Backup    Backup    `json:"backup"`
	Carriers  []Carrier `json:"carriers"`
}

// Backup is the newest one that is whole on the carriers of a shipment, as it is registered. A receipt is for that.
type Backup struct {
	Repository string `json:"repository"`
	Sequence   uint64 `json:"sequence"`
	Manifest   []byte `json:"manifest"`
	SetRoot    []byte `json:"set_root"`
	Files      uint64 `json:"files"`
	SizeBytes  uint64 `json:"size_bytes"`
}

const shipmentFormat = "dengbei-shipment/v1"

// Encode returns lines of JSON.
func (s Shipment) Encode() ([]byte, error) {
	s.Format = shipmentFormat
	text, err := json.MarshalIndent(s, "", " ")
	return append(text, '\n'), err
}

// ParseShipment reads what [Shipment.Encode] writes, if its carriers have all of its backup. Every refusal matches [ErrInvalid].
func ParseShipment(text []byte) (s Shipment, err error) {
	if err := json.Unmarshal(text, &s); err != nil || s.Format != shipmentFormat {
		return s, fmt.Errorf("%w list: want JSON of the format %s", ErrInvalid, shipmentFormat)
	}
	var all Inventory
	for _, c := range s.Carriers {
		if err := c.Check(); err != nil {
			return s, err
		}
		all.Add(s.Made, Report{Carrier: c, Read: true})
	}
	if s.Backup.Sequence == 0 || all.Covered(s.Backup.Repository, SetFor(s.Holder)).Manifest <= s.Backup.Sequence {
		return s, fmt.Errorf("%w list: its carriers have not all of backup %d", ErrInvalid, s.Backup.Sequence)
	}
	return s, nil
}

// Book is what a holder by media has found when it read carriers. It is kept as JSON, so that they can go through one drive, and over years.
type Book map[string]Found

// Found is the last reading of a carrier.
type Found struct {
	List   digest.Digest `json:"list"`
	At     time.Time     `json:"read_at"`
	Faults []string      `json:"faults,omitempty"`
}

// Note enters a reading.
func (b Book) Note(r Reading, at time.Time) {
	b[r.Carrier.Centre+"/"+r.Carrier.Number] = Found{r.Carrier.List, at, r.Faults}
}

// Forget drops what was found of a carrier that is gone, or cannot be told any more.
func (b Book) Forget(centre, number string) { delete(b, centre+"/"+number) }

// Check is the arrival check (接收检验). It returns what stands in the way of a receipt; if nothing does, the oldest of the readings that this rests on.
func (b Book) Check(s Shipment) (oldest time.Time, faults []string) {
	for _, c := range s.Carriers {
		switch found, read := b[c.Centre+"/"+c.Number]; {
		case !read:
			faults = append(faults, c.Number+" is missing, or not read yet")
		case found.List != c.List:
			faults = append(faults, c.Number+" has other files than its sender says")
		case len(found.Faults) > 0:
			faults = append(faults, c.Number+" is damaged: "+found.Faults[0])
		case oldest.IsZero() || found.At.Before(oldest):
			oldest = found.At
		}
	}
	return oldest, faults
}
