package main

import (
	"errors"

	"dengbei/registry/certificate"
	"dengbei/registry/papers/reconciliation"
)

// errNoFiles is the error of a reconciliation report that is to be compared with a folder.
var errNoFiles = errors.New("a reconciliation report has only counts: --files goes with the certificate of one of its records")

var verdictExits = map[reconciliation.Verdict]int{
	reconciliation.Agrees: exitHolds, reconciliation.Differs: exitDoesNotHold, reconciliation.Unknown: exitUnread,
}

// reconciled is a reconciliation report in the JSON output.
type reconciled struct {
	Verdict reconciliation.Verdict `json:"verdict"`
	*reconciliation.Report
}

// reconciliation verifies a reconciliation report under the first policy that it satisfies.
func (o *options) reconciliation(out outcome, raw []byte, policies []policy) outcome {
	if o.files != "" {
		out.err = errNoFiles
		return out
	}
	for _, p := range policies {
		if out.sums, out.err = reconciliation.Verify(raw, p.Policy); out.err == nil {
			return out
		}
	}
	rule := certificate.RuleStatement
	if errors.Is(out.err, reconciliation.ErrForm) {
		rule = certificate.RuleForm
	}
	out.err = &certificate.RefusedError{Rule: rule, Err: out.err}
	return out
}
