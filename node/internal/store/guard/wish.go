package guard

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry/registrypb"
)

// Want has a new centre turn its guard on as soon as all members can read that. The wish is an empty file, which no damage can undo.
func Want(cfg config.Config) error { return datadir.WriteFile(datadir.GuardWish.Path(cfg), nil) }

func (s *Service) isWanted() (bool, error) {
	_, err := os.Stat(datadir.GuardWish.Path(s.c.Node))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// grantWish turns a wanted guard on, if the registry can take that by now.
func (s *Service) grantWish(ctx context.Context) error {
	if wanted, err := s.isWanted(); !wanted {
		return err
	}

	state := s.c.Ledger.State()
	on := &registrypb.GuardStep{Kind: registrypb.GuardStep_ON, Centre: s.c.Node.Centre, Officer: "setup"}
	if _, notYet := state.Member(s.c.Node.Centre); notYet != nil || state.AdmitLevel(command(on)) != nil {
		return nil
	}

	if err := s.take(ctx, on); err != nil {
		return err
	}
	path := datadir.GuardWish.Path(s.c.Node)
	if err := os.Remove(path); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(path)) // or a power failure could turn on a guard that was lifted since
}

// Wish carries a wish that is not registered yet through a recovery.
type Wish struct{ *Service }

// Export returns nil unless the guard is waiting to be turned on.
func (s Wish) Export() (json.RawMessage, error) {
	if wanted, err := s.isWanted(); !wanted {
		return nil, err
	}
	return json.RawMessage("true"), nil
}

// Reinstate wishes again, unless this centre has registered a step of its guard: the wish was granted then, and may have been overruled.
func (s Wish) Reinstate(json.RawMessage) (changed bool, _ error) {
	g, errGuard := s.c.Ledger.State().Guard(s.c.Node.Centre)
	wanted, err := s.isWanted()
	if err := errors.Join(errGuard, err); err != nil || wanted {
		return false, err
	}

	if slices.ContainsFunc(g.GetLast(), func(step *registrypb.GuardStep) bool { return step.GetBy() == s.c.Node.Centre }) {
		return false, nil
	}
	return true, Want(s.c.Node)
}
