package offsite

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication/carrier"
)

// OpenLinks reads the paused links. A damaged file does not say which were paused, so all are then, until officers resume them.
func OpenLinks(cfg config.Config, state *registry.State, incidents *incident.Reporter) (*links.Links, error) {
	path := datadir.PausedLinks.Path(cfg)
	l, damage := links.Open(path, cfg.Links)
	if !errors.Is(damage, durable.ErrDamaged) {
		return l, damage
	}

	members, err := state.Members()
	if err != nil || len(members) == 0 { // a replica that has just begun knows no link
		return nil, errors.Join(damage, err)
	}
	var codes []string
	for _, m := range members {
		if m.GetCode() != cfg.Centre {
			codes = append(codes, m.GetCode())
		}
	}
	slices.Sort(codes)

	all := []links.Pause{}
	for _, code := range slices.Compact(codes) {
		all = append(all, links.Pause{Centre: code, Since: time.Now().UTC(), By: ledger.SystemActor})
	}
	file := datadir.WatchedFile[[]links.Pause]{Path: path}
	if err := file.Save(all); err != nil {
		return nil, errors.Join(damage, err)
	}

	datadir.ReportDamage(incidents, path, message.New("store.links_paused"))
	return links.Open(path, cfg.Links)
}

// PauseDecision carries the paused links through a recovery.
type PauseDecision struct{ Links *links.Links }

// Export returns the pauses, or nil if there is none.
func (d PauseDecision) Export() (json.RawMessage, error) {
	pauses := d.Links.Pauses()
	if len(pauses) == 0 {
		return nil, nil
	}
	return json.Marshal(pauses)
}

// Reinstate adds exported pauses to those in force.
func (d PauseDecision) Reinstate(exported json.RawMessage) (changed bool, _ error) {
	var former []links.Pause
	if err := json.Unmarshal(exported, &former); err != nil {
		return false, err
	}

	before := len(d.Links.Pauses())
	for _, p := range former {
		if err := d.Links.Pause(p); err != nil {
			return false, err
		}
	}
	return len(d.Links.Pauses()) > before, nil
}

func (s *Service) waitsFile() datadir.WatchedFile[map[string]wait] {
	return datadir.WatchedFile[map[string]wait]{
		Path: datadir.DriveWaits.Path(s.cfg), Incidents: s.incidents, Effect: message.New("store.waits_unknown"),
	}
}

// WaitDecision carries this holder's waits for drives through a recovery.
type WaitDecision struct{ *Service }

// Export returns the waits that go on, or nil if there is none.
func (s WaitDecision) Export() (json.RawMessage, error) {
	s.waits.mu.Lock()
	all := maps.Clone(s.waits.of)
	s.waits.mu.Unlock()

	for owner, w := range all {
		x := &nodepb.Seeding{Holder: s.cfg.Centre, UntilMillis: w.UntilMillis, Through: w.Through, Announced: w.Announced}
		pending, err := s.isPending(x)
		if err != nil {
			return nil, err
		}
		if !pending {
			delete(all, owner)
			continue
		}

		if w.Loaded, err = s.withConfirmed(w); err != nil {
			return nil, err
		}
		all[owner] = w
	}

	if len(all) == 0 {
		return nil, nil
	}
	return json.Marshal(all)
}

// withConfirmed adds the backups that this holder has confirmed to those that are loaded. No drive brings them, so a new machine must
// fetch them.
func (s *Service) withConfirmed(w wait) (map[string][]carrier.Gap, error) {
	loaded := map[string][]carrier.Gap{}
	maps.Copy(loaded, w.Loaded)

	for repository := range w.Through {
		confirmed, err := s.receiptedBy(s.cfg.Centre, repository)
		if err != nil {
			return nil, err
		}
		if confirmed > 0 {
			loaded[repository] = slices.Concat([]carrier.Gap{{Until: carrier.Mark{Manifest: confirmed + 1}}}, loaded[repository])
		}
	}
	return loaded, nil
}

// Reinstate takes up the exported waits that have not run out. A wait that an owner has asked for since then stays.
func (s WaitDecision) Reinstate(exported json.RawMessage) (changed bool, _ error) {
	var former map[string]wait
	if err := json.Unmarshal(exported, &former); err != nil {
		return false, err
	}

	for owner, x := range former {
		if time.Now().UnixMilli() >= x.UntilMillis {
			continue
		}
		err := s.keepWait(owner, func(w *wait) {
			if w.UntilMillis == 0 {
				*w, changed = x, true
			}
		})
		if err != nil {
			return false, err
		}
	}
	return changed, nil
}
