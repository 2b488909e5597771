// Package clamd asks a running clamav-daemon whether files hold malicious programs. It sends bytes and never a path, so the daemon needs no right to
// read anything.
package clamd

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"dengbei/registry/inspection/fournature"
)

// ErrAddress is returned for an address that is not on this machine: records are sent to it in the clear.
var ErrAddress = errors.New("clamd address: want the path of a socket, or a loopback address and port such as 127.0.0.1:3310")

// How long the daemon may take to accept bytes, and to come to a verdict once it has them all.
const (
	writePatience   = 30 * time.Second
	verdictPatience = 5 * time.Minute
)

// maxReplyBytes bounds an answer, which is one line.
const maxReplyBytes = 4 << 10

// Daemon is a clamav-daemon. Its methods may be called concurrently; each scan has a connection of its own.
type Daemon struct {
	network, address string

	reportedLimit atomic.Pointer[time.Time] // when it last did so for the probe
}

// New returns the daemon at an address: the absolute path of its socket, or a loopback address and port. Nothing is dialled.
func New(address string) (*Daemon, error) {
	if filepath.IsAbs(address) {
		return &Daemon{network: "unix", address: address}, nil
	}
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().IsLoopback() || at.Port() == 0 {
		return nil, fmt.Errorf("%q: %w", address, ErrAddress)
	}
	return &Daemon{network: "tcp", address: address}, nil
}

func (d *Daemon) dial(ctx context.Context, command string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: writePatience}).DialContext(ctx, d.network, d.address)
	if err != nil {
		return nil, fmt.Errorf("clamd: %w", err)
	}
	if err = conn.SetDeadline(time.Now().Add(writePatience)); err == nil {
		_, err = io.WriteString(conn, command)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("clamd: %w", err)
	}
	return conn, nil
}

// unavailable is the answer to a command that the daemon's configuration turns off.
const unavailable = "COMMAND UNAVAILABLE"

// ask returns the answer to a command that sends no file.
func (d *Daemon) ask(ctx context.Context, command string) (string, error) {
	conn, err := d.dial(ctx, command)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return readReply(conn)
}

// Version implements [fournature.Scanner]. The daemon answers "ClamAV 1.4.6/27500/Thu Jan  2 09:33:14 2025", and without the last two parts if its
// signatures are nobody's release.
func (d *Daemon) Version(ctx context.Context) (fournature.Tool, time.Time, error) {
	reply, err := d.ask(ctx, "zVERSION\x00")
	if reply == unavailable { // by EnableVersionCommand
		reply, err = d.ask(ctx, "zVERSIONCOMMANDS\x00")
		reply, _, _ = strings.Cut(reply, "| COMMANDS:")
	}
	if err != nil {
		return fournature.Tool{}, time.Time{}, err
	}
	if reply == unavailable {
		return fournature.Tool{Name: "ClamAV"}, time.Time{}, nil
	}

	engine, signatures, _ := strings.Cut(reply, "/")
	name, version, ok := strings.Cut(engine, " ")
	if !ok {
		return fournature.Tool{}, time.Time{}, fmt.Errorf("clamd: its version is %.80q", reply)
	}
	tool := fournature.Tool{Name: name, Version: version, Data: signatures}
	_, date, _ := strings.Cut(signatures, "/")
	made, err := time.Parse(time.ANSIC, date)
	if err != nil {
		return tool, time.Time{}, nil // it does not say
	}
	return tool, made, nil
}

// Scan implements [fournature.Scanner].
func (d *Daemon) Scan(ctx context.Context) (fournature.Scan, error) {
	conn, err := d.dial(ctx, "zINSTREAM\x00")
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	return &scan{conn: conn, stop: stop}, nil
}

type scan struct {
	conn net.Conn
	stop func() bool
}

// Write sends a piece of the file: its length in four bytes, and the piece.
func (s *scan) Write(b []byte) (int, error) {
	if len(b) == 0 { // an empty piece would end the file
		return 0, nil
	}
	if err := s.conn.SetDeadline(time.Now().Add(writePatience)); err != nil {
		return 0, fmt.Errorf("clamd: %w", err)
	}
	pieces := net.Buffers{binary.BigEndian.AppendUint32(nil, uint32(len(b))), b}
	if _, err := pieces.WriteTo(s.conn); err != nil {
		return 0, s.refusal(err)
	}
	return len(b), nil
}

// refusal finds out why the daemon takes no more bytes: it says so before it hangs up.
func (s *scan) refusal(cause error) error {
	reply, err := readReply(s.conn)
	if err != nil {
		return fmt.Errorf("clamd: %w", cause)
	}
	_, err = verdict(reply)
	return err
}

// Verdict implements [fournature.Scan].
func (s *scan) Verdict() (string, error) {
	if err := s.conn.SetDeadline(time.Now().Add(verdictPatience)); err != nil {
		return "", fmt.Errorf("clamd: %w", err)
	}
	if _, err := s.conn.Write(make([]byte, 4)); err != nil {
		return "", s.refusal(err)
	}
	reply, err := readReply(s.conn)
	if err != nil {
		return "", err
	}
	return verdict(reply)
}

// Close implements [fournature.Scan].
func (s *scan) Close() error {
	s.stop()
	return s.conn.Close()
}

// readReply reads one answer, which ends with a zero byte.
func readReply(r io.Reader) (string, error) {
	reply, err := bufio.NewReader(io.LimitReader(r, maxReplyBytes)).ReadString(0)
	if err != nil {
		return "", fmt.Errorf("clamd ended without an answer: %w", err)
	}
	return strings.TrimSuffix(reply, "\x00"), nil
}

// limitExceeded begins the name under which a daemon with AlertExceedsMax reports what it has not looked through. Without, it calls that clean.
const limitExceeded = "Heuristics.Limits.Exceeded"

// verdict reads "stream: OK", "stream: NAME FOUND" or an error. Whatever else it says is no clean file.
func verdict(reply string) (string, error) {
	answer := strings.TrimPrefix(reply, "stream: ")
	name, found := strings.CutSuffix(answer, " FOUND")
	switch {
	case found && strings.HasPrefix(name, limitExceeded):
		return "", fmt.Errorf("clamd: %s: %w", name, fournature.ErrScanLimit)
	case found:
		return name, nil
	case answer == "OK":
		return "", nil
	case strings.Contains(reply, "size limit exceeded"):
		return "", fmt.Errorf("clamd: %w", fournature.ErrScanLimit)
	default:
		return "", fmt.Errorf("clamd answers %.200q", reply)
	}
}
