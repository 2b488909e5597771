package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

type centre struct {
	*network.Centre
	network *network.Network
}

func openCentre(ctx context.Context, program, veraPDF, dir string) (*centre, error) {
	data := filepath.Join(dir, "network")
	program, err := process.Dengbei(ctx, program, dir)
	if err := errors.Join(err, os.Mkdir(data, 0o700)); err != nil {
		return nil, err
	}

	spec := network.Spec{Code: "330100", Name: "杭州市", Timing: "wan", Voter: true, More: fmt.Sprintf("conversion: {verapdf: %q}\n", veraPDF)}
	n, err := network.Open(ctx, network.Programs{Dengbei: program}, []network.Spec{spec}, data)
	if err != nil {
		return nil, err
	}
	return &centre{Centre: n.Centres[0], network: n}, nil
}

// convert registers a folder, and returns the CPU time from the start of its conversion until the node is quiet again.
func (c *centre) convert(ctx context.Context, folder string, files int) (time.Duration, error) {
	number, err := c.register(ctx, folder)
	if err != nil {
		return 0, err
	}

	before := process.DescendantsCPU(os.Getpid())
	var run struct {
		Registered, Waiting int
		Failures            []struct{ Reason, Detail string }
	}
	err = c.network.CLI(ctx, &run, "record", "convert", number, "--wait", "--config", c.File)
	if err != nil || run.Registered+run.Waiting != files {
		return 0, errors.Join(err, fmt.Errorf("the run has ended as %+v", run))
	}
	if run.Waiting > 0 {
		defer c.AcceptScans(ctx)()
		err = until(ctx, func() error { return c.checkValidated(ctx, item.ID{Record: number, Ordinal: files}) })
	}
	if err := errors.Join(err, c.awaitQuiet(ctx)); err != nil {
		return 0, err
	}
	cpu := process.DescendantsCPU(os.Getpid()) - before

	for i := range files {
		if err := c.checkValidated(ctx, item.ID{Record: number, Ordinal: i + 1}); err != nil {
			return 0, err
		}
	}
	return cpu, nil
}

// register returns the number of a folder's record once the node has nothing more to do for it.
func (c *centre) register(ctx context.Context, folder string) (number string, _ error) {
	defer c.AcceptScans(ctx)()

	var sent struct {
		Submissions []struct{ Submission struct{ ID string } }
	}
	err := c.network.CLI(ctx, &sent, "submit", folder, "--wait", "published",
		"--node", c.Config.Peer.Listen, "--credential", c.network.Path("registrants", c.Code))
	if err != nil {
		return "", err
	}

	s, err := c.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: sent.Submissions[0].Submission.ID})
	if err != nil {
		return "", err
	}
	return s.GetNumbers()[0], c.awaitQuiet(ctx)
}

// awaitQuiet includes the full text, which begins some time after a registration.
func (c *centre) awaitQuiet(ctx context.Context) error {
	return until(ctx, func() error {
		text, err := c.Registrar.FullText.Show(ctx, &nodepb.ShowFullTextRequest{})
		if err == nil && !slices.Contains([]string{"idle", "off"}, text.GetState()) {
			err = fmt.Errorf("the full text is %s", text.GetState())
		}
		return errors.Join(err, c.network.Quiet(ctx))
	})
}

// checkValidated returns an error unless an item has one conversion, whose note says that it is validated.
func (c *centre) checkValidated(ctx context.Context, id item.ID) error {
	original, err := c.Registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: id.String()})
	if err != nil {
		return err
	}
	if n := len(original.GetConversions()); n != 1 {
		return fmt.Errorf("item %s has %d conversions", id, n)
	}

	converted := item.ID{Record: original.GetConversions()[0].GetRecord(), Ordinal: 1}
	result, err := c.Registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: converted.String()})
	if err != nil {
		return err
	}
	for _, e := range result.GetMetadata() {
		if strings.HasSuffix(e.GetValue(), "（validated）") {
			return nil
		}
	}
	return fmt.Errorf("the conversion of item %s is not validated", id)
}

// until repeats a check until it passes, or returns its last error after a quarter of an hour.
func until(ctx context.Context, check func() error) (err error) {
	for deadline := time.Now().Add(15 * time.Minute); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		if err = check(); err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}
