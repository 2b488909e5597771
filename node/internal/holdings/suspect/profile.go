package suspect

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// The sealed fields of a version's profile.
const (
	sealedKinds  = "kinds"  // separated by blanks
	sealedRows   = "rows"   // the sketch, big-endian, in base64
	sealedRandom = "random" // the share of random bytes, in percent
)

// kindText is the kind of file in which a row is a line.
const kindText = "text"

const (
	// headBytes of a file decide its kind. An attack that is in a hurry encrypts only the beginning.
	headBytes = 4 << 10

	// lineBytes is above the longest statement that mysqldump writes by default.
	lineBytes = 4 << 20

	// maxExpansion bounds the work for a decompression bomb.
	maxExpansion = 200

	// The first sampleBytes of each block show whether it is random: encrypted, or compressed in a way that is not known.
	blockBytes  = 4 << 10
	sampleBytes = 1 << 10
	randomBits  = sampleBytes * 76 / 10 // of entropy in a sample
)

// Profile is what a version is compared with its neighbours by. It is measured once, before the registration.
type Profile struct {
	kinds         []string // that have a tenth of the bytes, the largest first
	rows          sketch
	randomPercent int
}

// File is one of a version.
type File interface {
	io.ReaderAt
	io.Closer
}

// Measure reads the files of a version.
func Measure(ctx context.Context, files []intake.File, open func(path string) (File, error)) (*Profile, error) {
	m := meter{ctx: ctx, bytesByKind: map[string]int64{}, lines: bufio.NewReaderSize(nil, lineBytes)}
	for _, described := range files {
		f, err := open(described.Path)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(m.addFile(f, described.SizeBytes), f.Close()); err != nil {
			return nil, err
		}
	}

	kinds := slices.SortedFunc(maps.Keys(m.bytesByKind), func(a, b string) int {
		return cmp.Or(cmp.Compare(m.bytesByKind[b], m.bytesByKind[a]), cmp.Compare(a, b))
	})
	isMinor := func(kind string) bool { return 10*m.bytesByKind[kind] < m.totalBytes }
	return &Profile{slices.DeleteFunc(kinds, isMinor), m.rows, int(100 * m.randomBlocks / max(m.blocks, 1))}, nil
}

type meter struct {
	ctx         context.Context
	lines       *bufio.Reader
	rows        sketch
	bytesByKind map[string]int64
	totalBytes  int64

	blocks, randomBlocks int64
}

// Write samples what is read. An attack may encrypt only every few blocks, or some of the files.
func (m *meter) Write(p []byte) (int, error) {
	for block := range slices.Chunk(p, blockBytes) {
		if len(block) >= sampleBytes {
			m.blocks++
		}
		if isRandom(block) {
			m.randomBlocks++
		}
	}
	return len(p), m.ctx.Err()
}

func isRandom(block []byte) bool {
	return len(block) >= sampleBytes && compress.ShannonEntropyBits(block[:sampleBytes]) > randomBits
}

func (m *meter) addFile(f File, sizeBytes int64) error {
	end := m.totalBytes + maxExpansion*sizeBytes
	add := func(content io.Reader) error { return m.add(io.LimitReader(content, end-m.totalBytes)) }

	before := *m
	before.bytesByKind = maps.Clone(m.bytesByKind)
	if delivery.EachDecompressed(f, sizeBytes, add) == nil {
		return nil
	}

	// What does not decompress is no longer what it looks like. An error of the disk comes again here.
	*m = before
	return add(io.NewSectionReader(f, 0, sizeBytes))
}

func (m *meter) add(content io.Reader) error {
	m.lines.Reset(io.TeeReader(content, m))
	head, err := m.lines.Peek(headBytes)
	if err := ignoreEnd(err); err != nil || len(head) == 0 {
		return err
	}
	kind, sizeBytes := kindOf(head), int64(0)

	for err = nil; err == nil || err == bufio.ErrBufferFull; {
		var line []byte
		if line, err = m.lines.ReadSlice('\n'); len(line) > 0 {
			m.rows.addLine(line)
		}
		sizeBytes += int64(len(line))
	}

	m.bytesByKind[kind] += sizeBytes
	m.totalBytes += sizeBytes
	return ignoreEnd(err)
}

func ignoreEnd(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// kindOf goes by content alone, since an attack may leave the names.
func kindOf(head []byte) string {
	media, _, _ := strings.Cut(http.DetectContentType(head), ";")
	switch {
	case strings.HasPrefix(media, "text/"):
		return kindText
	case media != "application/octet-stream":
		return media
	case isRandom(head):
		return "random"
	}
	return "binary"
}

// Seal adds the profile to the hidden fields of a new version.
func (p *Profile) Seal(hidden keyring.Hidden) {
	rows, _ := binary.Append(nil, binary.BigEndian, p.rows) // an array of numbers cannot fail
	hidden.Fields[sealedKinds], hidden.Fields[sealedRows] = strings.Join(p.kinds, " "), base64.StdEncoding.EncodeToString(rows)
	hidden.Fields[sealedRandom] = strconv.Itoa(p.randomPercent)
}

// profileIn returns nil for a version that release 0.6 or an earlier one has registered.
func profileIn(hidden keyring.Hidden) *Profile {
	p := &Profile{kinds: strings.Fields(hidden.Fields[sealedKinds])}
	rows, err := base64.StdEncoding.DecodeString(hidden.Fields[sealedRows])
	if err != nil {
		return nil
	}
	if p.randomPercent, err = strconv.Atoi(hidden.Fields[sealedRandom]); err != nil {
		return nil
	}
	if _, err := binary.Decode(rows, binary.BigEndian, &p.rows); err != nil {
		return nil
	}
	return p
}

func (p *Profile) isOtherKindThan(earlier *Profile) bool {
	return len(p.kinds) > 0 && len(earlier.kinds) > 0 && !slices.Contains(earlier.kinds, p.kinds[0])
}

func (p *Profile) showsRows() bool {
	return len(p.kinds) > 0 && p.kinds[0] == kindText
}
