// Package ingest takes a submission from its upload to its registration number: admission, quarantine, inspection, decision, snapshot
// and registration. Each step is stored in the quarantine before the next begins, so any of them can be repeated after a crash.
package ingest

import (
	"log/slog"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry/intake"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	ServerID     string // of this enrolment of the centre
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Quarantine   *intake.Quarantine
	Pipeline     *Pipeline
	Info         *recordinfo.Reader
	FreeBytes    func() (int64, error)               // on the disk of the quarantine
	NoteReceipt  func(submission, registrant string) // is told of each receipt; may be nil
	Corroborated func() (size uint64, err error)     // of the log that a second centre has
	SharesOpen   func(repository string) bool        // people could decrypt a copy without this server
}

// Service receives submissions and answers about them; its [Pipeline] moves them on. It is safe for concurrent use.
type Service struct {
	cfg        config.Config
	log        *slog.Logger
	incidents  *incident.Reporter
	serverID   string
	keys       *keyring.Keys
	ledger     *ledger.Ledger
	losses     *ledger.Losses
	repos      *storage.Repositories
	quarantine *intake.Quarantine
	pipeline   *Pipeline
	info       *recordinfo.Reader

	noteReceipt  func(submission, registrant string)
	corroborated func() (uint64, error)
	sharesOpen   func(repository string) bool
	admission    *Admission
	uploads      job.Precedence // of the units alone: that of the repositories also counts the snapshots of an import
	titles       memo[string]
	items        memo[uint64]
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	s := &Service{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, serverID: c.ServerID, keys: c.Keys, ledger: c.Ledger, losses: c.Losses,
		repos: c.Repositories, quarantine: c.Quarantine, pipeline: c.Pipeline, info: c.Info, noteReceipt: c.NoteReceipt,
		admission: NewAdmission(c.Node.ReserveBytes, c.FreeBytes, c.Quarantine.WaitingBytes), corroborated: c.Corroborated,
		sharesOpen: c.SharesOpen,
	}
	s.admission.moved = func(sizeBytes int) {
		s.repos.Urgent.Moved(sizeBytes)
		s.uploads.Moved(sizeBytes)
	}
	return s
}

// Jobs returns the background jobs of the service and of its pipeline.
func (s *Service) Jobs() []job.Job {
	return []job.Job{job.Loop("inspection", s.pipeline.run), s.pipeline.registrationJob(), s.unfinishedJob(), s.forgottenJob()}
}

// StopAdmission ends the deliveries that are under way, and takes no more.
func (s *Service) StopAdmission() { s.admission.Close() }

// Uploading returns how many registrants have deliveries under way or waiting.
func (s *Service) Uploading() int {
	s.admission.mu.Lock()
	defer s.admission.mu.Unlock()
	return len(s.admission.units)
}
