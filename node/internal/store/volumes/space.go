package volumes

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/stall"
)

// space returns the size of a volume below dir. Of one that is slow it returns the last that was known; if it is unreachable, also why.
func (s *Set) space(v *volume, dir string) (Space, error) {
	if v.isData() {
		return s.measure(v, dir)
	}
	err := v.lastFault()
	if err == nil {
		var now Space
		if now, err = stall.Call(&v.sizing, stall.After(spaceTimeout), func() (Space, error) { return s.measure(v, dir) }, nil); err == nil {
			return now, nil
		}
	}
	if errors.Is(err, stall.ErrStalled) {
		err = nil
	}
	last := s.history.last(v.Name)
	return Space{FreeBytes: last.FreeBytes, UsedBytes: last.UsedBytes}, err
}

// measure asks a volume for its size, and adds that to the history.
func (s *Set) measure(v *volume, dir string) (now Space, err error) {
	err = v.do(false, func() (err error) {
		now, err = v.backend.Space(dir)
		return err
	})
	if err == nil && (dir == "" || !v.isData()) { // parts of the data directory may be other disks
		s.history.add(v.Name, sample{time.Now(), now.FreeBytes, now.UsedBytes})
	}
	return now, err
}

// room returns how much of a volume's free space repositories may take.
func (s *Set) room(v *volume, now Space) int64 {
	if v.isBucket() {
		return now.FreeBytes
	}
	return max(now.FreeBytes-s.cfg.ReserveBytes/2, 0)
}

// accepting returns the volumes that take new repositories.
func (s *Set) accepting() []*volume {
	st := s.state.Load()
	return slices.DeleteFunc(s.all(), func(v *volume) bool { return !v.added() || st.Volumes[v.Name].Draining })
}

// total adds up the room of the accepting volumes, each file system once.
func (s *Set) total(dir string, withUnusable bool) (bytes int64, err error) {
	counted := map[uint64]bool{}
	for _, v := range s.accepting() {
		now, err := s.space(v, dir)
		if err != nil && v.isData() {
			return 0, err
		}
		if (err == nil && v.writeFault() == nil || withUnusable) && !counted[now.Device] {
			bytes += s.room(v, now)
			counted[now.Device] = now.Device != 0
		}
	}
	return bytes, nil
}

// RoomForCopies returns how many bytes of other centres' repositories the writable volumes can take.
func (s *Set) RoomForCopies() (int64, error) { return s.total(HeldDir, false) }

// RoomForOwn is [Set.RoomForCopies] for this centre's repositories.
func (s *Set) RoomForOwn() (int64, error) { return s.total(OwnDir, false) }

// LimitAdmission lowers the free space of the quarantine's disk to what the volumes could store, with the reserve that admission
// subtracts. An unreachable or read-only volume counts as last seen: submissions wait for it in the quarantine.
func (s *Set) LimitAdmission(freeBytes int64) (int64, error) {
	if len(s.all()) == 1 {
		return freeBytes, nil
	}
	room, err := s.total(OwnDir, true)
	return min(freeBytes, room+s.cfg.ReserveBytes), err
}

// choose returns the accepting volume with the most room, other than except, if that is at least needBytes.
func (s *Set) choose(o chunkstore.Owner, except string, needBytes int64) (best *volume, err error) {
	most := needBytes - 1
	err = fmt.Errorf("%w: no other volume has room for %d bytes", chunkstore.ErrFull, needBytes)
	for _, v := range s.accepting() {
		if v.Name == except {
			continue
		}
		now, fault := s.space(v, dirOf(o))
		if fault == nil {
			fault = v.writeFault()
		}
		if fault != nil {
			err = fault
		} else if room := s.room(v, now); room > most {
			best, most = v, room
		}
	}
	if best == nil {
		return nil, err
	}
	return best, nil
}

const (
	day         = 24 * time.Hour
	historyDays = 30
	horizon     = 100 * 365 * day // beyond it no date is given
)

// sample is the size of a volume at one time.
type sample struct {
	At        time.Time `json:"at"`
	FreeBytes int64     `json:"free_bytes"`
	UsedBytes int64     `json:"used_bytes"`
}

// history keeps one sample a day of each volume, and the newest.
type history struct {
	mu      sync.Mutex // guards samples
	samples map[string][]sample
}

func (h *history) load(cfg config.Config, log *slog.Logger) error {
	return datadir.LoadProgress(cfg, log, datadir.History, "volumes", &h.samples)
}

func (h *history) save(cfg config.Config) error {
	h.mu.Lock()
	samples := maps.Clone(h.samples)
	h.mu.Unlock()
	return datadir.SaveProgress(cfg, datadir.History, "volumes", samples)
}

func (h *history) add(name string, x sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(h.samples[name]), func(old sample) bool {
		return old.At.After(x.At) || x.At.Sub(old.At) > historyDays*day
	})
	if n := len(all); n >= 2 && all[n-1].At.Sub(all[n-2].At) < day {
		all = all[:n-1]
	}
	if h.samples == nil {
		h.samples = map[string][]sample{}
	}
	h.samples[name] = append(all, x)
}

func (h *history) forget(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.samples, name)
}

func (h *history) last(name string) sample {
	h.mu.Lock()
	defer h.mu.Unlock()
	if all := h.samples[name]; len(all) > 0 {
		return all[len(all)-1]
	}
	return sample{}
}

// fullAt returns when roomBytes are used up if a volume grows as it has since its oldest sample. It is zero for a volume that does not
// grow, or was watched for less than a day.
func (h *history) fullAt(name string, now time.Time, usedBytes, roomBytes int64) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if roomBytes == 0 {
		return now
	}
	all := h.samples[name]
	if len(all) == 0 || now.Sub(all[0].At) < day || usedBytes <= all[0].UsedBytes {
		return time.Time{}
	}
	left := float64(now.Sub(all[0].At)) * float64(roomBytes) / float64(usedBytes-all[0].UsedBytes)
	if left > float64(horizon) {
		return time.Time{}
	}
	return now.Add(time.Duration(math.Round(left)))
}
