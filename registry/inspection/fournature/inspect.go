package fournature

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
	"dengbei/registry/internal/unpack"
)

// The inspection names itself among the tools of a report. Version 1 is that of releases up to 0.3, and 2 of those up to 0.6.
const toolName, toolVersion = "dengbei-fournature", "3"

// errNoStream keeps the recogniser from reading a window as a stream.
var errNoStream = errors.New("fournature: the recogniser must slice")

// Package is what is inspected.
type Package struct {
	ID         digest.Digest // under which the package was filed and signed
	Submission *intake.Submission
	// Open opens one file of a record for reading. An error matching [fs.ErrNotExist] or [intake.ErrNotFound] is a finding, and so is one of
	// reading that matches [ErrUnreadable]; any other ends the inspection. It is called concurrently. What also implements [io.ReaderAt], as *os.File does, lets
	// formats inside containers larger than 2 MiB be recognised.
	Open func(record int, path string) (io.ReadCloser, error)
	// Local says that Open gives files of a file system, which take no memory while they are open. Some dozen are then opened before their turn.
	Local bool
	// Received says that each file was compared with both of its described digests when it arrived. A file that still has its SHA-256 then has
	// its SM3 too, which takes five times as long to compute and is computed only for the others.
	// Such a package is checked for secrecy, signatures, archival codes and terms under any scheme.
	Received bool
	// Checksums are by record, in the order of its files, and count only with Received. Each was taken from bytes that had the described
	// digests, and is compared in place of the SHA-256 unless it is zero. Nil: there are none.
	Checksums [][]digest.Checksum
	// List returns every path that was stored for a record. Nil means that files beyond the description cannot exist.
	List func(record int) ([]string, error)
	// Readings are what others found out about the same package; their order is the report's.
	Readings []Reading
	// Afterwards, if set, is asked once every byte was read for a reading of what only shows then. It declares no digests.
	Afterwards func() (Reading, error)
	// Inside visits the files within a record's package if that is one container, in the order of their paths, and ends with the
	// error of visit. Their digests are compared by whoever reads the package. Nil, or none: there is nothing within.
	Inside func(ctx context.Context, record int, visit func(Inner) error) error
	// Items visits what is described inside a record's package, in an order that the same package always gives, and ends with the error of
	// visit. Nil, or none: the record's own metadata describe it.
	Items func(record int, visit func(Described) error) error
	// Classified returns the paths of a record's files that declare a classified level. It is asked if X-1 is checked. Nil: none do.
	Classified func(ctx context.Context, record int) ([]string, error)
	// Small, if set, may be shown local files up to [intake.SmallFileBytes] before Classified is asked, which then need not open them.
	// It is called concurrently, and must not keep content.
	Small func(ctx context.Context, record, file int, content []byte)
	// SecrecyDoubts returns what Classified found in a record: the questions of X-1, and as failures the places in the files that it named.
	// Nil: nothing.
	SecrecyDoubts func(record int) []Finding
	// OCR says that the scans were given to OCR, and Scans are the pages that an officer has to look at.
	OCR       bool
	Scans     []HeldScan
	ScanPages ScanPages
	// ScanSearched reports whether OCR was given every scanned page of a file, which may be an [Inner] one. Nil: of none.
	ScanSearched func(record int, path string) bool
	// Unidentified returns what item 2-7 says of a file of no known format, or nil. It may be nil itself.
	Unidentified func(record int, path string, sizeBytes int64) *Finding
	// KeptOut are the files that an officer is asked about because of an earlier decision.
	KeptOut []KeptOutFile
	// Continued are the lines that an officer is told or asked about because of their earlier versions.
	Continued []ContinuedItem

	// Unsearched, if set, is told each file that may be a scan on which nothing has looked for a secrecy mark.
	Unsearched func(path string)

	// Shortened are the items that new scans would leave with too few pages.
	Shortened []ShortenedItem
	// Registered returns the number of the record in force, but for one that the given record amends, that has an archival code (档号) without
	// blanks; "" if there is none. With it may come an error matching [ErrUnread] or [ErrCodeInUse], which are findings; any other ends
	// the inspection. Nil: nobody here has a registry.
	Registered func(record int, code string) (number string, err error)
}

