package registry

import (
	"encoding/binary"
	"encoding/hex"

	"dengbei/registry/registrypb"
)

// conversionLevel is the level from which on an authority registers its own conversions of a registrant's records.
const conversionLevel = 4

// ConversionStatement is what an authority signs (Ed25519, with its receipt key) in the place of the registrant for a submission that it made
// by conversion:
//
//	dengbei/conversion-submission/v1
//	submission <ID, hex>
//	converts <number of the original>
func ConversionStatement(submission []byte, original string) []byte {
	return Lines("dengbei/conversion-submission/v1", [2]string{"submission", hex.EncodeToString(submission)}, [2]string{"converts", original})
}

// mayConvert lets an authority add to a registrant's records only the conversion of one that has items in force.
func (t *tx) mayConvert(c *registrypb.RegisterSubmission) Result {
	if c.GetConverts() == "" {
		return Result{}
	}
	number, err := ParseNumber(c.GetConverts())
	if err != nil || !onePlainRecord(c) {
		return refuse(RejectMalformed, "conversion %x", c.GetSubmission())
	}
	var original *registrypb.Record
	if seq, ok := t.get(numberKey(number)); ok && len(seq) == 8 {
		original, _ = t.findRecord(binary.BigEndian.Uint64(seq))
	}
	if original.GetAuthority() != c.GetAuthority() || original.GetRegistrant() != c.GetRegistrant() {
		return refuse(RejectUnknownRecord, "submission %x converts %s", c.GetSubmission(), c.GetConverts())
	}
	endedUnnoticed := original.GetEnded() != nil && !c.GetOfAmended() // release 0.6 refuses that too
	if endedUnnoticed || !Convertible(original) {
		return refuse(RejectCancelled, "submission %x converts %s, which is not in force", c.GetSubmission(), c.GetConverts())
	}
	return Result{}
}

// Convertible reports whether a record's authority may convert its items. A version of a series is left alone: its conversion would outlive
// the retention rule.
func Convertible(r *registrypb.Record) bool {
	return MayHaveItemsInForce(r) && !r.GetExpired() && r.GetSeries() == ""
}
