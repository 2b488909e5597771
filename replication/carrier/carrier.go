package carrier

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// ErrInvalid is matched by errors for what describes no carrier.
var ErrInvalid = errors.New("not a carrier")

// Medium is what a carrier is made of. It says how often it has to be read.
type Medium string

// The media.
const (
	Optical Medium = "optical" // 光盘
	Tape    Medium = "tape"    // 磁带
	Drive   Medium = "drive"   // 移动硬盘, and whatever is none of the others
)

// Media returns every medium.
func Media() []Medium { return []Medium{Optical, Tape, Drive} }

// Mark is a place between two files of a repository: before the file number Files of those that backup Manifest brought, both counted
// as the registry counts manifests: from 1, and files from 0. The first is [Start].
type Mark struct {
	Manifest uint64 `json:"manifest"`
	Files    uint64 `json:"files"`
}

// Start is the mark before the first file.
var Start = Mark{Manifest: 1}

// Compare returns a negative number if m lies before o.
func (m Mark) Compare(o Mark) int {
	return cmp.Or(cmp.Compare(m.Manifest, o.Manifest), cmp.Compare(m.Files, o.Files))
}

// Carrier says what lies on a carrier. It never changes once it was written.
type Carrier struct {
	Format     string        `json:"format"` // dengbei-carrier/v1
	Number     string        `json:"number"` // 载体编号, one at its centre
	Centre     string        `json:"centre"`
	Medium     Medium        `json:"medium"`
	Set        string        `json:"set"`
	Repository string        `json:"repository"`
	From       Mark          `json:"from"`
	To         Mark          `json:"to"`
	Files      uint64        `json:"files"`
	SizeBytes  int64         `json:"size_bytes"`
	Written    time.Time     `json:"written_at"`
	List       digest.Digest `json:"list"`           // of manifest-sha256.txt
	Kind       Kind          `json:"kind,omitempty"` // set for the medium of a complete set, which has no repository and no marks
}

const format = "dengbei-carrier/v1"

var (
	number = regexp.MustCompile(`^[0-9A-Za-z][0-9A-Za-z._-]{0,63}$`)
	set    = regexp.MustCompile(`^[a-z][a-z0-9-]{0,31}$`)
	centre = regexp.MustCompile(`^[1-9][0-9]{5}$`)
)

// Check returns an error matching [ErrInvalid] that names the first value that cannot be.
func (c Carrier) Check() error {
	switch {
	case c.Format == mediumFormat && (c.Kind == Encrypted || c.Kind == Readable) && c.List.Algorithm() == digest.SHA256:
	case c.Format != format || c.Kind != "":
		return fmt.Errorf("%w: format %.40q, want %s", ErrInvalid, c.Format, format)
	case c.From.Manifest == 0 || c.From.Compare(c.To) >= 0 || c.SizeBytes < 0:
		return fmt.Errorf("%w: files from %v to %v, %d bytes", ErrInvalid, c.From, c.To, c.SizeBytes)
	case c.List.Algorithm() != digest.SHA256:
		return fmt.Errorf("%w: list %v", ErrInvalid, c.List)
	}
	return c.checkNames()
}

// checkNames checks what is known before anything is written.
func (c Carrier) checkNames() error {
	switch {
	case !number.MatchString(c.Number):
		return fmt.Errorf("%w: number %.80q: want up to 64 letters, digits, points and dashes, as in K-2026-001", ErrInvalid, c.Number)
	case !set.MatchString(c.Set):
		return fmt.Errorf("%w: set %.40q: want a word such as sealed, offsite or use", ErrInvalid, c.Set)
	case !slices.Contains(Media(), c.Medium):
		return fmt.Errorf("%w: medium %.40q, want one of %v", ErrInvalid, c.Medium, Media())
	case !centre.MatchString(c.Centre):
		return fmt.Errorf("%w: centre %.40q", ErrInvalid, c.Centre)
	case c.Written.IsZero():
		return fmt.Errorf("%w: no time of writing", ErrInvalid)
	}
	if err := manifest.CheckRepository(c.Repository); err != nil && (c.Kind == "" || c.Repository != "") {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// Encode returns the text of carrier.json.
func (c Carrier) Encode() ([]byte, error) {
	if err := c.Check(); err != nil {
		return nil, err
	}
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("carrier %s: %w", c.Number, err)
	}
	return append(b, '\n'), nil
}

// maxDescription bounds carrier.json; one has some 400 bytes.
const maxDescription = 8 << 10

// Parse reads what [Carrier.Encode] writes and nothing else. Every refusal matches [ErrInvalid].
func Parse(b []byte) (c Carrier, err error) {
	if len(b) > maxDescription {
		return c, fmt.Errorf("%w: a description of more than %d bytes", ErrInvalid, maxDescription)
	}
	if err := json.Unmarshal(b, &c); err != nil {
		return c, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	again, err := c.Encode()
	if err == nil && !bytes.Equal(again, b) {
		err = fmt.Errorf("%w: it is written otherwise than %s says", ErrInvalid, format)
	}
	return c, err
}