// ErrUnread comes with the answer for an archival code while those of some registered records cannot be read.
var ErrUnread = errors.New("archival codes of registered records cannot be read now")

// ErrCodeInUse comes with the record of an item that has an archival code by a correction, or was left out by an amendment.
var ErrCodeInUse = errors.New("an item has the archival code now")

// Inner is a file within a container.
type Inner struct {
	Path      string // that of the container, a slash and the file's own
	SizeBytes int64
	// Open opens it for reading, until all were visited. An error of reading means that the container is damaged, which others report.
	Open func() (io.ReadCloser, error)
	// Encoded says that a scanner cannot see it in its container, and has to be shown it.
	Encoded bool
}

// Options tunes [Inspect].
type Options struct {
	Now      time.Time // becomes the report's time
	Workers  int       // files read at once; 0 means the number of processors
	Progress func(Progress)
	Formats  *Formats         // shared signatures; nil loads them for this call
	Metadata *MetadataScheme  // of the unit; nil: the default one
	Scanner  Scanner          // nil: there is none, and a person has to say
	Roots    *smx509.CertPool // who is believed about the certificates of signatures; nil: nobody
	// ScanLimitBytes is the largest file or member of an archive that the scanner scans; 0 means [DefaultScanLimitBytes]. It calls larger members
	// clean without a word, so they are left to a person.
	ScanLimitBytes int64
	// Patience is for how long files are looked into and scanned; 0 means as long as it takes. What is left then is read for its digests only, and the
	// items concerned are left to a person.
	Patience time.Duration
	// CaseYears is the number of years from the one in which a case was completed to that of its archiving deadline; 0 means 1.
	CaseYears int
	Custody   *CustodyChange // nil unless this is a transfer to the archive
	// NameUnread has X-2 name the files whose text was not read, for the officer who is asked to look at them.
	NameUnread bool
	// NamedScans says that a file with the name of a scan is meant to be one, so that any other content is damage.
	NamedScans bool

	noDigests bool // the described ones are taken for true, since no item compares them
}

// Progress counts what was read. Calls never overlap.
type Progress struct {
	Files, FilesTotal int
	Bytes, BytesTotal int64
}

// Inspect runs scheme over p and reports. An error means that the inspection itself could not be done, as with a disk
// that fails; everything that is wrong with the package stands in the report.
func Inspect(ctx context.Context, p Package, scheme Scheme, opt Options) (*Report, error) {
	if err := scheme.validate(); err != nil {
		return nil, err
	}
	if opt.Formats == nil {
		opt.Formats = new(Formats)
	}
	if opt.Metadata == nil {
		m, err := DefaultMetadataScheme()
		if err != nil {
			return nil, err
		}
		opt.Metadata = m
	}
	p.Submission = opt.Custody.applied(p.Submission)
	in := &inspection{p: p, opt: opt, scheme: scheme, room: maxWithinBytes, dataFiles: dataFiles(p.Readings)}
	in.startEngine(ctx)
	if err := in.read(ctx); err != nil {
		return nil, fmt.Errorf("inspect submission %s: %w", p.ID.Hex(), err)
	}
	if err := in.describe(); err != nil {
		return nil, fmt.Errorf("inspect submission %s: %w", p.ID.Hex(), err)
	}
	if p.Afterwards != nil {
		last, err := p.Afterwards()
		if err != nil {
			return nil, fmt.Errorf("inspect submission %s: %w", p.ID.Hex(), err)
		}
		in.p.Readings = append(slices.Clip(in.p.Readings), last)
	}
	r := &Report{Schema: Schema, Scheme: scheme.Name(), Metadata: opt.Metadata.SchemeName(), Submission: p.ID, At: opt.Now.UTC(),
		Tools: []Tool{{Name: toolName, Version: toolVersion}, opt.Formats.tool()}, Files: in.formats}
	if in.engineTool.Name != "" {
		r.Tools = append(r.Tools, in.engineTool)
	}
	for _, reading := range in.p.Readings {
		r.Tools = append(r.Tools, reading.Tool)
	}
	r.Tools = append(r.Tools, marksTool(p.OCR))
	r.Items = in.results()
	r.Overall = overall(r.Items)
	return r, nil
}

