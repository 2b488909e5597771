package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/synthetic"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
)

type figure struct {
	name, unit string
	value      float64
}

// centre is a new node that may import a source.
type centre struct {
	*network.Centre
	network   *network.Network
	custodian *rpc.Client
	source    synthetic.Holdings
}

func (b *bench) withCentre(ctx context.Context, s synthetic.Holdings, do func(*centre) error) (err error) {
	dir, err := os.MkdirTemp(b.dir, "network-")
	if err != nil {
		return err
	}
	folders := fmt.Sprintf("import: {folders: [%q]}\n", s.Folder)
	n, err := network.Open(ctx, network.Programs{Dengbei: b.program}, []network.Spec{
		{Code: "330000", Name: "浙江省", Timing: "wan", Voter: true, More: folders},
	}, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	c := &centre{Centre: n.Centres[0], network: n, source: s}
	if c.custodian, err = rpc.Dial(ctx, staff.Target(c.Config, identity.Custodian)); err != nil {
		return err
	}
	defer c.custodian.Close()
	unix.Sync() // else the node's first syncfs would wait for the source
	return do(c)
}

// measure has a new centre register a source in one of the two ways.
func (b *bench) measure(ctx context.Context, s synthetic.Holdings, register func(*centre, context.Context) error) (figures []figure, err error) {
	err = b.withCentre(ctx, s, func(c *centre) error {
		began := time.Now()
		perItem := func(name string) figure {
			return figure{name, "ms", time.Since(began).Seconds() * 1000 / float64(s.Items)}
		}
		if err := register(c, ctx); err != nil {
			return err
		}
		figures = append(figures, perItem("registered, for each"))
		if err := c.awaitIndex(ctx); err != nil {
			return err
		}
		used, err := c.used()
		figures = append(append(figures, perItem("searchable, for each")), used...)
		return err
	})
	return figures, err
}

// used returns what the node has needed since its start.
func (c *centre) used() ([]figure, error) {
	cpu, errCPU := process.CPU(c.PID())
	_, peak, errMemory := process.MemoryOf(c.PID())
	return []figure{
		{"CPU of the node, for each", "ms", cpu.Seconds() * 1000 / float64(c.source.Items)},
		{"peak memory of the node", "MiB", process.MiB(peak)},
	}, errors.Join(errCPU, errMemory)
}

func (c *centre) measurePlan(ctx context.Context) ([]figure, error) {
	began := time.Now()
	if _, err := c.plan(ctx); err != nil {
		return nil, err
	}
	used, err := c.used()
	return append([]figure{{"plan", "s", time.Since(began).Seconds()}}, used...), err
}

func (c *centre) plan(ctx context.Context) (*nodepb.ImportStatus, error) {
	settings := &nodepb.ImportSettings{Folder: c.source.Folder, Catalogues: []string{c.source.Catalogue}}
	s, err := c.custodian.Imports.Plan(ctx, &nodepb.PlanImportRequest{Settings: settings})
	if err != nil {
		return nil, err
	}
	if s, err = c.await(ctx, s.GetId(), "planned"); err == nil && s.GetSums().GetWaiting().GetItems() != uint64(c.source.Items) {
		err = fmt.Errorf("planned %v, want %d items that wait", s.GetSums(), c.source.Items)
	}
	return s, err
}

func (c *centre) importAll(ctx context.Context) error {
	s, err := c.plan(ctx)
	if err != nil {
		return err
	}
	err = staff.ByTwo(ctx, c.Config, func() error {
		_, err := c.custodian.Imports.Start(ctx, &nodepb.StartImportRequest{
			Id: s.GetId(), Plan: s.GetPlan(), Name: s.GetSettings().GetName(), Folder: c.source.Folder, Sums: s.GetSums(),
		})
		return err
	})
	if err != nil {
		return err
	}
	if s, err = c.await(ctx, s.GetId(), "done"); err == nil && s.GetSums().GetRegistered().GetItems() != uint64(c.source.Items) {
		err = fmt.Errorf("imported %v with the problems %v, want %d items registered", s.GetSums(), s.GetProblems(), c.source.Items)
	}
	return err
}

func (c *centre) submit(ctx context.Context) error {
	return c.network.Alone(ctx, "", nil, "submit", c.source.Folder, "--wait", "registered",
		"--node", c.Config.Peer.Listen, "--credential", c.network.Path("registrants", c.Code))
}

func (c *centre) await(ctx context.Context, id, state string) (s *nodepb.ImportStatus, err error) {
	err = poll(ctx, func() (bool, error) {
		if s, err = c.custodian.Imports.Show(ctx, &nodepb.ImportRequest{Id: id}); s.GetState() == "failed" {
			err = errors.New(s.GetWhy())
		}
		return s.GetState() == state, err
	})
	return s, err
}

func (c *centre) awaitIndex(ctx context.Context) error {
	return poll(ctx, func() (bool, error) {
		found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Limit: 1})
		return len(found.GetHits()) > 0 && !found.GetCoverage().GetIncomplete(), err
	})
}

// poll calls done until it reports true or fails, for at most two hours.
func poll(ctx context.Context, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Hour)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(250 * time.Millisecond):
		}
	}
}
