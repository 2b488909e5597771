// Package records lists, finds, counts and shows registered records, and cancels them. It keeps the catalogue up to date.
package records

import (
	"dengbei/node/config"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/suspect"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
	"sync"
	"sync/atomic"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Keys         *keyring.Keys
	Peers        *rpc.Peers
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Catalogue    *catalogue.Catalogue
	Files        *filelist.Lists
	Lists        *itemlist.Lists
	Offsite      *offsite.Service
	Info         *recordinfo.Reader

	// Provisional reports whether no second centre has the number of a record yet.
	Provisional func(*registrypb.Record) (bool, error)
}

// Service queries and cancels records. It is safe for concurrent use.
type Service struct {
	c Config
	*recordinfo.Reader
	suspects  *suspect.Finder
	questions *call.Limiter // bounds how often one caller looks for files

	firstSteps sync.Map    // positions of records, see [Service.NoteFirstStep]
	awaited    atomic.Bool // a read has waited for the catalogue
}

// New returns the service. Nothing runs before its jobs are started.
func New(c Config) *Service {
	return &Service{
		c: c, Reader: c.Info, suspects: suspect.NewFinder(c.Ledger, c.Keys), questions: call.NewLimiter(maxQuestions, questionsPerSec),
	}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{s.catalogueJob(), s.c.Files.Job(), s.FirstStepsJob()}
}

// RecordsServer answers the calls of the Records service, all but Inspect, Certificate and Status.
type RecordsServer struct{ *Service }
