package reading

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Plain reports that sub is folders of files none of which [Bar] would open.
func Plain(sub *intake.Submission) bool {
	return !slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return r.Form != "" || slices.ContainsFunc(r.Files, delivery.MayDescribe) })
}

// Bar returns an [*intake.RuleError] for the first fault in the packages of sub that [delivery.Fault.Bars] them. It reads what
// describes a package and not all of its content; every other fault is left to the inspection. Any other error means that the bytes
// could not be read.
func Bar(ctx context.Context, sub *intake.Submission, open func(record int, path string) (io.ReadCloser, error)) error {
	return Searched(nil).Bar(ctx, sub, open)
}

// Bar is [Bar].
func (s Searched) Bar(ctx context.Context, sub *intake.Submission, open func(record int, path string) (io.ReadCloser, error)) error {
	for i := range sub.Records {
		r := &sub.Records[i]
		t, columns := tree(i, r, open), delivery.Columns(r.Metadata)
		t.Searched = s.of(i)
		faults, err := delivery.Classified(ctx, t, columns)
		if err == nil && len(faults) == 0 && r.Form != "" {
			var found *delivery.Delivery
			if found, err = delivery.Read(ctx, t, delivery.Options{Form: r.Form, Columns: columns, Skim: true}); err == nil {
				faults = found.Faults
			}
		}
		if err != nil {
			return fmt.Errorf("read record %d as %s: %w", i, cmp.Or(r.Form, delivery.FormFolder), err)
		}
		for _, f := range faults {
			if f.Bars() {
				what, way, _ := strings.Cut(f.Text(delivery.LangEn), "; ")
				return &intake.RuleError{Rule: intake.Rule(f.Rule), Item: cmp.Or(f.Path, fmt.Sprint("record ", i)), What: what, Way: way}
			}
		}
	}
	return nil
}
