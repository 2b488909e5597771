package integration

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// relay hands the replies of a restore to a recipient.
type relay struct {
	nodepb.Uses_RestoreServer
	ctx  context.Context
	take func(*nodepb.RestoreReply) error
}

func (r relay) Context() context.Context          { return r.ctx }
func (r relay) Send(m *nodepb.RestoreReply) error { return r.take(proto.CloneOf(m)) }

// TestFlippedBitIsCaughtAtEachStage takes enough files that their digests are checked in batches.
func TestFlippedBitIsCaughtAtEachStage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for flipped, want := range map[string]string{
		"nothing": "", "upload": "receipt", "declared SM3": "receipt", "quarantine before the receipt": "receipt", "quarantine after it": "registration",
		"pack": "node", "download": "recipient", "sent SM3": "recipient", "target": "read-back",
	} {
		t.Run(flipped, func(t *testing.T) {
			t.Parallel()
			p := flippedPath{newTestCentre(t), t, flipped}
			number, caughtBy := p.submit()
			if caughtBy == "" {
				caughtBy = p.restore(number)
			}
			if caughtBy != want {
				t.Errorf("caught by %q, want %q", caughtBy, want)
			}
		})
	}
}

type flippedPath struct {
	*testCentre
	t       *testing.T
	flipped string
}

func (p flippedPath) flip(stage string, b []byte) []byte {
	if stage == p.flipped && len(b) > 0 {
		b[0] ^= 1
	}
	return b
}

// flipFiles damages the large files below a folder.
func (p flippedPath) flipFiles(stage, dir string) {
	if stage != p.flipped {
		return
	}
	fixture.Must(p.t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Size() > 1<<16 && !info.IsDir() {
			servicetest.RotAt(p.t, path, info.Size()/2)
		}
		return err
	}))
}

func (p flippedPath) submit() (number, caughtBy string) {
	t, sub := p.t, fixture.Submission("")
	contents, files := make([][]byte, 8), make([]intake.File, 8)
	for i := range files {
		contents[i] = make([]byte, 70_000)
		rand.Read(contents[i])
		sm3, _ := digest.FromBytes(digest.SM3, p.flip("declared SM3", digest.OfSM3(contents[i]).Bytes()))
		files[i] = intake.File{Path: fmt.Sprint(i), SizeBytes: 70_000, SHA256: digest.Of(contents[i]), SM3: sm3}
	}
	sub.Records[0].Files = files
	id, signature := p.Sign(t, sub)
	in, err := p.Quarantine.Receive(sub, signature, time.Now())
	fixture.Must(t, err)
	defer in.Abort()
	for i, f := range files {
		fixture.Must(t, in.Put(t.Context(), 0, f.Path, bytes.NewReader(p.flip("upload", contents[i]))))
		if i == 0 {
			p.flipFiles("quarantine before the receipt", p.Config.Path("quarantine"))
		}
	}
	if err := in.Commit(t.Context()); errors.Is(err, digest.ErrMismatch) {
		if errors.Is(err, intake.ErrRule) != (p.flipped == "declared SM3" || p.flipped == "upload") {
			t.Errorf("the wrong side is blamed: %v", err)
		}
		return "", "receipt"
	}
	p.Accept(t, id)
	p.flipFiles("quarantine after it", p.Config.Path("quarantine"))
	if p.Register(t); p.State(t, id).Phase == intake.Returned {
		return "", "registration"
	}
	return p.RecordsOf(t, id)[0].GetNumber(), ""
}

func (p flippedPath) restore(number string) (caughtBy string) {
	t := p.t
	p.Permit(t, "unit")
	p.flipFiles("pack", p.Config.Path("repositories"))
	to, err := recipient.OpenFolder(filepath.Join(t.TempDir(), "to"), "test", recipient.Files, number)
	fixture.Must(t, err)
	defer to.Close()
	to.ReadBackEarly()
	fixture.Must(t, to.Began("1"))
	said, _ := metadata.FromOutgoingContext(rpc.CheckingSM3(t.Context()))
	ctx := metadata.NewIncomingContext(p.Caller(t, "custodian", identity.Custodian), said)
	req := &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{number}}, Payload: true}
	err = retrieval.UsesServer{Service: p.Retrieval}.Restore(req, relay{ctx: ctx, take: func(m *nodepb.RestoreReply) error {
		p.flip("download", m.GetData())
		p.flip("sent SM3", m.GetFile().GetSm3())
		if m.GetFile().GetPath() == "data/1" {
			p.flipFiles("target", to.Partial())
		}
		return to.Take(m)
	}})
	if errors.Is(err, recipient.ErrAgain) {
		return "recipient"
	}
	if errors.Is(err, rpc.ErrLost) { // the bit was in a manifest, without which no file is sent
		return "node"
	}
	fixture.Must(t, errors.Join(err, to.Finish(time.Now())))
	if len(to.Gaps) > 0 {
		return "node"
	}
	if err = to.ReadBack(t.Context(), func(int) {}); errors.Is(err, recipient.ErrReadBack) {
		return "read-back"
	}
	fixture.Must(t, err)
	return ""
}
