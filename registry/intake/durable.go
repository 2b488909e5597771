package intake

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"sync"
	"syscall"

	"dengbei/registry/internal/durable"
)

// writeDurable replaces name below root by b: after a power cut it holds the old bytes or b, never a mixture.
func writeDurable(root *os.Root, name string, b []byte) error {
	if err := replaceSynced(root, name, b); err != nil {
		return err
	}
	return syncDir(root, path.Dir(name))
}

// replaceSynced is writeDurable without the folder, which the caller syncs once for all.
func replaceSynced(root *os.Root, name string, b []byte) error {
	return fullOr(durable.Replace(root, name, b, 0o600))
}

// writeSynced creates or truncates name and syncs its content, not its folder.
func writeSynced(root *os.Root, name string, b []byte) error {
	return fullOr(durable.Create(root, name, b, 0o600))
}

func syncDir(root *os.Root, dir string) error { return fullOr(durable.SyncDir(root, dir)) }

// readBounded returns the content of name, or an error matching [fs.ErrNotExist], or ErrDamaged above limit.
func readBounded(root *os.Root, name string, limit int64) ([]byte, error) {
	f, err := root.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	b := bytes.NewBuffer(make([]byte, 0, min(info.Size(), limit)+bytes.MinRead))
	if _, err := b.ReadFrom(io.LimitReader(f, limit+1)); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if int64(b.Len()) > limit {
		return nil, fmt.Errorf("%w: %s is longer than %d bytes", ErrDamaged, name, limit)
	}
	return b.Bytes(), nil
}

// fullOr adds ErrFull to an error that means a full disk or an exhausted quota.
func fullOr(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: free space on its disk, then send again: %w", ErrFull, err)
	}
	return err
}

// missing turns a file system's not-exist into ErrNotFound.
func missing(what string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", what, ErrNotFound)
	}
	return fmt.Errorf("%s: %w", what, err)
}

// turnstile shares one expensive call among all who arrive while the previous one runs. Everybody's call starts after
// they asked for it, which is what a sync needs.
type turnstile struct {
	mu      sync.Mutex // guards next, for an instant
	next    *round
	running sync.Mutex // held during a call
}

type round struct {
	done chan struct{}
	err  error // set before done is closed
}

func (t *turnstile) do(call func() error) error {
	t.mu.Lock()
	r := t.next
	if r != nil {
		t.mu.Unlock()
		<-r.done
		return r.err
	}
	r = &round{done: make(chan struct{})}
	t.next = r
	t.mu.Unlock()

	t.running.Lock()
	defer t.running.Unlock()
	t.mu.Lock()
	t.next = nil // whoever comes now needs a later call
	t.mu.Unlock()
	r.err = call()
	close(r.done)
	return r.err
}
