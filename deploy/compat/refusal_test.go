//go:build e2e

package compat

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// TestDirectUpgrade brings three voters from a release before the preceding one straight to this build. Each side of the partition takes
// submissions, and all of them are registered in the end.
func TestDirectUpgrade(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.3" || b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{
			{Code: "330100", Voter: true, Majority: true}, {Code: "330102", Name: "上城区", Voter: true}, {Code: "330200", Voter: true},
		})
		first, second, last := n.Centres[1], n.Centres[0], n.Centres[2]
		var receipts []string
		submit := func(c *network.Centre, title string, flags ...string) {
			id, _ := n.submit(c, title, flags...)
			receipts = append(receipts, id)
		}
		submit(first, "before", "--wait", "registered")

		// The old majority goes on, and commits what the upgraded centre lacks.
		n.upgrade(first)
		n.awaitRefused(first, second, last)
		last.AwaitQuorum(t)
		submit(last, "under the old majority", "--wait", "registered")
		before := n.records(second)

		// The new majority goes on without the old member, also with what needs a level that it lacks.
		n.upgrade(second)
		n.awaitRefused(first, last)
		n.awaitRefused(second, last)
		network.Until(t, time.Minute, "the first centre has caught up", func(ctx context.Context) error {
			_, err := first.Registrar.Records.List(ctx, &nodepb.ListRecordsRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
			return err
		})
		n.Programs = current.programs()
		submit(first, "under the new majority", "--wait", "registered")
		n.awaitRaisedLog(first)

		n.Programs = old.programs()
		submit(last, "while it is refused")
		if s, err := last.Status(t.Context()); err != nil || s.GetRegistrations() != uint64(len(before)) {
			t.Errorf("the refused member has %d registrations, %v; want the %d that it had", s.GetRegistrations(), err, len(before))
		}
		n.wantBagRefused(first)

		n.upgrade(last)
		n.Programs = current.programs()
		awaitAgreement(n, len(receipts))
		n.Settle(t)
		for _, c := range n.Centres {
			n.awaitRefused(c)
			if kinds := n.stops(c); len(kinds) > 0 {
				t.Errorf("%s has the alarms %q; want none after an upgrade", c.Code, kinds)
			}
		}

		var registered []string
		for i, r := range n.records(last) {
			if registered = append(registered, r.Submission); i < len(before) && r.registration != before[i].registration {
				t.Errorf("record %d is %v; want %v, as the old majority has registered it", i, r.registration, before[i].registration)
			}
		}
		if !slices.Equal(registered, receipts) {
			t.Errorf("the registered submissions are %v; want %v", registered, receipts)
		}
	})
}

// upgrade starts a centre again with this build. It does not wait for a leader.
func (n *testNetwork) upgrade(c *network.Centre) {
	c.Stop(n.t)
	c.Program = current.program("dengbei")
	c.Launch(n.t)
}

// awaitRefused waits until a centre's alarms name exactly some members as too old, in both languages.
func (n *testNetwork) awaitRefused(at *network.Centre, members ...*network.Centre) {
	n.t.Helper()
	network.Until(n.t, time.Minute, "the alarms about old programs at "+at.Code, func(ctx context.Context) error {
		reply, err := at.Operator.Operation.Alarms(ctx, &nodepb.AlarmsRequest{})
		if err != nil {
			return err
		}

		alarms := slices.DeleteFunc(reply.GetAlarms(), func(a *nodepb.Alarm) bool { return a.GetKind() != string(alarm.PeerBuild) })
		for _, m := range members {
			names := func(a *nodepb.Alarm) bool {
				chinese, _ := message.Translator{}.Detail(rpc.MessageOf(a.GetText(), a.GetParts()))
				return strings.Contains(a.GetText(), m.Code+" runs a release before 0.6") && strings.Contains(chinese, m.Code+"运行的程序早于 0.6 版")
			}
			if !slices.ContainsFunc(alarms, names) {
				return fmt.Errorf("none of %v names %s", alarms, m.Code)
			}
		}
		if len(alarms) != len(members) {
			return fmt.Errorf("there are %v; want %d", alarms, len(members))
		}
		return nil
	})
}

// awaitRaisedLog waits for the deletion guard, which an upgraded centre turns on by itself, and which no release before 0.4 could read.
func (n *testNetwork) awaitRaisedLog(c *network.Centre) {
	n.t.Helper()
	network.Until(n.t, time.Minute, "the deletion guard", func(ctx context.Context) error {
		reply, err := c.Operator.Guards.Show(ctx, &nodepb.GuardRequest{})
		isOn := func(g *nodepb.CentreGuard) bool { return g.GetCentre() == c.Code && g.GetOn() }
		if err == nil && !slices.ContainsFunc(reply.GetCentres(), isOn) {
			return fmt.Errorf("the guards are %v", reply)
		}
		return err
	})
}

// wantBagRefused has the old client send a bag, whose mapping it would drop.
func (n *testNetwork) wantBagRefused(c *network.Centre) {
	const title, content = "bag", "正文"
	payload := []intake.File{{Path: "1.txt", SizeBytes: int64(len(content)), SHA256: digest.Of([]byte(content)), SM3: digest.OfSM3([]byte(content))}}
	n.addFile(title, "data/1.txt", []byte(content))
	for _, f := range intake.TagFiles(payload, nil) {
		n.addFile(title, f.Name, f.Content)
	}

	err := n.CLI(n.t.Context(), nil, "submit", n.Path("in", title), "--credential", n.Path("registrants", c.Code), "--config", c.File)
	if err == nil || !strings.Contains(err.Error(), "older than release 0.6") {
		n.t.Errorf("the old client submits a bag: %v; want it refused for its release", err)
	}
}
