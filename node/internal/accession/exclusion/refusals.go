package exclusion

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// refusals are the exclusions of refused submissions. A refusal waits for neither a quorum nor an upgrade, so they count before the
// registry has them. After a restart they are read from the quarantine again.
type refusals struct {
	noting sync.Mutex             // guards seen
	seen   map[digest.Digest]bool // submissions

	mu           sync.Mutex // guards unregistered, held for an instant
	unregistered []*entry   // with sorted tags
}

func (r *refusals) pending() []*entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.unregistered)
}

func (r *refusals) add(e *entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unregistered = append(r.unregistered, e)
}

func (r *refusals) remove(e *entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unregistered = slices.DeleteFunc(r.unregistered, func(other *entry) bool { return other == e })
}

// IsRefusal reports the exclusion of files that an officer has refused, but not as classified.
func IsRefusal(x *registrypb.Exclusion) bool { return x.GetReason() == registrypb.Exclusion_REFUSED }

// Revision changes when content is blocked, purged, refused or confirmed as classified. A later [Service.View] has all that it counts.
func (s *Service) Revision(ctx context.Context) (uint64, error) {
	err := errors.Join(s.noteRefusals(ctx), s.noteBlocks(ctx, false))
	return s.revision.Load(), err
}

// noteRefusals reads the refused submissions that it has not seen.
func (s *Service) noteRefusals(ctx context.Context) error {
	s.refusals.noting.Lock()
	defer s.refusals.noting.Unlock()

	for _, refused := range s.c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Refused}}) {
		if s.refusals.seen[refused.ID] {
			continue
		}
		e, err := s.entryOfRefused(ctx, &refused)
		if err != nil {
			return err
		}

		if e != nil && len(e.tags) > 0 {
			s.refusals.add(e)
			s.revision.Add(1)
		}
		s.refusals.seen[refused.ID] = true
	}
	return nil
}

// entryOfRefused returns nil if the registry has it, or its description is gone. The quarantine raises the alarm for a damaged one.
func (s *Service) entryOfRefused(ctx context.Context, refused *intake.Summary) (*entry, error) {
	text, _ := s.c.Quarantine.Report(refused.ID)
	report, err := fournature.ParseReport(text)
	e := &entry{subject: "delivery " + refused.ID.Hex(), note: &registrypb.Exclusion{Reason: registrypb.Exclusion_REFUSED, AtMillis: refused.ChangedAt.UnixMilli()}}
	if err == nil && report.Classified() != nil {
		e.note.Reason = registrypb.Exclusion_CONFIRMED
	}

	v, err := s.View()
	if err != nil {
		return nil, err
	}
	if x, err := v.registered(e); x != nil || err != nil {
		return nil, err
	}
	sub, _, err := s.c.Quarantine.Submission(refused.ID)
	if err != nil {
		return nil, nil
	}

	if IsRefusal(e.note) {
		e.tags = s.submittedTags(ctx, refused.ID, sub)
	} else {
		e.tags = fileTags(confirmedFiles(sub, report))
	}
	slices.Sort(e.tags)

	k, err := s.writingKey()
	e.note.Id = k.id(e, 0)
	return e, errors.Join(err, ctx.Err())
}

func (s *Service) submittedTags(ctx context.Context, id digest.Digest, sub *intake.Submission) (tags []Tag) {
	open := Opener(func(record int, path string) (io.ReadCloser, error) { return s.c.Quarantine.Open(id, record, path) })
	for n := range sub.Records {
		for _, f := range sub.Records[n].Files {
			tags = append(tags, fileTags([]digest.Digest{f.SHA256})...)
		}
		tags = append(tags, memberTags(ctx, sub.Records[n].Files, open.of(n))...)
	}
	return tags
}

// registerRefusals registers those that the registry lacks.
func (s *Service) registerRefusals(ctx context.Context) error {
	if err := s.noteRefusals(ctx); err != nil {
		return err
	}

	for _, e := range s.refusals.pending() {
		if err := s.register(ctx, e); err != nil {
			return err
		}
		s.refusals.remove(e)
	}
	return nil
}

// confirmedFiles returns those of a classified submission. There are none if it has only declared a level.
func confirmedFiles(sub *intake.Submission, report *fournature.Report) (files []digest.Digest) {
	if len(report.Classified().Confirmations) == 0 {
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
