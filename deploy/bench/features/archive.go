package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/synthetic"
	"dengbei/deploy/internal/visitor"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

const itemsPerSmallRecord = 20

// archive is a centre and what it holds.
type archive struct {
	*network.Centre
	network *network.Network
	visitor *visitor.Visitor
	source  synthetic.Holdings
	out     string // folder for what commands write
	outputs int    // so far
	isQuick bool   // each feature is done once

	submission, record string // the large one

	commandCPU time.Duration // of the commands since it was last cleared
}

func openArchive(ctx context.Context, f *flags, parent string, items int) (*archive, error) {
	source, err := synthetic.WriteHoldings(parent, items, true, f.seed)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "network-")
	if err != nil {
		return nil, err
	}

	out := dir + "-out"
	spec := network.Spec{Code: "330000", Name: "浙江省", Timing: "wan", Voter: true, More: fmt.Sprintf("carriers: {folders: [%q]}\n", out)}
	if err := os.Mkdir(out, 0o700); err != nil {
		return nil, err
	}
	n, err := network.Open(ctx, network.Programs{Dengbei: f.dengbei}, []network.Spec{spec}, dir)
	if err != nil {
		return nil, err
	}
	return &archive{Centre: n.Centres[0], network: n, visitor: visitor.New(n, n.Centres[0]), source: source, out: out, isQuick: f.Quick}, nil
}

// item returns the ID of one in the middle of the large record.
func (a *archive) item() string {
	return item.ID{Record: a.record, Ordinal: a.source.Items / 2}.String()
}

// filling returns the features that make the archive.
func (a *archive) filling() []feature {
	return []feature{
		{"submit small records, until they are found", everything, 1, true, a.submitSmall},
		{"submit a large record, until it is found", everything, 1, true, a.submitLarge},
		{"transfer it to the archive", everything, 1, true, a.transfer},
	}
}

func (a *archive) submitSmall(ctx context.Context) error {
	const atOnce = 8
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i := range a.source.Items / itemsPerSmallRecord {
		g.Go(func() error {
			p, err := a.Registrant.Pack(fmt.Sprint("婚姻登记", i), map[string][]byte{"正文.txt": fmt.Append(nil, "登记", i)})
			if err == nil {
				_, err = a.Registrant.Submit(ctx, p)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		status, err := a.Status(ctx)
		return status.GetLogSize() >= uint64(a.source.Items/itemsPerSmallRecord), err
	})
}

func (a *archive) submitLarge(ctx context.Context) error {
	if err := a.run(ctx, a.asUnit("submit", a.source.Folder, "--wait", "registered")); err != nil {
		return err
	}

	all, err := a.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{Limit: 1, NewestFirst: true})
	if err != nil {
		return err
	}
	newest := all.GetSubmissions()[0]
	a.submission, a.record = newest.GetId(), newest.GetNumbers()[0]
	return nil
}

// transfer gives the large record to the archive, which may then correct it.
func (a *archive) transfer(ctx context.Context) (err error) {
	var transfer struct{ ID string }
	step := func(into any, args []string) {
		if err == nil {
			err = a.network.CLI(ctx, into, args...)
		}
	}

	step(nil, a.asOfficer("registrant", "agreement", "propose", a.Registrant.ID, "2", "--use", "--custody", "central-at-registration"))
	step(nil, a.asUnit("registrant", "agreement", "sign", "2", "--use", "--custody", "central-at-registration"))
	step(&transfer, a.asOfficer("record", "transfer", "open", a.Registrant.ID, a.record))
	step(nil, a.asUnit("record", "transfer", "opinion", transfer.ID, "open", "--wait"))
	step(nil, a.asUnit("record", "transfer", "sign", transfer.ID))
	step(nil, a.asOfficer("record", "transfer", "accept", transfer.ID))
	if err != nil {
		return err
	}

	return poll(ctx, func() (bool, error) {
		shown, err := a.Registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: a.item()})
		return shown.GetCorrectable(), err
	})
}

func (a *archive) asOfficer(args ...string) []string { return append(args, "--config", a.File) }

func (a *archive) asUnit(args ...string) []string {
	return append(args, "--node", a.Config.Peer.Listen, "--credential", a.network.Path("registrants", a.Code))
}

// run runs a command, with a second officer if it needs one, and adds up its CPU time.
func (a *archive) run(ctx context.Context, args []string) error {
	return a.network.ByTwo(ctx, args, func() error {
		cost, err := process.Measure(exec.CommandContext(ctx, a.network.Programs.Dengbei, args...))
		a.commandCPU += cost.CPU
		return err
	})
}

// awaitQuiet waits until the node is idle. It also asks the index, since that job rests between its batches.
func (a *archive) awaitQuiet(ctx context.Context) error {
	const idleCPU = pollEvery / 25
	last, _ := process.CPU(a.PID()) // the next call reports an error
	return poll(ctx, func() (bool, error) {
		now, err := process.CPU(a.PID())
		isIdle := now-last < idleCPU
		if last = now; !isIdle || err != nil {
			return false, err
		}

		found, err := a.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Limit: 1})
		return found.GetCoverage().GetPendingText() == 0 && !found.GetCoverage().GetIncomplete(), err
	})
}

const pollEvery = 250 * time.Millisecond

// poll calls done until it reports true or fails, for at most an hour.
func poll(ctx context.Context, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery):
		}
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
}
