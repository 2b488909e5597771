package exclusion

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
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

// InDelivery returns the files of a unit's delivery that were blocked, purged, refused or confirmed as classified. Codes are not compared, since
// many units number their records from 1.
func (s *Service) InDelivery(ctx context.Context, sub *intake.Submission, open Opener) (found []fournature.KeptOutFile, _ error) {
	if _, err := s.Revision(ctx); err != nil {
		return nil, err
	}
	v, err := s.View()
	if err != nil || v.isEmpty() {
		return nil, err
	}

	var matched []deliveredFile
	alone := true
	err = v.eachFile(ctx, sub, open, func(f deliveredFile) (err error) {
		// A purge of one case takes the descriptions of all, since they belong to no item.
		if sub.Records[f.Record].Form == delivery.FormCases && !strings.Contains(f.Path, "/") {
			return nil
		}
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
		holding := screen.Holding(f.matches)
		if len(holding) == 0 {
			continue
		}
		decided := slices.IndexFunc(holding[0].Exclusions, func(x *registrypb.Exclusion) bool { return !IsQuestion(x) || IsRefusal(x) })
		if decided < 0 {
			continue
		}

		gravest := holding[0].Exclusions[decided]
		f.Refused = IsRefusal(gravest)
		why, err := s.Decision(gravest)
		if err != nil {
			return nil, err
		}
		f.Purged, f.Item, f.Blocked, f.Date = why.Record, why.Item, why.Blocked, why.Date
		found = append(found, f.KeptOutFile)
	}
	return found, nil
}

// Decision is what an exclusion comes from.
type Decision struct {
	Date    string
	Record  string // number of the blocked or purged record, if there is one
	Item    string // ID of its item, if that was named as classified
	Blocked bool   // the record is not purged yet
}

// Decision returns that of an exclusion.
func (s *Service) Decision(x *registrypb.Exclusion) (Decision, error) {
	if x.GetReason() != registrypb.Exclusion_PURGED {
		return Decision{Date: DateOf(x.GetAtMillis())}, nil
	}
	rec, errRecord := s.c.Ledger.State().RecordBySeq(x.GetRecord())
	p, errPurge := s.c.Ledger.State().Purge(x.GetRecord())
	if err := errors.Join(errRecord, errPurge); err != nil {
		return Decision{}, err
	}

	purgedAt := rec.GetPurgedAtMillis()
	d := Decision{Date: DateOf(cmp.Or(purgedAt, p.GetBlockedAtMillis())), Record: rec.GetNumber(), Blocked: purgedAt == 0}
	if slices.Contains(p.GetClassified(), x.GetFile()) {
		d.Item = item.ID{Record: d.Record, Ordinal: int(x.GetFile())}.String()
	}
	return d, nil
}

// DateOf returns the day of a decision.
func DateOf(millis int64) string {
	return time.UnixMilli(millis).In(beijing.Zone).Format(time.DateOnly)
}

// eachFile visits the files of a delivery, and their members.
func (v *View) eachFile(ctx context.Context, sub *intake.Submission, open Opener, visit func(deliveredFile) error) error {
	for n := range sub.Records {
		for _, f := range sub.Records[n].Files {
			members, err := v.Members(ctx, f, open.of(n))
			if err != nil && !storage.IsNotExist(err) && !errors.Is(err, fournature.ErrUnreadable) { // the inspection fails these
				return err
			}

			contents, err := v.Contents(f.SHA256, members)
			for i := 0; i < len(contents) && err == nil; i++ {
				err = visit(deliveredFile{KeptOutFile: fournature.KeptOutFile{Record: n, Path: f.Path, Member: contents[i].Name}, sum: contents[i].Sum})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (open Opener) of(record int) func(path string) (io.ReadCloser, error) {
	return func(path string) (io.ReadCloser, error) { return open(record, path) }
}
