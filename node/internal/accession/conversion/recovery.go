package conversion

import (
	"encoding/json"
	"time"
)

// exportedFailures keeps an exported run small. The audit log has all failures.
const exportedFailures = 200

// ExportRun returns the newest run for [Service.ImportRun], or nil, and whether it still changes.
func (s *Service) ExportRun() (_ json.RawMessage, active bool, _ error) {
	r := s.current()
	if r.ID == "" {
		return nil, false, nil
	}
	r.Records, r.Items, r.Pending, r.Undecided, r.Failures = nil, nil, nil, nil, r.Failures[:min(len(r.Failures), exportedFailures)]
	text, err := json.Marshal(r)
	return text, r.active(), err
}

// ImportRun takes over the run of a lost node, unless this one has its own. An unfinished run is stopped: its registrar has no account here.
func (s *Service) ImportRun(text json.RawMessage) error {
	if len(text) == 0 {
		return nil
	}
	return s.update(func(r *run) error {
		if r.ID != "" {
			return nil
		}
		err := json.Unmarshal(text, r)
		if r.Waiting = 0; r.active() { // results that waited were in the lost quarantine
			r.Stopped, r.EndedAt = true, time.Now()
		}
		return err
	})
}
