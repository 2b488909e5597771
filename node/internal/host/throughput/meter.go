// Package throughput measures whether a periodic check is fast enough to cover everything within its period.
package throughput

import (
	"log/slog"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
)

// saveEvery bounds the work that a crash leaves uncounted.
const saveEvery = time.Minute

// Rates are means over day and night, in the check's own units per second.
type Rates struct {
	Achieved float64 `json:"achieved"`
	Needed   float64 `json:"needed"`
}

// window is a stretch of time during which a check always had work.
type window struct {
	Since time.Time `json:"since,omitzero"`
	Done  uint64    `json:"done"`
	Last  Rates     `json:"last"` // of the window before
}

// Meter measures one check by the wall clock while it has work, so closed hours and downtime count against it. The measurement survives
// a restart; if its file is lost, it starts again. A Meter is safe for concurrent use.
type Meter struct {
	cfg    config.Config
	log    *slog.Logger
	file   string
	period time.Duration

	mu     sync.Mutex // guards the rest, held while the file is written
	window window
	saved  time.Time // or the start of the first window
	stored bool      // the file has a window
}

// Open returns the meter of a check. The name becomes part of a file name.
func Open(cfg config.Config, log *slog.Logger, name string, period time.Duration) *Meter {
	m := &Meter{cfg: cfg, log: log, file: "rate-" + name, period: period}
	if period == 0 {
		return m // the check is off
	}
	if err := datadir.LoadProgress(cfg, log, datadir.History, m.file, &m.window); err != nil {
		log.Warn("the rate of a check is measured again", "file", m.file, "err", err)
	}
	m.stored = !m.window.Since.IsZero()
	return m
}

// Add counts finished work. After each tenth of the period, and at most hourly, it calls total for the work of a whole period.
func (m *Meter) Add(now time.Time, done uint64, total func() (uint64, error)) {
	achieved, ended := m.count(now, done)
	if !ended {
		return
	}
	all, err := total()
	if err != nil {
		m.log.Warn("the rate that a check needs is not known", "file", m.file, "err", err)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.window.Last = Rates{Achieved: achieved, Needed: float64(all) / m.period.Seconds()}
	m.save(now)
}

// count returns the rate of a window that ends now.
func (m *Meter) count(now time.Time, done uint64) (rate float64, ended bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := &m.window
	if w.Since.IsZero() || now.Before(w.Since) || m.period == 0 {
		w.Since, w.Done, m.saved = now, 0, now // the time that this work took is not known
		return 0, false
	}
	w.Done += done
	if took := now.Sub(w.Since); took >= max(m.period/10, time.Hour) {
		rate = float64(w.Done) / took.Seconds()
		w.Since, w.Done = now, 0
		return rate, true
	}
	if now.Sub(m.saved) >= saveEvery {
		m.save(now)
	}
	return 0, false
}

// Idle records that nothing is due: the check has caught up.
func (m *Meter) Idle() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.window = window{}
	if m.stored {
		m.save(time.Time{})
	}
}

func (m *Meter) save(now time.Time) {
	m.saved = now
	if err := datadir.SaveProgress(m.cfg, datadir.History, m.file, m.window); err != nil {
		m.log.Warn("the rate of a check is not saved", "file", m.file, "err", err)
		return
	}
	m.stored = !m.window.Since.IsZero()
}

// TooSlow reports whether the check fell short in the last window.
func (m *Meter) TooSlow() (Rates, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.window.Last, m.window.Last.Achieved < m.window.Last.Needed
}
