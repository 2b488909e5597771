package offsite

import (
	"errors"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/registry"
)

// OCR adds backups of recognised text for months, also to repositories that take no records any more. A copy counts without them.

// neededSequence returns the backup up to which a copy has to have a repository, or 0 for an empty one.
func (s *Service) neededSequence(repository string) (uint64, error) {
	head, err := s.ledger.State().Head(repository)
	if errors.Is(err, registry.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return s.ledger.State().WithoutText(head)
}

// forRecords returns the plan as if its repository ended with the backup that a copy needs.
func (p planned) forRecords() *nodepb.RepositoryPlan {
	plan := proto.CloneOf(p.RepositoryPlan)
	plan.Sequence = p.needed
	return plan
}
