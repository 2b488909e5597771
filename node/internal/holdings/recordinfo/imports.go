package recordinfo

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// importBatch begins the batch of what a centre imports. The import's ID follows, and in hex the digest of its plan and the group.
const importBatch = "dengbei/import/"

// ImportBatch returns the batch of a record of an import.
func ImportBatch(id string, x *registrypb.Import) string {
	return fmt.Sprintf("%s%s/%x/%x", importBatch, id, x.GetPlan(), x.GetGroup())
}

// ImportOf is the inverse of [ImportBatch]. x is nil for any other batch.
func ImportOf(batch string) (id string, x *registrypb.Import) {
	text, ok := strings.CutPrefix(batch, importBatch)
	if !ok {
		return "", nil
	}
	parts := strings.Split(text, "/")
	if len(parts) != 3 {
		return "", nil
	}
	plan, errPlan := hex.DecodeString(parts[1])
	group, errGroup := hex.DecodeString(parts[2])
	if errPlan != nil || errGroup != nil || len(plan) != sha256.Size || len(group) != registry.ImportGroupBytes {
		return "", nil
	}
	return parts[0], &registrypb.Import{Plan: plan, Group: group}
}

// IsImport reports whether a batch is that of an import.
func IsImport(batch string) bool {
	_, x := ImportOf(batch)
	return x != nil
}

// Importing reports a submission of an import that is not registered yet. It is nobody's task, and is shown to nobody.
func Importing(s *intake.Summary) bool { return s.Phase != intake.Registered && IsImport(s.Batch) }
