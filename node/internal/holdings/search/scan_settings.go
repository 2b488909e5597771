package search

import (
	"encoding/json"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/status/message"
)

// scanSettings is what officers have said about OCR after registration.
type scanSettings struct {
	Paused bool     `json:"paused"`
	Hours  string   `json:"hours"`
	Units  []string `json:"units"`
}

// stops returns the state in which OCR must not read, or "".
func (v scanSettings) stops() string {
	switch {
	case v.Paused:
		return "paused"
	case !(config.Link{Hours: v.Hours}).Fits(time.Now()):
		return "outside_hours"
	}
	return ""
}

func (v scanSettings) limited() bool { return v.Hours != "" || len(v.Units) > 0 }

func (s *Service) settingsFile() datadir.WatchedFile[scanSettings] {
	return datadir.WatchedFile[scanSettings]{
		Path: datadir.ScanSettings.Path(s.cfg.Node), Incidents: s.cfg.Incidents, Effect: message.New("store.scans_paused"),
		Instead: func() (scanSettings, error) { return scanSettings{Paused: true}, nil },
	}
}

func (s *Service) scanSettings() (scanSettings, error) { return s.settingsFile().Load() }

// ScanDecision carries the officers' pause, hours and units through a recovery.
type ScanDecision struct{ *Service }

// Export returns the settings, or nil if they limit nothing.
func (s ScanDecision) Export() (json.RawMessage, error) {
	v, err := s.scanSettings()
	if err != nil || !v.Paused && !v.limited() {
		return nil, err
	}
	return json.Marshal(v)
}

// Reinstate adds exported settings to those in force. Hours or units that were set since then stay.
func (s ScanDecision) Reinstate(exported json.RawMessage) (changed bool, _ error) {
	var former scanSettings
	if err := json.Unmarshal(exported, &former); err != nil {
		return false, err
	}

	s.changing.Lock()
	defer s.changing.Unlock()
	now, err := s.scanSettings()
	if err != nil {
		return false, err
	}

	next := now
	if !now.limited() {
		next = former
	}
	next.Paused = now.Paused || former.Paused
	if next.Paused == now.Paused && next.Hours == now.Hours && slices.Equal(next.Units, now.Units) {
		return false, nil
	}
	return true, s.settingsFile().Save(next)
}
