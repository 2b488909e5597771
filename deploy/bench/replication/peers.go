package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/node/client/launch"
)

// copier is another program that copies a repository to a directory.
type copier struct {
	name, program, version string
	how                    string // it differs from a holder
	prepare, copy          func(from, to string) []string
	serve                  []string // arguments of its own server, if it copies from one
}

func (b *bench) copiers(address string) []copier {
	credential := filepath.Join(b.trust.of(holderCode), "node")
	none := func(string, string) []string { return nil }
	return []copier{
		{
			"rsync", b.rsync, "--version", "copies between directories, syncs and does not read back", none,
			func(from, to string) []string { return []string{"-a", "--fsync", from + "/", to} }, nil,
		},
		{
			"rclone", b.rclone, "version", "copies from its own server over TLS, is timed until that is synced, and neither hashes nor reads back", none,
			func(_, to string) []string {
				return []string{"copy", "--no-check-certificate", "--http-url", "https://" + address, ":http:", to}
			},
			[]string{"serve", "http", "--addr", address, "--cert", credential + ".crt", "--key", credential + ".key", b.path("owner")},
		},
		{
			"restic", b.restic, "version", "copies between directories, decrypts and encrypts again", func(_, to string) []string { return []string{"-q", "-r", to, "init"} },
			func(from, to string) []string {
				return []string{"-q", "--no-cache", "-r", to, "copy", "--from-repo", from}
			}, nil,
		},
	}
}

// peers copies the repository with the programs that are here.
func (b *bench) peers(ctx context.Context, ours float64, made answer) error {
	ports, err := launch.FreePorts(1)
	if err != nil {
		return err
	}
	address := fmt.Sprint("127.0.0.1:", ports[0])
	for _, c := range b.copiers(address) {
		peer, err := process.FindPeer(ctx, c.name, c.program, c.version)
		if err != nil {
			b.out.NotCompared(c.name, err)
			continue
		}
		if c.serve != nil {
			stop, err := listening(exec.CommandContext(ctx, peer.Path, c.serve...), address)
			if err != nil {
				return fmt.Errorf("%s: %w", peer.Version, err)
			}
			defer stop()
		}
		var rates, readBack []float64
		for range b.runs {
			took, reading, err := b.copyWith(ctx, peer, c)
			if err != nil {
				return fmt.Errorf("%s: %w", peer.Version, err)
			}
			rates = append(rates, answer{Bytes: made.Bytes, Seconds: took.Seconds()}.rate())
			readBack = append(readBack, answer{Bytes: made.Bytes, Seconds: (took + reading).Seconds()}.rate())
		}
		b.out.Note("%s %s", c.name, c.how)
		for i, theirs := range []float64{median(rates), median(readBack)} {
			name := "the same beside " + c.name + []string{"", ", whose copy is then read back and hashed"}[i]
			b.out.Add(report.Row{Name: name, Ours: ours, Unit: "MiB/s", Peer: theirs, PeerName: peer.Version, Ratio: ours / theirs})
		}
	}
	return nil
}

// copyWith returns how long it takes until a copy is on disk, and how long to read it back.
func (b *bench) copyWith(ctx context.Context, peer process.Peer, c copier) (copying, reading time.Duration, _ error) {
	to, err := os.MkdirTemp(b.dir, c.name)
	if err != nil {
		return 0, 0, err
	}
	defer os.RemoveAll(to)
	to = filepath.Join(to, "copy")
	command := func(args []string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, peer.Path, args...)
		cmd.Env = append(os.Environ(), "RESTIC_PASSWORD="+password, "RESTIC_FROM_PASSWORD="+password)
		return cmd
	}
	syscall.Sync() // what others have written
	if args := c.prepare(b.path("owner"), to); args != nil {
		if _, err := process.Measure(command(args)); err != nil {
			return 0, 0, err
		}
	}
	cost, err := process.Measure(command(c.copy(b.path("owner"), to)))
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	syscall.Sync() // a copy that a power cut takes is none
	copying = cost.Wall + time.Since(began)
	if err := process.Evict(to); err != nil {
		return 0, 0, err
	}
	began = time.Now()
	err = hashAll(to)
	return copying, time.Since(began), err
}

// hashAll reads the files below dir, as many at once as a holder does.
func hashAll(dir string) error {
	var reading errgroup.Group
	reading.SetLimit(4)
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			reading.Go(func() error {
				f, err := os.Open(path)
				if err != nil {
					return err
				}
				defer f.Close()
				_, err = io.CopyBuffer(sha256.New(), struct{ io.Reader }{f}, make([]byte, 1<<20))
				return err
			})
		}
		return err
	})
	return errors.Join(err, reading.Wait())
}

// listening starts a server, and returns when it takes connections.
func listening(server *exec.Cmd, address string) (stop func(), err error) {
	if err := server.Start(); err != nil {
		return nil, err
	}
	stop = func() { _, _ = server.Process.Kill(), server.Wait() } // it has nothing to say
	for range 300 {
		var conn net.Conn
		if conn, err = net.Dial("tcp", address); err == nil {
			return stop, conn.Close()
		}
		time.Sleep(100 * time.Millisecond)
	}
	stop()
	return nil, err
}
