package document

import (
	"regexp"
	"slices"
	"strings"
)

// A form may offer the secrecy levels to be ticked or ringed. Neither is in its text, and OCR reads a box as any character or as none.

const (
	levelOption = `[绝机秘絕機] ?密`
	anyOption   = `(?:` + levelOption + `级?|公 ?开|内 ?部|[非不无]涉? ?密|普 ?通)`
	strayMarks  = `[^\p{Han}\n。，、；]{0,8}`
	misreadBox  = strayMarks + `[^\n。，、；不的和或及与为到至]?` + strayMarks

	// emptyBox is what dengbei-ocr puts before a level whose box it has seen to be empty. No engine has it in its alphabet.
	emptyBox = "☐"
)

var (
	optionRow   = regexp.MustCompile(`(?:^|\P{Han}|密级|等级|程度|涉密)\p{Han}?` + strayMarks + anyOption + `(?:` + misreadBox + anyOption + `)+`)
	level       = regexp.MustCompile(levelOption)
	emptyLevel  = regexp.MustCompile(emptyBox + levelOption)
	chosenLevel = regexp.MustCompile(`(?m)^☑` + levelOption + `$`) // as dengbei-ocr reports it; that is a mark
)

// offersLevels reports a row of options with a secrecy level, other than one beside an empty box.
func offersLevels(text string) bool {
	return strings.Contains(text, "密") && slices.ContainsFunc(optionRow.FindAllString(emptyLevel.ReplaceAllString(text, "。"), -1), level.MatchString)
}

// hasOpenChoice reports a page that offers levels, for which OCR has seen neither that one is chosen nor that none is.
func (a account) hasOpenChoice(read ...string) bool {
	text := strings.Join(read, "\n")
	isOffered := offersLevels(text) || a.choice && !strings.Contains(text, emptyBox)
	return isOffered && !chosenLevel.MatchString(text)
}