// inspection is one run of Inspect.
type inspection struct {
	p      Package
	opt    Options
	scheme Scheme

	declared  claims
	looking   context.Context // ends when files are no longer looked into
	left      string          // why some were not, if so
	room      int64           // what files within containers may still take of the report
	contained noted           // what was found in files
	seen      []examined      // every described file, by record and path
	formats   []FileFormat    // of these, and then of files within containers
	here      int             // files that were there
	bytes     int64           // that they have
	beyond    [][]string      // by record, what is stored and not described

	sharesReads bool // see searchSharesReads

	classified []fileOf // files that say of something that it is
	described  *describing
	byPath     map[fileOf]*FileFormat // nil until a format is declared

	unexamined    map[string]int // files by item; see lists
	hiddenContent bool           // a container was not opened
	unpacked      map[int]bool   // records that are one container whose files were looked at
	textless      []fileOf       // files whose text only a person can read
	textlessOpen  bool           // one of them is open to everybody

	unsearchedScans int // see noteUnsearched
	firstUnsearched fileOf
	dataFiles       map[fileOf]bool // see [Reading.DataFiles]
	unidentified    []Finding       // see [Package.Unidentified]

	engineTool   Tool
	engineFrom   time.Time
	engineErr    error
	engineSilent bool // it does not say when it stops at a limit
	scanFailures atomic.Int32
}

// run looks at one item: by its check, and by what readings say of it. An item that neither looks at is left open or skipped.
func (in *inspection) run(item Item, blocking bool) ItemResult {
	res := ItemResult{ID: item.ID, Nature: item.Nature(), Name: message("item."+item.ID, nil), Kind: item.Kind, Blocking: blocking,
		Result: Pass, Records: len(in.p.Submission.Records)}
	looked := item.check != nil
	if looked {
		item.check(in, &res)
	}
	for _, reading := range in.p.Readings {
		if !slices.Contains(reading.Items, item.ID) {
			for _, f := range reading.Faults {
				if f.Item == item.ID && f.Finding.Result == Pass { // a note on why it was not looked at
					res.Findings = append(res.Findings, f.Finding)
				}
			}
			continue
		}
		if !looked || res.Result == Skip {
			res.Result, res.Code, res.Reason = Pass, "", nil
		}
		looked = true
		for _, f := range reading.Faults {
			if f.Item == item.ID && (res.lacksCaveat(f.Finding) || in.lists(item.ID, f.Finding.Code)) {
				res.add(f.Finding)
			}
		}
		res.Omitted += reading.Omitted[item.ID]
		for _, e := range reading.Extents {
			if e.Item == item.ID && item.needs != needNothing {
				res.Files, res.Bytes = res.Files+e.Files, res.Bytes+e.Bytes
			}
		}
	}
	if item.ID == "2-7" && res.Result == Open { // only dumps that cannot be checked: an archive takes those too
		in.countUnlisted(&res)
		res.Blocking = false
	}
	if !looked {
		res.leave(item.needs.without(), string(item.needs))
	}
	readForm := func(r Reading) bool { return slices.Contains(r.Items, "1-12") || slices.Contains(r.Items, "1-13") }
	if res.Code == string(needForm) && slices.ContainsFunc(in.p.Readings, readForm) {
		res.Reason = new(message("variant.not_in_form", nil))
	}
	// What a centre has set up counts: an engine that does not answer holds a delivery up, as nobody has looked at it.
	res.Blocking = res.Blocking || item.needs == needEngine && in.opt.Scanner != nil || slices.ContainsFunc(res.Findings, Finding.isQuestion)
	if res.Result == Skip || res.Result == Open && res.Code != "" {
		res.Records, res.Files, res.Bytes = 0, 0, 0
	}
	return res
}

