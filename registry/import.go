package registry

import (
	"crypto/sha256"
	"encoding/hex"

	"dengbei/registry/registrypb"
)

// importLevel is the level from which on an authority registers the holdings of its archive.
const importLevel = 6

// ArchiveUnit returns the ID of the unit that stands for a centre's archive.
func ArchiveUnit(centre string) string { return centre + "/archive" }

// ImportGroupBytes is the length of [registrypb.Import.Group].
const ImportGroupBytes = 8

// ImportStatement is what an authority signs (Ed25519, with its receipt key) in the place of the registrant for a submission that it made
// of its archive's holdings:
//
//	dengbei/import-submission/v1
//	submission <ID, hex>
//	plan <digest, hex>
//	group <hex>
func ImportStatement(submission []byte, x *registrypb.Import) []byte {
	return Lines("dengbei/import-submission/v1", [2]string{"submission", hex.EncodeToString(submission)},
		[2]string{"plan", hex.EncodeToString(x.GetPlan())}, [2]string{"group", hex.EncodeToString(x.GetGroup())})
}

// validImport lets an authority import only under its archive's own unit, and one plain record at a time.
func validImport(c *registrypb.RegisterSubmission) bool {
	x := c.GetImport()
	return x == nil || len(x.GetPlan()) == sha256.Size && len(x.GetGroup()) == ImportGroupBytes &&
		c.GetRegistrant() == ArchiveUnit(c.GetAuthority()) && c.GetConverts() == "" && onePlainRecord(c)
}
