package upload

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// StateAnnounced is the state of a submission that lacks files.
const StateAnnounced = "announced"

// location is where a file lies on this machine: below a folder that is not left.
type location struct{ root, path string }

// part uploads some files of an announced submission. Files are known by their content: what the centre asks for and is
// not among them stays here, whatever it is called.
type part struct {
	link
	id      string // of the submission
	sender  []byte
	known   []*nodepb.LackingFile // what may be lacking, in the order of the description
	here    map[digest.Digest]location
	sent    func(n int)
	carrier *nodepb.BroughtCarrier // nil if none was named
}

func newPart(id string, known []*nodepb.LackingFile, here map[digest.Digest]location, sent func(int)) *part {
	s := &part{id: id, sender: make([]byte, 16), known: known, here: here, sent: sent}
	_, _ = rand.Read(s.sender) // never fails
	return s
}

// list asks what is lacking, after a break from where the list broke off, and ends the part. The centre's answer says whether anything is.
func (s *part) list(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	return s.retry(ctx, func(ctx context.Context) (*nodepb.SubmitReply, error) {
		from := &nodepb.Continuation{}
		if n := len(s.known); n > 0 {
			from.Record, from.File = s.known[n-1].GetRecord(), s.known[n-1].GetFile()+1
		}
		stream, r, err := s.ask(ctx, c, from, func(l *nodepb.Lacking) {
			s.known = append(s.known, l.GetFiles()...)
			s.ackedBytes += int64(len(l.GetFiles()))
		})
		if err != nil || r != nil {
			return r, err
		}
		return s.exchange(stream, stream.CloseSend)
	})
}

// run hands in what is lacking and here, and returns the centre's answer.
func (s *part) run(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	return s.retry(ctx, func(ctx context.Context) (*nodepb.SubmitReply, error) {
		var runs []uint32
		var centre *nodepb.Lacking
		begun := map[[2]uint32]uint64{}
		stream, r, err := s.ask(ctx, c, &nodepb.Continuation{Brief: true, Carrier: s.carrier}, func(l *nodepb.Lacking) {
			runs, centre = append(runs, l.GetRuns()...), l
			for _, f := range l.GetFiles() {
				begun[[2]uint32{f.GetRecord(), f.GetFile()}] = f.GetOffset()
			}
		})
		if err != nil || r != nil {
			return r, err
		}
		return s.exchange(stream, func() error {
			if err := sendPacked(centre, stream, func(to submitStream) error { return s.send(to, runs, begun) }); err != nil {
				return err
			}
			return stream.CloseSend()
		})
	})
}

// ask begins a part and hands on what is lacking. If the centre answers at once, there is no stream.
func (s *part) ask(ctx context.Context, c *rpc.Client, from *nodepb.Continuation, lacking func(*nodepb.Lacking)) (nodepb.Submissions_SupplyClient, *nodepb.SubmitReply, error) {
	stream, err := c.Submissions.Supply(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("submission %s: %w", s.id, err)
	}
	from.Submission, from.Sender = s.id, s.sender
	r, err := s.exchange(stream, func() error {
		return stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Continuation{Continuation: from}})
	})
	for err == nil && r.GetLacking() != nil {
		lacking(r.GetLacking())
		if !r.GetLacking().GetMore() {
			return stream, nil, nil
		}
		r, err = s.exchange(stream, func() error { return nil })
	}
	return nil, r, err
}

// send sends those files of runs that are here, which are the record, the first file and the number of files by turns; of those that were
// begun the rest.
func (s *part) send(stream submitStream, runs []uint32, begun map[[2]uint32]uint64) error {
	buf := make([]byte, sendBytes)
	for _, f := range s.known {
		for len(runs) >= 3 && (runs[0] < f.GetRecord() || runs[0] == f.GetRecord() && uint64(runs[1])+uint64(runs[2]) <= uint64(f.GetFile())) {
			runs = runs[3:]
		}
		if len(runs) < 3 {
			return nil
		}
		sum, err := digest.FromBytes(digest.SHA256, f.GetSha256())
		if err != nil {
			return fmt.Errorf("the centre asks for a file that it cannot name: %w", err)
		}
		at, ok := s.here[sum]
		if !ok || runs[0] != f.GetRecord() || runs[1] > f.GetFile() {
			continue
		}
		if err := s.sendFile(stream, at, f, begun[[2]uint32{f.GetRecord(), f.GetFile()}], buf); err != nil {
			return err
		}
	}
	return nil
}

