package recordinfo

import (
	"errors"
	"fmt"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// SealedForm is the name under which the form of an annual report is sealed with its record, for those who may add the reports up.
const SealedForm = "annual"

// MayReport refuses an annual report that could not be registered, before a byte is taken.
func MayReport(state *registry.State, sub *intake.Submission, id digest.Digest) error {
	for i := range sub.Records {
		rec := &sub.Records[i]
		if this := registry.Year(time.Now().UnixMilli()); rec.Report > this {
			return &intake.RuleError{Rule: intake.RuleForm, Item: "report", What: fmt.Sprintf("%d has not begun", rec.Report), Way: "report on a year that has"}
		}
		if rec.Amends != "" {
			old, err := state.RecordByNumber(rec.Amends)
			if err == nil && int(old.GetContent().GetReportYear()) != rec.Report {
				return &intake.RuleError{Rule: intake.RuleForm, Item: "amends", What: fmt.Sprintf("%s is not the same kind of registration, or for another year", rec.Amends),
					Way: "amend a record by a record, and an annual report by the report for the same year"}
			}
			continue // who may amend it is asked elsewhere
		}
		if rec.Report == 0 {
			continue
		}
		there, err := state.Report(uint32(rec.Report), sub.Registrant)
		if err == nil && string(there.GetSubmission()) != string(id.Bytes()) {
			return fmt.Errorf("%s for %d, number %s: %w", sub.Registrant, rec.Report, there.GetNumber(), registry.ErrReported)
		}
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
	}
	return nil
}
