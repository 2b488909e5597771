package submission

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// CheckCase implements [agent.CaseCentre].
func (c *agentCentre) CheckCase(ctx context.Context, folder string, job *agent.Job) ([]intake.File, []cases.Fault, error) {
	takesQuestions := job.Statement != "" && !job.StopOnSecrecy
	files, found, err := upload.Check(ctx, folder, reader.FormCases, takesQuestions)

	var faults []cases.Fault
	for _, f := range found {
		faults = append(faults, cases.Fault{File: f.Path, Chinese: f.Message.Zh, English: f.Message.En})
	}
	return files, faults, err
}

// Chain implements [agent.CaseCentre].
func (c *agentCentre) Chain(ctx context.Context, number string) (first, last string, _ error) {
	r, err := c.client.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: number})
	switch versions := r.GetVersions(); {
	case err != nil:
		return "", "", err
	case len(versions) > 0:
		return versions[0].GetNumber(), versions[len(versions)-1].GetNumber(), nil
	case strings.EqualFold(r.GetState(), string(life.Cancelled)):
		return "", "", nil
	}
	return number, number, nil
}

// Proof implements [agent.CaseCentre].
func (c *agentCentre) Proof(ctx context.Context, item string) ([]byte, error) {
	r, err := c.client.Items.Proof(ctx, &nodepb.ShowItemRequest{Id: item, AsRegistered: true})
	if rpc.Reason(err) == "NOT_PUBLISHED" {
		return nil, nil
	} else if isDestroyed(err) {
		return nil, fmt.Errorf("%w: %w", agent.ErrDestroyed, err)
	}
	return r.GetProof(), err
}

func isDestroyed(err error) bool {
	return errors.Is(err, registry.ErrDestroyed) || errors.Is(err, registrypb.ErrItemDestroyed)
}

// Ended implements [agent.CaseCentre]. A record that has lost only some items is superseded by the one with the others.
func (c *agentCentre) Ended(ctx context.Context) (numbers []string, _ error) {
	for _, state := range []string{"cancelled", "destroyed", "superseded"} {
		for req := (&nodepb.ListRecordsRequest{State: state}); ; {
			page, err := c.client.Records.List(ctx, req)
			if err != nil {
				return nil, err
			}
			for _, r := range page.GetRecords() {
				rec := r.GetRecord()
				isOnlyAmended := state == "superseded" && rec.GetPurgedAtMillis() == 0 && len(rec.GetDisposal()) == 0
				if !isOnlyAmended {
					numbers = append(numbers, rec.GetNumber())
				}
			}
			if req.BeforeSeq = page.GetNextBeforeSeq(); req.GetBeforeSeq() == 0 {
				break
			}
		}
	}
	return numbers, nil
}

// Standing implements [agent.CaseCentre].
func (c *agentCentre) Standing(ctx context.Context, item string) (agent.Standing, error) {
	it, err := c.client.Items.Show(ctx, &nodepb.ShowItemRequest{Id: item})
	isGone := isDestroyed(err) || strings.EqualFold(it.GetState(), string(life.Cancelled))
	if isGone {
		return agent.Standing{}, nil
	} else if err != nil {
		return agent.Standing{}, err
	}

	r, err := c.client.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: it.GetRecord()})
	if err != nil {
		return agent.Standing{}, err
	}
	word, err := c.Show(ctx, hex.EncodeToString(r.GetRecord().GetSubmission()))
	return agent.Standing{Record: it.GetRecord(), Item: it.GetId(), Copied: word.Copied}, err
}