func (s *part) sendFile(stream submitStream, at location, f *nodepb.LackingFile, begun uint64, buf []byte) error {
	if _, err := os.Stat(at.root); err != nil {
		return fmt.Errorf("folder %s: %w", at.root, err)
	}
	file := &intake.File{Path: at.path, SizeBytes: int64(min(f.GetSizeBytes(), intake.MaxFileBytes))}
	offset := min(int64(min(begun, intake.MaxFileBytes)), file.SizeBytes)
	return sendFile(stream, at.root, file, f.GetRecord(), f.GetFile(), offset, buf, func(n int) {
		s.ackedBytes += int64(n)
		s.sent(n)
	})
}

// localPart returns the part that hands in all that is here of p.
func (p *Prepared) localPart(sent func(int)) *part {
	var known []*nodepb.LackingFile
	here := map[digest.Digest]location{}
	for i := range p.Submission.Records {
		files := slices.SortedFunc(slices.Values(p.Submission.Records[i].Files), func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
		for j, f := range files {
			if !p.sources[i].holes[f.Path] {
				known = append(known, &nodepb.LackingFile{Record: uint32(i), File: uint32(j), SizeBytes: uint64(f.SizeBytes), Sha256: f.SHA256.Bytes()})
				here[f.SHA256] = location{p.sources[i].Root, f.Path}
			}
		}
	}
	return newPart(p.ID.Hex(), known, here, sent)
}

// LocalBytes returns how much of p lies on this machine and is handed in now.
func (p *Prepared) LocalBytes() (n int64) {
	if p.later {
		return 0
	}
	for i := range p.Submission.Records {
		for _, f := range p.Submission.Records[i].Files {
			if !p.sources[i].holes[f.Path] {
				n += f.SizeBytes
			}
		}
	}
	return n
}

// carrierScan is what is looked for on a carrier, and what was found there.
type carrierScan struct {
	sizes map[int64]bool                 // of the files that are lacking
	names map[string]*nodepb.LackingFile // by their paths
	note  func(format string, args ...any)

	tops      map[string]bool                // the paths that were given
	found     []location                     // files that have one of the sizes
	sizeBytes int64                          // of those
	named     map[*nodepb.LackingFile]string // files that are called like one that is lacking
	seen      nodepb.BroughtCarrier
}

func newCarrierScan(lacking []*nodepb.LackingFile, note func(format string, args ...any)) *carrierScan {
	s := &carrierScan{sizes: map[int64]bool{}, names: map[string]*nodepb.LackingFile{}, note: note, named: map[*nodepb.LackingFile]string{},
		tops: map[string]bool{}}
	for _, f := range lacking {
		s.sizes[int64(min(f.GetSizeBytes(), intake.MaxFileBytes))] = true
		s.names[f.GetPath()] = f
	}
	return s
}

// walk looks through the files below a path. What cannot be listed is told, and passed over: a disc may be damaged in one place.
func (s *carrierScan) walk(path string) error {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err != nil && s.seen.GetLabel() == "" {
		return err
	}
	s.tops[filepath.Clean(path)] = true
	return filepath.WalkDir(path, func(p string, e fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil && e.Type().IsRegular() {
			info, err = e.Info()
		}
		if err != nil {
			s.skip(err)
			return nil
		}
		if info != nil {
			s.add(p, info.Size())
		}
		return nil
	})
}

func (s *carrierScan) add(path string, sizeBytes int64) {
	if s.sizes[sizeBytes] {
		s.found = append(s.found, location{filepath.Dir(path), filepath.Base(path)})
		s.sizeBytes += sizeBytes
	} else {
		s.extra(path)
	}
	for name, more := filepath.ToSlash(path), true; more; _, name, more = strings.Cut(name, "/") {
		if f := s.names[name]; f != nil {
			s.named[f] = path
			return
		}
	}
}

func (s *carrierScan) skip(err error) {
	s.seen.Unreadable++
	s.note("warning: passed over: %v", err)
}

// tagFile matches what makes a disc a bag, at its top (RFC 8493 2.1, 2.2).
var tagFile = regexp.MustCompile(`^(bagit|bag-info|(tag)?manifest-(sha256|sm3))\.txt$`)

// extra counts a file that is not lacking, and names the first ones of a carrier.
func (s *carrierScan) extra(path string) {
	if s.seen.GetLabel() == "" || s.tops[filepath.Dir(path)] && tagFile.MatchString(filepath.Base(path)) {
		return
	}
	if s.seen.Extra++; s.seen.GetExtra() <= maxWarnings {
		s.note("warning: %s is on the carrier, and none of the files that are lacking", term.Safe(path))
	}
}

// maxWarnings is of how many files it is told that they are not as announced.
const maxWarnings = 20

// warnOfMismatches tells of files that are called like one that is lacking and have other content.
func (s *carrierScan) warnOfMismatches(lacking []*nodepb.LackingFile, here map[digest.Digest]location) {
	told := 0
	for _, f := range lacking {
		sum, err := digest.FromBytes(digest.SHA256, f.GetSha256())
		path := s.named[f]
		if _, ok := here[sum]; ok || err != nil || path == "" {
			continue
		}
		if told++; told > maxWarnings {
			s.note("warning: more files are not as announced")
			return
		}
		s.note("warning: %s is not what was announced as %s, and stays here", term.Safe(path), term.Safe(f.GetPath()))
	}
}

// findFiles returns where each content lies that is lacking and is found below paths.
func findFiles(ctx context.Context, con *term.Console, s *carrierScan, paths []string, lacking []*nodepb.LackingFile) (map[digest.Digest]location, error) {
	for _, path := range paths {
		if err := s.walk(path); err != nil {
			return nil, err
		}
	}
	wanted := map[string]bool{}
	for _, f := range lacking {
		wanted[string(f.GetSha256())] = true
	}
	reading := con.NewProgress("reading", s.sizeBytes, true)
	defer reading.End()
	here, began := map[digest.Digest]location{}, time.Now()
	for _, at := range s.found {
		sum, err := hashFile(ctx, at, func(n int) { reading.Add(int64(n)) })
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			s.skip(err)
		} else if wanted[string(sum.Bytes())] {
			here[sum] = at
		} else {
			s.extra(filepath.Join(at.root, at.path))
		}
	}
	s.seen.ReadBytes, s.seen.ReadMillis = s.sizeBytes, time.Since(began).Milliseconds()
	s.warnOfMismatches(lacking, here)
	return here, nil
}

