package leftover

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// likeness is what a submission has of some content.
type likeness struct {
	hasFile      bool // of an item that goes
	hasNeighbour bool // a file of another item of its record
	hasCode      bool // of an item that goes
	hasPath      bool // of one of its files
	hasTitle     bool // of its record

	hasOtherCode    bool // than the records have
	hasOtherContent bool // which the records have in no version
}

// mayBeRemade reports whether a submission of the item's unit may have it in files that were all made anew since.
func (like likeness) mayBeRemade(sub *intake.Summary) bool {
	if like.hasCode {
		return like.hasPath || !like.hasOtherCode || isTurnedDown(sub)
	}
	return like.hasPath && like.hasTitle && !like.hasOtherCode && isTurnedDown(sub) // each export of a series has the same path
}

// fateOf returns what an order for some content does to a submission, or "" if that has nothing of it. With an error, the answer goes
// by what could be read.
func (s *Service) fateOf(ctx context.Context, c *content, sub *intake.Summary, unpack bool) (fate, error) {
	isMade, errOrigin := s.isMadeOf(c, sub)
	if isMade {
		return erase, errOrigin
	}

	like, err := s.compare(ctx, c, sub, unpack)
	err = errors.Join(errOrigin, err)
	goesAnyway, corrected := c.corrected[sub.ID]
	sameUnit := c.units[sub.Registrant]

	// A name alone proves nothing, since many units number their records from 1.
	hasItem := like.hasFile || sameUnit && (like.hasCode || like.hasPath) && (like.hasNeighbour || corrected)
	isProven := hasItem || goesAnyway
	switch {
	case !isProven && !(sameUnit && like.mayBeRemade(sub)):
		return "", err
	case !isTurnedDown(sub):
		return free, err
	case corrected, isProven && sameUnit && !like.hasOtherContent && err == nil:
		return erase, err
	case sub.Freed && !c.purge: // a disposal leaves descriptions, as it leaves that of the record
		return "", err
	}
	return keep, err
}

func (s *Service) compare(ctx context.Context, c *content, summary *intake.Summary, unpack bool) (like likeness, _ error) {
	if s.isBare(summary) {
		return like, nil
	}
	var sub *intake.Submission
	err := s.c.Quarantine.Recall(ctx, summary.ID, func(described *intake.Submission) error {
		sub = described // so that others can read theirs while its archives are unpacked
		return nil
	})
	if err != nil {
		return like, err
	}

	copies, total := map[digest.Digest]int{}, 0
	for n := range sub.Records {
		sameCodes, failed := s.compareCodes(c, summary.ID, n, &like)
		if failed != nil {
			err = failed
		}

		like.hasTitle = like.hasTitle || c.titles[sub.Records[n].Title]
		for _, f := range sub.Records[n].Files {
			err = errors.Join(err, c.recognise(f.Path, f.SHA256))

			// Under the same path, a catalogue is an earlier version. An item's file is one only if the codes agree.
			goes, isItem := c.paths[f.Path]
			isVersion := c.recordPaths[f.Path] && (!isItem || sameCodes)
			like.hasPath = like.hasPath || goes
			like.hasOtherContent = like.hasOtherContent || !c.recordFiles[f.SHA256] && !isVersion

			sums := []digest.Digest{f.SHA256}
			if unpack && !summary.Freed && delivery.MayDescribe(f) {
				members, failed := exclusion.MembersOf(ctx, f, func(path string) (io.ReadCloser, error) { return s.c.Quarantine.Open(summary.ID, n, path) })
				if failed != nil && !storage.IsNotExist(failed) {
					err = failed
				}
				for _, m := range members {
					sums, err = append(sums, m.Sum), errors.Join(err, c.recognise(m.Name, m.Sum))
				}
			}

			for _, sum := range sums {
				if _, known := c.files[sum]; known {
					copies[sum]++
				}
			}
			total += len(sums)
		}
	}

	for sum, count := range copies {
		seen := &like.hasNeighbour
		if c.files[sum] {
			seen = &like.hasFile
		}
		if count == total { // copies of a file alone never make it common
			count = 0
		}
		*seen = *seen || !s.c.Exclusions.IsCommon(ctx, sum, count)
	}
	return like, err
}

// compareCodes reports whether a submitted record has codes, and none that the content lacks. They are known from its inspection until its
// files are deleted.
func (s *Service) compareCodes(c *content, id digest.Digest, record int, like *likeness) (same bool, _ error) {
	codes, err := s.c.Quarantine.Codes(id, record)
	same = len(codes) > 0
	for _, code := range codes {
		goes, known := c.codes[codeKey(code)]
		like.hasCode, same = like.hasCode || goes, same && known
	}
	like.hasOtherCode = like.hasOtherCode || len(codes) > 0 && !same
	like.hasOtherContent = like.hasOtherContent || like.hasOtherCode
	return same, err
}

// fateOfUnfinished is [Service.fateOf] for a delivery that broke off. It has no description yet, so its files are read.
func (s *Service) fateOfUnfinished(ctx context.Context, c *content, u *intake.Summary) (found fate, _ error) {
	files, err := s.c.Quarantine.UnfinishedFiles(u.ID)
	if err != nil {
		return "", err
	}

	err = fs.WalkDir(files, ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if info, err := e.Info(); err != nil || !c.mayHaveSize(info.Size()) {
			return err
		}

		sum, err := sumOf(files, path)
		if err == nil {
			err = c.recognise(path, sum)
		}
		if err != nil || !c.files[sum] || s.c.Exclusions.IsCommon(ctx, sum, 0) {
			return err
		}
		if found = keep; c.units[u.Registrant] { // it has no receipt, and its sender starts again
			found = erase
		}
		return fs.SkipAll
	})
	return found, err
}

func sumOf(files fs.FS, path string) (digest.Digest, error) {
	f, err := files.Open(path)
	if err != nil {
		return digest.Digest{}, err
	}
	defer f.Close()

	sum := digest.SHA256.New()
	_, err = io.Copy(sum, f)
	return digest.FromHash(digest.SHA256, sum), err
}
