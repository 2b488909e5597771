package reading

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"dengbei/registry/delivery"
	"dengbei/registry/intake"
)

// secrecy is the item that holds also for a package that is handed in as a plain folder.
const secrecy = "X-1"

// Bar returns an [*intake.RuleError] for the first fault in the packages of sub that [delivery.Fault.Bars] them. It reads what
// describes a package and not all of its content; every other fault is left to the inspection. Any other error means that the bytes
// could not be read.
func Bar(ctx context.Context, sub *intake.Submission, open func(record int, path string) (io.ReadCloser, error)) error {
	for i := range sub.Records {
		r := &sub.Records[i]
		found, err := delivery.Read(ctx, tree(i, r, open), delivery.Options{Form: r.Form, Columns: delivery.Columns(r.Metadata), Skim: true})
		if err != nil {
			return fmt.Errorf("read record %d as %s: %w", i, cmp.Or(r.Form, delivery.FormFolder), err)
		}
		for _, f := range found.Faults {
			if f.Bars() && (r.Form != "" || f.Rule == secrecy) {
				what, way, _ := strings.Cut(f.Text(delivery.LangEn), "; ")
				return &intake.RuleError{Rule: intake.Rule(f.Rule), Item: cmp.Or(f.Path, fmt.Sprint("record ", i)), What: what, Way: way}
			}
		}
	}
	return nil
}
