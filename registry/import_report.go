package registry

import (
	"bytes"
	"fmt"

	"dengbei/registry/registrypb"
)

// importReportLevel is the level from which the report of a finished import is registered.
const importReportLevel = 9

const maxImportIDBytes = 32

func (t *tx) putImportReport(c *registrypb.ImportReport) Result {
	validImport := c.GetImport() != "" && len(c.GetImport()) <= maxImportIDBytes
	if !validImport || len(c.GetSealed()) == 0 {
		return refuse(RejectMalformed, "report of import %.80q", c.GetImport())
	}
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "report of an import by %.80q", c.GetCentre())
	}

	k, value := key(keyImportReport, c.GetCentre(), c.GetImport()), marshal(c)
	if before, _ := t.get(k); bytes.Equal(before, value) {
		return Result{Existing: true}
	}
	t.set(k, value)
	return Result{}
}

// ImportReport returns the report that a centre has registered last for an import.
func (r *Reader) ImportReport(centre, id string) (*registrypb.ImportReport, error) {
	return one(r, fmt.Sprintf("report of import %q", id), key(keyImportReport, centre, id), &registrypb.ImportReport{})
}
