package render

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// process is a running worker process.
type process struct {
	cmd     *exec.Cmd
	tempDir string
	stdin   io.Closer
	stdout  io.Closer
	answers *io.LimitedReader
	enc     *gob.Encoder
	dec     *gob.Decoder
	stderr  prefixWriter // complete when exited is closed
	exited  chan struct{}
}

func startProcess(ctx context.Context, c Config) (*process, error) {
	self, err := executable()
	if err != nil {
		return nil, err
	}
	p := &process{cmd: exec.Command(self), exited: make(chan struct{})}
	p.cmd.Args = []string{"dengbei-render"}
	// The worker creates the directory only if it runs LibreOffice.
	p.tempDir = filepath.Join(os.TempDir(), "dengbei-render-"+rand.Text())
	// The node's environment may hold passwords.
	p.cmd.Env = []string{workerMark + "=" + p.tempDir, "LANG=C.UTF-8"}
	for _, name := range []string{"PATH", "TESSDATA_PREFIX"} {
		if value, ok := os.LookupEnv(name); ok {
			p.cmd.Env = append(p.cmd.Env, name+"="+value)
		}
	}
	p.cmd.Stderr, p.cmd.WaitDelay = &p.stderr, time.Second
	isolate(p.cmd)
	stdin, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, errors.Join(err, stdin.Close())
	}
	p.stdin, p.stdout, p.answers = stdin, stdout, &io.LimitedReader{R: stdout, N: maxAnswerBytes}
	p.enc, p.dec = gob.NewEncoder(stdin), gob.NewDecoder(bufio.NewReader(p.answers))
	started := make(chan error)
	go func() {
		// Linux signals the child when the thread that started it ends, so keep this one.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.exited)
		err := p.cmd.Start()
		if started <- err; err == nil {
			_ = p.cmd.Wait() // crash reads the exit status
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, p.kill)()
	if err = p.enc.Encode(c); err == nil {
		err = p.dec.Decode(&message{})
	}
	if err != nil {
		p.end()
		return nil, fmt.Errorf("%w: %s", err, p.stderr.firstLine())
	}
	return p, nil
}

// exchange sends a request and serves the worker's reads until it has a result.
func (p *process) exchange(req request, content io.ReaderAt, timer *time.Timer) (result, error) {
	if p.answers.N = maxAnswerBytes; req.Freeze {
		p.answers.N += req.SizeBytes
	}
	if err := p.enc.Encode(req); err != nil {
		return result{}, fmt.Errorf("render worker has ended: %w", err)
	}
	buf := make([]byte, min(blockBytes, req.SizeBytes))
	for {
		var m message
		if err := p.dec.Decode(&m); err != nil {
			return result{}, p.crash()
		}
		switch {
		case m.Result != nil:
			return *m.Result, nil
		case m.Scan != nil:
			if !req.Recognise || p.enc.Encode(req.keep(*m.Scan)) != nil {
				return result{}, p.crash()
			}
		case m.Read == nil:
			timer.Reset(m.Step)
		case m.Read.Block < 0 || m.Read.Block > req.SizeBytes/blockBytes:
			return result{}, p.crash()
		default:
			offset := m.Read.Block * blockBytes
			block := buf[:min(blockBytes, req.SizeBytes-offset)]
			if n, err := content.ReadAt(block, offset); n < len(block) {
				return result{}, fmt.Errorf("read %s: %w", req.Name, err)
			}
			if err := p.enc.Encode(block); err != nil {
				return result{}, p.crash()
			}
		}
	}
}

// watchMemory calls exceeded if the process uses more than limit before ctx ends.
func (p *process) watchMemory(ctx context.Context, limit int64, exceeded func(error)) {
	for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; {
		select {
		case <-ctx.Done():
		case <-tick:
			if memoryOf(p.cmd.Process) > limit {
				exceeded(fmt.Errorf("%w: it needs more than %d MiB of memory", ErrLimit, limit>>20))
			}
		}
	}
}

// crash says why the worker stopped answering.
func (p *process) crash() error {
	p.end()
	if text := string(p.stderr.text); strings.Contains(text, "out of memory") || strings.Contains(text, "cannot allocate memory") {
		return fmt.Errorf("%w: it needs too much memory", ErrLimit)
	}
	return fmt.Errorf("%w: the render worker crashed (%s) %s", ErrDamaged, p.cmd.ProcessState, p.stderr.firstLine())
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// kill ends the process and unblocks whoever talks to it.
func (p *process) kill() {
	if !p.hasExited() {
		killGroup(p.cmd.Process)
	}
	_ = p.stdin.Close()
	_ = p.stdout.Close()
}

func (p *process) end() {
	p.kill()
	<-p.exited
	_ = os.RemoveAll(p.tempDir) // the system clears its temporary directory too
}

// prefixWriter keeps the beginning of what is written to it.
type prefixWriter struct{ text []byte }

func (w *prefixWriter) Write(b []byte) (int, error) {
	w.text = append(w.text, b[:min(len(b), 4096-len(w.text))]...)
	return len(b), nil
}

func (w *prefixWriter) firstLine() string {
	line, _, _ := strings.Cut(string(w.text), "\n")
	return fmt.Sprintf("%.200s", line)
}
