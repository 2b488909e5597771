package integrity

import (
	"context"
	"errors"
	"os"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/logbook"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// scrubProgress is kept beside that of the repositories, under a name that none of them can have.
type scrubProgress struct {
	Next time.Time `json:"next"`
}

const scrubName = "logs"

// ScrubJob reads the large files that nothing else reads until they are needed: the audit logs and the Raft snapshot.
func (k *Checker) ScrubJob() job.Job {
	every := k.c.Node.ScrubEvery
	if every == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "scrub-logs", Every: min(time.Hour, every/10), Failure: job.Warn("the audit logs or the Raft snapshot are not checked"),
		Run: job.Plain(k.scrubIfDue),
	}
}

func (k *Checker) scrubIfDue(ctx context.Context) error {
	var p scrubProgress
	if err := datadir.LoadProgress(k.c.Node, k.c.Log, datadir.Scrubbed, scrubName, &p); err != nil || !job.Due(p.Next, time.Now(), k.c.Node.ScrubEvery) {
		return err
	}
	if !p.Next.IsZero() { // as for a repository, the first round comes after one period
		if err := errors.Join(k.scrubSnapshot(), k.scrubAuditLogs(ctx)); err != nil {
			return err
		}
	}
	return datadir.SaveProgress(k.c.Node, datadir.Scrubbed, scrubName, scrubProgress{time.Now().Add(k.c.Node.ScrubEvery)})
}

func (k *Checker) scrubSnapshot() error {
	damage, err := k.c.Raft.RepairSnapshot()
	switch {
	case damage == nil:
	case err == nil:
		k.c.Incidents.Raise(alarm.Healed, message.New("registry.snapshot_replaced"), damage)
	case !errors.Is(err, consensus.ErrNothingNew): // which passes with the next entry
		k.c.Incidents.Raise(alarm.Failure, message.New("registry.snapshot_damaged"), errors.Join(damage, err))
	}
	return err
}

func (k *Checker) scrubAuditLogs(ctx context.Context) error {
	entries, err := os.ReadDir(datadir.AuditLogs.Path(k.c.Node))
	for _, e := range entries {
		if !e.IsDir() {
			continue
		}
		switch found := logbook.CheckFiles(ctx, datadir.AuditLogs.Path(k.c.Node, e.Name()), e.Name()); {
		case errors.Is(found, logbook.ErrMalformed):
			k.c.Incidents.Raise(alarm.Logbook, message.New("audit_log.damaged"), found)
		default:
			err = errors.Join(err, found)
		}
	}
	return err
}
