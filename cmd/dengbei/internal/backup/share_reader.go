package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
	"dengbei/registry/text/typed"
)

// ShareReader opens share files of every release, with what a command's flags name.
type ShareReader struct {
	Identities []string // files

	app             *cli.App
	passphraseFiles []string
	envelope        bool
	known           []string // passphrases and slips that were read or typed
}

// NewShareReader adds the flags for passphrases to a command.
func NewShareReader(a *cli.App, cmd *cobra.Command) *ShareReader {
	r := &ShareReader{app: a}
	cmd.Flags().StringArrayVar(&r.passphraseFiles, "passphrase-file", nil,
		"`FILE` with passphrases of share files and slips of the envelope, one a line (default: ask for them)")
	cmd.Flags().BoolVar(&r.envelope, "envelope", false, "also use the share of the sealed envelope, which its two slips open")
	return r
}

// LacksIdentity reports whether a share file needs an officer's key, and none was given.
func (r *ShareReader) LacksIdentity(files []string) bool {
	return len(r.Identities) == 0 && slices.ContainsFunc(files, func(file string) bool {
		data, _ := readStart(file) // what cannot be read does not open either
		_, err := escrow.OpenFile(data, "")
		return err != nil && !errors.Is(err, escrow.ErrPassphrase)
	})
}

// Combine returns the secret of the CA or of a centre's keys, where there is no node to do so.
func (r *ShareReader) Combine(files []string, ca bool) (identity.Secret, error) {
	shares, err := r.shares(files, ca)
	if err != nil {
		return identity.Secret{}, err
	}
	secret, err := identity.Combine(shares)
	if errors.Is(err, identity.ErrForeignShare) {
		err = fmt.Errorf("%w: of two splits of one centre the earlier is outdated: take the files that were collected last", err)
	}
	return secret, err
}

// shares returns one for each file, and with --envelope the envelope's last.
func (r *ShareReader) shares(paths []string, ca bool) (shares []identity.Share, _ error) {
	var withEnvelope escrow.File
	for _, path := range paths {
		file, err := r.open(path)
		if err != nil {
			return nil, err
		}
		if file.Share(ca) == nil && ca {
			return nil, fmt.Errorf("%s has no share of the network's CA", path)
		} else if file.Share(ca) == nil {
			return nil, fmt.Errorf("%s has only a share of the network's CA, which opens no records", path)
		}
		if shares = append(shares, *file.Share(ca)); len(file.Envelope) > 0 {
			withEnvelope = file
		}
	}
	if !r.envelope {
		return shares, nil
	}
	if len(withEnvelope.Envelope) == 0 {
		return nil, errors.New("--envelope: the split of these files has no sealed envelope")
	}
	file, err := r.unlock(func() (escrow.File, error) { return r.openEnvelope(withEnvelope) }, "slip 1 of the envelope", "slip 2 of the envelope")
	if err == nil && file.Share(ca) == nil {
		err = identity.ErrShare
	}
	if err != nil {
		return nil, fmt.Errorf("the envelope needs both of its slips: %w", err)
	}
	return append(shares, *file.Share(ca)), nil
}

func (r *ShareReader) openEnvelope(own escrow.File) (escrow.File, error) {
	for i, slip := range r.known {
		for _, other := range r.known[:i] {
			if file, err := own.OpenEnvelope(other, slip); !errors.Is(err, escrow.ErrPassphrase) {
				return file, err
			}
		}
	}
	return escrow.File{}, escrow.ErrPassphrase
}

func (r *ShareReader) open(path string) (escrow.File, error) {
	var ids []age.Identity
	for _, file := range r.Identities {
		text, err := readOfficerKey(file)
		if err != nil {
			return escrow.File{}, fmt.Errorf("officer's key: %w", err)
		}
		more, err := age.ParseIdentities(bytes.NewReader(text))
		if err != nil {
			return escrow.File{}, fmt.Errorf("officer's key %s: %w", file, err)
		}
		ids = append(ids, more...)
	}
	data, err := readStart(path)
	if err != nil {
		return escrow.File{}, err
	}
	file, err := r.unlock(func() (file escrow.File, err error) {
		for _, passphrase := range append([]string{""}, r.known...) {
			if file, err = escrow.OpenFile(data, passphrase, ids...); !errors.Is(err, escrow.ErrPassphrase) {
				break
			}
		}
		return file, err
	}, "passphrase of "+path)
	if err != nil {
		return file, fmt.Errorf("read share %s: %w", path, err)
	}
	return file, nil
}

// unlock calls open. If the known passphrases do not fit, it reads the files of passphrases or else asks, and calls it again.
func (r *ShareReader) unlock(open func() (escrow.File, error), questions ...string) (escrow.File, error) {
	file, err := open()
	if !errors.Is(err, escrow.ErrPassphrase) {
		return file, err
	}
	if len(r.passphraseFiles) == 0 {
		for _, question := range questions {
			answer, err := r.app.Secret(question)
			if err != nil {
				return file, err
			}
			r.known = append(r.known, answer)
		}
	} else if len(r.known) == 0 {
		for _, name := range r.passphraseFiles {
			text, err := readOfficerKey(name)
			if err != nil {
				return file, err
			}
			text, _ = typed.Decode(text) // what is no text opens nothing
			r.known = slices.AppendSeq(r.known, strings.Lines(string(text)))
		}
		if len(r.known) > maxPassphrases {
			return file, fmt.Errorf("--passphrase-file: %d lines; want at most %d", len(r.known), maxPassphrases)
		}
	}
	return open()
}

// maxPassphrases is one for each holder of the centre's keys and of the CA.
const maxPassphrases = 2 * identity.MaxShares

// maxKeyBytes bounds a share file, and one of age identities.
const maxKeyBytes = 1 << 20

// readOfficerKey refuses a key that others may read, unless it lies on a medium without permissions, such as the officer's USB stick.
func readOfficerKey(file string) ([]byte, error) {
	text, err := identity.ReadPrivate(file)
	if !errors.Is(err, identity.ErrFileMode) || !lacksPermissions(file) {
		return text, err
	}
	return readStart(file)
}

func readStart(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxKeyBytes))
}
