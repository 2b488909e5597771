package doctor

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/version"
	"dengbei/registry"
)

const patience = 5 * time.Second // with a node

const setClock = "set it, and run `timedatectl set-ntp true`"

// ask has do call the node at t with this node's credential.
func ask(ctx context.Context, cfg config.Config, t rpc.Target, do func(context.Context, *rpc.Client) error) error {
	return askWithin(ctx, patience, cfg, t, do)
}

func askWithin(ctx context.Context, limit time.Duration, cfg config.Config, t rpc.Target, do func(context.Context, *rpc.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	t.CredentialDir, t.Name = cfg.Path("credentials"), "node"
	c, err := rpc.Dial(ctx, t)
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, c)
}

func home(cfg config.Config) rpc.Target {
	return rpc.Target{Address: cfg.Peer.Local(), HeaderFrom: cfg.HeaderFrom("peer")}
}

func (e *examination) node(ctx context.Context) {
	var members *nodepb.MembersReply
	var alarms *nodepb.AlarmsReply
	var running *nodepb.SettingsReply
	var state *nodepb.StatusReply
	var volumes *nodepb.VolumesReply
	err := ask(ctx, e.cfg, home(e.cfg), func(ctx context.Context, c *rpc.Client) (err error) {
		if members, err = c.Network.Members(ctx, &nodepb.MembersRequest{}); err == nil {
			alarms, err = c.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
		}
		if err == nil {
			running, err = c.Operation.Settings(ctx, &nodepb.SettingsRequest{})
		}
		if err == nil {
			state, _ = c.Network.Status(ctx, &nodepb.StatusRequest{})      // without it the jobs are reported as not checked
			volumes, _ = c.Volumes.List(ctx, &nodepb.ListVolumesRequest{}) // likewise
		}
		return err
	})
	if members == nil {
		e.stopped(err)
		return
	}
	for _, p := range e.ports(ctx) {
		for _, m := range members.GetMembers() {
			if m.GetServerId() == p.GetOutgoing().GetServerId() {
				m.Member.PeerAddress = p.GetOutgoing().GetAddress() // it may not be registered yet
			}
		}
	}
	e.volumes(volumes.GetVolumes(), time.Now())
	e.clock(e.peers(ctx, members.GetMembers()))
	e.date(alarms.GetAlarms())
	e.confinement(ctx)
	if err != nil {
		e.find("versions", Look, "restart the node: it may be older than this program", "it does not tell its alarms and settings: %v", err)
		e.find("alarms", Unknown, "", "not checked")
		e.jobs(nil)
		return
	}
	e.ocr(ctx, running)
	e.versions(running, members.GetMembers())
	e.alarms(alarms.GetAlarms())
	e.jobs(state.GetJobs())
}

func (e *examination) stopped(why error) {
	if e.clockBehind { // the node may well run, and have its ports
		for _, check := range []string{"ports", "volumes", "network", "confinement", "versions", "alarms", "jobs"} {
			e.find(check, Unknown, "", "not checked until the clock is set")
		}
		return
	}

	e.find("ports", Bad, "systemctl restart dengbei; if it stops again, journalctl -u dengbei says why", "the node does not answer: %v", why)
	for _, ep := range []config.Endpoint{e.cfg.Peer, e.cfg.Gossip, e.cfg.Web} {
		if l, err := net.Listen("tcp", ep.Listen); err != nil {
			e.find("ports", Bad, "`ss -ltnp` says who has it: end that, or change listen", "%v", err)
		} else {
			l.Close()
		}
	}
	for _, check := range []string{"volumes", "network", "clock", "confinement", "versions", "alarms", "jobs"} {
		e.find(check, Unknown, "", "not checked while the node does not answer")
	}
}

