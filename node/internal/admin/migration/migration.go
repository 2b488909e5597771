// Package migration brings the data directory of an earlier release to the newest format, in numbered steps at the start.
//
// A step touches only local files: it needs no key, no quorum and no service. It has its own copy of the names and layouts that it
// reads, because those of the services move on. It must be repeatable, also on files that are newer than it, and make its work durable
// before it returns.
package migration

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// step changes one store. Its error matches [durable.ErrDamaged] if it has left the store to its service, which reports the damage.
type step struct {
	store datadir.Store
	run   func(cfg config.Config, path string) error
}

// steps returns the steps in order: the first leads to format 1. Append new ones, and never reorder them.
func steps() [datadir.NewestFormat]step {
	return [...]step{
		{datadir.Setup, dropSetupShares},
		{datadir.Volumes, dateGivenUpVolumes},
		{datadir.ItemIndex, moveRecognisedPages},
		{"orders/guard-wanted", removeFile}, // release 0.6 noted there what is the default now
	}
}

// Run takes the steps that the data directory lacks. The caller holds the directory's lock, has not opened the stores that they change,
// and must not start after an error.
func Run(cfg config.Config, log *slog.Logger, incidents *incident.Reporter) error {
	stored, unread := datadir.LoadFormat(cfg)
	damaged := errors.Is(unread, durable.ErrDamaged)
	if unread != nil && !damaged {
		return unread
	}

	reached, err := takeSteps(cfg, stored, log)
	if err != nil {
		return err
	}
	if reached == stored && !damaged {
		return nil
	}

	// The number comes last, so a power failure only repeats steps.
	if err := datadir.SaveFormat(cfg, reached); err != nil {
		return fmt.Errorf("note the format of the data directory: %w", err)
	}
	if damaged {
		incidents.Raise(alarm.Healed, message.New("data_format.rewritten", "path", datadir.Format.Path(cfg)), unread)
	}
	log.Info("the data directory has a new format number", "format", reached)
	return nil
}

// takeSteps runs the steps after a format, and returns the format up to which all are done.
func takeSteps(cfg config.Config, from uint, log *slog.Logger) (reached uint, _ error) {
	reached = datadir.NewestFormat
	all := steps()
	for format := from; format < datadir.NewestFormat; format++ {
		path := all[format].store.Path(cfg)
		err := all[format].run(cfg, path)
		if errors.Is(err, durable.ErrDamaged) {
			// The step stays due, for an operator may put an old copy of the file back. err may quote a secret.
			log.Warn("a damaged store keeps its earlier format", "file", path)
			reached = min(reached, format)
		} else if err != nil {
			why := message.New("data_format.step_failed", "path", path, "format", strconv.Itoa(int(format)+1))
			return 0, fmt.Errorf("%w: %v", why.Bilingual(err), err)
		}
	}
	return reached, nil
}
