package upload

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// sendBytes is how much one message carries: what a break of the link costs, half a second at 1 Mbit/s.
const sendBytes = 64 << 10

// How long a delivery goes on when the link breaks: until the centre could not be reached for RetryFor.
const (
	RetryFor   = 15 * time.Minute
	MinBackoff = 250 * time.Millisecond
	MaxBackoff = 30 * time.Second
)

// Send hands p in and returns the centre's answer. If the link breaks after the centre was reached, it goes on from where the centre has
// it. sent is told how many bytes the centre has more. Sending the same submission again is safe, and goes on likewise.
func (p *Prepared) Send(ctx context.Context, c *rpc.Client, sent func(int)) (*nodepb.SubmitReply, error) {
	s := &transfer{Prepared: p, sent: sent}
	r, err := s.send(ctx, c)
	if err != nil || p.later || r.GetSubmission().GetState() != StateAnnounced {
		return r, err
	}
	// It was announced before, or has just been because not all is here. The centre says which files it lacks.
	if r, err = p.localPart(sent).run(ctx, c); err != nil {
		return nil, err
	}
	return p.answer(r)
}

// link is the network link to the centre, over as many connections as it takes.
type link struct {
	ackedBytes int64     // bytes that the centre got over it
	reached    time.Time // when the centre last answered; zero if never
}

// retry tries until the centre has answered. If the link breaks after the centre was reached, it tries again.
func (l *link) retry(ctx context.Context, try func(context.Context) (*nodepb.SubmitReply, error)) (*nodepb.SubmitReply, error) {
	for delay := MinBackoff; ; delay = min(2*delay, MaxBackoff) {
		before := l.ackedBytes
		attempt, cancel := context.WithCancel(ctx)
		r, err := try(attempt)
		cancel()
		if err == nil {
			return r, nil
		}
		if l.ackedBytes > before {
			delay = MinBackoff
		}
		if status.Code(err) != codes.Unavailable || l.reached.IsZero() {
			return nil, err
		}
		if time.Since(l.reached) > RetryFor {
			return nil, fmt.Errorf("%w; what has arrived stays at the centre: run the same command again to go on", err)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("submit: %w", ctx.Err())
		case <-time.After(delay):
		}
	}
}

// transfer is one upload of a prepared submission.
type transfer struct {
	*Prepared
	link
	sent      func(int)
	done      int64 // bytes of files that sent was told of
	described int64 // bytes of the description that the centre had
}

// progress says that the centre has, or will soon have, so many bytes of the files.
func (s *transfer) progress(n int64) {
	if n > s.done {
		s.sent(int(n - s.done))
		s.ackedBytes += n - s.done
		s.done = n
	}
}

// try asks what the centre has and sends the rest.
func (s *transfer) try(ctx context.Context, c *rpc.Client) (*nodepb.SubmitReply, error) {
	stream, err := c.Submissions.Submit(ctx)
	if err != nil {
		return nil, fmt.Errorf("submit: %w", err)
	}
	r, err := s.describe(stream)
	if err == nil && r.GetWanted() != nil {
		from := r.GetWanted()
		r, err = s.exchange(stream, func() error {
			if err := sendPacked(from, stream, func(to submitStream) error { return s.sendFiles(to, from, s.progress) }); err != nil {
				return err
			}
			return stream.CloseSend()
		})
	}
	if err != nil {
		return nil, err
	}
	return s.answer(r)
}

// describe sends what the centre lacks of the description, and returns its reply to that.
func (s *transfer) describe(stream nodepb.Submissions_SubmitClient) (*nodepb.SubmitReply, error) {
	sum := digest.Of(s.Encoded)
	r, err := s.exchange(stream, func() error {
		return stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Digest: sum.Bytes()}}})
	})
	if err == nil && r.GetWanted() != nil {
		described := int64(min(r.GetWanted().GetDescription(), uint64(len(s.Encoded))))
		s.ackedBytes += max(described-s.described, 0)
		s.described = described
		r, err = s.exchange(stream, func() error { return s.announce(stream, int(s.described)) })
	}
	return r, err
}

// exchange sends and returns the centre's reply.
func (l *link) exchange(stream nodepb.Submissions_SubmitClient, send func() error) (*nodepb.SubmitReply, error) {
	if err := send(); err != nil && !errors.Is(err, io.EOF) { // EOF: the centre has answered already, Recv tells what
		return nil, err
	}
	r, err := stream.Recv()
	if err != nil {
		return nil, fmt.Errorf("submit: %w", err)
	}
	l.reached = time.Now()
	return r, nil
}

// answer checks the centre's last reply.
func (p *Prepared) answer(r *nodepb.SubmitReply) (*nodepb.SubmitReply, error) {
	if p.isAnswered(r) {
		return r, nil
	}
	return nil, fmt.Errorf("submit: the centre's receipt is for %q, handed in was %s: keep the folder and ask the centre", r.GetReceipt().GetSubmission(), p.ID.Hex())
}