// hashFile returns the SHA-256 of a file.
func hashFile(ctx context.Context, at location, progress func(n int)) (digest.Digest, error) {
	f, err := os.Open(filepath.Join(at.root, at.path))
	if err != nil {
		return digest.Digest{}, err
	}
	defer f.Close()
	h, buf := digest.SHA256.New(), make([]byte, 1<<20)
	for {
		n, err := f.Read(buf)
		h.Write(buf[:n])
		progress(n)
		if errors.Is(err, io.EOF) {
			return digest.FromHash(digest.SHA256, h), nil
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return digest.Digest{}, err
		}
	}
}

// waitingNote is after how long somebody is told that another part may be in the way.
const waitingNote = 3 * time.Second

// SendPart asks what is lacking, looks for it, and hands it in. The centre would not wait while a disc is read.
func SendPart(ctx context.Context, con *term.Console, c *rpc.Client, id, carrier string, paths []string) (*nodepb.SubmitReply, error) {
	slow := time.AfterFunc(waitingNote, func() {
		con.Note("the centre has not answered yet: while another part of submission %.16s… is handed in, this one waits", id)
	})
	defer slow.Stop()
	listing := newPart(id, nil, nil, nil)
	r, err := listing.list(ctx, c)
	slow.Stop()
	if err != nil || r.GetSubmission().GetState() != StateAnnounced {
		return r, err
	}
	lacking := listing.known
	search := newCarrierScan(lacking, con.Note)
	search.seen.Label = carrier
	here, err := findFiles(ctx, con, search, paths, lacking)
	if err != nil {
		return nil, err
	}
	none := term.Falsef("none of the %d files that submission %s lacks is there; see `dengbei submission show`", len(lacking), id)
	if search.seen.Useless = len(here) == 0; len(here) == 0 && carrier == "" {
		return nil, none
	}
	sizeBytes := int64(0)
	for _, f := range lacking {
		if sum, err := digest.FromBytes(digest.SHA256, f.GetSha256()); err == nil && here[sum] != (location{}) {
			sizeBytes += int64(f.GetSizeBytes()) - int64(f.GetOffset())
		}
	}
	part := newPart(id, lacking, here, nil)
	if err := part.checkSecrecy(ctx, con, c.Submissions); err != nil {
		return nil, err
	}

	sending := con.NewProgress("sending", sizeBytes, true)
	defer sending.End()
	part.sent = func(n int) { sending.Add(int64(n)) }
	if carrier != "" {
		part.carrier = &search.seen
	}
	if r, err = part.run(ctx, c); err == nil && len(here) == 0 { // the centre has noted the carrier all the same
		return nil, none
	}
	return r, err
}
