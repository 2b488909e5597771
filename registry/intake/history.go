package intake

import (
	"errors"
	"fmt"
	"path/filepath"
)

// PutHistory durably enters a finished submission of which only the state is known, as after the loss of the centre. It has no description,
// report or payload. A submission that is here, or is arriving, stays as it is.
func (q *Quarantine) PutHistory(s State) error {
	s.Freed = true
	b, err := s.encode()
	if err != nil {
		return err
	}
	defer q.settleFreed() // once the row is unlocked
	defer q.row(s.ID)()
	if !errors.Is(q.known(s.ID), ErrNotFound) || q.isReceiving(s.ID) {
		return nil
	}
	dir := s.ID.Hex() + ".history" + partSuffix // which the next opening removes
	if err = q.root.MkdirAll(dir, 0o700); err == nil {
		err = writeDurable(q.root, filepath.Join(dir, stateName), b)
	}
	if err == nil {
		err = q.root.Rename(dir, s.ID.Hex())
	}
	if err != nil {
		return fmt.Errorf("history of submission %s: %w", s.ID.Hex(), errors.Join(err, q.root.RemoveAll(dir)))
	}
	q.remember(&s)
	return q.syncParent()
}
