package ingest

import (
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Cases share a record only to save room, so one of them must not hold the others up, or take them along when it is refused. A signed
// description cannot lose a file. The submission therefore goes back before anybody decides, and the unit's agent groups its cases anew.

const splitText = "此件需单独处理，其余办件不受影响 This case is handled separately, and the others go on without it"

// casesToSplitOff returns a reason for each case that has to leave a submission, or none if it can be decided as a whole. unsearched are
// the paths of scans that nothing has searched for a secrecy mark.
func casesToSplitOff(sub *intake.Submission, report *fournature.Report, unsearched []string) (reasons []intake.Reason) {
	if len(sub.Records) != 1 || sub.Records[0].Form != delivery.FormCases {
		return nil
	}
	leaving := map[string]string{} // by folder; empty if it may stay
	for _, f := range sub.Records[0].Files {
		leaving[delivery.CaseFolder(f.Path)] = ""
	}
	folders := slices.Sorted(maps.Keys(leaving))
	if len(folders) < 2 {
		return nil
	}

	concerns := report.Concerns()
	for _, path := range unsearched {
		concerns = append(concerns, fournature.Concern{Path: path})
	}
	isAnyAlone, hasGraveWithoutCase := false, false
	for _, c := range concerns {
		folder := delivery.CaseFolder(c.Path)
		switch how, isCase := leaving[folder]; {
		case !isCase:
			hasGraveWithoutCase = hasGraveWithoutCase || c.IsGrave && c.Item == "X-3"
		case c.IsGrave:
			leaving[folder], isAnyAlone = delivery.SplitAlone, true
		case how == "":
			leaving[folder] = delivery.SplitApart
		}
	}

	for _, folder := range folders {
		if how := leaving[folder]; how != "" {
			reasons = append(reasons, intake.Reason{Item: how, Path: folder, Text: splitText})
		}
	}
	if isAnyAlone || len(reasons) > 0 && len(reasons) < len(folders) {
		return reasons
	}

	// An identity number in a file's name is reported without that name. Halving finds its case.
	reasons = nil
	for _, folder := range folders[:len(folders)/2] {
		if hasGraveWithoutCase {
			reasons = append(reasons, intake.Reason{Item: delivery.SplitApart, Path: folder, Text: splitText})
		}
	}
	return reasons
}

// split returns a submission whose report is stored, and deletes its files, which all come again. After a crash [Service.FreeSecret]
// deletes those that may be classified.
func (d *Pipeline) split(id, reportSum digest.Digest, report *fournature.Report, reasons []intake.Reason) error {
	err := d.SetState(id, func(s *intake.State) error {
		s.Phase, s.DecidedBy, s.Reasons = intake.Returned, "system", reasons
		s.Report, s.Inspection = reportSum, string(report.Overall)
		return nil
	})
	switch {
	case err != nil:
		return err
	case report.Secret():
		return d.deleteSecret(id, uncleared)
	}
	return d.quarantine.Free(id)
}
