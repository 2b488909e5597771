package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"dengbei/cmd/dengbei/internal/acl"
	"dengbei/node/durable"
)

// protectState keeps the state directory from other users, with all that an earlier release has left in it. If the directory also holds
// other people's files, they keep their access: only the agent's own are protected, and that is reported.
func protectState(state string) error {
	if acl.Protected(state) {
		return nil
	}
	entries, failed := os.ReadDir(state)
	shared := filepath.Dir(state) == state
	for _, e := range entries {
		if path := filepath.Join(state, e.Name()); !isOwn(path) {
			shared = true
		} else if !acl.Protected(path) {
			failed = errors.Join(failed, acl.ProtectTree(path))
		}
	}
	if shared {
		failed = errors.Join(failed, fmt.Errorf("%s is not the agent's alone, so only its own files there are protected", state))
	}
	if failed != nil {
		return failed
	}
	return acl.Protect(state)
}

// isOwn reports whether an entry of the state directory is the lock, a log or a journal, also of a job that is no longer configured.
func isOwn(path string) bool {
	isLog, _ := filepath.Match("agent*.log", filepath.Base(path))
	_, noDeliveries := os.Stat(filepath.Join(path, deliveriesName))
	_, noSpool := os.Stat(filepath.Join(path, spoolName))
	return isLog || filepath.Base(path) == lockFile || noDeliveries == nil && noSpool == nil
}

// writeFile durably writes a file of a journal.
func writeFile(path string, content []byte) error {
	if err := durable.WriteFile(path, content, 0o600, true); err != nil {
		return err
	}
	keepPrivate(path)
	return nil
}

// keepPrivate gives a new entry of a journal the agent's access list: package durable would leave out the service. If it fails, the entry
// is no more open than its journal.
func keepPrivate(path string) { _ = acl.Protect(path) }

// warnUnprotected logs an error of setting access lists. The backups go on.
func warnUnprotected(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("other users may read the agent's files: give state a folder of its own on an NTFS drive", "err", err)
	}
}
