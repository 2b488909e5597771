package intake

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
)

// Erase removes all that the quarantine has of a submission, and of its unit's returned or refused ones that it corrects. It may be
// repeated, also after a crash. The error matches [ErrBusy] while files of it arrive.
func (q *Quarantine) Erase(id digest.Digest) error {
	for _, id := range slices.Backward(append([]digest.Digest{id}, q.Corrected(id)...)) { // the one that names another goes after it
		if err := q.erase(id); err != nil {
			return fmt.Errorf("erase submission %s: %w", id.Hex(), err)
		}
	}
	return nil
}

// Corrected returns the returned or refused submissions of its unit that a submission corrects, also through others, the newest first.
func (q *Quarantine) Corrected(id digest.Digest) []digest.Digest {
	chain := []digest.Digest{id}
	for s, ok := q.Summary(id); ok; {
		earlier, here := q.Summary(s.Corrects)
		turnedDown := here && (earlier.Phase == Returned || earlier.Phase == Refused)
		sameUnit := earlier.Registrant == s.Registrant // releases up to 0.6 let a submission name another unit's
		if !turnedDown || !sameUnit || slices.Contains(chain, earlier.ID) {
			break
		}
		chain, s = append(chain, earlier.ID), earlier
	}
	return chain[1:]
}

func (q *Quarantine) erase(id digest.Digest) error {
	defer q.row(id)()
	if q.isReceiving(id) {
		return ErrBusy
	}
	if err := q.unsettle(id); err != nil {
		return err
	}
	doomed := id.Hex() + ".erased" + partSuffix // which the next opening removes
	if err := errors.Join(q.root.RemoveAll(doomed), q.root.RemoveAll(id.Hex()+oldSuffix), q.root.RemoveAll(id.Hex()+partSuffix)); err != nil {
		return err
	}
	if err := q.root.Rename(id.Hex(), doomed); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	q.mu.Lock()
	q.index.remove(id)
	delete(q.damaged, id)
	delete(q.lacks, id)
	q.checksums.forget(id)
	q.forgetParsed(id)
	q.mu.Unlock()
	return errors.Join(q.root.RemoveAll(doomed), q.syncParent())
}

// remove forgets a submission that is in no summary file.
func (x *index) remove(id digest.Digest) {
	delete(x.byID, id)
	delete(x.unsettled, id)
	delete(x.stuck, id)
	x.order = nil
}

// EraseDescriptions removes all that [Quarantine.KeepDescription] has kept of a registrant, which then sends its descriptions again.
func (q *Quarantine) EraseDescriptions(registrant string) (err error) {
	prefix, _, _ := strings.Cut(descriptionName(registrant, digest.Of(nil)), "-")
	for _, kept := range q.descriptions(prefix + "-") {
		err = errors.Join(err, q.root.RemoveAll(kept.Name()))
	}
	return err
}
