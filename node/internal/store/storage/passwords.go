package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// password returns the password of a repository that is being made. It is durable before anything is encrypted under it.
func (k *Repositories) password(id string) (string, error) {
	path := datadir.RepositoryPasswordPath(k.cfg, id)
	b, err := identity.ReadPrivate(path)
	if err == nil {
		return strings.TrimSpace(string(b)), durable.SyncDir(filepath.Dir(path)) // the attempt that wrote it may have failed there
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("password of repository %s: %w", id, err)
	}
	var escrowed []string
	_, _ = datadir.EscrowedFile(k.cfg).Load(&escrowed) // a damaged list has an alarm of its own, and asks for a new split
	current, err := k.keys.Current(k.ledger.State())
	if err != nil {
		return "", fmt.Errorf("password of repository %s: %w", id, err)
	}
	// After a recovery, the officers' shares may hold only an earlier key.
	held := slices.IndexFunc(current.Keys, func(key *identity.SealingKey) bool { return slices.Contains(escrowed, key.Recipient().String()) })
	password := escrow.DerivePassword(current.Keys[max(held, 0)].Secret(), id)
	if err := datadir.WriteFile(path, []byte(password+"\n")); err != nil {
		return "", fmt.Errorf("password of repository %s: %w", id, err)
	}
	return password, nil
}

// retired reports whether a repository has a password from before the last retirement of keys. That is derived from the password itself,
// so it also holds after a recovery, and for a repository that a crash left unregistered.
func (k *Repositories) retired(id string) (bool, error) {
	current, err := k.keys.Current(k.ledger.State())
	if err != nil || current.RetiredAtMillis == 0 {
		return false, err
	}
	b, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(k.cfg, id))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("password of repository %s: %w", id, err)
	}
	return !slices.ContainsFunc(current.Keys, func(key *identity.SealingKey) bool {
		return escrow.DerivePassword(key.Secret(), id) == strings.TrimSpace(string(b))
	}), nil
}

// TryPassword returns nil if a password opens the key files that the registry holds of a repository.
func TryPassword(ctx context.Context, r *registrypb.Repository, password string) error {
	_, err := repository.Open(ctx, registeredKeys(r.GetFiles()), password, repository.Options{})
	return err
}

// CheckPasswords tries the password file of each of this centre's repositories on the key files in the registry. A password that was right
// once in this process is written again if its file is no longer right. A repository whose password has never been here is left to recovery.
func (k *Repositories) CheckPasswords(ctx context.Context) (f datadir.Findings, err error) {
	repos, err := k.ledger.State().Repositories(k.cfg.Centre)
	if err != nil {
		return f, err
	}
	k.checking.Lock()
	defer k.checking.Unlock()
	for _, r := range repos {
		path, right := datadir.RepositoryPasswordPath(k.cfg, r.GetId()), k.passwords[r.GetId()]
		content, err := identity.ReadPrivate(path)
		if err == nil && right != nil && bytes.Equal(content, right) {
			continue // trying a password takes a key derivation
		}
		if err == nil {
			err = TryPassword(ctx, r, strings.TrimSpace(string(content)))
		}
		switch {
		case ctx.Err() != nil:
			return f, ctx.Err()
		case err == nil:
			k.passwords[r.GetId()] = content
		case right != nil:
			f.Restore(path, right)
		case !errors.Is(err, fs.ErrNotExist):
			f.Faults = append(f.Faults, message.New("key.password_wrong", "path", path, "repository", r.GetId(), "cause", fmt.Sprint(err)).Wrap(rpc.ErrState))
		case k.lacksOnlyPassword(r.GetId()):
			f.Faults = append(f.Faults, message.New("key.password_missing", "path", path).Wrap(rpc.ErrRecovering))
		}
	}
	return f, nil
}

// lacksOnlyPassword tells a deleted password from a centre that is being recovered, and from a repository that was given up.
func (k *Repositories) lacksOnlyPassword(id string) bool {
	_, absent := k.openFiles(id)
	_, unmarked := os.Stat(k.RecoveringMark(id))
	lost, err := k.KeyLost(id)
	return absent == nil && unmarked != nil && err == nil && !lost
}

// registeredKeys is a read-only repository of the config and key files that the registry holds. Damage on the disk cannot make a right
// password look wrong there.
type registeredKeys []*registrypb.RepositoryFile

func (r registeredKeys) content(name chunkstore.Name) ([]byte, error) {
	for _, f := range r {
		if f.GetName() == name.String() {
			return f.GetContent(), nil
		}
	}
	return nil, fs.ErrNotExist
}

// List implements [repository.Files].
func (r registeredKeys) List(_ context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		for _, f := range r {
			name, err := chunkstore.Name{Kind: chunkstore.Config, ID: digest.Of(f.GetContent())}, error(nil)
			if f.GetName() != name.String() {
				name, err = chunkstore.ParseName(f.GetName())
			}
			if (err != nil || name.Kind == kind) && !yield(chunkstore.Entry{Name: name, SizeBytes: int64(len(f.GetContent()))}, err) {
				return
			}
		}
	}
}

// Open implements [repository.Files].
func (r registeredKeys) Open(_ context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	content, err := r.content(name)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}

// ReadRange implements [repository.Files]. Only packs are read in ranges, and there are none.
func (registeredKeys) ReadRange(context.Context, chunkstore.Name, int64, []byte) error {
	return fs.ErrNotExist
}

// Put implements [repository.Files].
func (registeredKeys) Put(context.Context, chunkstore.Name, io.Reader) (int64, error) {
	return 0, fs.ErrPermission
}

// Stage implements [repository.Files].
func (registeredKeys) Stage(chunkstore.Kind) (chunkstore.Staged, error) { return nil, fs.ErrPermission }

// Remove implements [repository.Files].
func (registeredKeys) Remove(context.Context, chunkstore.Name) error { return fs.ErrPermission }
