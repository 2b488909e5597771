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

// Imported gives the records that an authority has imported to f, oldest first, from a position on, until f returns false. Those that have
// ended are among them. f must not call the reader.
func (r *Reader) Imported(authority string, from uint64, f func(*registrypb.Record) bool) error {
	prefix := key(keyImported, authority)
	return r.at(func(db keyReader) error {
		return scan(db, prefix, key(keyImported, authority, from), func(k, _ []byte) (bool, error) {
			rec, err := recordAt(db, decodeCount(k[len(prefix):]))
			return err == nil && f(rec), err
		})
	})
}
