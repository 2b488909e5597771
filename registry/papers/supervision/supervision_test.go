package supervision

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCourses(t *testing.T) {
	now := time.Now()
	all := strings.Join(Requirements(), " ")
	for course, taken := range map[string]bool{ // whether its last step is
		"plan closure": true, "plan finding finding notice notice reply notice reply closure": true, "assessment 1.1 " + all + " closure": true,
		"finding": false, "plan finding closure": false, "plan finding notice closure": false, "plan closure finding": false, "plan 1.1": false,
		"assessment 1.1 closure": false, "assessment 9.9": false, "plan finding notice" + strings.Repeat(" reply", maxReplies+1): false,
	} {
		var before []Step
		words := strings.Fields(course)
		for i, word := range words {
			s := Step{Kind: word, Text: "x"}
			if word == Plan || word == Notice {
				s.Until = now.Add(time.Hour)
			} else if strings.Contains(word, ".") {
				s.Kind, s.Requirement, s.Result = Rating, word, "met"
			}
			if err := Check(before, s, now); (err == nil) != (taken || i < len(words)-1) {
				t.Errorf("%s: step %d: %v", course, i+1, err)
			}
			before = append(before, s)
		}
	}
	for _, s := range []Step{{Kind: Plan, Text: "x", Until: now}, {Kind: Assessment, Text: " "}, {Kind: Assessment, Text: "x", Requirement: "1.1"}} {
		if err := Check(nil, s, now); !errors.Is(err, ErrStep) {
			t.Errorf("%+v: %v", s, err)
		}
	}
	for _, what := range slices.Concat(Requirements(), Results(), []string{Plan, Finding, Notice, Reply, Assessment, Rating, Closure}) {
		if Words(what, "zh-CN") == what {
			t.Errorf("no words for %s", what)
		}
	}
}
