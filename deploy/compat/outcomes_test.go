//go:build e2e

package compat

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
)

// TestSameOutcomes gives the same inputs to the preceding release and to this tree, each with its own client at a lone centre. The outcomes must
// differ exactly as [corrections] says.
func TestSameOutcomes(t *testing.T) {
	t.Parallel()
	in := newInputs(t)
	now := observe(t, current, in)

	wantCorrections(t, differences(observe(t, newest, in), now))
}

func wantCorrections(t *testing.T, found []difference) {
	for _, c := range corrections {
		for _, d := range without(c.expected(), found) {
			t.Errorf("listed as a correction, but not found: %s\n%s", d, c.reason)
		}
		found = without(found, c.expected())
	}

	for _, d := range found {
		t.Errorf("not listed as a correction: %s", d)
	}
}

type (
	// subject is an input, or something that came of it, such as an item. Its name is the same with each build.
	subject string

	// aspect is a property of a subject, such as a field or a file.
	aspect string

	// outcomes are what a build made of the inputs. An aspect without a value is the same as none.
	outcomes map[subject]map[aspect]string
)

// exists is the only aspect that is compared if a subject is missing on one side.
const exists aspect = "exists"

func (in input) subject(part string) subject { return subject(in.name + ": " + part) }

// note adds a value. An aspect that is noted again keeps all its values.
func (o outcomes) note(s subject, a aspect, value string) {
	if o[s] == nil {
		o[s] = map[aspect]string{exists: "yes"}
	}
	if earlier := o[s][a]; earlier != "" {
		value = earlier + ", " + value
	}

	o[s][a] = value
}

// difference is an outcome with its value in a release and in this tree.
type difference struct {
	subject  subject
	aspect   aspect
	was, now string
}

// String returns the difference as [corrections] would list it.
func (d difference) String() string {
	return fmt.Sprintf("{%q, %q, %q, %q}", d.subject, d.aspect, d.was, d.now)
}

func differences(was, now outcomes) (all []difference) {
	for _, side := range []outcomes{was, now} {
		for s, aspects := range side {
			inBoth := was[s] != nil && now[s] != nil
			for a := range aspects {
				if d := (difference{s, a, was[s][a], now[s][a]}); d.was != d.now && (inBoth || a == exists) {
					all = append(all, d)
				}
			}
		}
	}

	slices.SortFunc(all, func(a, b difference) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(all)
}

func without(all, others []difference) []difference {
	return slices.DeleteFunc(slices.Clone(all), func(d difference) bool { return slices.Contains(others, d) })
}

func TestDifferences(t *testing.T) {
	was, now := outcomes{}, outcomes{}
	for _, o := range []outcomes{was, now} {
		o.note("item", "title", "通知")
		o.note("item", "file", "a.txt")
	}
	was.note("item", "date", "1980")
	now.note("item", "file", "b.txt")
	now.note("item", "term", "1")
	was.note("lost", "title", "批复")
	now.note("new", "title", "")

	want := []difference{
		{"item", "date", "1980", ""},
		{"item", "file", "a.txt", "a.txt, b.txt"},
		{"item", "term", "", "1"},
		{"lost", exists, "yes", ""},
		{"new", exists, "", "yes"},
	}
	if got := differences(was, now); !slices.Equal(got, want) {
		t.Errorf("differences = %v; want %v", got, want)
	}
}
