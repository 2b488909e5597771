package upload

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// questions searches the files of a part under their announced names. Each question has the ordinal of its record in the submission.
func (s *part) questions(ctx context.Context) ([]fournature.Question, error) {
	var (
		sub      intake.Submission // of the files that are here
		ordinals []int
		places   []map[string]location
	)
	for _, f := range s.known {
		sum, err := digest.FromBytes(digest.SHA256, f.GetSha256())
		at, isHere := s.here[sum]
		if err != nil || !isHere {
			continue
		}

		if len(ordinals) == 0 || ordinals[len(ordinals)-1] != int(f.GetRecord()) {
			sub.Records, ordinals, places = append(sub.Records, intake.Record{}), append(ordinals, int(f.GetRecord())), append(places, map[string]location{})
		}
		last := len(ordinals) - 1
		file := intake.File{Path: f.GetPath(), SizeBytes: int64(min(f.GetSizeBytes(), intake.MaxFileBytes)), SHA256: sum}
		sub.Records[last].Files, places[last][file.Path] = append(sub.Records[last].Files, file), at
	}
	if len(ordinals) == 0 {
		return nil, nil
	}

	p := fournature.Package{Submission: &sub, Open: func(record int, name string) (io.ReadCloser, error) {
		at, ok := places[record][name]
		if !ok {
			return nil, fs.ErrNotExist
		}
		return os.Open(filepath.Join(at.root, at.path))
	}}
	if err := reading.Add(ctx, &p); err != nil {
		return nil, err
	}
	all, err := fournature.Foresee(ctx, p)
	for i := range all {
		all[i].Record = ordinals[max(all[i].Record, 0)]
	}
	return all, err
}

// checkSecrecy is [Prepared.CheckSecrecy] for a part. The statement belongs to the signed description, so it is the announced one.
func (s *part) checkSecrecy(ctx context.Context, con *term.Console, centre nodepb.SubmissionsClient) error {
	all, err := s.questions(ctx)
	if err != nil {
		return fmt.Errorf("search for secrecy marks: %w", err)
	}
	if len(all) == 0 {
		return nil
	}
	for _, q := range all[:min(len(all), maxFaultLines)] {
		con.Note("warning: %s", term.Safe(q.Place(fournature.LangEn)+": "+q.Message.En))
	}

	announced, err := centre.Show(ctx, &nodepb.ShowSubmissionRequest{Id: s.id, Packages: true})
	if err != nil {
		return fmt.Errorf("the part may be classified, and was not sent; look for the statement of submission %s: %w", s.id, err)
	}
	lacksStatement := func(q fournature.Question) bool {
		packages := announced.GetPackages()
		return q.Record >= len(packages) || !slices.ContainsFunc(packages[q.Record].GetMetadata(), func(e *nodepb.MetadataElement) bool {
			return e.GetName() == intake.StatementElement && strings.TrimSpace(e.GetValue()) != ""
		})
	}

	what := fmt.Sprintf("may be classified (secrecy findings: %d)", len(all))
	switch {
	case len(announced.GetNumbers()) > 0:
		con.Note("warning: the part %s; it is sent, because the same is registered already", what)
	case slices.ContainsFunc(all, lacksStatement):
		return &intake.RuleError{Rule: intake.RuleSecrecy, Item: "the part", What: what + ", and was not sent",
			Way: "announce the submission again without what is classified; if nothing is, with --statement to say why (保密审查说明)"}
	default:
		con.Note("warning: the part %s; it is sent under the announced statement, and an officer answers each finding", what)
	}
	return nil
}
