package ingest

import (
	"path"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/approval"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/intake"
)

// readsEveryPage reports whether OCR goes beyond the first two pages of each item. It does where a policy may decide, since no officer
// would look at the others.
func (d *Pipeline) readsEveryPage(sub *intake.Submission) bool {
	if d.cfg.Inspection.OCREveryPage {
		return true
	}
	keys, err := d.keys.Deciding()
	if err != nil || isOwn(sub) || recordinfo.IsImport(sub.Batch) {
		return false
	}

	policy, _ := approval.Load(d.cfg, keys...) // one that cannot be read decides nothing
	return policy != nil && policy.Covers(sub, string(fournature.Open), time.Now())
}

// scanFile is a file of a record, or a member of one.
type scanFile struct {
	record int
	path   string
}

// scanCoverage says of each file with scans whether OCR was given all their pages.
type scanCoverage map[scanFile]bool

func (c scanCoverage) add(record int, file string, at structure.Location, complete bool) {
	for _, f := range []scanFile{{record, file}, {record, path.Join(file, at.Member)}} {
		before, known := c[f]
		c[f] = complete && (before || !known)
	}
}

// searched is [fournature.Package.ScanSearched]. A member that the reader of its package names otherwise counts like the whole package.
func (c scanCoverage) searched(record int, name string) bool {
	for ; name != "." && name != "/"; name = path.Dir(name) {
		if complete, known := c[scanFile{record, name}]; known {
			return complete
		}
	}
	return false
}
