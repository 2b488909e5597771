package exclusion

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/beijing"
	"dengbei/registry/delivery"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Opener opens a file of a delivery's record.
type Opener func(record int, path string) (io.ReadCloser, error)

// deliveredFile is a file of a delivery, or a member of its container.
type deliveredFile struct {
	fournature.KeptOutFile
	sum     digest.Digest
	matches []Match
}

// InDelivery returns the files of a unit's delivery that were purged or confirmed as classified. Codes are not compared, since many
// units number their records from 1.
func (s *Service) InDelivery(ctx context.Context, sub *intake.Submission, open Opener) (found []fournature.KeptOutFile, _ error) {
	v, err := s.View()
	if err != nil || len(v.keys) == 0 {
		return nil, err
	}

	var matched []deliveredFile
	alone := true
	err = eachFile(ctx, sub, open, func(f deliveredFile) (err error) {
		if f.matches, _, err = v.matches([]digest.Digest{f.sum}); len(f.matches) > 0 {
			matched = append(matched, f)
		} else {
			alone = false
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	// A delivery may have no catalogue, so each copy of a file counts as an item.
	screen := s.NewScreen()
	for i, f := range matched {
		f.matches[0].alone = alone
		if err := screen.count(ctx, f.matches[0], fmt.Sprint(i)); err != nil {
			return nil, err
		}
	}

	for _, f := range matched {
		gravest := f.matches[0].Exclusions[0]
		if IsQuestion(gravest) || len(screen.Holding(f.matches)) == 0 {
			continue
		}
		if f.Purged, f.Date, err = s.Decision(gravest); err != nil {
			return nil, err
		}
		found = append(found, f.KeptOutFile)
	}
	return found, nil
}

// Decision returns the number of an exclusion's purged record, if it has one, and the date of the decision.
func (s *Service) Decision(x *registrypb.Exclusion) (number, date string, _ error) {
	if x.GetReason() != registrypb.Exclusion_PURGED {
		return "", DateOf(x.GetAtMillis()), nil
	}
	rec, err := s.c.Ledger.State().RecordBySeq(x.GetRecord())
	return rec.GetNumber(), DateOf(cmp.Or(rec.GetPurgedAtMillis(), x.GetAtMillis())), err
}

// DateOf returns the day of a decision.
func DateOf(millis int64) string {
	return time.UnixMilli(millis).In(beijing.Zone).Format(time.DateOnly)
}

// eachFile visits the files of a delivery, and the members of those that are ZIP or TAR files.
func eachFile(ctx context.Context, sub *intake.Submission, open Opener, visit func(deliveredFile) error) error {
	const anyContainer = "zip" // as a form, it has every kind of container opened
	for n := range sub.Records {
		for _, f := range sub.Records[n].Files {
			visitAs := func(member string, sum digest.Digest) error {
				return visit(deliveredFile{KeptOutFile: fournature.KeptOutFile{Record: n, Path: f.Path, Member: member}, sum: sum})
			}
			if err := visitAs("", f.SHA256); err != nil {
				return err
			}

			tree := delivery.Tree{Files: []intake.File{f}, Open: func(path string) (io.ReadCloser, error) { return open(n, path) }}
			members, end, err := delivery.Inside(ctx, tree, anyContainer)
			if err != nil {
				return err
			}
			if err := errors.Join(eachMember(ctx, members, visitAs), end.Close()); err != nil {
				return err
			}
		}
	}
	return nil
}

// eachMember skips the members that cannot be read: the inspection fails their container.
func eachMember(ctx context.Context, members delivery.Tree, visit func(name string, sum digest.Digest) error) error {
	for _, f := range members.Files {
		if err := ctx.Err(); err != nil {
			return err
		}
		content, err := members.Open(f.Path)
		if err != nil {
			continue
		}

		sum := digest.SHA256.New()
		_, err = io.Copy(sum, content)
		if content.Close(); err != nil {
			continue
		}
		if err := visit(f.Path, digest.FromHash(digest.SHA256, sum)); err != nil {
			return err
		}
	}
	return nil
}

// addRefusals registers the files of refused deliveries that an officer has confirmed as classified. The refusal itself deletes them,
// and must not wait for a quorum.
func (v *View) addRefusals(ctx context.Context) error {
	s := v.s
	for _, refused := range s.c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Refused}}) {
		if s.refusals[refused.ID] {
			continue
		}

		e := &entry{subject: "delivery " + refused.ID.Hex(), note: &registrypb.Exclusion{Reason: registrypb.Exclusion_CONFIRMED}}
		x, err := v.registered(e)
		if err != nil {
			return err
		}
		if x == nil {
			e.tags = fileTags(s.confirmedFiles(refused.ID))
		}
		if len(e.tags) > 0 {
			if err := s.register(ctx, e); err != nil {
				return err
			}
		}
		s.refusals[refused.ID] = true
	}
	return nil
}

// confirmedFiles returns none for a submission without a report. The quarantine raises the alarm for a damaged one.
func (s *Service) confirmedFiles(id digest.Digest) (files []digest.Digest) {
	text, _ := s.c.Quarantine.Report(id)
	report, err := fournature.ParseReport(text)
	if err != nil || report.Classified() == nil || len(report.Classified().Confirmations) == 0 {
		return nil
	}
	sub, _, err := s.c.Quarantine.Submission(id)
	if err != nil {
		return nil
	}

	// An officer has confirmed single questions, or else all of them with their item.
	questions := report.Questions()
	confirmed := func(q fournature.Question) bool { return q.Answer != nil && q.Answer.Result == fournature.Fail }
	if !slices.ContainsFunc(questions, confirmed) {
		confirmed = func(q fournature.Question) bool { return q.Answer == nil && q.Suspects() }
	}

	for _, q := range questions {
		if !confirmed(q) || q.Record < 0 || q.Record >= len(sub.Records) {
			continue
		}
		all := sub.Records[q.Record].Files
		if at := slices.IndexFunc(all, func(f intake.File) bool { return f.Path == q.Path }); at >= 0 {
			files = append(files, all[at].SHA256)
		}
	}
	return files
}
