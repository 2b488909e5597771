package repo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/cmd/dengbei/term"
)

// opener holds the options that say which repository is meant and how it opens.
type opener struct {
	console *term.Console

	repo, repoFile                string
	passwordFile, passwordCommand string
	masterKeyFile, keyHint        string
	noLock                        bool
	retryLock                     time.Duration
	cacheDir                      string
	noCache                       bool
	compression                   string
	packMiB                       uint
	quiet                         bool
	dataOnStdin                   bool
	piped                         string // the password from standard input, which can be read only once
	verbose                       int
	noPassword                    bool
	uploadKiB, downloadKiB        uint // per second
}

// flags gives the options to cmd and all below it. restic's variables stand in for them.
func (o *opener) flags(cmd *cobra.Command, c *term.Console) {
	o.console = c
	f := cmd.PersistentFlags()
	f.StringVarP(&o.repo, "repo", "r", "", "directory of the repository (default: $RESTIC_REPOSITORY)")
	f.StringVar(&o.repoFile, "repository-file", "", "`file` that holds the directory of the repository (default: $RESTIC_REPOSITORY_FILE)")
	f.StringVarP(&o.passwordFile, "password-file", "p", "", "`file` that holds the password (default: $RESTIC_PASSWORD_FILE)")
	f.StringVar(&o.passwordCommand, "password-command", "", "`command` that prints the password (default: $RESTIC_PASSWORD_COMMAND)")
	f.StringVar(&o.masterKeyFile, "master-key-file", "", "`file` that holds the master key, in place of a password")
	f.StringVar(&o.keyHint, "key-hint", "", "`ID` of the key to try first (default: $RESTIC_KEY_HINT)")
	f.BoolVar(&o.noLock, "no-lock", false, "read without a lock")
	f.DurationVar(&o.retryLock, "retry-lock", 0, "while others hold the repository, try again for this `duration`")
	f.StringVar(&o.cacheDir, "cache-dir", "", "`directory` below which dengbei/ speeds up opening (default: $RESTIC_CACHE_DIR, or the user's cache)")
	f.BoolVar(&o.noCache, "no-cache", false, "keep nothing beside the repository")
	f.StringVar(&o.compression, "compression", "", "auto, off, fastest, better or max (default: $RESTIC_COMPRESSION, or auto: fastest, and better for new versions of files)")
	f.UintVar(&o.packMiB, "pack-size", 0, "`MiB` at which a pack is finished, 4 to 128 (default: $RESTIC_PACK_SIZE, or 16)")
	f.BoolVarP(&o.quiet, "quiet", "q", false, "print only listings and faults")
	f.CountVarP(&o.verbose, "verbose", "v", "print more; twice for still more")
	f.BoolVar(&o.noPassword, "insecure-no-password", false, "open a repository that restic made with an empty password")
	f.UintVar(&o.uploadKiB, "limit-upload", 0, "write to the repository at most this `rate` in KiB/s")
	f.UintVar(&o.downloadKiB, "limit-download", 0, "read from the repository at most this `rate` in KiB/s")

	// Scripts written for restic carry these. They concern its cache and its remote storage, or would turn off a check.
	const ignored = "accepted for restic's scripts; no effect"
	for _, name := range []string{"cleanup-cache", "no-extra-verify", "insecure-tls"} {
		f.Bool(name, false, ignored)
	}
	for _, name := range []string{"cacert", "tls-client-cert", "http-user-agent", "stuck-request-timeout"} {
		f.String(name, "", ignored)
	}
	f.StringP("option", "o", "", ignored)
}

// directory returns the repository's directory.
func (o *opener) directory() (string, error) {
	dir, file := o.repo, o.repoFile
	if dir != "" && file != "" {
		return "", term.Usagef("--repo and --repository-file exclude each other")
	}
	if dir == "" && file == "" {
		dir, file = o.console.Env("RESTIC_REPOSITORY"), o.console.Env("RESTIC_REPOSITORY_FILE")
	}
	if dir == "" && file != "" {
		b, err := readText(file)
		if err != nil {
			return "", fmt.Errorf("repository file: %w", err)
		}
		dir = b
	}
	if dir == "" {
		return "", term.Usagef("which repository? Give --repo PATH or set RESTIC_REPOSITORY")
	}
	return localPath(dir)
}

// localPath returns the directory that stock restic means by place. Its places elsewhere are refused: each could be a directory
// here, and the backup would be where nobody looks for it. What follows the first colon may hold a password, and is not shown.
func localPath(place string) (string, error) {
	if dir, ok := strings.CutPrefix(place, "local:"); ok {
		return dir, nil
	}
	if scheme, _, ok := strings.Cut(place, ":"); ok && !strings.Contains(scheme, "/") {
		return "", term.Usagef("repository %s:…: only directories of this machine can be opened. If this is one, put ./ before it", scheme)
	}
	return place, nil
}

// use says what a command does with the repository.
type use int

const (
	reading   use = iota
	appending     // adds files and removes none
	removing      // removes files: alone
	freeing       // removes files to make room, so also on a full disk
)

// opened is a repository that is open for a command.
type opened struct {
	*repository.Repository
	local *chunkstore.Files
	hangs chan os.Signal
}

