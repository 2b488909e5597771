package intake

import (
	"cmp"
	"fmt"

	"dengbei/registry/typed"
)

// CheckSecrecy is the gate X-1: nothing above XZ may enter, neither by the record's code nor by a 密级 element of its
// metadata. It returns a [*RuleError] of [RuleSecrecy]. What it refuses must not be stored.
func CheckSecrecy(s *Submission) error {
	for i := range s.Records {
		if err := CheckRecordSecrecy(i, &s.Records[i]); err != nil {
			return err
		}
	}
	return nil
}

// CheckRecordSecrecy is [CheckSecrecy] for one record with its ordinal.
func CheckRecordSecrecy(ordinal int, r *Record) error {
	level := r.Secrecy
	if level == "" {
		level = SecrecyPublic
	}
	if level != SecrecyPublic && level != SecrecyRestricted {
		return secrecyError(ordinal, level)
	}
	for _, e := range r.Metadata {
		if level := e.Classified(); level != "" {
			return secrecyError(ordinal, level)
		}
	}
	return nil
}

// Classified returns the code of the level above XZ that a 密级 element names, and "" for any other element or level.
func (e Element) Classified() string {
	switch level, _ := typed.LevelOf(e.Name, e.Value); level {
	case typed.TopSecret:
		return SecrecyTop
	case typed.Confidential:
		return SecrecyConfidential
	case typed.Secret:
		return SecrecySecret
	}
	return ""
}

func secrecyError(ordinal int, level string) *RuleError {
	return &RuleError{Rule: RuleSecrecy, Item: fmt.Sprintf("record %d", ordinal),
		What: fmt.Sprintf("secrecy %s is above XZ, the highest this network takes", level),
		Way:  "do not send it here: hand it in under the rules for state secrets, and report the attempt to your secrecy office"}
}

// TradeSecret (商业秘密) is a label of its own, and no level of secrecy.
const TradeSecret = "trade-secret"

// Label returns how a record that has passed the gate is to be handled: as [TradeSecret], [SecrecyRestricted] or [SecrecyPublic]. The strictest
// counts of what its code and its 密级 elements say; an element that is not known to mean public does not.
func (r *Record) Label() string {
	label := cmp.Or(r.Secrecy, SecrecyPublic)
	for _, e := range r.Metadata {
		switch level, ok := typed.LevelOf(e.Name, e.Value); {
		case level == typed.TradeSecret:
			return TradeSecret
		case ok && level != typed.Public:
			label = SecrecyRestricted
		}
	}
	return label
}

// Open reports whether every centre may know a record's title: its opening opinion says so, and no label speaks against that.
func (r *Record) Open() bool { return r.Opening == OpeningOpen && r.Label() == SecrecyPublic }
