package ingest

import (
	"errors"

	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// mayCorrect refuses a submission that says it corrects anything but a returned one of its own unit. The refusal is the same for another
// unit's ID as for an unknown one, so it tells nothing about other units.
func (s *Service) mayCorrect(sub *intake.Submission, id digest.Digest) error {
	if sub.Corrects.IsZero() {
		return nil
	}

	// One that was taken before comes again to fetch its receipt or to replace lost files, whatever has become of the returned one.
	if _, here := s.quarantine.Summary(id); here {
		return nil
	}
	if _, err := s.ledger.State().Outcome(sub.Authority, id.Bytes()); !errors.Is(err, registry.ErrNotFound) {
		return err
	}

	named, known := s.quarantine.Summary(sub.Corrects)
	if !known || named.Registrant != sub.Registrant || named.Phase != intake.Returned {
		return message.New("submission.not_correctable", "id", sub.Corrects.Hex()[:12]).Wrap(rpc.ErrInvalid)
	}
	return nil
}