// examined is what reading one file gave.
type examined struct {
	record      int
	file        *intake.File
	ordinal     int32 // of file in the record
	missing     bool
	damaged     bool // it is missing because its bytes cannot be read any more
	size        int64
	sha256, sm3 digest.Digest
	others      map[string]string // further digests in hex, by algorithm
	format      *FileFormat
	problems    []problem // until they are noted
	textless    bool      // some of its text was not read
	pictures    bool      // see [structure.Result.MayHaveScans]
	read        bool
}

// sum returns a digest in hex.
func (e *examined) sum(algorithm string) string {
	switch algorithm {
	case "sha256":
		return e.sha256.Hex()
	case "sm3":
		return e.sm3.Hex()
	default:
		return e.others[algorithm]
	}
}

// read reads every file once: digests, size and format.
func (in *inspection) read(ctx context.Context) error {
	prog := Progress{}
	count, _ := in.p.Submission.Totals()
	in.seen = make([]examined, 0, count)
	for i := range in.p.Submission.Records {
		files, first := in.p.Submission.Records[i].Files, len(in.seen)
		for j := range files {
			in.seen = append(in.seen, examined{record: i, file: &files[j], ordinal: int32(j)})
			prog.BytesTotal += files[j].SizeBytes
		}
		slices.SortStableFunc(in.seen[first:], func(a, b examined) int { return strings.Compare(a.file.Path, b.file.Path) })
	}
	if err := in.list(); err != nil {
		return err
	}
	var err error
	if in.declared, err = claimed(in.p.Readings); err != nil {
		return err
	}
	in.formats = make([]FileFormat, len(in.seen))
	for i := range in.seen {
		in.seen[i].format = &in.formats[i]
	}
	prog.FilesTotal = len(in.seen)
	in.contained, in.looking = noted{}, ctx
	in.noteScans(in.contained.on("X-2"), "secrecy_mark_scan", true)
	if in.opt.Patience > 0 {
		var stop context.CancelFunc
		in.looking, stop = context.WithTimeout(ctx, in.opt.Patience)
		defer stop()
	}
	if err := in.examineAll(ctx, prog); err != nil {
		return err
	}
	for i := range in.seen {
		in.seen[i].name()
		if !in.seen[i].missing {
			in.here++
			in.bytes += in.seen[i].size
		}
	}
	if err := in.beside(ctx); err != nil {
		return err
	}
	if err := in.within(ctx, newReader()); err != nil {
		return err
	}
	for i := range in.seen {
		if e := &in.seen[i]; e.textless && !in.unpacked[e.record] {
			in.noteTextless(e)
		}
	}
	if in.looking.Err() != nil {
		in.left = "this delivery takes too long to look at"
	}
	return ctx.Err()
}

// hashRoomBytes is how much of the files all workers together keep, to hash several at once.
const hashRoomBytes = 32 << 20