// isAnswered reports whether r is about p. A centre that was lost and recovered knows the numbers of what it had, and has the receipts no longer.
func (p *Prepared) isAnswered(r *nodepb.SubmitReply) bool {
	if r.GetSubmission().GetState() == StateAnnounced {
		return r.GetId() == p.ID.Hex()
	}
	if r.GetExisting() && r.GetReceipt() == nil {
		return r.GetId() == p.ID.Hex() && len(r.GetSubmission().GetNumbers()) > 0
	}
	return r.GetId() == p.ID.Hex() && r.GetReceipt().GetSubmission() == p.ID.Hex()
}

// submitStream is the sending half of a submission.
type submitStream interface {
	Send(*nodepb.SubmitRequest) error
}

// announce sends the description from a byte on, which is long when there are many files, in pieces; the signature goes with the last.
func (p *Prepared) announce(stream submitStream, from int) error {
	for rest := p.Encoded[from:]; ; {
		a := &nodepb.Announcement{Submission: rest, Signature: p.signature, FilesLater: p.later || p.holes}
		if len(rest) > sendBytes {
			a = &nodepb.Announcement{Submission: rest[:sendBytes], More: true}
		}
		if err := stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: a}}); err != nil {
			return err
		}
		if !a.More {
			return nil
		}
		rest = rest[sendBytes:]
	}
}

// sendFiles sends every file from the first byte on that is wanted. progress is told how many bytes of all files are behind it.
func (p *Prepared) sendFiles(stream submitStream, from *nodepb.Wanted, progress func(int64)) error {
	buf := make([]byte, sendBytes)
	done := int64(0)
	sent := func(n int) {
		done += int64(n)
		progress(done)
	}
	for i := range p.Submission.Records {
		files, first := p.Submission.Records[i].Files, 0
		if uint32(i) < from.GetRecord() {
			first = len(files)
		} else if uint32(i) == from.GetRecord() {
			first = int(min(from.GetFile(), uint32(len(files))))
		}
		for _, f := range files[:first] {
			sent(int(f.SizeBytes))
		}
		if first == len(files) {
			continue
		}
		offset := int64(0)
		if uint32(i) == from.GetRecord() {
			offset = int64(min(from.GetOffset(), uint64(files[first].SizeBytes)))
		}
		if err := p.sendRecord(stream, i, first, offset, buf, sent); err != nil {
			return err
		}
	}
	return nil
}

// sendRecord sends the files of a record, of the first of them only what comes after offset.
func (p *Prepared) sendRecord(stream submitStream, record, first int, offset int64, buf []byte, sent func(int)) error {
	root := p.sources[record].Root
	if _, err := os.Stat(root); err != nil {
		return fmt.Errorf("folder %s: %w", p.sources[record].Path, err)
	}
	files := p.Submission.Records[record].Files
	for i := first; i < len(files); i++ {
		sent(int(offset))
		if err := sendFile(stream, root, &files[i], uint32(record), uint32(i), offset, buf, sent); err != nil {
			return err
		}
		offset = 0
	}
	return nil
}

// sendFile sends exactly as many bytes as were hashed, and refuses a file that has another length by now. That the bytes are the
// same ones is for the centre to check, against the signed description.
func sendFile(stream submitStream, root string, f *intake.File, record, file uint32, offset int64, buf []byte, sent func(int)) error {
	h, err := intake.OpenInRoot(root, f.Path)
	if err != nil {
		return fileChanged(f, err)
	}
	defer h.Close()
	if _, err := h.Seek(offset, io.SeekStart); err != nil {
		return fileChanged(f, err)
	}
	for left := f.SizeBytes - offset; ; {
		n, err := io.ReadFull(h, buf[:min(left, int64(len(buf)))])
		if err != nil {
			return fileChanged(f, err)
		}
		left -= int64(n)
		if left == 0 {
			if extra, _ := h.Read(make([]byte, 1)); extra > 0 {
				return fileChanged(f, nil)
			}
		}
		err = stream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Record: record, File: file, Data: buf[:n], Last: left == 0}}})
		if err != nil {
			return err
		}
		sent(n)
		if left == 0 {
			return nil
		}
	}
}

// fileChanged is the refusal of a file that cannot be read as it was hashed. cause may be nil.
func fileChanged(f *intake.File, cause error) error {
	if refusal := intake.InUse(f.Path, cause); refusal != nil {
		return refusal
	}
	if errors.Is(cause, io.EOF) { // exchange would take it for the end of the stream
		cause = io.ErrUnexpectedEOF
	}
	return &intake.RuleError{Rule: intake.RuleContent, Item: f.Path, What: "file changed after it was read", Way: "close the program that writes it, then try again", Err: cause}
}
