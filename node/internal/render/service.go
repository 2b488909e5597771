package render

import (
	"errors"
	"os"
)

// The render service runs workers and converters under a user of its own, without a network. systemd starts one instance for each
// connection to its socket. The node sends two pipes and a job, and the instance answers with a report when the job has ended. Closing the
// connection ends the job.

const (
	socketVariable = "DENGBEI_RENDER_SOCKET" // if it is set, the node runs no worker or converter itself
	cacheVariable  = "CACHE_DIRECTORY"       // set by systemd
)

// ErrUnavailable is returned while the render service does not work. It says nothing about the file, which is to be tried again.
var ErrUnavailable = errors.New("no answer from dengbei-render.socket")

func hasService() bool { return os.Getenv(socketVariable) != "" }

// job has one of its pointers set.
type job struct {
	Env    []string
	Worker *workerJob
	Tool   *toolJob
	Probe  *probeJob
}

type report struct {
	Exit    workerExit
	Tool    toolResult
	Probe   probeResult
	Failure string // of the instance
}

// pipes are the input and the output of one side of a job.
type pipes struct{ in, out *os.File }

// newPipes returns two sides, each of which reads what the other writes.
func newPipes() (a, b pipes, err error) {
	if a.in, b.out, err = os.Pipe(); err != nil {
		return a, b, err
	}
	if b.in, a.out, err = os.Pipe(); err != nil {
		return a, b, errors.Join(err, a.in.Close(), b.out.Close())
	}
	return a, b, nil
}

func (p pipes) close() {
	_ = p.in.Close()
	_ = p.out.Close()
}
