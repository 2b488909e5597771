package intake

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/internal/checkbox"
	"dengbei/registry/text/typed"
)

// CheckSecrecy is the gate X-1: nothing above XZ may enter, neither by the record's code nor by a 密级 element of its
// metadata, unless these say that the record is declassified or an example. It returns a [*RuleError] of [RuleSecrecy].
// What it refuses must not be stored.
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
	i := slices.IndexFunc(r.Metadata, func(e Element) bool { return e.Classified() != "" })
	if i < 0 || slices.ContainsFunc(r.Metadata, Element.revokesLevel) {
		return nil
	}
	return secrecyError(ordinal, r.Metadata[i].Classified())
}

// Patterns for names and values without blanks.
var (
	// formerName matches a level that no longer holds, or not yet: 原密级, 变更前密级, 密级变更情况, 拟定密级.
	formerName = regexp.MustCompile(`原(?:[^文件]|$)|曾|(?:^|[^当目])前|历史|初始|旧|拟|变更(?:[^后]|$)`)
	laterName  = regexp.MustCompile(`现|[当目]前|后`)
	// formerValue matches a level with a change or an end, as in 机密（已解密） and 机密★2019年6月14日.
	formerValue = regexp.MustCompile(`解密|^\PL*原|曾|→|->|[降改更整转]为|\d{4}[年./-]|\d{8}|启用前`)
	levelOption = regexp.MustCompile(`[秘机绝非]密|公开|内部`)
	notYet      = regexp.MustCompile(`(?:未|不予?|待|加)解密`)
	example     = regexp.MustCompile(`^[(\[【]?(?:填写)?(?:[示样范举]例(?:行|数据)?|例如?)\d*(?:[)\]】:]|$)|[(\[【][示样范]例[)\]】]|[此本]行[为是]?[示样范]例`)
)

// revokesLevel reports an element by which a level beside it may not hold: a day or state of declassification, a later level, or the word
// for an example. No date is compared with today's, so that the same description always gets the same verdict.
func (e Element) revokesLevel() bool {
	name, value := typed.Compact(e.Name), typed.Compact(e.Value)
	level, isLevel := typed.LevelOf(name, value)
	switch yes, isAnswer := typed.ParseYesNo(value); {
	case typed.IsPlaceholder(value), isAnswer && !yes, e.Name == StatementElement:
		return false
	case isLevel && laterName.MatchString(name) && !level.Classified():
		return true
	case !isLevel && strings.Contains(name, "解密") && !strings.Contains(name, "条件") && !strings.Contains(name, "期限"):
		return !strings.ContainsAny(value, "未不待")
	}
	return strings.Contains(notYet.ReplaceAllString(value, ""), "解密") || example.MatchString(value)
}

// statesOneLevel tells a present level from a former one, from a choice that was not made, and from 是 or 保密, which name none.
func (e Element) statesOneLevel() bool {
	value := notYet.ReplaceAllString(checkbox.Chosen(typed.Compact(e.Value)), "")
	_, isAnswer := typed.ParseYesNo(value)
	options := slices.Compact(levelOption.FindAllString(strings.NewReplacer("不公开", "", "不予公开", "", "国家秘密", "").Replace(value), -1))
	return !isAnswer && value != "保密" && len(options) < 2 && !strings.ContainsFunc(value, checkbox.IsBox) &&
		!formerValue.MatchString(value) && !formerName.MatchString(typed.Compact(e.Name))
}

// Classified returns the code of the level above XZ that a 密级 element states as the present one, and "" for any other element or level.
func (e Element) Classified() string {
	level, _ := typed.LevelOf(e.Name, e.Value)
	if !level.Classified() || !e.statesOneLevel() {
		return ""
	}
	switch level {
	case typed.TopSecret:
		return SecrecyTop
	case typed.Confidential:
		return SecrecyConfidential
	}
	return SecrecySecret
}

func secrecyError(ordinal int, level string) *RuleError {
	return &RuleError{Rule: RuleSecrecy, Item: fmt.Sprintf("record %d", ordinal),
		What: fmt.Sprintf("secrecy %s is above XZ, the highest this network takes", level),
		Way:  "do not send it here: hand it in under the rules for state secrets, and report the attempt to your secrecy office"}
}

// TradeSecret (商业秘密) is a label of its own, and no level of secrecy.
const TradeSecret = "trade-secret"

// Label returns how a record that has passed the gate is to be handled: as [TradeSecret], [SecrecyRestricted] or [SecrecyPublic]. The strictest
// counts of what its code and its 密级 elements say; an element that is not known to mean public does not. A former classified level
// counts as restricted unless there is a present one.
func (r *Record) Label() string {
	label, former, present := cmp.Or(r.Secrecy, SecrecyPublic), false, false
	for _, e := range r.Metadata {
		switch level, ok := typed.LevelOf(e.Name, e.Value); {
		case level == typed.TradeSecret:
			return TradeSecret
		case level.Classified() && formerName.MatchString(typed.Compact(e.Name)):
			former = true
		case ok && level != typed.Public:
			label = SecrecyRestricted
		case ok && !typed.IsPlaceholder(e.Value):
			present = true
		}
	}
	if former && !present {
		return SecrecyRestricted
	}
	return label
}

// Open reports whether every centre may know a record's title: its opening opinion says so, and no label speaks against that.
func (r *Record) Open() bool { return r.Opening == OpeningOpen && r.Label() == SecrecyPublic }
