package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/notify"
	"dengbei/node/internal/host/stall"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/replication"
)

// markRunning leaves a file that only an orderly stop removes, and raises an alarm if the last run has left it.
func (n *Node) markRunning(onClose func(func() error)) error {
	path := datadir.Running.Path(n.cfg)
	switch _, err := os.Stat(path); {
	case err == nil:
		n.incidents.Raise(alarm.Interrupted, message.New("node.unclean_stop"), message.New("node.killed"))
	case !errors.Is(err, fs.ErrNotExist):
		return err
	default:
		if err := durable.WriteFile(path, nil, 0o600, true); err != nil { // a full disk is no reason not to start
			n.log.Warn("if this run is cut off, nobody is told", "err", err)
			return nil
		}
	}
	onClose(func() error { return os.RemoveAll(path) })
	return nil
}

// mostLag is how long a holder may lack a record before somebody is told.
const mostLag = 24 * time.Hour

// allAlarms returns incidents and conditions. What cannot be found out is a condition too, and hides no other.
func (n *Node) allAlarms(now time.Time) []alarm.Alarm {
	return n.alarms.With(n.conditions.Poll(n.alarmSources(now)), now)
}

// alarmSources lists who knows of conditions. It asks none of them, since any may hang.
func (n *Node) alarmSources(now time.Time) (all []incident.Source) {
	s := &n.services
	try := func(kind alarm.Kind, check func() ([]error, error)) {
		all = append(all, incident.Source{Kind: kind, Check: check})
	}
	add := func(kind alarm.Kind, check func() []error) {
		try(kind, func() ([]error, error) { return check(), nil })
	}
	addAt := func(kind alarm.Kind, check func(time.Time) []error) {
		add(kind, func() []error { return check(now) })
	}
	add(alarm.Quorum, func() []error {
		return condition(!s.Cluster.HasQuorum() && !n.isStopped(), message.New("network.no_quorum"))
	})
	add(alarm.Disk, func() []error {
		if err := n.raft.DiskFault(); err != nil {
			return []error{message.New("registry.disk_failed").Wrap(err)}
		}
		return nil
	})
	add(alarm.Diverged, func() []error {
		err := s.Verdict.Err()
		return condition(err != nil, err)
	})
	add(alarm.Diverged, s.Witnessing.Complaints)
	add(alarm.PeerPutBack, s.Witnessing.OtherHistories)
	add(alarm.Withheld, s.Witnessing.AwaitsOfficer)
	add(alarm.PeerBuild, s.Upgrade.Alarms)
	addAt(alarm.CatchUp, s.CatchUp.Alarms)
	add(alarm.Clock, s.Cluster.ClockAlarms)
	try(alarm.Recovering, func() ([]error, error) {
		recovering, err := n.base.Repos.Recovering()
		if s.Recovery.UnderWay() {
			return condition(recovering, message.New("recovery.under_way")), err
		}
		return condition(recovering, message.New("recovery.pending")), err
	})
	add(alarm.Reduced, s.Reinstate.Alarms)
	add(alarm.Draining, func() []error {
		own, err := n.ledger.State().MemberByServerID(n.serverID)
		return condition(err == nil && own.GetDrainingSinceMillis() != 0, message.New("network.draining", "centre", n.cfg.Centre))
	})
	add(alarm.Paused, func() (found []error) {
		for _, p := range s.Links.Pauses() {
			found = append(found, message.New("link.paused", "centre", p.Centre))
		}
		return found
	})
	try(alarm.Escrow, func() (found []error, _ error) {
		exposed, err := s.Recovery.NotEscrowed()
		for _, what := range exposed {
			found = append(found, fmt.Errorf("%w; %w", what, message.New("escrow.split")))
		}
		return found, err
	})
	try(alarm.Escrow, s.Recovery.ShareAlarms)
	try(alarm.Keys, func() ([]error, error) { return s.Cluster.AwaitedForLogKey(now) })
	add(alarm.Keys, s.Cluster.SurplusCA)
	try(alarm.Keys, s.Cluster.CAAlarms)
	addAt(alarm.Keys, s.Cluster.EndingCredentials)
	add(alarm.Keys, n.keys.NotInDevice)
	add(alarm.Signer, n.keys.SignerFaults)
	add(alarm.KeyFile, s.Integrity.Faults)
	addAt(alarm.Web, n.webCertificate.Alarms)
	addAt(alarm.Collector, s.Syslog.Alarms)
	add(alarm.Address, s.Reach.Unregistered)
	add(alarm.Unreachable, s.Reach.Unreachable)
	add(alarm.Stuck, func() (found []error) {
		for id, err := range n.quarantine.Damaged() {
			found = append(found, message.New("submission.unreadable", "id", id.Hex()).Wrap(err))
		}
		return found
	})
	add(alarm.Stuck, s.Pipeline.Stuck)
	addAt(alarm.Secrecy, s.Pipeline.OverdueQuestions)
	addAt(alarm.Import, s.Imports.Alarms)
	addAt(alarm.StandIn, s.Superior.Alarms)
	try(alarm.LowerCentre, func() ([]error, error) { return s.LowerCentres.Alarms(now) })
	try(alarm.Deletion, s.Guard.Alarms)
	try(alarm.Purge, s.Guard.PurgeAlarms)
	try(alarm.Undeleted, func() ([]error, error) {
		if n.isClosed() {
			return nil, nil
		}
		return s.Preservation.ReturnAlarms()
	})
	add(alarm.Rollback, s.Rollbacks.Alarms)
	add(alarm.Lost, n.losses.Alarms)
	try(alarm.Version, func() ([]error, error) {
		if n.isClosed() { // findings from an old state would stay in the cache
			return nil, nil
		}
		return s.Preservation.SuspectAlarms()
	})
	add(alarm.Version, s.Pipeline.SuspectVersions)
	try(alarm.DataRequest, func() ([]error, error) { return s.Retrieval.RecoveryRequests(n.ledger.Date()) })
	try(alarm.Shortfall, s.Offsite.FallShort)
	add(alarm.Lag, func() []error { return condition(s.Offsite.Lag() > mostLag, message.New("copy.lagging")) })
	add(alarm.Line, func() (found []error) {
		for _, centre := range n.breaks.Unsteady(now) {
			found = append(found, message.New("link.unsteady", "centre", centre))
		}
		return found
	})
	add(alarm.Lag, func() (found []error) {
		for _, x := range n.base.Replicator.Status() {
			if x.State == replication.StateFull {
				found = append(found, message.New("copy.no_room", "repository", x.Repository))
			}
		}
		return found
	})
	add(alarm.Overrun, n.base.Storage.SlowScrubs)
	add(alarm.Overrun, s.Offsite.SlowAudits)
	add(alarm.Overrun, s.Preservation.SlowInspections)
	try(alarm.Timestamp, func() ([]error, error) { return s.Checkpoint.EndingRenewals(now) })
	try(alarm.Uncertified, func() ([]error, error) { return s.Corroboration.Alarms(now) })
	add(alarm.Volume, s.Volumes.Alarms)
	add(alarm.Space, s.Volumes.SpaceAlarms)
	try(alarm.Space, func() ([]error, error) {
		disk, err := diskspace.Of(n.cfg.DataDir)
		if disk.NoInodes {
			return []error{message.New("disk.no_inodes", "path", n.cfg.DataDir)}, nil
		}
		return condition(disk.FreeBytes < n.cfg.ReserveBytes, message.New("disk.reserve", "path", n.cfg.DataDir)), err
	})
	add(alarm.Undelivered, func() (found []error) {
		for _, o := range n.notifier.Load().Outcomes() {
			if o.Err != nil {
				found = append(found, message.New("alarms.undelivered", "rule", o.Rule))
			}
		}
		return found
	})
	return all
}

