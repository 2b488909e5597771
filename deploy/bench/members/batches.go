package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/synthetic"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

const batchSubmissions = 64

// busy has the last member propose batches to the leader, and waits until all that run have applied them.
func busy(ctx context.Context, r *report.Report, n *network.Network, f *flags) error {
	c, err := leader(ctx, n)
	if err != nil {
		return err
	}
	if f.mbit > 0 && c != n.Centres[0] {
		return fmt.Errorf("%s has been elected, which is not behind the line", c.Code)
	}
	member := n.Centres[len(n.Centres)-1]
	client, err := rpc.Dial(ctx, rpc.Target{Address: c.Config.Peer.Listen, CredentialDir: member.Config.Path("credentials"), Name: "node"})
	if err != nil {
		return err
	}
	defer client.Close()
	unit, commands, err := synthetic.NewUnit(member.Code)
	if err != nil {
		return err
	}
	if err := propose(ctx, client, commands); err != nil {
		return err
	}
	var latencies []float64
	for batch, ticks := 0, time.Tick(f.every); batch < f.batches; batch++ {
		commands = nil
		for i := range batchSubmissions {
			commands = append(commands, unit.Submission(uint64(batch*batchSubmissions+i), f.records))
		}
		if batch > 0 && f.every > 0 {
			<-ticks
		}
		began := time.Now()
		if err := propose(ctx, client, commands); err != nil {
			return fmt.Errorf("batch %d: %w", batch+1, err)
		}
		latencies = append(latencies, 1000*time.Since(began).Seconds())
	}
	began := time.Now()
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := awaitApplied(ctx, n, status.GetAppliedIndex()); err != nil {
		return err
	}
	slices.Sort(latencies)
	r.Note("%d batches of %d submissions and %d kB, one every %s", f.batches, batchSubmissions, batchSubmissions*proto.Size(commands[0])/1000, f.every)
	r.Add(report.Row{Name: "batch: median time to commit", Ours: latencies[len(latencies)/2], Unit: "ms"})
	r.Add(report.Row{Name: "batch: longest time to commit", Ours: slices.Max(latencies), Unit: "ms"})
	r.Add(report.Row{Name: "last batch: from its commit until all have it", Ours: time.Since(began).Seconds(), Unit: "s"})
	if err := addMemory(r, "busy leader", c); err != nil {
		return err
	}
	return addMemory(r, "busy member", member)
}

func addMemory(r *report.Report, who string, c *network.Centre) error {
	memory, _, err := process.MemoryOf(c.PID())
	r.Add(report.Row{Name: who + ": resident memory", Ours: process.MiB(memory), Unit: "MiB"})
	return err
}

// propose takes a refusal for an error.
func propose(ctx context.Context, client *rpc.Client, commands []*registrypb.Command) error {
	req := &nodepb.ProposeRequest{}
	for _, c := range commands {
		b, err := proto.Marshal(c)
		if err != nil {
			return err
		}
		req.Commands = append(req.Commands, b)
	}
	reply, err := client.Peering.Propose(ctx, req)
	for _, o := range reply.GetOutcomes() {
		if o.GetReason() != "" {
			return fmt.Errorf("refused: %s: %s", o.GetReason(), o.GetDetail())
		}
	}
	return err
}

func awaitApplied(ctx context.Context, n *network.Network, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	for _, c := range n.Centres {
		for c.Running() {
			s, err := c.Status(ctx)
			if err != nil {
				return fmt.Errorf("wait for entry %d at %s: %w", index, c.Code, err)
			}
			if s.GetAppliedIndex() >= index {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return nil
}
