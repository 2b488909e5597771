package integration

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// sendVersion submits a version, and returns how many of its bytes the centre asked for.
func (c *testCentre) sendVersion(t *testing.T, series, content string) (digest.Digest, int) {
	t.Helper()
	v := c.Version(t, series, content)
	if err := c.Series.Submit(v); err != nil || v.Reply.GetReceipt() == nil {
		t.Fatalf("Submit = %v, %v; want a receipt", v.Reply, err)
	}
	return servicetest.IDOf(t, v.Reply), v.Sent
}

func (c *testCentre) registerVersion(t *testing.T, id digest.Digest, content string) *registrypb.Record {
	t.Helper()
	c.Accept(t, id)
	c.Register(t)
	c.Readable(t, id, content)
	return c.RecordsOf(t, id)[0]
}

// tableRows is about 2 MB of rows. A version differs from the table in its end only, so it shares all chunks but the last wherever they are cut.
func tableRows(seed uint64) string {
	var b strings.Builder
	for r := rand.New(rand.NewPCG(seed, 0)); b.Len() < 2<<20; {
		fmt.Fprintf(&b, "%d\t%x\n", b.Len(), r.Uint64())
	}
	return b.String()
}

// lastChunk is the most that a change of the end can cost: the largest chunk, and the change.
const lastChunk = 1<<20 + 100

func bytesBelow(t *testing.T, dir string) (n int64) {
	t.Helper()
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			n += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func seriesCentre(t *testing.T) *testCentre {
	c := newTestCentre(t, servicetest.Waiting(0))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{
		Code: "330000", Serial: 1, Level: cluster.BuildLevel(c.Config)}}})
	return c
}

func TestVersionsAreSentAsChanges(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, rows := seriesCentre(t), tableRows(1)
	first, sent := c.sendVersion(t, "db", rows)
	if sent != len(rows) {
		t.Errorf("%d bytes of the first version were asked for; want all %d", sent, len(rows))
	}
	v1 := c.registerVersion(t, first, rows)
	own, err := c.Repos.Registered(t.Context(), v1.GetRepository())
	if err != nil || own.Repo.Config().Chunks != repository.DatabaseChunks() {
		t.Fatalf("repository %s: %v; want the database profile", v1.GetRepository(), err)
	}

	second, sent := c.sendVersion(t, "db", rows+"2")
	if kept := bytesBelow(t, c.Quarantine.ChangesDir(second)); sent > lastChunk || kept > int64(sent)+4096 {
		t.Errorf("of the second version %d bytes were asked for, and %d are in the quarantine; want its last chunk", sent, kept)
	}
	if err := c.Pipeline.Inspect(t.Context(), second); err != nil {
		t.Fatal(err)
	}
	ordinary := c.Received(t, rows+"2")
	if err := c.Pipeline.Inspect(t.Context(), ordinary); err != nil {
		t.Fatal(err)
	}
	if got, want := c.Phase(t, second, intake.Inspected).Inspection, c.State(t, ordinary).Inspection; got != want {
		t.Errorf("the version is inspected as %s, the same file sent whole as %s", got, want)
	}
	third, _ := c.sendVersion(t, "db", rows+"3")
	for _, id := range []digest.Digest{second, ordinary, third} {
		c.Accept(t, id)
	}
	c.Register(t)
	c.Readable(t, second, rows+"2")
	c.Readable(t, third, rows+"3")
	v2, v3, plain := c.RecordsOf(t, second)[0], c.RecordsOf(t, third)[0], c.RecordsOf(t, ordinary)[0]
	if v2.GetVersion() != 2 || v3.GetVersion() != 3 || v2.GetSnapshot() == v3.GetSnapshot() || plain.GetRepository() == v2.GetRepository() {
		t.Errorf("accepted together, they are registered as\n%v\n%v\n%v\nwant a snapshot for each version, and the other record elsewhere", v2, v3, plain)
	}
	if _, err := os.Stat(c.Quarantine.ChangesDir(second)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the changes of a registered version: %v; want them freed", err)
	}

	list := func(ctx context.Context, before uint64) ([]uint64, uint64, error) {
		r, err := c.Series.Versions(ctx, &nodepb.ListVersionsRequest{Registrant: "330000/unit", Name: "db", Before: before, Limit: 2})
		var numbers []uint64
		for _, v := range r.GetVersions() {
			numbers = append(numbers, v.GetRecord().GetVersion())
		}
		return numbers, r.GetNextBefore(), err
	}
	officer := c.Caller(t, "registrar", identity.Registrar)
	page, next, err := list(officer, 0)
	rest, end, _ := list(officer, next)
	if err != nil || !slices.Equal(append(page, rest...), []uint64{3, 2, 1}) || end != 0 {
		t.Errorf("versions = %v, %v, then %d, %v; want the newest first", page, rest, end, err)
	}
	if _, _, err := list(c.Caller(t, "other", identity.Registrant), 0); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("another unit lists the versions: %v; want ErrNotFound", err)
	}
}