// open opens the repository and locks it. [opened.close] must be called. Anything but reading is refused on a node's
// repository.
func (o *opener) open(ctx context.Context, u use, options repository.Options) (*opened, error) {
	dir, err := o.directory()
	if err != nil {
		return nil, err
	}
	if o.noLock && u != reading {
		return nil, term.Usagef("--no-lock is for reading: this command changes the repository")
	}
	if u != reading {
		if err := mayChange(dir); err != nil {
			return nil, err
		}
	}
	options.Lock = repository.LockOptions{Mode: repository.SharedLock, Wait: o.retryLock, Optional: u == reading, MakesRoom: u == freeing}
	switch {
	case o.noLock:
		options.Lock = repository.LockOptions{}
	case u == removing, u == freeing:
		options.Lock.Mode = repository.ExclusiveLock
	}
	repo, err := o.openLocked(ctx, dir, options)
	if err != nil {
		return nil, err
	}
	if err := repo.Lock().Missing(); err != nil {
		o.note("reading without a lock: %v", err)
	}
	return repo, nil
}

// openLocked opens the repository in dir with the lock that options ask for.
func (o *opener) openLocked(ctx context.Context, dir string, options repository.Options) (_ *opened, err error) {
	if err := o.complete(&options); err != nil {
		return nil, err
	}
	options.CacheDir = o.cache()
	files, err := chunkstore.OpenOn(o.disk(), dir)
	if err != nil {
		return nil, err
	}
	hangs := make(chan os.Signal, 1)
	// Stock restic's unlock finds out whether the process that a lock names is there by hanging up on it.
	signal.Notify(hangs, syscall.SIGHUP)
	defer func() {
		if err != nil {
			signal.Stop(hangs)
		}
	}()
	var repo *repository.Repository
	if o.masterKeyFile != "" {
		key, kerr := readMasterKey(o.masterKeyFile)
		if kerr != nil {
			return nil, kerr
		}
		repo, err = repository.OpenWithKey(ctx, o.limited(files), key, options)
	} else {
		passwords, perr := o.passwords(ctx)
		if perr != nil {
			return nil, perr
		}
		for _, password := range passwords {
			if repo, err = repository.Open(ctx, o.limited(files), password, options); !errors.Is(err, repository.ErrPassword) {
				break
			}
		}
		if errors.Is(err, repository.ErrPassword) && strings.ContainsRune(passwords[0], 0) {
			err = fmt.Errorf("%w; it holds NUL bytes, as UTF-16 without a byte order mark does: save the file as UTF-8", err)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := repo.TableErr(); err != nil {
		o.note("the index is kept in memory: %v", err)
	}
	return &opened{repo, files, hangs}, nil
}

// disk works on network shares too, and says once if a share cannot make new names durable.
func (o *opener) disk() chunkstore.Disk {
	var once sync.Once
	return chunkstore.ShareDisk{Unsynced: func(error) {
		once.Do(func() {
			o.note("this file system cannot sync directories: whether the newest files survive a power cut is up to its server")
		})
	}}
}

// complete adds to options what the command line says of every repository.
func (o *opener) complete(options *repository.Options) error {
	options.CacheDir = o.cache()
	options.KeyHint = o.keyHint
	if options.KeyHint == "" {
		options.KeyHint = o.console.Env("RESTIC_KEY_HINT")
	}
	level := o.compression
	if level == "" {
		level = o.console.Env("RESTIC_COMPRESSION")
	}
	switch level {
	case "": // what the command wants
	case "auto":
		options.Compression = repository.CompressAuto
	case "fastest":
		options.Compression = repository.CompressFast
	case "better", "max":
		options.Compression = repository.CompressBetter
	case "off":
		options.Compression = repository.CompressOff
	default:
		return term.Usagef("--compression %q: want auto, off, fastest, better or max", level)
	}
	packMiB := uint64(o.packMiB)
	if s := o.console.Env("RESTIC_PACK_SIZE"); s != "" && packMiB == 0 {
		var err error
		if packMiB, err = strconv.ParseUint(s, 10, 32); err != nil {
			return term.Usagef("RESTIC_PACK_SIZE %q: want a number of MiB", s)
		}
	}
	if packMiB != 0 {
		if packMiB < 4 || packMiB > 128 {
			return term.Usagef("--pack-size %d: want 4 to 128 MiB", packMiB)
		}
		options.PackBytes = int64(packMiB) << 20
	}
	return nil
}

// mayChange refuses the repository of a node.
func mayChange(dir string) error {
	owner, err := chunkstore.OwnerOf(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return owner.Refuse()
}

// note tells the person something that is not the result, unless told to be quiet.
func (o *opener) note(format string, args ...any) {
	if !o.quiet {
		o.console.Note(format, args...)
	}
}

// cache returns the directory for what speeds up opening, empty for none. It is one of ours below the cache that is given:
// stock restic may have its own there.
func (o *opener) cache() string {
	if o.noCache {
		return ""
	}
	dir := o.cacheDir
	if dir == "" {
		dir = o.console.Env("RESTIC_CACHE_DIR")
	}
	if dir == "" {
		var err error
		if dir, err = os.UserCacheDir(); err != nil {
			return ""
		}
	}
	return filepath.Join(dir, "dengbei")
}

// close ends the use of the repository.
func (o *opened) close() error {
	defer signal.Stop(o.hangs)
	return o.Lock().Close()
}
