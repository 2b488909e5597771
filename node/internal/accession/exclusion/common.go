package exclusion

import (
	"context"
	"io"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// IsCommon reports whether a file counts as a blank page or form. incoming is how often a delivery has it beside other content.
// What cannot be counted is not common.
func (s *Service) IsCommon(ctx context.Context, file digest.Digest, incoming int) bool {
	shared, err := s.sharing(ctx, Match{File: file, Exclusions: []*registrypb.Exclusion{{Reason: registrypb.Exclusion_PURGED}}})
	return err == nil && shared.registered+incoming >= commonFrom
}

// MembersOf is [View.Members], also while the centre keeps nothing out.
func MembersOf(ctx context.Context, f intake.File, open func(path string) (io.ReadCloser, error)) ([]Member, error) {
	return membersOf(ctx, f, open)
}
