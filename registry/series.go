package registry

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"

	"dengbei/registry/registrypb"
)

// seriesLevel is the level from which on there are series.
const seriesLevel = 4

// SeriesRepositoryID returns the only ID that a repository for the versions of a series can have. No other repository can have it,
// because their IDs end in a number.
func SeriesRepositoryID(owner, class string, epoch uint32, series *registrypb.SeriesID) string {
	sum := sha256.Sum256([]byte(series.GetUnit() + "\x00" + series.GetName()))
	return RepositoryID(owner, class, epoch) + "-s" + hex.EncodeToString(sum[:8])
}

// wellNamed reports whether a repository has the ID that follows from its other fields.
func wellNamed(r *registrypb.Repository) bool {
	s := r.GetSeries()
	if s == nil {
		return r.GetId() == RepositoryID(r.GetOwner(), r.GetClass(), r.GetEpoch())
	}
	return validID(s.GetUnit()) && validID(s.GetName()) && r.GetId() == SeriesRepositoryID(r.GetOwner(), r.GetClass(), r.GetEpoch(), s)
}

// validVersion reports whether a submission is no version, or one that can expire without taking anything else along.
func validVersion(c *registrypb.RegisterSubmission) bool {
	if c.GetSeries() == "" {
		return true
	}
	records := c.GetRecords()
	return validID(c.GetSeries()) && len(records) == 1 && records[0].GetAmendment() == nil && records[0].GetReportYear() == 0
}

// mayStore keeps versions and other records apart, because only what lies in the repository of a series can expire. series is empty
// for records that are no versions; m has a sequence if it was registered before.
func mayStore(r *registrypb.Repository, m *registrypb.Manifest, unit, series string) Result {
	mark := r.GetSeries()
	switch {
	case mark == nil && series == "":
	case mark.GetName() != series || mark.GetUnit() != unit:
		return refuse(RejectUnknownRepository, "repository %s is for series %q of %q, the record is of series %q of %q",
			r.GetId(), mark.GetName(), mark.GetUnit(), series, unit)
	case m.GetSequence() != 0:
		return refuse(RejectManifestExists, "manifest %x of %s: a version needs a backup of its own", m.GetDigest(), r.GetId())
	}
	return Result{}
}

func seriesKey(unit, name string) []byte { return key(keySeries, unit, byte(0), name) }

func versionKey(unit, name string, version uint64) []byte {
	return key(keyVersion, unit, byte(0), name, byte(0), version)
}

// addVersion makes the record at seq the newest version of its submission's series and returns its number, 0 if there is no series.
func (t *tx) addVersion(c *registrypb.RegisterSubmission, seq uint64) uint64 {
	unit, name := c.GetRegistrant(), c.GetSeries()
	if name == "" {
		return 0
	}
	known, _ := load(t, seriesKey(unit, name), &registrypb.Series{})
	version := known.GetVersions() + 1
	t.store(seriesKey(unit, name), &registrypb.Series{Id: &registrypb.SeriesID{Unit: unit, Name: name}, Versions: version, NewestSeq: seq})
	t.set(versionKey(unit, name, version), binary.BigEndian.AppendUint64(nil, seq))
	return version
}

// Series returns one series of a unit.
func (r *Reader) Series(unit, name string) (*registrypb.Series, error) {
	return one(r, fmt.Sprintf("series %q of %q", name, unit), seriesKey(unit, name), &registrypb.Series{})
}

// SeriesOf returns the series of a unit by name; those of all units, by unit and name, if unit is empty.
func (r *Reader) SeriesOf(unit string) ([]*registrypb.Series, error) {
	prefix := key(keySeries)
	if unit != "" {
		prefix = seriesKey(unit, "")
	}
	return list(r, "series", prefix, func() *registrypb.Series { return &registrypb.Series{} }, nil)
}

// Versions returns the versions of a series whose numbers are above after, oldest first, destroyed ones too. A limit of 0 means all.
func (r *Reader) Versions(unit, name string, after uint64, limit int) (versions []*registrypb.Record, err error) {
	err = r.at(func(db keyReader) error {
		prefix, from := key(keyVersion, unit, byte(0), name, byte(0)), append(versionKey(unit, name, after), 0)
		return scan(db, prefix, from, func(_, v []byte) (bool, error) {
			rec, err := recordAt(db, decodeCount(v))
			versions = append(versions, rec)
			return len(versions) != limit, err
		})
	})
	if err != nil {
		return nil, fmt.Errorf("versions of series %q of %q: %w", name, unit, err)
	}
	return versions, nil
}
