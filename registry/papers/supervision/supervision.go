// Package supervision is the course of an authority's checks of units (督促检查; 国办发〔2023〕26号, art. 14), and its assessment sheet (能力评估).
//
// A matter is a row of steps. The package says which may follow which, and keeps nothing.
package supervision

import (
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/registry/papers/page"
)

// ErrStep is matched by errors for a step that cannot be taken.
var ErrStep = errors.New("step not taken")

// Kinds of steps. The values stand in the registry: add, never change.
const (
	Plan       = "plan"       // begins a check
	Finding    = "finding"    // something is not as it should be
	Notice     = "notice"     // 限期整改: the unit has to mend it within a term
	Reply      = "reply"      // the unit says what it has done
	Assessment = "assessment" // begins an assessment
	Rating     = "rating"     // of one requirement; a later one takes its place
	Closure    = "closure"    // ends either
)

// Next returns the kinds that may follow one, or with "" begin a matter. What was found is not closed before the unit has replied.
func Next(kind string) []string {
	return map[string][]string{
		"":   {Plan, Assessment},
		Plan: {Finding, Closure}, Finding: {Finding, Notice}, Notice: {Reply, Notice}, Reply: {Closure, Notice, Reply},
		Assessment: {Rating}, Rating: {Rating, Closure},
	}[kind]
}

// Results returns what a rating can say.
func Results() []string { return []string{"met", "partly", "unmet", "inapplicable"} }

// Step is one step.
type Step struct {
	Kind        string    `json:"kind"`
	Text        string    `json:"text"`
	Until       time.Time `json:"until,omitzero"`        // of a plan or a notice
	Requirement string    `json:"requirement,omitempty"` // of a rating
	Result      string    `json:"result,omitempty"`      // likewise
	Evidence    []string  `json:"evidence,omitempty"`    // registration numbers
}

const (
	maxSteps    = 200
	maxReplies  = 5 // in a row: a unit cannot use the steps up
	maxText     = 4000
	maxEvidence = 20
)

// Check returns nil if a step may follow those before.
func Check(before []Step, s Step, now time.Time) error {
	last := ""
	if len(before) > 0 {
		last = before[len(before)-1].Kind
	}
	why, termed := "", s.Kind == Plan || s.Kind == Notice
	switch open := unrated(before); {
	case last == Closure:
		why = "the matter is closed: begin another"
	case !slices.Contains(Next(last), s.Kind):
		why = "what can come now is " + strings.Join(Next(last), " or ")
	case len(before) >= maxSteps && (s.Kind == last && !slices.Contains(open, s.Requirement) || s.Kind == Notice && last == Reply):
		why = fmt.Sprintf("the matter has %d steps: bring it to its end", maxSteps)
	case s.Kind == Reply && !slices.ContainsFunc(before[max(0, len(before)-maxReplies):], func(x Step) bool { return x.Kind != Reply }):
		why = fmt.Sprintf("after %d replies it is the authority's turn", maxReplies)
	case strings.TrimSpace(s.Text) == "" || len(s.Text) > maxText || len(s.Evidence) > maxEvidence:
		why = fmt.Sprintf("give a text of at most %d bytes, and at most %d records as evidence", maxText, maxEvidence)
	case termed && (!s.Until.After(now) || s.Until.After(now.AddDate(5, 0, 0))):
		why = "give a term within the next five years"
	case !termed && !s.Until.IsZero(), s.Kind != Rating && s.Requirement+s.Result != "":
		why = "only plans and notices have a term, and only ratings a requirement and a result"
	case s.Kind == Rating && (!slices.Contains(Requirements(), s.Requirement) || !slices.Contains(Results(), s.Result)):
		why = fmt.Sprintf("give one of the requirements %v, and one of the results %v", Requirements(), Results())
	case s.Kind == Closure && last == Rating && len(open) > 0:
		why = fmt.Sprintf("rate %v first", open)
	default:
		return nil
	}
	return fmt.Errorf("%w: %.20q: %s", ErrStep, s.Kind, why)
}

func unrated(steps []Step) []string {
	return slices.DeleteFunc(Requirements(), func(id string) bool {
		return slices.ContainsFunc(steps, func(s Step) bool { return s.Requirement == id })
	})
}

// Requirements returns the sheet. The first digit is the heading: 管理责任, 制度落实, 系统建设, 人员素质, as the national plan for electronic records has
// them. What stands under these is this system's own, and no official list. Ratings name requirements by number: never give one another meaning.
func Requirements() []string {
	return []string{"1.1", "1.2", "1.3", "2.1", "2.2", "2.3", "2.4", "3.1", "3.2", "3.3", "4.1", "4.2"}
}

//go:embed locale/*.json
var locale embed.FS

var texts = page.Builtin(locale)

// Words names in a language a requirement, a heading, a kind of step or a result.
func Words(what, lang string) string { return texts(lang).T(what) }
