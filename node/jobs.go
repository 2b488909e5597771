package node

import (
	"slices"

	"dengbei/node/internal/job"
)

// jobs lists everything that a running node does in the background.
func (n *Node) jobs() []job.Job {
	own := []job.Job{
		job.Loop("proposals", n.ledger.Run), n.outbox.Job(), job.Loop("replication", n.replicate),
		job.Loop("audit-log", n.oversight.Run), job.Loop("audit-log-head", n.voucher.Register), job.Loop("audit-log-copies", n.voucher.Copy),
		n.rollbacks.Job(), n.reserveJob(), n.sessionsJob(), n.alarmsJob(), n.notificationsJob(), n.comparer.Job(), n.integrity.Job(),
		n.integrity.ScrubJob(), n.setup.Job(), n.transfers.Job(), n.syslog.Job(), n.offline.Job(), n.openings.Job(), n.keys.SignerJob(),
		n.webCertificate.Job(n.cfg.Web.Advertise, n.network.GetMember().GetWebAddress()),
	}
	return slices.Concat(own, n.volumes.Jobs(), n.storage.Jobs(), n.checkpoint.Jobs(), n.cluster.Jobs(), n.offsite.Jobs(), n.records.Jobs(), n.search.Jobs(), n.ingest.Jobs(),
		n.conversion.Jobs(), n.preservation.Jobs(), n.purge.Jobs(), n.recovery.Jobs(), n.reinstate.Jobs(), n.lister.Jobs(), n.reach.Jobs())
}
