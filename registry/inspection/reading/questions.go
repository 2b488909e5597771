package reading

import (
	"context"
	"io"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Questions is [fournature.Foresee] for a delivery that is about to be sent.
func Questions(ctx context.Context, sub *intake.Submission, open func(int, string) (io.ReadCloser, error)) ([]fournature.Question, error) {
	return make(Searched, len(sub.Records)).Questions(ctx, sub, open)
}

// Questions is [Questions].
func (s Searched) Questions(ctx context.Context, sub *intake.Submission, open func(int, string) (io.ReadCloser, error)) ([]fournature.Question, error) {
	p := fournature.Package{Submission: sub, Open: open}
	if err := s.Add(ctx, &p); err != nil {
		return nil, err
	}
	return fournature.Foresee(ctx, p)
}
