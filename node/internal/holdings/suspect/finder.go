package suspect

import (
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/cadence"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// lookBack is how many expired versions are still compared with. Each size has to be unsealed.
const lookBack = 100

// Findings are the suspect versions of one series. They are shared: do not change them.
type Findings struct {
	Reasons    map[uint64]Reason // by version
	NewPercent map[uint64]uint32 // by version: how many of its rows the last good one before it lacks
	Open       []Version         // those that somebody has to act on, oldest first
	Cadence    cadence.Cadence   // of all versions, by their receipt

	versions uint64
	basis    []*registrypb.Record // the findings hold while these are unchanged
}

type seriesID struct{ unit, name string }

// Finder judges series. It is safe for concurrent use.
type Finder struct {
	ledger *ledger.Ledger
	keys   *keyring.Keys

	mu    sync.Mutex // guards cache; held while a series is read, so that older findings never replace newer ones
	cache map[seriesID]Findings
}

// NewFinder returns a finder that unseals sizes with k.
func NewFinder(l *ledger.Ledger, k *keyring.Keys) *Finder {
	return &Finder{ledger: l, keys: k, cache: map[seriesID]Findings{}}
}

// Findings is cheap while a series is unchanged. It sees a new mark only after [Finder.Judge].
func (f *Finder) Findings(unit, name string) (Findings, error) {
	state := f.ledger.State()
	series, err := state.Series(unit, name)
	if err != nil {
		return Findings{}, err
	}
	f.mu.Lock()
	found := f.cache[seriesID{unit, name}]
	f.mu.Unlock()
	if found.versions != series.GetVersions() || slices.ContainsFunc(found.basis, func(was *registrypb.Record) bool {
		now, err := state.RecordBySeq(was.GetSeq())
		return err != nil || !proto.Equal(now, was)
	}) {
		_, found, err = f.Judge(unit, name)
	}
	return found, err
}

// Judge reads a series anew.
func (f *Finder) Judge(unit, name string) (History, Findings, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h, err := f.read(unit, name)
	if err != nil {
		return nil, Findings{}, err
	}
	h.judge()
	open, lastGood := h.open()
	found := Findings{Reasons: map[uint64]Reason{}, NewPercent: map[uint64]uint32{}, Open: open, versions: uint64(len(h))}
	var received []time.Time
	for _, v := range h {
		received = append(received, time.UnixMilli(v.Record.GetReceivedAtMillis()))
		if v.Reason != "" && !registry.Blocked(v.Record) {
			found.Reasons[v.Record.GetVersion()] = v.Reason
		}
		if v.change != nil && !registry.Blocked(v.Record) {
			found.NewPercent[v.Record.GetVersion()] = v.change.addedPercent()
		}
		if v.Record.GetVersion() >= lastGood.GetVersion() || v.Reason == ReloadFailed {
			found.basis = append(found.basis, v.Record)
		}
	}
	found.Cadence = cadence.OfSeries(received)
	f.cache[seriesID{unit, name}] = found
	return h, found, nil
}

// Foresee returns whether a version with this profile would be [OtherKind] or [Rewritten] if it were registered now.
func (f *Finder) Foresee(sub *intake.Submission, p *Profile) (Reason, error) {
	h, err := f.read(sub.Registrant, sub.Series)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return "", err
	}

	_, reason := h.judge()[recordinfo.AgentOf(&sub.Records[0])].compare(p)
	return reason, nil
}

func (f *Finder) read(unit, name string) (History, error) {
	records, err := f.ledger.State().Versions(unit, name, 0, 0)
	if err != nil {
		return nil, err
	}
	h, expired := make(History, len(records)), 0
	for i, rec := range slices.Backward(records) {
		mark, err := Mark(f.ledger.State(), rec)
		if err != nil {
			return nil, err
		}
		h[i] = Version{Record: rec, mark: life.Event(mark.GetKind())}
		if rec.GetExpired() {
			// The version before a kept one decides whether that is the first of its period.
			if expired++; expired > lookBack && mark == nil && records[i+1].GetExpired() {
				continue
			}
		}
		if registry.Blocked(rec) { // later versions are still compared with it
			if rec, err = f.ledger.State().BehindBlock(rec.GetSeq()); err != nil {
				return nil, err
			}
		}
		// Without a size, as after a purge, a version neither counts nor expires.
		if hidden, err := f.keys.OpenHidden(rec.GetContent().GetSealed()); err == nil {
			h[i].measure(hidden)
		}
	}
	return h, nil
}

// measure takes from the sealed fields what a version is judged by.
func (v *Version) measure(hidden keyring.Hidden) {
	caveats, err := recordinfo.CaveatsOf(hidden)
	if err != nil {
		return
	}

	for _, c := range caveats {
		v.caveats = append(v.caveats, c.GetCode())
	}
	_, v.sizeBytes = hidden.Payload()
	v.agent, v.profile, v.measured = hidden.Fields[recordinfo.SealedAgent], profileIn(hidden), true
}

// Mark returns the newest confirmation or failed reload of a version, or nil.
func Mark(state *registry.State, rec *registrypb.Record) (*registrypb.Event, error) {
	e, err := state.NewestEvent(rec.GetSeq(), life.ReloadFailed, life.VersionConfirmed)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil
	}
	return e, err
}

// Overdue reports whether rec is the newest version of a series that has stopped. An officer who confirms it after that says that the
// series has ended.
func (f Findings) Overdue(state *registry.State, rec *registrypb.Record, now time.Time) (bool, error) {
	if rec.GetVersion() != f.versions || !f.Cadence.Overdue(now) {
		return false, nil
	}

	mark, err := Mark(state, rec)
	ended := life.Event(mark.GetKind()) == life.VersionConfirmed && f.Cadence.Overdue(time.UnixMilli(mark.GetAtMillis()))
	return !ended, err
}
