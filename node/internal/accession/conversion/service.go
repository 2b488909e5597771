// Package conversion converts stored items in formats at risk to PDF/A (转换, 迁移).
//
// The result for one item is one record, so that it has that item's labels and retention term and no other's. It names its original, and is
// inspected and registered like any submission. Two officers start a run; the registrar who prepared it is the one who accepts its results.
//
// A run is one small file, which holds IDs and no titles. An item's result is durable in the quarantine before the file says so, and is found
// there again after a crash, so no item is converted twice. Results are validated in batches before they enter the quarantine, and a crash
// only repeats the work on one batch.
package conversion

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Keys         *keyring.Keys
	Incidents    *incident.Reporter
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Lists        *itemlist.Lists
	Records      *records.Service
	Renderer     *render.Renderer
	Quarantine   *intake.Quarantine
	Pipeline     *ingest.Pipeline
	Ingest       *ingest.Service
	Audit        func(logbook.Entry) error
}

// Service counts items at risk and carries out runs. It is safe for concurrent use.
type Service struct {
	c         Config
	policy    policy
	converter render.Converter
	workDir   string // holds files in the clear while a batch is converted
	wake      chan struct{}
	census    census

	mu        sync.Mutex // guards the fields below, held while the run is saved
	run       run
	recheck   recheck
	lastError string
	interrupt context.CancelFunc // of the item being converted; may be nil
}

// Open returns the service with the run that the last process left. Nothing runs before its jobs are started.
func Open(c Config) (*Service, error) {
	settings := c.Node.Conversion
	scheme, _, err := inspection.OfKept(c.Node)
	if err != nil {
		return nil, err
	}
	s := &Service{c: c, wake: make(chan struct{}, 1), census: census{turn: make(chan struct{}, 1)}, converter: render.Converter{
		LibreOffice: cmp.Or(settings.LibreOffice, "soffice"), Ghostscript: cmp.Or(settings.Ghostscript, "gs"), VeraPDF: cmp.Or(settings.VeraPDF, "verapdf"),
		Timeout: cmp.Or(settings.Timeout, 10*time.Minute), MemoryBytes: cmp.Or(settings.MemoryBytes, 2<<30),
	}}
	if s.policy, err = newPolicy(settings.Formats, scheme.LongTerm); err != nil {
		return nil, fmt.Errorf("%w: conversion.formats: %w", config.ErrInvalid, err)
	}
	if s.workDir, err = filepath.Abs(datadir.ConversionWork.Path(c.Node)); err != nil {
		return nil, err
	}
	if s.run, err = s.runFile().Load(); err != nil {
		return nil, err
	}
	return s, datadir.LoadProgress(c.Node, c.Log, datadir.Rechecked, "", &s.recheck)
}

func (s *Service) runFile() datadir.WatchedFile[run] {
	return datadir.WatchedFile[run]{Path: datadir.ConversionRun.Path(s.c.Node), Incidents: s.c.Incidents, Effect: message.New("store.run_ended")}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.runJob(), {
		Name: "unwanted-conversions", Every: 5 * time.Second, Run: job.Plain(s.eraseUnwanted), Failure: job.Warn("unwanted conversions stay in the quarantine"),
	}, s.recheckJob()}
}

func (s *Service) runJob() job.Job {
	return job.Job{
		Name: "conversion", Every: time.Hour, Changed: func() <-chan struct{} { return s.wake },
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Warn("conversion waits"),
		Run: job.Plain(func(ctx context.Context) error {
			err := s.work(ctx)
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.lastError = ""; err != nil {
				s.lastError = err.Error()
			}
			return err
		}),
	}
}
