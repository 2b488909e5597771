package render

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// instanceMark is the environment variable that makes a process an instance of the render service. Its standard input is the connection.
const instanceMark = "DENGBEI_RENDER_INSTANCE"

func init() {
	if os.Getenv(instanceMark) == "" {
		return
	}
	if err := serveJob(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serveJob(conn *os.File) error {
	std, err := receivePipes(conn)
	if err != nil {
		return err
	}
	defer std.close()
	var j job
	if err := gob.NewDecoder(conn).Decode(&j); err != nil {
		return err
	}

	if j.Worker != nil && j.Worker.Background {
		lowerSessionPriority()
	}
	// Converters have the same user, and must not open the pipes through /proc.
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		cancel()
	}()

	done, err := j.run(ctx, std)
	if err != nil {
		done.Failure = err.Error()
	}
	return gob.NewEncoder(conn).Encode(done)
}

// lowerSessionPriority is needed because each instance is a session, and a nice value may count only within one. See "autogroup" in sched(7).
func lowerSessionPriority() {
	const interval, attempts = 100 * time.Millisecond, 100 // Linux allows the whole machine one change in each interval
	for range attempts {
		if err := os.WriteFile("/proc/self/autogroup", []byte("19"), 0); !errors.Is(err, unix.EAGAIN) {
			return
		}
		time.Sleep(interval)
	}
}

func receivePipes(conn *os.File) (pipes, error) {
	const descriptorBytes = 4
	control := make([]byte, unix.CmsgSpace(2*descriptorBytes))
	_, size, _, _, err := unix.Recvmsg(int(conn.Fd()), make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
	if err != nil {
		return pipes{}, fmt.Errorf("receive the node's pipes: %w", err)
	}

	var fds []int
	if messages, _ := unix.ParseSocketControlMessage(control[:size]); len(messages) == 1 {
		fds, _ = unix.ParseUnixRights(&messages[0])
	}
	if len(fds) != 2 {
		return pipes{}, errors.New("the node has sent no pipes")
	}
	return pipes{in: os.NewFile(uintptr(fds[0]), "input"), out: os.NewFile(uintptr(fds[1]), "output")}, nil
}

func (j job) run(ctx context.Context, std pipes) (done report, err error) {
	for _, variable := range j.Env {
		name, value, _ := strings.Cut(variable, "=")
		if err := os.Setenv(name, value); err != nil {
			return done, err
		}
	}

	switch {
	case j.Worker != nil:
		done.Exit, err = j.Worker.runHere(ctx, std, os.TempDir(), cacheVariable+"="+os.Getenv(cacheVariable))
	case j.Tool != nil:
		done.Tool, err = j.Tool.runHere(ctx, std)
	case j.Probe != nil:
		done.Probe = j.Probe.runHere()
	default:
		err = errors.New("unknown job: restart the node")
	}
	return done, err
}

func (j probeJob) runHere() (found probeResult) {
	found.Exposed = os.Getuid() == j.User || unix.Access(j.DataDir, unix.X_OK) == nil
	for _, family := range []int{unix.AF_INET, unix.AF_INET6} {
		if fd, err := unix.Socket(family, unix.SOCK_STREAM, 0); err == nil {
			found.Exposed = true
			_ = unix.Close(fd)
		}
	}

	for _, path := range j.Needed {
		if unix.Access(path, unix.R_OK) != nil {
			found.Unreadable = append(found.Unreadable, path)
		}
	}
	return found
}
