package render

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"dengbei/node/internal/render/sandbox"
)

// toolJob is one run of a converter or the validator in the render service. A converter's input is the file, and its output the PDF/A.
type toolJob struct {
	Converter  Converter
	Tool       Tool
	SizesBytes []int64 // of the files that follow each other in the validator's input
}

type toolResult struct {
	Verdicts []verdict // of the validator
	Failed   bool
	Cause    *ToolError // of the failure, if it is known
}

// delegate has the render service do the job, and writes its output to a new file.
func (j toolJob) delegate(ctx context.Context, content io.Reader, output string) ([]verdict, error) {
	if err := os.Mkdir(filepath.Dir(output), 0o700); err != nil {
		return nil, err
	}
	own, theirs, err := newPipes()
	if err != nil {
		return nil, err
	}
	// The instance keeps the limit itself, for the tool and for its diagnosis. This one is for an instance that hangs.
	limited, cancel := context.WithTimeout(ctx, 2*j.Converter.Timeout+startTimeout)
	defer cancel()
	defer context.AfterFunc(limited, own.close)()

	var errSend, errReceive error
	var copying sync.WaitGroup
	copying.Go(func() {
		defer own.out.Close()
		_, errSend = io.Copy(own.out, content)
	})
	copying.Go(func() {
		defer own.in.Close()
		errReceive = writeNew(output, io.LimitReader(own.in, 2*sandbox.MaxOutputBytes)) // notes are added to what the tool has written
	})
	done, err := delegate(limited, job{Tool: &j}, theirs)
	theirs.close()
	copying.Wait()

	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil:
		return nil, &ToolError{CauseTime, j.Converter.Timeout.String()}
	case errReceive != nil:
		return nil, errReceive
	case errSend != nil && !errors.Is(errSend, syscall.EPIPE): // the tool has seen only a part of the file
		return nil, errSend
	case err != nil:
		return nil, &ToolError{CauseCannotStart, err.Error()}
	case done.Tool.Cause != nil:
		return nil, done.Tool.Cause
	case done.Tool.Failed:
		return nil, ErrConverter
	}
	return done.Tool.Verdicts, errSend
}

// runHere does the job in an instance.
func (j toolJob) runHere(ctx context.Context, std pipes) (toolResult, error) {
	verdicts, err := j.runTool(ctx, std)

	cause, known := errors.AsType[*ToolError](err)
	switch {
	case errors.Is(err, syscall.ENOSPC), known && cause.Cause == CauseDiskFull: // the service's temporary files are in memory
		return toolResult{Failed: true, Cause: &ToolError{Cause: CauseTempFull}}, nil
	case known, errors.Is(err, ErrConverter):
		return toolResult{Failed: true, Cause: cause}, nil
	case errors.Is(err, ErrNotInstalled): // the node has found it
		return toolResult{}, fmt.Errorf("cannot read the program of %s; see `dengbei node doctor`", j.Tool.Package())
	}
	return toolResult{Verdicts: verdicts}, err
}

func (j toolJob) runTool(ctx context.Context, std pipes) ([]verdict, error) {
	parent, err := os.MkdirTemp("", "dengbei-convert-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(parent)
	dir := filepath.Join(parent, "work")

	if j.Tool == VeraPDF {
		if len(j.SizesBytes) == 0 { // a node of an earlier release would take an empty answer for a pass
			return nil, errors.New("no files to validate: restart the node")
		}
		return j.Converter.verdicts(ctx, std.in, j.SizesBytes, dir)
	}
	path, err := j.Converter.ToPDFA(ctx, j.Tool, std.in, dir)
	if err != nil {
		return nil, err
	}
	result, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer result.Close()
	_, err = io.Copy(std.out, result)
	return nil, err
}
