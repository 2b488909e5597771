package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

type centre struct {
	*network.Centre
	network *network.Network
	unit    *rpc.Client
	record  string // the number of the first
}

func openCentre(ctx context.Context, program, dir string) (*centre, error) {
	data := filepath.Join(dir, "network")
	program, err := process.Dengbei(ctx, program, dir)
	if err := errors.Join(err, os.Mkdir(data, 0o700)); err != nil {
		return nil, err
	}

	spec := network.Spec{Code: "330100", Name: "杭州市", Timing: "wan", Voter: true, More: "viewer: {tesseract: tesseract}\n"}
	n, err := network.Open(ctx, network.Programs{Dengbei: program}, []network.Spec{spec}, data)
	if err != nil {
		return nil, err
	}
	unit, err := n.Centres[0].Registrant.Client(ctx)
	if err != nil {
		return nil, errors.Join(err, n.Stop())
	}
	return &centre{Centre: n.Centres[0], network: n, unit: unit}, nil
}

func (c *centre) asUnit(args ...string) []string {
	return append(args, "--node", c.Config.Peer.Listen, "--credential", c.network.Path("registrants", c.Code))
}

// makeSearchable returns the time from a folder's registration until each of its pages is found, and what that costs the node and its workers.
func (c *centre) makeSearchable(ctx context.Context, folder string, pages int) (wall, cpu time.Duration, _ error) {
	if err := c.network.CLI(ctx, nil, c.asUnit("submit", folder, "--wait", "published")...); err != nil {
		return 0, 0, err
	}

	self := os.Getpid()
	began, before := time.Now(), process.DescendantsCPU(self)
	err := until(func() (bool, error) {
		found, err := c.unit.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: commonWord, Limit: 1})
		for _, hit := range found.GetHits() {
			id, _ := item.ParseID(hit.GetItem().GetId())
			c.record = id.Record
		}
		return int(found.GetCount()) == pages, err
	})
	return time.Since(began), process.DescendantsCPU(self) - before, err
}

// waits are the times that a person has waited.
type waits struct{ search, page []time.Duration }

// compareWaits views a file of the first record, before and after another folder is submitted.
func (c *centre) compareWaits(ctx context.Context, file, folder string) (idle, busy waits, err error) {
	var use struct{ ID string }
	if err := c.network.CLI(ctx, &use, c.asUnit("use", "request", c.record, "--purpose", "测量")...); err != nil {
		return idle, busy, err
	}
	if err := c.network.CLI(ctx, nil, "use", "approve", use.ID, "--config", c.File); err != nil {
		return idle, busy, err
	}
	if idle, err = c.measureWaits(ctx, file, "idle"); err != nil {
		return idle, busy, err
	}

	if err := c.network.CLI(ctx, nil, c.asUnit("submit", folder, "--wait", "published")...); err != nil {
		return idle, busy, err
	}
	var most uint64
	err = until(func() (bool, error) { // until the first page is read
		status, err := c.Registrar.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		most = max(most, status.GetWaitingPages())
		return status.GetWaitingPages() < most, err
	})
	if err == nil {
		busy, err = c.measureWaits(ctx, file, "reading")
	}
	return idle, busy, err
}

// measureWaits counts only the attempts after which OCR is still in a state.
func (c *centre) measureWaits(ctx context.Context, file, state string) (w waits, _ error) {
	const attempts = 21
	for range attempts {
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		_, errSearch := c.unit.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: commonWord, Limit: 10})
		searched := time.Now()
		page, errPage := c.unit.Viewer.RecordPage(ctx, &nodepb.RecordPageRequest{Number: c.record, Path: file})
		drawn := time.Now()

		status, err := c.Registrar.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		if err := errors.Join(errSearch, errPage, err); err != nil {
			return w, err
		}
		if status.GetState() == state && len(page.GetJpeg()) > 0 {
			w.search, w.page = append(w.search, searched.Sub(began)), append(w.page, drawn.Sub(searched))
		}
	}

	if len(w.page) == 0 {
		return w, fmt.Errorf("no page was drawn while OCR was %s: try more pages", state)
	}
	return w, nil
}

func median(all []time.Duration) time.Duration { return slices.Sorted(slices.Values(all))[len(all)/2] }

func until(done func() (bool, error)) error {
	for deadline := time.Now().Add(time.Hour); time.Now().Before(deadline); time.Sleep(250 * time.Millisecond) {
		if ok, err := done(); ok || err != nil {
			return err
		}
	}
	return errors.New("the text is not read after an hour")
}
