package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
	"dengbei/registry/papers/drill"
)

// stage is one step of a rehearsal. prepare is not measured, and may be nil.
type stage struct {
	name         string
	prepare, run func(*county, context.Context) error
}

var stages = []stage{
	{"import", (*county).pauseCopies, (*county).importAll},
	{"copy", nil, (*county).copy},
	{"search", nil, (*county).search},
	{"purge", (*county).addDeputy, (*county).purge},
	{"whole drill", (*county).awaitCopies, (*county).drill},
	{"first item", (*county).escrow, (*county).showFirstItem},
	{"recover", nil, (*county).finishRecovery},
}

// pauseCopies keeps the copies out of the import's figures.
func (c *county) pauseCopies(ctx context.Context) error {
	return c.atHolders(ctx, "backup", "pause", c.Code, "--reason", "演练")
}

func (c *county) atHolders(ctx context.Context, args ...string) error {
	for _, h := range c.holders {
		if err := c.network.CLI(ctx, nil, slices.Concat(args, []string{"--config", h.File})...); err != nil {
			return err
		}
	}
	return nil
}

// importAll plans and runs the import, until every item is registered and indexed.
func (c *county) importAll(ctx context.Context) error {
	s := c.result.source
	var planned struct{ ID string }
	err := c.command(ctx, &planned, "import", "plan", "--folder", s.folder, "--catalogue", s.catalogue, "--wait",
		"--record-items", strconv.Itoa(min(itemsPerRecord, s.items/2)))
	if err != nil {
		return err
	}
	if err := c.command(ctx, nil, "import", "start", planned.ID); err != nil {
		return err
	}

	custodian, err := rpc.Dial(ctx, staff.Target(c.Config, identity.Custodian))
	if err != nil {
		return err
	}
	defer custodian.Close()
	var status *nodepb.ImportStatus
	err = await(ctx, func() (bool, error) {
		status, err = custodian.Imports.Show(ctx, &nodepb.ImportRequest{Id: planned.ID})
		return status.GetState() == "done" || status.GetState() == "failed", err
	})
	if err != nil {
		return err
	}
	if status.GetSums().GetRegistered().GetItems() != uint64(s.items) {
		return fmt.Errorf("imported %v with the problems %v, want %d items registered: %s", status.GetSums(), status.GetProblems(), s.items, status.GetWhy())
	}
	return c.awaitIndex(ctx)
}

func (c *county) awaitIndex(ctx context.Context) error {
	return await(ctx, func() (bool, error) {
		found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Limit: 1})
		return len(found.GetHits()) > 0 && !found.GetCoverage().GetIncomplete() && found.GetCoverage().GetPendingText() == 0, err
	})
}

func (c *county) copy(ctx context.Context) error {
	if err := c.atHolders(ctx, "backup", "resume", c.Code); err != nil {
		return err
	}
	return c.awaitCopies(ctx)
}

// awaitCopies returns when both holders have confirmed the newest backup of every repository.
func (c *county) awaitCopies(ctx context.Context) error {
	return await(ctx, func() (bool, error) {
		safety, err := c.Operator.Operation.Safety(ctx, &nodepb.SafetyRequest{})
		all := safety.GetRepositories()
		c.result.repositories = len(all)
		return len(all) > 0 && !slices.ContainsFunc(all, func(r *nodepb.RepositorySafety) bool { return int(r.GetCopies()) < len(c.holders) }), err
	})
}

// search finds a hundredth of the items by their codes, and as often the first page of a common word.
func (c *county) search(ctx context.Context) error {
	for i := 0; i < c.result.source.items; i += 100 {
		if _, err := c.find(ctx, i); err != nil {
			return err
		}
		found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: "通知", Limit: 50})
		if err != nil || len(found.GetHits()) == 0 {
			return errors.Join(err, errors.New("a word of every title is not found"))
		}
	}
	return nil
}

var errNotFound = errors.New("the search does not find it")

// find searches for an item of the source by its code.
func (c *county) find(ctx context.Context, item int) (*nodepb.Item, error) {
	code := placeOf(item).code()
	found, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: code, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(found.GetHits()) == 0 || found.GetHits()[0].GetItem().GetCode() != code {
		return nil, fmt.Errorf("%s: %w", code, errNotFound)
	}
	return found.GetHits()[0].GetItem(), nil
}

func (c *county) addDeputy(ctx context.Context) error {
	return c.EnrolOfficer(ctx, "deputy", identity.Registrar, c.network.Path("deputy"))
}

// purge purges the record in the middle of the holdings, until all centres have deleted it.
func (c *county) purge(ctx context.Context) error {
	it, err := c.find(ctx, c.result.source.items/2)
	if err != nil {
		return err
	}
	if err := c.command(ctx, nil, "record", "purge", it.GetRecord(), "--reason", "保密局通知"); err != nil {
		return err
	}
	err = c.network.Alone(ctx, "", nil, "record", "approve-purge", it.GetRecord(), "--node", c.Config.Peer.Listen, "--credential", c.network.Path("deputy"))
	if err != nil {
		return err
	}

	return await(ctx, func() (bool, error) {
		if err := c.network.Centres[0].AgreeToDeletions(ctx, c.Centre); err != nil {
			return false, err
		}
		purge, err := c.Registrar.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: it.GetRecord()})
		waits := func(x *nodepb.PurgeCentre) bool { return x.GetErasedAtMillis() == 0 || x.GetDeletedAtMillis() == 0 }
		return len(purge.GetCentres()) == len(c.network.Centres) && !slices.ContainsFunc(purge.GetCentres(), waits), err
	})
}

// drill gets all records back from each holder.
func (c *county) drill(ctx context.Context) error {
	stream, err := c.Operator.Drills.Run(ctx, &nodepb.RunDrillRequest{Whole: true})
	if err != nil {
		return err
	}
	var last *nodepb.RunDrillReply
	for last.GetDrill() == nil {
		if last, err = stream.Recv(); errors.Is(err, io.EOF) {
			return errors.New("the drill has ended without a report")
		} else if err != nil {
			return err
		}
	}

	report, err := drill.Parse(last.GetDrill().GetReport())
	if err == nil && report.Result() != drill.Back {
		err = fmt.Errorf("not all came back: %v", report.Trials)
	}
	return err
}
