package intake

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
)

func TestWhatTheGateRefusesLeavesNoByte(t *testing.T) {
	const text = "what must not lie here"
	sub := &Submission{Registrant: "330000/unit", Authority: "330000", Records: []Record{{Title: "a record", Files: []File{{
		Path: "正文.txt", SizeBytes: int64(len(text)), SHA256: digest.Of([]byte(text)), SM3: digest.OfSM3([]byte(text)),
	}}}}}
	id, err := ID(sub)
	if err != nil {
		t.Fatal(err)
	}
	signature, now := []byte("signature"), time.Now()
	inParts := func(q *Quarantine) (*Incoming, error) {
		if err := q.Announce(t.Context(), sub, signature, now); err != nil {
			return nil, err
		}
		return q.Continue(t.Context(), id, now)
	}
	refusal := &RuleError{Rule: RuleSecrecy, What: "is classified", Way: "keep it"}
	for _, tt := range []struct {
		name   string
		begin  func(*Quarantine) (*Incoming, error)
		answer error
		want   Phase
		stays  bool
	}{
		{"in one go", func(q *Quarantine) (*Incoming, error) { return q.Receive(sub, signature, now) }, refusal, "", false},
		{"of a sender who would go on", func(q *Quarantine) (*Incoming, error) { return q.Resume(sub, signature, now) }, refusal, "", false},
		{"in parts", inParts, refusal, Refused, false},
		{"parts stay if the gate cannot tell", inParts, io.ErrNoProgress, Announced, true},
		{"what passes is received", inParts, nil, Received, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			q, err := OpenQuarantine(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer q.Close()
			q.Guard(func(_ context.Context, _ digest.Digest, _ *Submission, open func(int, string) (io.ReadCloser, error)) error {
				f, err := open(0, "正文.txt")
				if err != nil {
					return err
				}
				defer f.Close()
				if got, err := io.ReadAll(f); err != nil || string(got) != text {
					t.Errorf("the gate reads %q, %v", got, err)
				}
				return tt.answer
			})
			in, err := tt.begin(q)
			if err == nil {
				err = in.Put(t.Context(), 0, "正文.txt", strings.NewReader(text))
			}
			if err != nil {
				t.Fatal(err)
			}
			if err := in.Commit(t.Context()); !errors.Is(err, tt.answer) {
				t.Errorf("Commit = %v; want %v", err, tt.answer)
			}
			in.Suspend()
			if s, err := q.Load(id); s.Phase != tt.want || tt.want == Refused && len(s.Reasons) != 1 {
				t.Errorf("state = %+v, %v; want phase %q", s, err, tt.want)
			}
			stays := false
			err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
				if err != nil || e.IsDir() {
					return err
				}
				b, err := os.ReadFile(path)
				stays = stays || bytes.Contains(b, []byte(text))
				return err
			})
			if err != nil || stays != tt.stays {
				t.Errorf("its content is on the disk: %t, %v; want %t", stays, err, tt.stays)
			}
		})
	}
}
