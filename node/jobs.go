package node

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/stall"
	"dengbei/replication"
)

// jobs lists everything that a running node does in the background.
func (n *Node) jobs() []job.Job {
	return slices.Concat(n.ungatedJobs(), job.Behind(n.services.Witnessing.AwaitOpen, n.gatedJobs()...))
}

// ungatedJobs keep the node in its network and its people informed, also while its registry cannot be relied on.
func (n *Node) ungatedJobs() []job.Job {
	s := &n.services
	own := []job.Job{
		job.Loop("proposals", n.ledger.Run), job.Loop("audit-log", n.oversight.Run), s.Witnessing.Job(), s.Replacement.Job(),
		n.reserveJob(), n.sessionsJob(), n.alarmsJob(), n.notificationsJob(), s.Syslog.Job(), n.keys.SignerJob(), s.Superior.Job(),
		n.webCertificate.Job(n.cfg.Web.Advertise, n.network.GetMember().GetWebAddress()), s.Successors.Job(),
		n.scheduler.WakeJob(n.ledger.Changed),
	}
	return slices.Concat(own, s.Cluster.Jobs(), s.Upgrade.Jobs(), s.Reach.Jobs())
}

func (n *Node) gatedJobs() []job.Job {
	s := &n.services
	own := []job.Job{
		n.base.Outbox.Job(), job.Loop("replication", n.replicate), job.Loop("audit-log-head", n.voucher.Register),
		job.Loop("audit-log-copies", n.voucher.Copy), s.Cluster.ConsultJob(), s.Rollbacks.Job(), s.Comparer.Job(), s.Integrity.Job(),
		s.Corroboration.Job(n.ledger.Changed),
		s.Integrity.ScrubJob(), s.Setup.Job(), s.Transfers.Job(), s.Offline.Job(), s.Openings.Job(), s.Openings.CatalogueJob(),
		s.Comparer.ConfirmJob(), s.Guard.Job(), s.Resealing.Job(), s.Exclusions.Job(), s.Rescan.Job(), s.Continuity.Job(), s.Remains.Job(),
		s.Whereabouts.Job(), s.LowerCentres.Job(),
	}
	return slices.Concat(
		own, s.Volumes.Jobs(), n.base.Storage.Jobs(), s.Checkpoint.Jobs(), s.Offsite.Jobs(), s.Records.Jobs(),
		s.Search.Jobs(), s.Ingest.Jobs(), s.Conversion.Jobs(), s.Preservation.Jobs(), s.Purge.Jobs(), s.Recovery.Jobs(),
		s.Reinstate.Jobs(), s.Lister.Jobs(), s.Imports.Jobs(), s.Loss.Jobs(),
	)
}

// busy names what has yet to act on this replica's state. The scheduler cannot tell that of its loops, nor of the queues.
func (n *Node) busy(ctx context.Context) []string {
	names := n.scheduler.Busy()
	add := func(name string, busy bool) {
		if busy && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}

	watermark := func() (uint64, error) { return n.services.Catalogue.Watermark(ctx) }
	catalogued, _ := stall.Call(&n.catalogued, stall.After(time.Second), watermark, nil) // 0 while its disk fails

	add("catalogue", catalogued < n.ledger.State().Size())
	add("replica", n.raft.Behind())
	add("outbox", n.base.Outbox.Waits())
	add("inspection", n.services.Pipeline.Busy())
	add("witnessing", n.services.Witnessing.Busy())
	add("replication", slices.ContainsFunc(n.base.Replicator.Status(), func(x replication.Status) bool {
		return x.State == replication.StateWaiting || x.State == replication.StateFetching
	}))
	return names
}
