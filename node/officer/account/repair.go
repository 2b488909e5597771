package account

import (
	"errors"

	"dengbei/node/durable"
)

// Repair writes the accounts again from memory if their file is damaged or gone, and reports whether it did.
func (s *Store) Repair() (repaired bool, err error) {
	s.mu.Lock()
	var onDisk content
	found, err := s.file().Load(&onDisk)
	never := !found && len(s.content.Accounts) == 0
	s.mu.Unlock()
	if err != nil && !errors.Is(err, durable.ErrDamaged) {
		return false, err
	}
	if err == nil && (found || never) {
		return false, nil
	}
	err = s.change(func(*content) error { return nil })
	return err == nil, err
}