func condition(holds bool, what error) []error {
	if !holds {
		return nil
	}
	return []error{what}
}

// alarmsJob brings incidents to the disk within a second.
func (n *Node) alarmsJob() job.Job {
	return job.Job{
		Name: "save-alarms", Delay: time.Second, Every: time.Second, Restless: true, Retry: job.Backoff{First: time.Minute},
		Failure: job.Warn("alarms may be gone after the next restart"),
		Run:     job.Plain(func(context.Context) error { return n.alarms.Save() }),
	}
}

// notificationsJob follows the rules of the notifications. A delivery that fails is an alarm of its own.
func (n *Node) notificationsJob() job.Job {
	const every = 10 * time.Second
	began := time.Now()
	return job.Job{Name: "notifications", Every: every, Version: n.notifiers.Load, Run: job.Plain(func(ctx context.Context) error {
		notifier := n.notifier.Load()
		if len(notifier.Outcomes()) == 0 {
			return nil
		}

		notifier.Greet(ctx, func() notify.Facts { return n.facts(ctx) })
		if time.Since(began) >= every { // by then the alarms that were told before a restart are back
			notifier.Round(ctx, n.facts(ctx))
		}
		return nil
	})}
}

func (n *Node) useNotifications(c config.Notifications) {
	n.notifier.Store(notify.Open(c, datadir.Notified.Path(n.cfg), n.log))
	n.notifiers.Add(1)
}

func (n *Node) facts(ctx context.Context) notify.Facts {
	safety := func() (*nodepb.SafetyReply, error) { return n.services.Offsite.Safety(ctx) }
	s, err := stall.Call(&n.lastBackup, stall.After(incident.SourceTimeout), safety, nil)
	if err != nil && ctx.Err() == nil {
		n.log.Warn("notifications cannot say when the last backup was", "err", err)
	}
	now := time.Now()
	return notify.Facts{At: now, Centre: n.cfg.Centre, Alarms: n.allAlarms(now),
		BackedUp: call.TimeOf(s.GetBackedUpAtMillis()), Proven: call.TimeOf(s.GetProvenAtMillis()), Unknown: s == nil}
}

func (n *Node) alarmsView() *nodepb.AlarmsReply {
	reply := &nodepb.AlarmsReply{}
	for _, a := range n.allAlarms(time.Now()) {
		reply.Alarms = append(reply.Alarms, call.AlarmOf(a))
	}
	for _, o := range n.notifier.Load().Outcomes() {
		x := &nodepb.Notification{Rule: o.Rule, AtMillis: call.MillisOf(o.At)}
		if o.Err != nil {
			x.Failure = strings.ToValidUTF8(o.Err.Error(), "?")
		}
		reply.Notifications = append(reply.Notifications, x)
	}
	return reply
}
