package intake

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
)

// arrivals is what stands on disk about a reception that may break off: one line of JSON about itself, then one for each file that has
// arrived, and for beginnings of files, of which the newest counts, and for files that were lost again. A line is written after the bytes that it speaks of were synced,
// with their folders. It saves sending again, and proves nothing: the receipt comes after everything was read back.
type arrivals struct{ f *os.File }

// arrivalsName is where it lies, beside the records.
const arrivalsName = "arrivals"

type arrivalsHead struct {
	Registrant string `json:"registrant"`
	SizeBytes  int64  `json:"size"` // that the whole delivery takes on disk
}

// arrival is how much of a file is here.
type arrival struct {
	Record    int    `json:"record"`
	File      int    `json:"file"`             // in path order
	SizeBytes int64  `json:"size"`             // [lostBytes] if the disk did not return what had arrived
	Hashes    []byte `json:"hashes,omitempty"` // the state of [digest.Pair] after these bytes, unless the file is batched; none if it is whole
}

const lostBytes = -1

// standing returns what the lines say together, by record and file.
func standing(lines []arrival) map[[2]int]arrival {
	here := map[[2]int]arrival{}
	for _, a := range lines {
		key := [2]int{a.Record, a.File}
		before, known := here[key]
		switch {
		case a.SizeBytes == lostBytes:
			delete(here, key)
		case !known || before.Hashes != nil: // the line about a beginning may come after the one about the whole
			here[key] = a
		}
	}
	return here
}

// maxArrivalBytes is longer than any line.
const maxArrivalBytes = 4 << 10

// createArrivals begins the record of a reception.
func createArrivals(part *os.Root, head arrivalsHead) (*arrivals, error) {
	f, err := part.OpenFile(arrivalsName, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fullOr(err)
	}
	a := &arrivals{f}
	if err = a.write(head); err == nil {
		err = syncDir(part, ".")
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return a, nil
}

// openArrivals reads what an earlier reception has written. What a crash cut off behind the last sync is dropped.
func openArrivals(part *os.Root) (*arrivals, []arrival, error) {
	f, err := part.OpenFile(arrivalsName, os.O_RDWR, 0o600)
	if err != nil {
		return nil, nil, err
	}
	all, good := readArrivals(f)
	end, err := f.Seek(0, io.SeekEnd)
	switch {
	case good == 0:
		err = fmt.Errorf("%w: %s of a delivery that broke off", ErrDamaged, arrivalsName)
	case err == nil && end > good: // else its time stays, which says when something last arrived
		if err = f.Truncate(good); err == nil {
			_, err = f.Seek(good, io.SeekStart)
		}
	}
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return &arrivals{f}, all, nil
}

// readArrivals returns the lines of r, and how many bytes of it are good.
func readArrivals(r io.Reader) (all []arrival, good int64) {
	for lines := bufio.NewReaderSize(r, maxArrivalBytes); ; {
		line, err := lines.ReadSlice('\n')
		if err != nil {
			return all, good
		}
		if good > 0 {
			var next arrival
			if json.Unmarshal(line, &next) != nil {
				return all, good
			}
			all = append(all, next)
		}
		good += int64(len(line))
	}
}

// write appends values and syncs them.
func (a *arrivals) write(values ...any) error {
	var lines bytes.Buffer
	for _, v := range values {
		b, err := marshalLine(v)
		if err != nil {
			return err
		}
		lines.Write(b)
	}
	_, err := a.f.Write(lines.Bytes())
	if err == nil {
		err = a.f.Sync()
	}
	if err != nil {
		return fullOr(fmt.Errorf("write %s: %w", arrivalsName, err))
	}
	return nil
}

// Unfinished is a delivery that broke off, of which [Quarantine.Resume] will find something here.
type Unfinished struct {
	ID         digest.Digest
	Registrant string
	SizeBytes  int64     // that it takes on disk once it is whole
	At         time.Time // when something of it was last written down
}

// Unfinished returns the deliveries that broke off and are not being received now, oldest first. One that cannot be read is passed over, and
// the error says so.
func (q *Quarantine) Unfinished() ([]Unfinished, error) {
	q.mu.Lock()
	maps.DeleteFunc(q.parts, func(id digest.Digest, _ bool) bool {
		_, err := q.root.Lstat(id.Hex() + partSuffix)
		return q.receiving[id] == nil && errors.Is(err, fs.ErrNotExist)
	})
	parts := slices.SortedFunc(maps.Keys(q.parts), digest.Digest.Compare)
	q.mu.Unlock()
	var out []Unfinished
	var unreadable error
	for _, id := range parts {
		if q.isReceiving(id) {
			continue
		}
		u, err := q.unfinished(id)
		if errors.Is(err, fs.ErrNotExist) { // it has begun again, and ended, meanwhile
			continue
		}
		if err != nil {
			unreadable = errors.Join(unreadable, err)
			continue
		}
		out = append(out, u)
	}
	slices.SortFunc(out, func(a, b Unfinished) int { return a.At.Compare(b.At) })
	return out, unreadable
}

// UnfinishedBytes returns the room that [Quarantine.Discard] would give back, as [Submission.DiskBytes] counts it.
func (q *Quarantine) UnfinishedBytes(id digest.Digest) (n int64) {
	_ = fs.WalkDir(q.root.FS(), id.Hex()+partSuffix, func(_ string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil // it goes on, or is gone
		}
		n += BlockBytes
		if info, err := e.Info(); err == nil && !e.IsDir() {
			n += info.Size()
		}
		return nil
	})
	return n
}

