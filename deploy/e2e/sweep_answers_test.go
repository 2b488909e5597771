//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
)

// Any other error of a question is a refusal to answer, which damage may cause.
var (
	errWrongAnswer = errors.New("wrong answer")
	errLostRecord  = errors.New("lost record")
)

// question asks a damaged centre something whose answer is known.
type question func(context.Context) error

// questions cover the centre's records from its receipt to the restored bytes.
func (f *sweepFixture) questions(v *victim) (all []question) {
	waiting := &delivery{Parcel: v.waiting.Parcel} // each trial registers it anew
	all = append(all, func(ctx context.Context) error { return v.accept(ctx, waiting) })
	for _, d := range append(slices.Clone(v.registered), waiting) {
		all = append(all, func(ctx context.Context) error {
			if d.number == "" {
				return errors.New("not registered yet")
			}
			return errors.Join(v.show(ctx, d), v.find(ctx, d), f.certify(ctx, v, d))
		})
	}
	return append(all, v.listHolders, func(ctx context.Context) error {
		if waiting.number == "" {
			return v.restore(ctx, v.registered)
		}
		return v.restore(ctx, append(slices.Clone(v.registered), waiting))
	})
}

// accept has the waiting submission registered.
func (v *victim) accept(ctx context.Context, d *delivery) error {
	s, err := v.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: d.ID})
	switch {
	case err != nil:
		return err
	case s.GetRegistrant() != v.Registrant.ID || s.GetTitle() != "" && s.GetTitle() != d.Title:
		return fmt.Errorf("%w: submission %v", errWrongAnswer, s)
	case s.GetState() == "registered":
		d.number = s.GetNumbers()[0]
		return nil
	case s.GetState() == "inspected":
		_, err = v.Registrar.Submissions.Decide(ctx, &nodepb.DecideRequest{Id: d.ID, Verdict: "accept"})
	}
	return errors.Join(err, fmt.Errorf("submission %s is %s %q %s", d.ID[:8], s.GetState(), s.GetReasons(), s.GetLastError()))
}

func (v *victim) show(ctx context.Context, d *delivery) error {
	r, err := v.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: d.number})
	switch {
	case status.Code(err) == codes.NotFound:
		return fmt.Errorf("%w: %s: %w", errWrongAnswer, d.number, err)
	case err != nil:
		return err
	case r.GetUndisclosed():
		return fmt.Errorf("the hidden fields of %s cannot be read", d.number)
	case r.GetTitle() != d.Title || r.GetRecord().GetNumber() != d.number:
		return fmt.Errorf("%w: %s is shown as %s %q", errWrongAnswer, d.number, r.GetRecord().GetNumber(), r.GetTitle())
	}
	return nil
}

func (v *victim) find(ctx context.Context, d *delivery) error {
	r, err := v.Registrar.Records.Find(ctx, &nodepb.FindRecordsRequest{Digest: digest.Of(d.Files["正文.txt"]).String(), Here: true})
	unsure := slices.ContainsFunc(r.GetSearched(), func(s *nodepb.SearchedCentre) bool { return s.GetUnread() > 0 || s.GetFailure() != "" })
	switch found := r.GetFound(); {
	case err != nil:
		return err
	case len(found) == 0 && unsure:
		return fmt.Errorf("the file of %s is not found yet: %v", d.number, r.GetSearched())
	case len(found) != 1 || found[0].GetRecord().GetRecord().GetNumber() != d.number:
		return fmt.Errorf("%w: the file of %s is found in %d records", errWrongAnswer, d.number, len(found))
	}
	return nil
}

func (f *sweepFixture) certify(ctx context.Context, v *victim, d *delivery) error {
	r, err := v.Registrar.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: d.number})
	if err != nil {
		return err
	}
	if c, err := certificate.Verify(r.GetCertificate(), f.policy); err != nil || c.Number != d.number {
		return fmt.Errorf("%w: certificate of %s: %v", errWrongAnswer, d.number, err)
	}
	return nil
}

// listHolders reads the progress of audits and drills.
func (v *victim) listHolders(ctx context.Context) error {
	r, err := v.Operator.Backups.Holders(ctx, &nodepb.ListHoldersRequest{})
	if h := r.GetHolders(); err == nil && (len(h) != 1 || h[0].GetCentre() != v.holder.Code) {
		return fmt.Errorf("the holders are %v", h)
	}
	return err
}

// restore compares records with what was submitted.
func (v *victim) restore(ctx context.Context, records []*delivery) error {
	custodian, err := rpc.Dial(ctx, staff.Target(v.Config, identity.Custodian))
	if err != nil {
		return err
	}
	defer custodian.Close()
	req := &nodepb.RestoreRequest{Selection: &nodepb.Selection{}, Payload: true, Reason: "sweep"}
	for _, d := range records {
		req.Selection.Numbers = append(req.Selection.Numbers, d.number)
	}
	got := map[string][]byte{}
	err = staff.ByTwo(ctx, v.Config, func() error {
		stream, err := custodian.Uses.Restore(ctx, req)
		for number := ""; err == nil; {
			var r *nodepb.RestoreReply
			switch r, err = stream.Recv(); {
			case r.GetMissing() != nil:
				return fmt.Errorf("not restored: %v", r.GetMissing())
			case r.GetFile() != nil:
				if number = ""; strings.HasSuffix(r.GetFile().GetPath(), "正文.txt") {
					number = r.GetFile().GetNumber()
				}
			default:
				got[number] = append(got[number], r.GetData()...)
			}
		}
		return err
	})
	if !errors.Is(err, io.EOF) {
		return err
	}
	for _, d := range records {
		if !bytes.Equal(got[d.number], d.Files["正文.txt"]) {
			return fmt.Errorf("%w: %s is restored with other bytes", errWrongAnswer, d.number)
		}
	}
	return nil
}
