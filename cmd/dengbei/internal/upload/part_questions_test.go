package upload

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// announcing is a centre that knows one submission.
type announcing struct {
	nodepb.SubmissionsClient
	announced *nodepb.Submission
}

func (c announcing) Show(context.Context, *nodepb.ShowSubmissionRequest, ...grpc.CallOption) (*nodepb.Submission, error) {
	return c.announced, nil
}

func TestAPartWithAMarkNeedsTheStatementOfItsRecord(t *testing.T) {
	const marked = "机密★10年\n通知\n"
	disc := t.TempDir()
	clitest.WriteFile(t, filepath.Join(disc, "A"), []byte(marked))
	sum := digest.Of([]byte(marked))
	lacking := []*nodepb.LackingFile{
		{Path: "elsewhere.txt", SizeBytes: 1, Sha256: digest.Of([]byte("x")).Bytes()},
		{Record: 1, Path: "通知.txt", SizeBytes: uint64(len(marked)), Sha256: sum.Bytes()},
	}
	s := newPart("", lacking, map[digest.Digest]location{sum: {disc, "A"}}, nil)

	stated := &nodepb.SubmittedPackage{Metadata: []*nodepb.MetadataElement{{Name: intake.StatementElement, Value: "已解密"}}}
	for name, tt := range map[string]struct {
		announced *nodepb.Submission
		want      error
	}{
		"no statement":           {&nodepb.Submission{Packages: []*nodepb.SubmittedPackage{{}, {}}}, intake.ErrRule},
		"that of another record": {&nodepb.Submission{Packages: []*nodepb.SubmittedPackage{stated, {}}}, intake.ErrRule},
		"its own":                {&nodepb.Submission{Packages: []*nodepb.SubmittedPackage{{}, stated}}, nil},
		"registered before":      {&nodepb.Submission{Numbers: []string{"330102-2026-000217-4"}}, nil},
	} {
		if err := s.checkSecrecy(t.Context(), &term.Console{Err: io.Discard}, announcing{announced: tt.announced}); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", name, err, tt.want)
		}
	}
}
