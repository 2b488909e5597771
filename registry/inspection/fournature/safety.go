package fournature

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"dengbei/registry/internal/clip"
)

// Scanner is an engine that looks for malicious programs. Its methods may be called concurrently.
type Scanner interface {
	// Version names the engine and its signatures, and when these were made; the zero time if it does not say.
	Version(ctx context.Context) (Tool, time.Time, error)
	// Scan begins with one file.
	Scan(ctx context.Context) (Scan, error)
}

// limitedScanner is a [Scanner] that may be set up to call a file clean which it has not looked through.
type limitedScanner interface {
	ReportsLimits(ctx context.Context) (bool, error)
}

// Scan takes the bytes of one file. It is used by one goroutine.
type Scan interface {
	io.Writer
	// Verdict ends the file and names what was found in it, or returns "".
	Verdict() (string, error)
	// Close releases what the scan holds, whether it came to a verdict or not.
	Close() error
}

// ErrScanLimit is returned by a [Scan] whose engine takes no file that is as large.
var ErrScanLimit = errors.New("larger than the engine takes")

const (
	// maxScanFailures is after how many failures an engine is not asked again during one inspection: each may have cost its patience.
	maxScanFailures = 3
	// oldSignatures is from when on the signatures of an engine are too old to rely on.
	oldSignatures = 30 * 24 * time.Hour
)

// DefaultScanLimitBytes is MaxFileSize as clamd is usually set up.
const DefaultScanLimitBytes = 25 << 20

// beyondScanner says of a file or member that is larger than the scanner's limit that it was not scanned.
func (in *inspection) beyondScanner(sizeBytes int64) []problem {
	limit := cmp.Or(in.opt.ScanLimitBytes, DefaultScanLimitBytes)
	if in.opt.Scanner == nil || sizeBytes <= limit {
		return nil
	}
	return []problem{{item: "4-2", code: "scan_beyond_limit", result: Open,
		params: map[string]string{"size": strconv.FormatInt(sizeBytes, 10), "limit": strconv.FormatInt(limit, 10)}}}
}

// startEngine asks the engine who it is.
func (in *inspection) startEngine(ctx context.Context) {
	if in.opt.Scanner == nil {
		return
	}
	in.engineTool, in.engineFrom, in.engineErr = in.opt.Scanner.Version(ctx)
	if limited, ok := in.opt.Scanner.(limitedScanner); ok && in.engineErr == nil {
		var reports bool
		reports, in.engineErr = limited.ReportsLimits(ctx)
		in.engineSilent = in.engineErr == nil && !reports
	}
	if in.engineErr != nil {
		in.scanFailures.Store(maxScanFailures)
	}
}

// engine is 4-1: there is an engine, and its signatures are not old.
func (in *inspection) engine(i *ItemResult) {
	switch {
	case in.opt.Scanner == nil:
		i.leave(Open, string(needEngine))
	case in.engineErr != nil:
		i.find("scan_failed", Open, -1, "", map[string]string{"problem": in.engineErr.Error()})
	case in.engineFrom.IsZero():
		i.find("signatures_undated", Warn, -1, "", map[string]string{"engine": in.engineTool.Name + " " + in.engineTool.Version})
	case in.opt.Now.Sub(in.engineFrom) > oldSignatures:
		days := int(in.opt.Now.Sub(in.engineFrom).Hours() / 24)
		i.find("signatures_old", Warn, -1, "", map[string]string{"date": in.engineFrom.UTC().Format(time.DateOnly), "days": strconv.Itoa(days)})
	}
}

// viruses is 4-2: the engine has seen every byte and found nothing.
func (in *inspection) viruses(i *ItemResult) {
	if in.opt.Scanner == nil {
		i.leave(Open, string(needEngine))
		return
	}
	in.contents(i)
	if in.engineSilent {
		i.find("scan_limits_unreported", Open, -1, "", nil)
	}
	i.Files = in.here // the engine unpacks containers itself
}

// watch is the scan of one file while it is read. A nil watch is one that nobody asked for.
type watch struct {
	in   *inspection
	scan Scan
	err  error
}

var errGivenUp = errors.New("the engine failed several times and was not asked again")

func (in *inspection) watch(ctx context.Context) *watch {
	if in.opt.Scanner == nil {
		return nil
	}
	w := &watch{in: in}
	if in.scanFailures.Load() >= maxScanFailures {
		w.err = errGivenUp
		return w
	}
	w.scan, w.err = in.opt.Scanner.Scan(ctx)
	return w
}

func (w *watch) write(b []byte) {
	if w != nil && w.err == nil && len(b) > 0 {
		_, w.err = w.scan.Write(b)
	}
}

// end returns what the scan found, and that it found out nothing if so.
func (w *watch) end() []problem {
	if w == nil {
		return nil
	}
	var name string
	if w.err == nil {
		name, w.err = w.scan.Verdict()
	}
	switch {
	case errors.Is(w.err, ErrScanLimit):
		return []problem{{item: "4-2", code: "scan_too_large", result: Open}}
	case w.err != nil:
		if !errors.Is(w.err, errGivenUp) {
			w.in.scanFailures.Add(1)
		}
		return []problem{{item: "4-2", code: "scan_failed", result: Open, params: map[string]string{"problem": w.err.Error()}}}
	case name != "":
		return []problem{{item: "4-2", code: "virus_found", result: Fail, params: map[string]string{"name": clip.Bytes(name)}}}
	}
	return nil
}

func (w *watch) close() {
	if w != nil && w.scan != nil {
		w.scan.Close() // the verdict is known, or its error is
	}
}
