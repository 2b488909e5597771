package registry

import (
	"encoding/hex"
	"strconv"
	"strings"

	"dengbei/registry/registrypb"
)

// scanLevel is the level from which on an archive registers new scans of its items.
const scanLevel = 7

// maxScannedItems bounds the items of one record of scans.
const maxScannedItems = 1000

// ScanStatement is what an authority signs (Ed25519, with its receipt key) in the place of the registrant for a submission of new scans:
//
//	dengbei/scan-submission/v1
//	submission <ID, hex>
//	record <position of the items' record>
//	items <their ordinals, with commas>
func ScanStatement(submission []byte, x *registrypb.ScanOf) []byte {
	var ordinals []string
	for _, ordinal := range x.GetOrdinals() {
		ordinals = append(ordinals, strconv.FormatUint(uint64(ordinal), 10))
	}
	return Lines("dengbei/scan-submission/v1", [2]string{"submission", hex.EncodeToString(submission)},
		[2]string{"record", strconv.FormatUint(x.GetSeq(), 10)}, [2]string{"items", strings.Join(ordinals, ",")})
}

// scanned returns the record whose items a submission has new scans of, or nil for any other submission.
func (t *tx) scanned(c *registrypb.RegisterSubmission) (*registrypb.Record, Result) {
	x := c.GetScanOf()
	if x == nil {
		return nil, Result{}
	}
	if n := len(x.GetOrdinals()); n == 0 || n > maxScannedItems || !onePlainRecord(c) || c.GetConverts() != "" || c.GetImport() != nil {
		return nil, refuse(RejectMalformed, "scans %x", c.GetSubmission())
	}

	original, ok := t.findRecord(x.GetSeq())
	registrant := original.GetRegistrant()
	if original.GetAuthority() != c.GetAuthority() { // the units of a closed centre get no more records
		registrant = ArchiveUnit(c.GetAuthority())
	}
	if !ok || t.centreOf(original.GetAuthority()) != c.GetAuthority() || registrant != c.GetRegistrant() || original.GetScanOf() != nil {
		return nil, refuse(RejectUnknownRecord, "submission %x has scans of the record at %d", c.GetSubmission(), x.GetSeq())
	}

	var last uint32
	lineage := t.lineage()
	for _, ordinal := range x.GetOrdinals() {
		if ordinal <= last {
			return nil, refuse(RejectMalformed, "scans %x", c.GetSubmission())
		}
		endedUnnoticed := original.GetEnded() != nil && !c.GetOfAmended() // release 0.6 refuses that too
		if endedUnnoticed || !lineage.TakesScan(Version{Record: original, Ordinal: int(ordinal)}) {
			return nil, refuse(RejectCancelled, "submission %x has a scan of item %d of %s, which is not in force", c.GetSubmission(), ordinal, original.GetNumber())
		}
		last = ordinal
	}
	return original, Result{}
}

// linkScans makes a new record that of scans for the items of another one.
func (t *tx) linkScans(scans, original *registrypb.Record, x *registrypb.ScanOf) {
	scans.ScanOf, scans.TransferredAtMillis = x, t.meta.now
	if scans.GetRegistrant() == original.GetRegistrant() {
		scans.Assignments = original.GetAssignments()
	}

	original.Scans = append(original.Scans, scans.GetSeq())
	t.set(seqKey(keyRecord, original.GetSeq()), marshal(original))
}
