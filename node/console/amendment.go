package console

import (
	"math"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
)

// shownDifferences is how many the page of a submission lists above its decision.
const shownDifferences = 10

// comparisonOf returns what a submission that waits for its decision would do to the records that it amends. That is nil if there is nothing
// to show, and empty while it cannot be compared.
func (c *console) comparisonOf(v *visit, p submissionPage) (*nodepb.AmendmentComparison, error) {
	amends := func(x *nodepb.SubmittedPackage) bool { return x.GetAmends() != "" }
	if !p.Waits() || !c.may("Amendments/Compare") || !slices.ContainsFunc(p.GetPackages(), amends) {
		return nil, nil
	}

	compared, err := c.Amendments.Compare(v.ctx, &nodepb.CompareAmendmentRequest{Id: p.GetId(), Limit: shownDifferences})
	if rpc.Reason(err) == "STATE" {
		return &nodepb.AmendmentComparison{}, nil
	}
	return compared, err
}

type comparisonPage struct {
	*nodepb.AmendmentComparison
	ID string // of the submission
}

func (c *console) compareAmendment(v *visit) error {
	offset, err := v.number("after")
	if err != nil {
		return err
	}
	compared, err := c.Amendments.Compare(v.ctx, &nodepb.CompareAmendmentRequest{Id: v.part("id"), Offset: uint32(min(offset, math.MaxUint32))})
	return c.show(v, "amendment", comparisonPage{compared, v.part("id")}, err)
}

// HasGuesses reports whether the report names an item of which nobody knows that a line continues it.
func (p submissionPage) HasGuesses() bool {
	if p.Report == nil {
		return false
	}
	return slices.ContainsFunc(p.Report.Items, func(check fournature.ItemResult) bool {
		return slices.ContainsFunc(check.Findings, func(f fournature.Finding) bool {
			return f.Code == fournature.CodeItemGuessed || f.Code == fournature.CodeItemLacksFiles
		})
	})
}
