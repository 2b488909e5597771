package render

import (
	"errors"
	"fmt"
	"time"

	"dengbei/node/internal/render/document"
)

// The parent and the worker exchange gob values on the worker's standard input and output. The parent sends its Config once, and then a
// request for each file. The worker answers with messages, of which the last has the result.

// blockBytes is the unit in which the worker reads a file.
const blockBytes = 256 << 10

type request struct {
	Name      string
	Kind      document.Kind
	SizeBytes int64
	View      *View      // nil asks for the text
	Measure   bool       // asks for that instead
	Heads     *HeadQuery // asks for those instead
	Facsimile int        // asks for that of a page, from 1
	Widen     bool       // with Freeze
	Freeze    bool       // asks for the frozen copy of an Office file, or the update of the fonts of a PDF

	Known     []Scan // with the text
	Part      Part   // likewise
	Recognise bool   // has OCR read the other scanned pages
	pages     PageSink
}

// message has one of its fields set.
type message struct {
	Read   *read         // the parent answers with the block's bytes
	Step   time.Duration // a new step begins, which may take so long
	Claim  *Scan         // the parent answers whether to read that page
	Scan   *Scan         // the parent answers whether to go on
	Result *result
}

type read struct{ Block int64 }

type result struct {
	Extract
	Page    Page
	Measure Measure
	Heads   Heads
	Frozen  []byte

	Facsimile document.Facsimile

	Failure string
	Cause   int // of Failure: an index into causes, from 1; 0 if the file is not the cause

	MemoryBytes int64 // that the worker holds afterwards
}

func causes() []error {
	return []error{ErrUnsupported, ErrEncrypted, ErrLimit, ErrNoPage, ErrDamaged}
}

func (r *result) fail(err error) {
	r.Failure = err.Error()
	for i, cause := range causes() {
		if errors.Is(err, cause) {
			r.Cause = i + 1
			return
		}
	}
}

func (r *result) err() error {
	switch {
	case r.Failure == "":
		return nil
	case r.Cause < 1 || r.Cause > len(causes()):
		return fmt.Errorf("render worker: %.300s", r.Failure)
	}
	return fileError{fmt.Sprintf("%.300s", r.Failure), causes()[r.Cause-1]}
}

// fileError is an error of the worker, whose text already names the cause.
type fileError struct {
	text  string
	cause error
}

func (e fileError) Error() string { return e.text }
func (e fileError) Unwrap() error { return e.cause }
