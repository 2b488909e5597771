package intake

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// secrecyElements are the names under which a metadata element carries the secrecy level (DA/T 46 密级), without blanks.
func secrecyElements() []string {
	return []string{"密级", "secrecy", "securitylevel"}
}

// withoutBlanks also makes equal what is spaced out, as secrecy marks are on paper.
func withoutBlanks(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return -1
		}
		return r
	}, s)
}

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
	if !slices.Contains(secrecyElements(), strings.ToLower(withoutBlanks(e.Name))) {
		return ""
	}
	return classified(e.Value)
}

// classified returns the code of a level above XZ that v names, or "".
func classified(v string) string {
	v = strings.ToUpper(withoutBlanks(v))
	for _, l := range []struct{ code, word string }{{SecrecyTop, "绝密"}, {SecrecyConfidential, "机密"}, {SecrecySecret, "秘密"}} {
		if v == l.code || strings.HasPrefix(v, l.word) {
			return l.code
		}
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
		switch v := strings.ToUpper(withoutBlanks(e.Value)); {
		case !slices.Contains(secrecyElements(), strings.ToLower(withoutBlanks(e.Name))):
		case strings.Contains(v, "商业秘密"), strings.Contains(v, "商业机密"), strings.Contains(v, "商密"):
			return TradeSecret
		case !slices.Contains([]string{"", SecrecyPublic, "公开", "公开级", "无", "非密", "非涉密"}, v):
			label = SecrecyRestricted
		}
	}
	return label
}

// Open reports whether every centre may know a record's title: its opening opinion says so, and no label speaks against that.
func (r *Record) Open() bool { return r.Opening == OpeningOpen && r.Label() == SecrecyPublic }
