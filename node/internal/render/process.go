package render

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"time"
)

// process is the node's connection to a worker process.
type process struct {
	stop    context.CancelFunc
	stdin   *os.File
	stdout  *os.File
	answers *io.LimitedReader
	enc     *gob.Encoder
	dec     *gob.Decoder

	exited chan struct{} // closed when the fields below are set
	exit   workerExit
	err    error // why there is no exit; never the file's fault
}

func startProcess(ctx context.Context, c Config, background bool) (*process, error) {
	own, workers, err := newPipes()
	if err != nil {
		return nil, err
	}
	running, stop := context.WithCancel(context.Background())
	p := &process{stop: stop, stdin: own.out, stdout: own.in, answers: &io.LimitedReader{R: own.in, N: maxAnswerBytes}, exited: make(chan struct{})}
	p.enc, p.dec = gob.NewEncoder(p.stdin), gob.NewDecoder(bufio.NewReader(p.answers))
	go func() {
		defer close(p.exited)
		defer workers.close()
		p.exit, p.err = workerJob{MemoryBytes: c.MemoryBytes, Background: background}.run(running, workers, c.WorkDir)
	}()

	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, p.kill)()
	if err = p.enc.Encode(c); err == nil {
		err = p.dec.Decode(&message{})
	}
	if err != nil {
		if p.end(); p.exit.OverLimit != 0 {
			return nil, p.exit.blame()
		}
		return nil, fmt.Errorf("%w %s", cmp.Or(p.err, err), p.exit.firstLine())
	}
	return p, nil
}

// exchange sends a request and serves the worker's reads until it has a result.
func (p *process) exchange(req request, content io.ReaderAt, timer *time.Timer) (result, error) {
	if p.answers.N = maxAnswerBytes; req.Freeze {
		p.answers.N += req.SizeBytes
	} else if req.Facsimile != 0 {
		p.answers.N += maxFacsimileBytes
	}
	if err := p.enc.Encode(req); err != nil {
		p.end()
		return result{}, fmt.Errorf("render worker has ended: %w", cmp.Or(p.err, err))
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
		case m.Claim != nil:
			if !req.Recognise || p.enc.Encode(req.pages.Claim(*m.Claim)) != nil {
				return result{}, p.crash()
			}
		case m.Scan != nil:
			if !req.Recognise || p.enc.Encode(req.pages.Keep(*m.Scan)) != nil {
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

// crash says why the worker stopped answering.
func (p *process) crash() error {
	if p.end(); p.err != nil {
		return p.err
	}
	return p.exit.blame()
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
	p.stop()
	_ = p.stdin.Close()
	_ = p.stdout.Close()
}

func (p *process) end() {
	p.kill()
	<-p.exited
}