// examineAll has the workers take one file after the other. The first of them searches for secrecy levels before; in local files that is
// done beside them, for it mostly waits for the disk. If it shares their reads, it comes last and opens only what is left.
func (in *inspection) examineAll(ctx context.Context, prog Progress) error {
	var (
		mu   sync.Mutex // guards prog, next and in.contained
		next int        // file whose problems are not noted yet
	)
	done := func(e *examined) {
		mu.Lock()
		defer mu.Unlock()
		e.read = true
		for ; next < len(in.seen) && in.seen[next].read; next++ { // in the order of the files, whoever is first
			in.note(&in.seen[next])
		}
		prog.Files++
		prog.Bytes += e.size
		if in.opt.Progress != nil {
			in.opt.Progress(prog)
		}
	}
	in.sharesReads = in.searchSharesReads()
	searching := ctx // that of the group ends with its Wait
	g, ctx := errgroup.WithContext(ctx)
	workers := cmp.Or(max(in.opt.Workers, 0), runtime.GOMAXPROCS(0))
	search := func(ctx context.Context) (err error) {
		in.classified, err = in.search(ctx)
		return err
	}
	if in.p.Local && !in.sharesReads {
		g.Go(func() error { return search(ctx) })
	}
	turn, end := in.turns(ctx)
	defer end()
	for worker := range workers {
		g.Go(func() error {
			if worker == 0 && !in.p.Local {
				if err := search(ctx); err != nil {
					return err
				}
			}
			r := newReader()
			r.sums.RoomBytes = hashRoomBytes / workers
			defer r.sums.Flush()
			for ctx.Err() == nil {
				o, ok := turn()
				if !ok {
					break
				}
				if err := in.examine(ctx, o, r); err != nil {
					return fmt.Errorf("record %d file %q: %w", o.record, o.file.Path, err)
				}
				done(o.examined)
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil || !in.sharesReads {
		return err
	}
	return search(searching)
}

// searchSharesReads reports whether the search for secrecy levels is shown what the workers read. Containers take it long and gain
// nothing from that, so it does not wait for the workers if they are more than a tenth of the bytes.
func (in *inspection) searchSharesReads() bool {
	if !in.p.Local || in.p.Small == nil || !in.runs("X-1") {
		return false
	}

	var all, packed int64
	for i := range in.seen {
		f := in.seen[i].file
		if all += f.SizeBytes; unpack.KindByName(f.Path) != "" || strings.HasSuffix(strings.ToLower(f.Path), ".eep") {
			packed += f.SizeBytes
		}
	}
	return packed <= all/10
}

// What files within containers take of the memory and of the report: there may be as many in each record as in a whole delivery.
const (
	maxWithinBytes = 512 << 20
	withinBytes    = 256 // of one, beside its path
	withinEscaped  = 6   // bytes that one of its path can take in the report
)

var errWithin = errors.New("more files within containers than a report can name")

// within looks into the files of records that are one container.
func (in *inspection) within(ctx context.Context, r *reader) error {
	if in.p.Inside == nil {
		return nil
	}
	in.unpacked = map[int]bool{}
	for n := range in.p.Submission.Records {
		var files besides
		err := in.p.Inside(ctx, n, func(f Inner) error {
			if in.looking.Err() != nil {
				return ctx.Err()
			}
			if in.room -= int64(withinBytes + withinEscaped*len(f.Path)); in.room < 0 {
				return errWithin
			}
			e := examined{record: n, file: &intake.File{Path: f.Path}, format: new(FileFormat)}
			if err := in.lookWithin(ctx, &e, f, r); err != nil {
				e.problems, e.textless = in.unopened(f), true
			}
			if e.textless {
				in.noteTextless(&e)
			}
			if !f.Encoded {
				in.unpacked[n] = true
			}
			e.problems = append(e.problems, files.look(in.looking, original{path: f.Path, open: f.Open}, in.opt.Roots)...)
			in.note(&e)
			e.name()
			in.formats = append(in.formats, *e.format)
			return ctx.Err()
		})
		if errors.Is(err, errWithin) {
			in.left = "there are more files in its packages than a report can name"
			return nil
		}
		if err != nil {
			return fmt.Errorf("files within record %d: %w", n, err)
		}
	}
	return nil
}

// unopened is what it means that a file within another cannot be read. Of an encoded one nobody else says so, and no scanner has seen it.
func (in *inspection) unopened(f Inner) []problem {
	left := problemOf(structure.Remark{Code: structure.Unopened, Params: map[string]string{"reason": "its content cannot be read again"}})
	found := []problem{left}
	if f.Encoded {
		for _, left.item = range []string{"3-8", "4-2"} {
			found = append(found, left)
		}
	}
	return found
}

func (in *inspection) lookWithin(ctx context.Context, e *examined, f Inner, r *reader) error {
	file, err := f.Open()
	if err != nil {
		return err
	}
	defer file.Close()
	again, _ := file.(io.ReaderAt)
	defer r.held.Close()
	var unheld error
	var scan *watch
	if f.Encoded {
		scan = in.watch(in.looking)
		defer scan.close()
	}
	err = r.read(ctx, file, func(b []byte) {
		scan.write(b)
		if again == nil && unheld == nil {
			_, unheld = r.held.Write(b)
		}
	})
	if err != nil {
		return err
	}
	if again == nil && unheld == nil {
		again = &r.held
	}
	e.size = r.capture.size
	largest := in.look(e, r, again, false)
	e.problems = append(e.problems, scan.end()...)
	if f.Encoded { // of the others, the container has said it
		largest = max(largest, e.size)
	}
	e.problems = append(e.problems, in.beyondScanner(largest)...)
	return nil
}

// look recognises a file that was read and notes what is wrong inside. It returns the size of its largest member.
func (in *inspection) look(e *examined, r *reader, again io.ReaderAt, isPackage bool) (largestMember int64) {
	if e.size == 0 {
		return 0
	}
	var inText []problem
	var seen structure.Result
	var star, word bool // a page may draw the parts of a mark in any order
	*e.format, e.problems, seen = lookInside(in.looking, e.file.Path, r.capture, again, in.opt.Formats, lookOptions{roots: in.opt.Roots, isPackage: isPackage, namedScans: in.opt.NamedScans, text: func(piece string) {
		star, word = star || hasLooseStar(piece), word || strings.Contains(piece, "密") && markWord(piece) != ""
		for _, p := range in.inText(e, piece) {
			if !slices.ContainsFunc(inText, func(before problem) bool { return before.item == p.item }) {
				inText = append(inText, p)
			}
		}
	}})
	if len(seen.Marks) > 0 { // they also say where
		inText = slices.DeleteFunc(inText, func(p problem) bool { return p.item == "X-2" })
	}
	for _, m := range seen.Marks {
		inText = append(inText, markProblem(m))
	}
	e.problems = append(e.problems, inText...)
	e.textless = !seen.AllText || star && word || isPackage || strings.HasPrefix(e.format.MIME, "image/")
	e.pictures = seen.MayHaveScans
	return seen.LargestMember
}

// isPackage reports whether a file is the archive that its record was delivered in, whose members [Package.Inside] visits.
func (in *inspection) isPackage(e *examined) bool {
	r := &in.p.Submission.Records[e.record]
	return in.p.Inside != nil && len(r.Files) == 1 && !slices.Contains([]string{"", "folder", "stream"}, r.Form) && unpack.KindByName(e.file.Path) != ""
}

// noteTextless notes a file whose text only a person can read.
func (in *inspection) noteTextless(e *examined) {
	in.textless = append(in.textless, fileOf{e.record, e.file.Path})
	in.textlessOpen = in.textlessOpen || in.p.Submission.Records[e.record].Opening == intake.OpeningOpen
}

// list notes what is stored beyond the description.
func (in *inspection) list() error {
	in.beyond = make([][]string, len(in.p.Submission.Records))
	if in.p.List == nil {
		return nil
	}
	for i := range in.beyond {
		stored, err := in.p.List(i)
		if err != nil {
			return fmt.Errorf("list record %d: %w", i, err)
		}
		in.beyond[i] = beyond(stored, in.p.Submission.Records[i].Files)
	}
	return nil
}

// reader holds the memory one worker needs.
type reader struct {
	capture  *capture
	buf      []byte
	held     unpack.Spool // a file whose content can be read once only
	sums     digest.Pairs
	sha256   hash.Hash          // instead of sums; see [Package.Received]
	checksum digest.Checksummer // instead of either; see [Package.Checksums]
}

func newReader() *reader {
	return &reader{capture: new(capture), buf: make([]byte, 256<<10), sha256: digest.SHA256.New()}
}

// read takes f into the capture, and shows each part of it.
func (r *reader) read(ctx context.Context, f io.Reader, part func([]byte)) error {
	r.capture.reset()
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := f.Read(r.buf)
		part(r.buf[:n])
		r.capture.Write(r.buf[:n])
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (in *inspection) examine(ctx context.Context, o opened, r *reader) error {
	e, f, err := o.examined, o.content, o.err
	if errors.Is(err, ErrUnreadable) {
		e.missing, e.damaged = true, true
		return nil
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, intake.ErrNotFound) {
		e.missing = true
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	scan := in.watch(in.looking)
	defer scan.close()
	hashed, endSums := in.beginSums(e, r)
	others := newSums(in.declared.of(e))
	err = r.read(ctx, f, func(b []byte) {
		_, _ = hashed.Write(b) // hashing does not fail
		others.write(b)
		scan.write(b)
	})
	if err == nil {
		err = endSums()
	}
	if errors.Is(err, ErrUnreadable) {
		e.missing, e.damaged = true, true
		return nil
	}
	if err != nil {
		return err
	}
	e.size = r.capture.size
	e.others = others.hex()
	if in.looking.Err() != nil {
		return nil
	}
	if in.sharesReads && e.size <= min(edgeBytes, intake.SmallFileBytes) {
		in.p.Small(ctx, e.record, int(e.ordinal), r.capture.head)
	}
	again, _ := f.(io.ReaderAt)
	largest := in.look(e, r, again, in.isPackage(e))
	if verdict := scan.end(); verdict != nil {
		e.problems = append(e.problems, verdict...)
	} else {
		e.problems = append(e.problems, in.beyondScanner(max(e.size, largest))...)
	}
	return nil
}

// beginSums returns what the bytes of a file are written to. end gives the file its digests, at the latest when the reader's sums are flushed.
func (in *inspection) beginSums(e *examined, r *reader) (to io.Writer, end func() error) {
	switch sums := in.p.Checksums; {
	case in.opt.noDigests:
		return io.Discard, func() error { return in.endSums(e, true) }
	case !in.p.Received:
		r.sums.Begin()
		return &r.sums, func() error {
			r.sums.End(&e.sha256, &e.sm3)
			return nil
		}
	case sums != nil && !sums[e.record][e.ordinal].IsZero():
		r.checksum.Reset()
		return &r.checksum, func() error { return in.endSums(e, r.checksum.Sum() == sums[e.record][e.ordinal]) }
	}
	r.sha256.Reset()
	return r.sha256, func() error { return in.endSums(e, digest.FromHash(digest.SHA256, r.sha256) == e.file.SHA256) }
}

// endSums gives a file the described digests if it is unchanged. Otherwise it reads the file again, for those that it has now.
func (in *inspection) endSums(e *examined, unchanged bool) error {
	if unchanged {
		e.sha256, e.sm3 = e.file.SHA256, e.file.SM3
		return nil
	}
	now := digest.ReadEach(1, func(int) (io.ReadCloser, error) { return in.p.Open(e.record, e.file.Path) }, digest.SHA256, digest.SM3)[0]
	if now.Err == nil && now.SHA256 == e.file.SHA256 { // what was examined is not the file
		return fmt.Errorf("two readings gave different bytes, check the disk: %w", digest.ErrMismatch)
	}
	e.sha256, e.sm3 = now.SHA256, now.SM3
	return now.Err
}

// note keeps what was found in a file, as far as reports list it.
func (in *inspection) note(e *examined) {
	in.noteUnsearched(e)
	for _, p := range e.problems {
		if p.doubtsFormat() && in.dataFiles[fileOf{e.record, e.file.Path}] {
			continue
		}
		if p.leavesUnidentified(e.file.Path) && in.p.Unidentified != nil {
			if f := in.p.Unidentified(e.record, e.file.Path, e.size); f != nil {
				in.unidentified = append(in.unidentified, *f)
			}
		}
		in.hiddenContent = in.hiddenContent || p.item == "3-8" && p.result == Open && p.code != unsearched.code
		if in.lists(p.item, p.code) {
			in.contained.on(p.item).find(p.code, p.result, e.record, e.file.Path, p.params)
		}
	}
	e.problems = nil
}

// contents gives an item what was found in files while they were read.
func (in *inspection) contents(i *ItemResult) {
	i.take(in.contained[i.ID])
	in.countUnlisted(i)
	i.Files, i.Bytes = in.here+len(in.formats)-len(in.seen), in.bytes
	if in.left != "" {
		i.find("structure_left", Open, -1, "", map[string]string{"reason": in.left})
	}
}

// name says whose format it is.
func (e *examined) name() {
	e.format.Record, e.format.Path, e.format.Size = e.record, strings.ToValidUTF8(e.file.Path[:min(len(e.file.Path), intake.MaxPathBytes)], "\uFFFD"), e.size
}
