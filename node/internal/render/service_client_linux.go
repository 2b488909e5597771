package render

import (
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// delegate has the render service do a job.
func delegate(ctx context.Context, j job, std pipes) (report, error) {
	done, err := callService(ctx, j, std)
	switch {
	case err != nil:
		return report{}, fmt.Errorf("%w: %v", ErrUnavailable, err) // not wrapped: callers would take EOF or ENOENT for the file's
	case done.Failure != "":
		return report{}, fmt.Errorf("dengbei-render@.service: %.300s", done.Failure)
	}
	return done, nil
}

func callService(ctx context.Context, j job, std pipes) (done report, _ error) {
	const (
		maxReportBytes = 64 << 10
		stopTimeout    = 10 * time.Second
	)
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: os.Getenv(socketVariable)})
	if err != nil {
		return done, err
	}
	defer conn.Close()

	// Half of the connection stays open, because the report tells a worker's crash from a stop of the service.
	defer context.AfterFunc(ctx, func() {
		_ = conn.CloseWrite()
		_ = conn.SetDeadline(time.Now().Add(stopTimeout))
	})()

	if _, _, err := conn.WriteMsgUnix([]byte{0}, syscall.UnixRights(int(std.in.Fd()), int(std.out.Fd())), nil); err != nil {
		return done, err
	}
	j.Env = programPaths()
	if err := gob.NewEncoder(conn).Encode(j); err != nil {
		return done, err
	}
	err = gob.NewDecoder(io.LimitReader(conn, maxReportBytes)).Decode(&done)
	return done, err
}