// peers returns how far this clock is ahead of those that answer.
func (e *examination) peers(ctx context.Context, members []*nodepb.MemberStatus) (ahead []time.Duration) {
	members = slices.DeleteFunc(slices.Clone(members), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == e.cfg.Centre })
	failed, offsets := make([]error, len(members)), make([]time.Duration, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		t := rpc.Target{Address: m.GetMember().GetPeerAddress(), Proxy: e.cfg.Proxy, Expect: identity.ExpectServer(m.GetServerId())}
		if m.GetMember().GetOutgoingOnly() {
			t = home(e.cfg)
			t.Through, t.Expect = m.GetServerId(), identity.ExpectServer(m.GetServerId())
		}
		all.Go(func() {
			failed[i] = ask(ctx, e.cfg, t, func(ctx context.Context, c *rpc.Client) error {
				r, err := c.Peering.Clock(ctx, &nodepb.ClockRequest{})
				offsets[i] = time.Since(time.UnixMilli(r.GetNowMillis()))
				return err
			})
		})
	}
	all.Wait()
	for i, m := range members {
		if failed[i] == nil {
			ahead = append(ahead, offsets[i])
			continue
		}
		e.find("network", Look, "telephone that centre; if none answers, check this one's line, firewall and clock", "%s at %s does not answer (%s)",
			m.GetServerId(), m.GetMember().GetPeerAddress(), cmp.Or(rpc.Reason(failed[i]), status.Code(failed[i]).String()))
	}
	e.find("network", verdict(len(members) > 0 && len(ahead) == 0, len(ahead) == 0), "copies need other centres", "%d of %d other centres answer",
		len(ahead), len(members))
	return ahead
}

// date repeats what the node has found out about its clock and the registry's time.
func (e *examination) date(alarms []*nodepb.Alarm) {
	for _, a := range alarms {
		if isCondition := a.GetTimes() == 0; isCondition && alarm.Kind(a.GetKind()) == alarm.Clock {
			e.findings = slices.DeleteFunc(e.findings, func(f Finding) bool { return f.Check == "clock" && f.Verdict == Good })
			e.find("clock", Look, "compare it with the standard time", "%s", a.GetText())
		}
	}
}

func (e *examination) clock(ahead []time.Duration) {
	if len(ahead) == 0 {
		e.find("clock", Unknown, "", "there is nobody to compare it with")
		return
	}
	// Of two in the middle the nearer counts: one wrong clock among three is not this one.
	slices.Sort(ahead)
	off := min(ahead[len(ahead)/2].Abs(), ahead[(len(ahead)-1)/2].Abs())
	if len(ahead) == 1 && off > patience { // its word is no better than ours
		e.find("clock", Look, "compare both with a third before you set one", "%s off the only other centre that answers", off.Round(time.Second))
		return
	}
	e.find("clock", verdict(off > 30*time.Second, off > patience), setClock, "%s off the median of the others",
		off.Round(time.Second))
}

func (e *examination) versions(running *nodepb.SettingsReply, members []*nodepb.MemberStatus) {
	e.find("versions", verdict(false, running.GetVersion() != version.String()), "restart the node", "this program is %s, the node runs %s",
		version.String(), running.GetVersion())
	for _, m := range members {
		switch level := registry.LevelOf(m.GetMember()); {
		case level < registry.MinLevel:
			e.find("versions", Bad, "install the present release there: upgraded centres refuse it, and under a leader on 0.6 their work may wait for it",
				"%s has level %d, this program needs %d", m.GetServerId(), level, registry.MinLevel)
		case level != registry.BuildLevel:
			e.find("versions", Look, "upgrade the lower one: new functions wait for it", "%s has level %d, this program %d", m.GetServerId(), level,
				registry.BuildLevel)
		}
	}
	if running.GetChanged() {
		e.find("config", Look, "restart the node", "%s was changed after the node has started", running.GetFile())
	}
}

func (e *examination) alarms(all []*nodepb.Alarm) {
	if len(all) == 0 {
		e.find("alarms", Good, "", "none")
	}
	for _, a := range slices.CompactFunc(all, func(a, b *nodepb.Alarm) bool { return a.GetKind() == b.GetKind() }) {
		kind := alarm.Kind(a.GetKind())
		e.find("alarms", verdict(kind.Severity() == alarm.Critical, true), kind.Advice("en"), "%s", kind.What("en"))
	}
}
