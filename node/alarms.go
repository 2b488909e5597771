package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/call"
	"dengbei/node/internal/job"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/notify"
	"dengbei/node/space"
	"dengbei/replication"
)

// markRunning leaves a file that only an orderly stop removes, and raises an alarm if the last run has left it.
func (n *Node) markRunning(onClose func(func() error)) error {
	path := n.cfg.Path("running")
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
	var all []alarm.Alarm
	add := func(kind alarm.Kind, conditions ...error) {
		for _, what := range conditions {
			all = append(all, alarm.New(kind, what))
		}
	}
	known := func(err error) bool {
		if err != nil {
			add(alarm.Failure, message.New("alarms.unchecked").Wrap(err))
		}
		return err == nil
	}
	if !n.services.Cluster.HasQuorum() {
		add(alarm.Quorum, message.New("network.no_quorum"))
	}
	if err := n.raft.DiskFault(); err != nil {
		add(alarm.Disk, message.New("registry.disk_failed").Wrap(err))
	}
	if err := n.services.Verdict.Err(); err != nil {
		add(alarm.Diverged, err)
	}
	if recovering, err := n.base.Repos.Recovering(); known(err) && recovering {
		add(alarm.Recovering, message.New("recovery.pending"))
	}
	if own, err := n.ledger.State().MemberByServerID(n.serverID); err == nil && own.GetDrainingSinceMillis() != 0 {
		add(alarm.Draining, message.New("network.draining", "centre", n.cfg.Centre))
	}
	for _, p := range n.services.Links.Pauses() {
		add(alarm.Paused, message.New("link.paused", "centre", p.Centre))
	}
	if exposed, err := n.services.Recovery.NotEscrowed(); known(err) {
		for _, what := range exposed {
			add(alarm.Escrow, fmt.Errorf("%w; %w", what, message.New("escrow.split")))
		}
	}
	if unheld, err := n.services.Recovery.ShareAlarms(); known(err) {
		add(alarm.Escrow, unheld...)
	}
	if waiting, err := n.services.Cluster.AwaitedForLogKey(now); known(err) {
		add(alarm.Keys, waiting...)
	}
	add(alarm.Keys, n.services.Cluster.SurplusCA()...)
	if duties, err := n.services.Cluster.CAAlarms(); known(err) {
		add(alarm.Keys, duties...)
	}
	add(alarm.Keys, n.services.Cluster.EndingCredentials(now)...)
	add(alarm.Keys, n.keys.NotInDevice()...)
	add(alarm.Signer, n.keys.SignerFaults()...)
	add(alarm.KeyFile, n.services.Integrity.Faults()...)
	add(alarm.Web, n.webCertificate.Alarms(now)...)
	add(alarm.Collector, n.services.Syslog.Alarms(now)...)
	unregistered, unreachable := n.services.Reach.Alarms()
	add(alarm.Address, unregistered...)
	add(alarm.Unreachable, unreachable...)
	for id, err := range n.quarantine.Damaged() {
		add(alarm.Stuck, message.New("submission.unreadable", "id", id.Hex()).Wrap(err))
	}
	add(alarm.Stuck, n.services.Pipeline.Stuck()...)
	add(alarm.Secrecy, n.services.Pipeline.OverdueQuestions(now)...)
	add(alarm.Import, n.services.Imports.Alarms(now)...)
	add(alarm.StandIn, n.services.Superior.Alarms(now)...)
	add(alarm.Rollback, n.services.Rollbacks.Alarms()...)
	add(alarm.Lost, n.losses.Alarms()...)
	if suspects, err := n.services.Preservation.SuspectAlarms(); known(err) {
		add(alarm.Version, suspects...)
	}
	if short, err := n.services.Offsite.FallShort(); known(err) {
		add(alarm.Shortfall, short...)
	}
	if n.services.Offsite.Lag() > mostLag {
		add(alarm.Lag, message.New("copy.lagging"))
	}
	for _, centre := range n.breaks.Unsteady(now) {
		add(alarm.Line, message.New("link.unsteady", "centre", centre))
	}
	for _, x := range n.base.Replicator.Status() {
		if x.State == replication.StateFull {
			add(alarm.Lag, message.New("copy.no_room", "repository", x.Repository))
		}
	}
	faults, full := n.services.Volumes.Alarms()
	add(alarm.Volume, faults...)
	add(alarm.Space, full...)
	if free, err := space.Free(n.cfg.DataDir); known(err) && free < n.cfg.ReserveBytes {
		add(alarm.Space, message.New("disk.reserve", "path", n.cfg.DataDir))
	}
	for _, o := range n.notifier.Load().Outcomes() {
		if o.Err != nil {
			add(alarm.Undelivered, message.New("alarms.undelivered", "rule", o.Rule))
		}
	}
	return n.alarms.With(all, now)
}

// alarmsJob brings incidents to the disk within a second.
func (n *Node) alarmsJob() job.Job {
	return job.Job{
		Name: "save-alarms", Delay: time.Second, Every: time.Second, Retry: job.Backoff{First: time.Minute},
		Failure: job.Warn("alarms may be gone after the next restart"),
		Run:     job.Plain(func(context.Context) error { return n.alarms.Save() }),
	}
}

// notificationsJob follows the rules of the notifications. A delivery that fails is an alarm of its own.
func (n *Node) notificationsJob() job.Job {
	const every = 10 * time.Second
	return job.Job{Name: "notifications", Delay: every, Every: every, Run: job.Plain(func(ctx context.Context) error {
		if notifier := n.notifier.Load(); len(notifier.Outcomes()) > 0 {
			notifier.Round(ctx, n.facts(ctx))
		}
		return nil
	})}
}

func (n *Node) useNotifications(c config.Notifications) {
	n.notifier.Store(notify.Open(c, n.cfg.Path("notified.json"), n.log))
}

func (n *Node) facts(ctx context.Context) notify.Facts {
	s, err := n.services.Offsite.Safety(ctx)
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