func TestBadVersionsAreRefused(t *testing.T) {
	t.Parallel()
	c, rows := seriesCentre(t), tableRows(2)[:100<<10]
	type messages = []*nodepb.SubmitRequest
	const classified = "<文件><密级>机密</密级></文件>"
	for i, tt := range []struct {
		name, content string
		describe      func(*intake.Submission)
		change        func(messages) messages
		want          error
	}{
		{"another SM3", rows, func(s *intake.Submission) { s.Records[0].Files[0].SM3 = digest.OfSM3(nil) }, nil, digest.ErrMismatch},
		{"another SHA-256", rows, func(s *intake.Submission) { s.Records[0].Files[0].SHA256 = digest.Of(nil) }, nil, digest.ErrMismatch},
		{"classified", classified, func(s *intake.Submission) { s.Records[0].Files[0].Path = "元数据.xml" }, nil, intake.ErrRule},
		{"no series", rows, func(s *intake.Submission) { s.Series = "" }, nil, rpc.ErrInvalid},
		{"chunks longer than the file", rows, func(s *intake.Submission) { s.Records[0].Files[0].SizeBytes-- }, nil, rpc.ErrInvalid},
		{"a list without digests", rows, func(*intake.Submission) {}, func(m messages) messages { m[0].GetChunkList().Sha256 = nil; return m }, rpc.ErrInvalid},
		{"another chunk than listed", rows, func(*intake.Submission) {}, func(m messages) messages {
			if m[0].GetChunk() != nil {
				m[0].Part = &nodepb.SubmitRequest_Chunk{Chunk: zstd.EncodeTo(nil, make([]byte, 4<<20))}
			}
			return m
		}, rpc.ErrInvalid},
	} {
		v := c.Version(t, fmt.Sprint("db", i), tt.content, tt.describe)
		v.Change = tt.change
		if err := c.Series.Submit(v); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
	}
	if all := c.Quarantine.List(intake.Filter{}); len(all) > 0 {
		t.Errorf("the quarantine has %v", all)
	}
	if left, err := c.Quarantine.Unfinished(); err != nil || len(left) != 1 {
		t.Errorf("unfinished: %v, %v; want only the one that broke off at a chunk", left, err)
	}
}

func TestVersionResumes(t *testing.T) {
	t.Parallel()
	c, rows := seriesCentre(t), tableRows(3)
	v, arrived := c.Version(t, "db", rows), 0
	v.Change = func(m []*nodepb.SubmitRequest) []*nodepb.SubmitRequest {
		if len(m) > 1 {
			m[len(m)-1] = nil // instead of the last chunk
		}
		return m
	}
	if err := c.Series.Submit(v); err == nil {
		t.Fatal("a version without its last chunk has a receipt")
	}
	for _, chunk := range v.Chunks[:len(v.Chunks)-2] {
		arrived += len(chunk)
	}
	frames, _ := filepath.Glob(c.Config.Path("quarantine", "*.part", "records", "changes", "frames"))
	if len(frames) != 1 {
		t.Fatalf("frames that stay: %v", frames)
	}
	servicetest.RotAt(t, frames[0], bytesBelow(t, frames[0])-10) // as a power cut may leave the last one
	id, sent := c.sendVersion(t, "db", rows)
	if sent != len(rows)-arrived {
		t.Errorf("%d bytes were asked for again; want the %d of the last two chunks", sent, len(rows)-arrived)
	}
	c.registerVersion(t, id, rows)
}

func TestWaitingVersionOutlivesItsBase(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, rows := seriesCentre(t), tableRows(4)
	first, _ := c.sendVersion(t, "db", rows)
	base := c.registerVersion(t, first, rows)
	waits, _ := c.sendVersion(t, "db", rows+"2")
	opened, err := c.Ingest.OpenFile(waits, 0, "正文.txt")
	if err != nil {
		t.Fatal(err)
	}
	other, _ := c.sendVersion(t, "db", "a version that shares nothing")
	c.registerVersion(t, other, "a version that shares nothing")
	c.Destroyed(t, base)
	own, err := c.Repos.Registered(t.Context(), base.GetRepository())
	if err != nil {
		t.Fatal(err)
	}
	for l := range own.Repo.Blobs() {
		if l.Blob.PlainBytes() >= 32<<10 {
			t.Fatalf("the repository still has a chunk of the destroyed version: %v", l)
		}
	}
	if b, err := io.ReadAll(opened); err != nil || string(b) != rows+"2" {
		t.Errorf("a file that was open meanwhile gives %d bytes, %v", len(b), err)
	}
	c.registerVersion(t, waits, rows+"2")
}

func TestVersionWhoseBaseIsLost(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, rows := seriesCentre(t), tableRows(5)
	first, _ := c.sendVersion(t, "db", rows)
	base := c.registerVersion(t, first, rows)
	waits, _ := c.sendVersion(t, "db", rows+"2")
	own, err := c.Repos.Registered(t.Context(), base.GetRepository())
	if err != nil {
		t.Fatal(err)
	}
	probe := c.Version(t, "db", rows)
	config := own.Repo.Config()
	_ = probe.Send(&nodepb.SubmitReply{Chunking: &nodepb.Chunking{Polynomial: uint64(config.Polynomial), MinBytes: uint32(config.Chunks.MinBytes),
		AverageBits: uint32(config.Chunks.AverageBits), MaxBytes: uint32(config.Chunks.MaxBytes)}})
	at := own.Repo.Locate(repository.DataBlob, sha256.Sum256(probe.Chunks[0]))[0]
	packs, _ := filepath.Glob(c.Config.Path("repositories", own.ID, "data", "*", at.Pack.ID.Hex()))
	servicetest.RotAt(t, packs[0], int64(at.Blob.Offset)+100)

	c.Accept(t, waits)
	c.Register(t)
	if s := c.Phase(t, waits, intake.Returned); len(s.Reasons) != 1 || s.Reasons[0].Way == "" {
		t.Errorf("returned because of %+v; want a way out", s.Reasons)
	}
	again, sent := c.sendVersion(t, "db", rows+"2")
	if again != waits || sent < len(probe.Chunks[0]) {
		t.Errorf("sent again as %s with %d bytes; want the same submission, with the damaged chunk", again.Hex(), sent)
	}
	c.registerVersion(t, waits, rows+"2")
}
