package storage

import (
	"context"
	"io"
	"time"

	"dengbei/chunkstore/repository"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// File is a file that goes into a snapshot beside the bags.
type File struct {
	Path    string // in the snapshot
	Content *io.SectionReader
}

// Append takes a snapshot of files that belong to registered records, in the centre's repository of a class. It registers the command that
// register makes for that snapshot. No record is registered or destroyed meanwhile.
func (s *Service) Append(ctx context.Context, class string, files []File, register func(*repository.Repository, *Snapshot) (*registrypb.Command, error)) error {
	return s.pauser.WhilePaused(class, func() error {
		if err := s.repos.CatchUp(ctx); err != nil {
			return err
		}
		own, err := s.repos.Class(ctx, class)
		if err != nil {
			return err
		}
		result := message.New("about.repository", "repository", own.ID).Wrap(errGap) // if Write calls nothing
		err = s.repos.Write(own, func(w *Writer) error {
			t, err := w.Snapshot(ctx, Batch{Files: files}, time.Now())
			if err != nil {
				return err
			}
			c, err := register(own.Repo, t)
			if err != nil {
				return err
			}
			outcome, err := s.ledger.ProposeOne(ctx, c)
			if outcome == nil {
				s.repos.unanswered.Store(c)
			}
			if err == nil && !outcome.GetExisting() {
				w.Registered(t)
			}
			result = nil
			return err
		})
		if err != nil {
			return err
		}
		return result
	})
}
