package replication

import (
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

const (
	// maxData is the most data in one reply.
	maxData = 1 << 20

	// sendData is the most that is sent in one reply.
	sendData = 512 << 10

	// slowData is sent in one reply until a stream has moved fastBytes within fastTime, far more than buffers on the way can
	// hold: the other side hears nothing until a reply is whole, and eight streams may share a link of 1 Mbit/s.
	slowData  = 32 << 10
	fastBytes = 8 << 20
	fastTime  = 8 * time.Second

	// maxFetchFiles bounds one FetchRequest.
	maxFetchFiles = 1024

	defaultServeStreams = 64
)

// Content is an opened file that is read at any offset.
type Content interface {
	io.ReaderAt
	io.Closer
}

// ServerConfig says what a [Server] serves. Open, Document and Allow are required.
type ServerConfig struct {
	// Allow decides whether the caller, known by the credential in ctx, may read repository. An error matching
	// [ErrRefused] is told to the caller as such.
	Allow func(ctx context.Context, repository string) error

	// Open returns a file of repository and its size, fs.ErrNotExist if there is none, [ErrRefused] if this file is not to
	// be served, [ErrLater] if that cannot be told now. Names were checked with [manifest.ParseName]. Other errors count as
	// damage, also those of reading.
	Open func(ctx context.Context, repository, name string) (Content, int64, error)

	// Document returns an immutable document of repository, or an error as Open.
	Document func(ctx context.Context, repository string, d digest.Digest) (Content, int64, error)

	// Damaged is told of a file that could not be read or does not hash to its name, and with an error matching fs.ErrNotExist of one that an
	// audit asked for in vain. It is called from the stream and must return at once. Nil for nobody.
	Damaged func(repository, name string, err error)

	// MaxStreams bounds the streams served at once, each of which takes up to 1 MiB for reading. Beyond it callers are sent
	// away and come back. Default 64.
	MaxStreams int

	// Caller names who calls, by the credential in ctx: nobody gets more than a quarter of MaxStreams, so that a centre in
	// recovery finds a place. Nil for no such bound.
	Caller func(ctx context.Context) string

	// Stall is how long a caller may take nothing before its stream ends. Default 30 s.
	Stall time.Duration

	// Flow returns once n more bytes of repository may go to the caller, known by the credential in ctx, or with an error matching [ErrPaused]
	// if nothing may now: it is sent away and comes back. Audits are not held up. Nil for no limit.
	Flow func(ctx context.Context, repository string, n int) error
}

// Server is the side that is asked. It is safe for concurrent use and holds no goroutine but those of its streams.
type Server struct {
	replicationpb.UnimplementedTransferServer
	config  ServerConfig
	buffers pieces

	mu      sync.Mutex // guards what follows; held for arithmetic only
	streams int
	callers map[string]int // streams of each
}

// NewServer returns a Server, or [ErrConfig].
func NewServer(c ServerConfig) (*Server, error) {
	if c.Allow == nil || c.Open == nil || c.Document == nil {
		return nil, fmt.Errorf("transfer server: %w: Allow, Open and Document are required", ErrConfig)
	}
	if c.MaxStreams <= 0 {
		c.MaxStreams = defaultServeStreams
	}
	if c.Damaged == nil {
		c.Damaged = func(string, string, error) {}
	}
	if c.Caller == nil {
		c.Caller = func(context.Context) string { return "" }
	}
	if c.Stall <= 0 {
		c.Stall = defaultStall
	}
	if c.Flow == nil {
		c.Flow = free
	}
	return &Server{config: c, callers: make(map[string]int)}, nil
}

// wireError is an error of this package that also tells gRPC its code.
type wireError struct {
	error
	code codes.Code
}

// GRPCStatus makes the code known to grpc. The text is public: it never holds paths or content.
func (e wireError) GRPCStatus() *status.Status { return status.New(e.code, e.Error()) }

func (e wireError) Unwrap() error { return e.error }

// admit checks what every call checks, and takes a place that the caller gives back with leave.
func (s *Server) admit(ctx context.Context, repository string) (leave func(), err error) {
	if err := manifest.CheckRepository(repository); err != nil {
		return nil, wireError{err, codes.InvalidArgument}
	}
	if err := s.config.Allow(ctx, repository); errors.Is(err, ErrRefused) {
		return nil, wireError{fmt.Errorf("repository %s: %w", repository, ErrRefused), codes.PermissionDenied}
	} else if err != nil {
		return nil, err
	}
	caller := s.config.Caller(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.streams >= s.config.MaxStreams {
		return nil, wireError{fmt.Errorf("%d streams are being served: try later", s.streams), codes.ResourceExhausted}
	}
	if n := s.callers[caller]; caller != "" && n >= max(s.config.MaxStreams/4, 1) {
		return nil, wireError{fmt.Errorf("%d streams of %s are being served: try later", n, caller), codes.ResourceExhausted}
	}
	s.streams++
	s.callers[caller]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.streams--
		if s.callers[caller]--; s.callers[caller] == 0 {
			delete(s.callers, caller)
		}
	}, nil
}

// Fetch implements the service. It does not hash what it sends: whoever receives it must, and tells by [Server.Prove].
func (s *Server) Fetch(req *replicationpb.FetchRequest, stream grpc.ServerStreamingServer[replicationpb.FetchReply]) error {
	if n := len(req.Files); n > maxFetchFiles {
		return wireError{fmt.Errorf("%d files in one request: at most %d", n, maxFetchFiles), codes.InvalidArgument}
	}
	return s.serve(stream, req.Repository, func(c *caller) error {
		for i, f := range req.Files {
			_, err := manifest.ParseName(f.GetName())
			if err != nil {
				err = ErrRefused
			}
			open := func() (Content, int64, error) {
				return s.config.Open(stream.Context(), req.Repository, f.GetName())
			}
			out := outgoing{caller: c, file: uint32(i), offset: f.GetOffset(), length: f.GetLength()}
			if err := s.send(out, req.Repository, f.GetName(), err, open); err != nil {
				return err
			}
		}
		return nil
	})
}

// Document implements the service.
func (s *Server) Document(req *replicationpb.DocumentRequest, stream grpc.ServerStreamingServer[replicationpb.FetchReply]) error {
	d, err := digest.FromBytes(digest.SHA256, req.Sha256)
	if err != nil {
		return wireError{err, codes.InvalidArgument}
	}
	return s.serve(stream, req.Repository, func(c *caller) error {
		open := func() (Content, int64, error) { return s.config.Document(stream.Context(), req.Repository, d) }
		out := outgoing{caller: c, offset: req.Offset, sum: d}
		return s.send(out, req.Repository, "documents/"+d.Hex(), nil, open)
	})
}

// serve runs work for an admitted caller, and leaves it when the caller takes nothing any more: a Send that waits ends only
// when its call has ended.
func (s *Server) serve(stream grpc.ServerStreamingServer[replicationpb.FetchReply], repository string, work func(*caller) error) error {
	leave, err := s.admit(stream.Context(), repository)
	if err != nil {
		return err
	}
	flow := func(n int) error {
		err := s.config.Flow(stream.Context(), repository, n)
		if errors.Is(err, ErrPaused) {
			err = wireError{fmt.Errorf("repository %s: %w", repository, err), codes.Unavailable}
		}
		return err
	}
	if err := flow(0); err != nil {
		leave()
		return err
	}
	c := &caller{ServerStreamingServer: stream, flow: flow, buffers: &s.buffers, stall: s.config.Stall, gone: make(chan struct{}), since: time.Now()}
	done := make(chan error, 1)
	go func() {
		err := work(c)
		leave()
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-c.gone:
		return wireError{fmt.Errorf("nothing was taken for %s", s.config.Stall), codes.Aborted}
	}
}

// caller is the stream to who asks, used by one goroutine.
type caller struct {
	grpc.ServerStreamingServer[replicationpb.FetchReply]
	flow    func(n int) error
	buffers *pieces
	stall   time.Duration
	gone    chan struct{} // closed when it has taken nothing for that long

	fast  bool
	since time.Time // when sent was 0
	sent  int
}

// piece returns a reply with room for as much as it should carry of a file from an offset on. It is given back with free.
func (c *caller) piece(offset, size int64) *piece {
	left := size - offset
	if !c.fast {
		b := make([]byte, min(left, slowData))
		return &piece{&replicationpb.FetchReply{Data: b}, mem.SliceBuffer(b)}
	}
	b := c.buffers.Get(int(min(left, sendData-offset%sendData))) // the receiver hashes and writes whole leaves fastest
	return &piece{&replicationpb.FetchReply{Data: *b}, mem.NewBuffer(b, c.buffers)}
}

// post sends p and learns how much the next reply should carry.
func (c *caller) post(p *piece) error {
	began := time.Now()
	if err := c.flow(len(p.Data)); err != nil {
		return err
	}
	watchdog := time.AfterFunc(c.stall, func() { close(c.gone) })
	err := c.SendMsg(p)
	if !watchdog.Stop() && err == nil {
		err = io.ErrClosedPipe // the call has ended
	}
	if time.Since(began) > time.Second {
		c.fast, c.sent, c.since = false, 0, time.Now()
	}
	if c.sent += len(p.Data); c.sent >= fastBytes {
		c.fast, c.sent, c.since = time.Since(c.since) < fastTime, 0, time.Now()
	}
	return err
}

// send streams one file or its error. A non-nil result ends the stream.
func (s *Server) send(out outgoing, repository, name string, err error, open func() (Content, int64, error)) error {
	var content Content
	if err == nil {
		content, out.size, err = open()
	}
	if err == nil {
		defer content.Close()
		err = out.run(content)
	}
	var broken errStream
	switch {
	case err == nil:
		return nil
	case errors.As(err, &broken):
		return broken.error
	case out.caller.Context().Err() != nil:
		return out.caller.Context().Err()
	case errors.Is(err, ErrRefused):
		return out.fail(replicationpb.FileError_FILE_ERROR_REFUSED)
	case errors.Is(err, ErrLater):
		return wireError{fmt.Errorf("%s of repository %s: %w", name, repository, ErrLater), codes.Unavailable}
	case errors.Is(err, fs.ErrNotExist):
		return out.fail(replicationpb.FileError_FILE_ERROR_MISSING)
	case errors.Is(err, errToldDamaged):
		s.config.Damaged(repository, name, digest.ErrMismatch)
		return nil
	default:
		s.config.Damaged(repository, name, err)
		return out.fail(replicationpb.FileError_FILE_ERROR_DAMAGED)
	}
}

// errStream marks an error of the stream, as against one of the file.
type errStream struct{ error }

// errToldDamaged says that the caller knows already.
var errToldDamaged = errors.New("file does not hash to its name")

// outgoing is one file being sent.
type outgoing struct {
	caller *caller
	file   uint32
	offset uint64
	length uint64 // 0 for the rest
	size   int64
	sum    digest.Digest // of a document, else zero
}

func (o *outgoing) fail(code replicationpb.FileError) error {
	return o.caller.post(&piece{&replicationpb.FetchReply{File: o.file, Offset: o.offset, Error: code}, mem.SliceBuffer(nil)})
}

// run sends the range of content. A document is hashed on the way: the last reply tells DAMAGED then, with the data, so that the receiver can
// see for itself.
func (o *outgoing) run(content io.ReaderAt) error {
	if o.offset > uint64(o.size) {
		return fs.ErrNotExist
	}
	var h hash.Hash
	if o.offset == 0 && !o.sum.IsZero() {
		h = digest.SHA256.New()
	}
	end := o.size
	if o.length > 0 && o.length < uint64(o.size)-o.offset {
		end = int64(o.offset + o.length)
	}
	for last := false; !last; {
		var err error
		if last, err = o.next(content, end, h); err != nil {
			return err
		}
	}
	return nil
}

// next sends one piece of what lies before end. h, if not nil, has seen all before it.
func (o *outgoing) next(content io.ReaderAt, end int64, h hash.Hash) (last bool, err error) {
	p := o.caller.piece(int64(o.offset), end)
	defer p.data.Free()
	if n, err := content.ReadAt(p.Data, int64(o.offset)); n < len(p.Data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return false, err
	}
	p.File, p.Offset, p.SizeBytes = o.file, o.offset, uint64(o.size)
	o.offset += uint64(len(p.Data))
	p.Last = o.offset == uint64(o.size)
	if h != nil {
		h.Write(p.Data)
		if p.Last && digest.FromHash(digest.SHA256, h) != o.sum {
			p.Last, p.Error, err = false, replicationpb.FileError_FILE_ERROR_DAMAGED, errToldDamaged
		}
	}
	if err := o.caller.post(p); err != nil {
		return false, errStream{err}
	}
	return o.offset == uint64(end), err
}
