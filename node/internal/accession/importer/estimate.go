package importer

import (
	"context"
	"io"
	"math"
	"runtime"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
)

// What a run is assumed to take until it is measured. They are figures of a small server.
const (
	assumedBytesPerSecond = 30 << 20 // through inspection and registration
	fileCostBytes         = 64 << 10 // a file takes as long as so many bytes more
	ocrSecondsPerPage     = 0.3      // on one core, for the head of a page
	ppocrSecondsPerPage   = 1.0      // dengbei-ocr reads all of the head, and Tesseract only what looks like a mark
	readsOfEachFile       = 2        // for its digests, and for its copy
)

func workOf(files uint64, sizeBytes int64) float64 {
	return float64(files)*fileCostBytes + float64(sizeBytes)
}

// meter measures the speed of a run, without the time in which it was not to run.
type meter struct {
	since   time.Time // zero while it stands
	elapsed time.Duration
	work    float64       // of the finished records
	took    time.Duration // until the last of them
}

func (m *meter) start() {
	if m.since.IsZero() {
		m.since = time.Now()
	}
}

func (m *meter) stop() {
	if !m.since.IsZero() {
		m.elapsed, m.since = m.elapsed+time.Since(m.since), time.Time{}
	}
}

func (m *meter) add(items []*importplan.Item) {
	for _, it := range items {
		for _, f := range it.Files {
			m.work += workOf(1, f.SizeBytes)
		}
	}
	if m.took = m.elapsed; !m.since.IsZero() {
		m.took += time.Since(m.since)
	}
}

// readRate reads the first waiting files for a moment, and returns the work per second, or 0.
func readRate(ctx context.Context, plan *importplan.Plan, source *importplan.Source) (float64, error) {
	const sampleWork, sampleTime = 64 << 20, time.Second
	items, err := plan.Next(nil)
	if err != nil {
		return 0, err
	}
	began, work := time.Now(), 0.0
	for _, it := range items {
		for _, planned := range it.Files {
			if work >= sampleWork || time.Since(began) > sampleTime {
				break
			}
			if f, err := source.Open(ctx, planned.Path); err == nil { // the run names what is wrong
				n, _ := io.CopyN(io.Discard, f, sampleWork/8)
				work += workOf(1, n)
				f.Close()
			}
		}
	}
	return work / max(time.Since(began), time.Millisecond).Seconds(), ctx.Err()
}

// secondsLeft returns how long the waiting items take, with the hours and the rate.
func (s *Service) secondsLeft(p progress, left *nodepb.ImportCount) (_ int64, measured bool) {
	work := workOf(left.GetFiles(), left.GetSizeBytes())
	seconds := work / assumedBytesPerSecond
	if p.Outcome.ReadRate > 0 {
		seconds = max(seconds, readsOfEachFile*work/p.Outcome.ReadRate)
	}
	if s.c.Node.Viewer.Tesseract != "" { // it reads the first two pages of an item
		perPage := ocrSecondsPerPage
		if render.EngineOf(s.c.Node.Viewer.Tesseract) == render.PPOCREngine {
			perPage = ppocrSecondsPerPage
		}
		seconds += float64(min(2*left.GetItems(), max(left.GetFiles(), left.GetItems()))) * perPage / float64(runtime.GOMAXPROCS(0))
	}
	if measured = p.meter.work > 0 && p.meter.took > 0; measured {
		seconds = work / p.meter.work * p.meter.took.Seconds()
	}
	if rate := p.Limits.GetBytesPerSecond(); rate > 0 {
		seconds = max(seconds, readsOfEachFile*float64(left.GetSizeBytes())/float64(rate))
	}
	return int64(math.Ceil(onTheClock(seconds, p.Limits.GetHours(), time.Now()))), measured
}

// hoursADay returns 0 for hours that cannot be read.
func hoursADay(hours string) (n int) {
	for hour := range int64(24) {
		if (config.Link{Hours: hours}).Fits(time.Unix(hour*3600, 0)) {
			n++
		}
	}
	return n
}

// onTheClock returns after how many seconds so many have passed within the hours.
func onTheClock(seconds float64, hours string, now time.Time) float64 {
	daily := float64(hoursADay(hours)) * 3600
	if daily == 0 || seconds == 0 {
		return 0
	}
	days := math.Ceil(seconds/daily) - 1
	passed := days * 24 * 3600
	for seconds -= days * daily; seconds > 0; {
		next := now.Truncate(time.Hour).Add(time.Hour)
		step := next.Sub(now).Seconds()
		if (config.Link{Hours: hours}).Fits(now) {
			step = min(step, seconds)
			seconds -= step
		}
		passed, now = passed+step, next
	}
	return passed
}