// UnfinishedFiles returns what is here of a delivery that broke off.
func (q *Quarantine) UnfinishedFiles(id digest.Digest) (fs.FS, error) {
	return fs.Sub(q.root.FS(), id.Hex()+partSuffix)
}

func (q *Quarantine) unfinished(id digest.Digest) (Unfinished, error) {
	u := Unfinished{ID: id}
	f, err := q.root.Open(id.Hex() + partSuffix + "/" + arrivalsName)
	if err != nil {
		return u, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return u, err
	}
	line, err := bufio.NewReaderSize(f, maxArrivalBytes).ReadSlice('\n')
	if err != nil {
		return u, fmt.Errorf("%w: %s of %s: %w", ErrDamaged, arrivalsName, id.Hex(), err)
	}
	var head arrivalsHead
	if err := json.Unmarshal(line, &head); err != nil {
		return u, fmt.Errorf("%w: %s of %s: %w", ErrDamaged, arrivalsName, id.Hex(), err)
	}
	u.Registrant, u.SizeBytes, u.At = head.Registrant, head.SizeBytes, info.ModTime().UTC()
	return u, nil
}

// Discard removes what is here of a delivery that broke off. One that is being received gives [ErrBusy].
func (q *Quarantine) Discard(id digest.Digest) error {
	if err := q.reserve(id); err != nil {
		return err
	}
	defer q.release(id)
	if err := q.root.RemoveAll(id.Hex() + partSuffix); err != nil {
		return fmt.Errorf("discard what is here of submission %s: %w", id.Hex(), err)
	}
	return nil
}

// A description that has only begun to arrive, or whose delivery broke off, is kept too: on a bad line a long one takes several
// attempts of its own. Its registrant finds it by its digest, and nobody else does.
const (
	descriptionSuffix = ".description"
	keptDescriptions  = 4 // of one registrant, the newest
)

// descriptionName begins with the registrant, so that all of one stand together.
func descriptionName(registrant string, sum digest.Digest) string {
	by := sha256.Sum256([]byte(registrant))
	return hex.EncodeToString(by[:16]) + "-" + sum.Hex() + descriptionSuffix
}

// KeepDescription keeps b, the beginning of a registrant's description or all of it, and of its others only the newest. It is not
// synced: whoever reads it compares the digest of the whole.
func (q *Quarantine) KeepDescription(registrant string, sum digest.Digest, b []byte) error {
	name := descriptionName(registrant, sum)
	if err := q.root.WriteFile(name, b, 0o600); err != nil {
		return errors.Join(fullOr(fmt.Errorf("keep a description: %w", err)), q.root.Remove(name))
	}
	q.mu.Lock()
	q.described[name] = true
	q.mu.Unlock()
	var err error
	kept := q.descriptions(name[:strings.IndexByte(name, '-')+1])
	for i := 0; i < len(kept)-keptDescriptions; i++ {
		err = errors.Join(err, q.root.Remove(kept[i].Name()))
	}
	return err
}

// KeptDescription returns what [Quarantine.KeepDescription] has kept, nil if that is nothing.
func (q *Quarantine) KeptDescription(registrant string, sum digest.Digest) []byte {
	b, err := readBounded(q.root, descriptionName(registrant, sum), MaxEncodedBytes)
	if err != nil {
		return nil // it is sent again
	}
	return b
}

// KeptDescriptionBytes returns how long that is.
func (q *Quarantine) KeptDescriptionBytes(registrant string, sum digest.Digest) int64 {
	info, err := q.root.Lstat(descriptionName(registrant, sum))
	if err != nil {
		return 0
	}
	return info.Size()
}

// DiscardDescription removes one that turned out to be something else.
func (q *Quarantine) DiscardDescription(registrant string, sum digest.Digest) error {
	if err := q.root.Remove(descriptionName(registrant, sum)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("discard a description: %w", err)
	}
	return nil
}

// DiscardDescriptions removes descriptions that were kept before an instant.
func (q *Quarantine) DiscardDescriptions(before time.Time) (err error) {
	for _, info := range q.descriptions("") {
		if info.ModTime().Before(before) {
			err = errors.Join(err, q.root.Remove(info.Name()))
		}
	}
	return err
}

// descriptions returns those whose names begin so, oldest first.
func (q *Quarantine) descriptions(prefix string) (out []fs.FileInfo) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name := range q.described {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		if info, err := q.root.Lstat(name); err == nil {
			out = append(out, info)
		} else if errors.Is(err, fs.ErrNotExist) {
			delete(q.described, name)
		}
	}
	slices.SortStableFunc(out, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	return out
}
