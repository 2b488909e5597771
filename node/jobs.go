package node

import (
	"slices"

	"dengbei/node/internal/host/job"
)

// jobs lists everything that a running node does in the background.
func (n *Node) jobs() []job.Job {
	s := &n.services
	own := []job.Job{
		job.Loop("proposals", n.ledger.Run), n.base.Outbox.Job(), job.Loop("replication", n.replicate),
		job.Loop("audit-log", n.oversight.Run), job.Loop("audit-log-head", n.voucher.Register), job.Loop("audit-log-copies", n.voucher.Copy),
		s.Rollbacks.Job(), n.reserveJob(), n.sessionsJob(), n.alarmsJob(), n.notificationsJob(), s.Comparer.Job(), s.Integrity.Job(),
		s.Integrity.ScrubJob(), s.Setup.Job(), s.Transfers.Job(), s.Amendments.Job(), s.Syslog.Job(), s.Offline.Job(), s.Openings.Job(), n.keys.SignerJob(),
		s.Comparer.ConfirmJob(), s.Superior.Job(), s.Guard.Job(), s.Resealing.Job(), s.Replacement.Job(), s.Exclusions.Job(), s.Rescan.Job(),
		n.webCertificate.Job(n.cfg.Web.Advertise, n.network.GetMember().GetWebAddress()),
	}
	return slices.Concat(
		own, s.Volumes.Jobs(), n.base.Storage.Jobs(), s.Checkpoint.Jobs(), s.Cluster.Jobs(), s.Offsite.Jobs(), s.Records.Jobs(),
		s.Search.Jobs(), s.Ingest.Jobs(), s.Conversion.Jobs(), s.Preservation.Jobs(), s.Purge.Jobs(), s.Recovery.Jobs(),
		s.Reinstate.Jobs(), s.Lister.Jobs(), s.Reach.Jobs(), s.Imports.Jobs(), s.Loss.Jobs(),
	)
}
