package drill

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The summed lines of a whole drill have a group's name in the place of a repository, and the number of their copies as detail. Readers that
// know nothing of groups print both as they stand, and take a group for one repository.
const (
	groupPrefix  = "汇总 summary "
	copiesPrefix = "copies: "
)

// group returns the number of the group that a line belongs to, and how many copies the line sums up. ok is false for any other line.
func (t Trial) group() (number string, copies int, ok bool) {
	number, named := strings.CutPrefix(t.Repository, groupPrefix)
	count, counted := strings.CutPrefix(t.Detail, copiesPrefix)
	n, err := strconv.ParseUint(count, 10, 31)
	return number, int(n), named && counted && err == nil && n > 0
}

// byRepository returns the trials of each repository, in the order of their first ones.
func byRepository(trials []Trial) (parts [][]Trial) {
	places := map[string]int{}
	for _, t := range trials {
		i, known := places[t.Repository]
		if !known {
			i, places[t.Repository], parts = len(parts), len(parts), append(parts, nil)
		}
		parts[i] = append(parts[i], t)
	}
	return parts
}

// groupKey is what the repositories of a group have in common.
//
// [Report.RTO] takes the best line of each name. So the best trials of a group's repositories make one line, and every other line that came
// back has a trial of each of them, which makes it no quicker. The group then counts as its repositories did.
type groupKey struct {
	best   line
	others string // the other holders from which they came back
}

// line is what the trials of a summed line have in common.
type line struct {
	best   bool
	holder string
	result Result
	cause  Cause
}

// group is the lines of some repositories.
type group []summedLine

type summedLine struct {
	line
	sum    Trial
	copies int
}

// sumWhole sums up the trials of some repositories in groups.
func sumWhole(repositories [][]Trial, byHolder bool) (sums []Trial) {
	var groups []group
	places := map[groupKey]int{}
	for _, trials := range repositories {
		trials = slices.SortedStableFunc(slices.Values(trials), compareTrials)
		key, lines := linesOf(trials, byHolder)
		i, known := places[key]
		if !known {
			i, places[key], groups = len(groups), len(groups), append(groups, nil)
		}
		for j, t := range trials {
			groups[i].add(lines[j], t)
		}
	}

	for i, g := range groups {
		for _, l := range g {
			l.sum.Repository, l.sum.Detail = groupPrefix+strconv.Itoa(i+1), fmt.Sprint(copiesPrefix, l.copies)
			sums = append(sums, l.sum)
		}
	}
	return sums
}

// linesOf returns the group of a repository, and the line for each of its trials, of which the best is the first.
func linesOf(trials []Trial, byHolder bool) (groupKey, []line) {
	var lines []line
	var others []string
	for i, t := range trials {
		l := line{best: i == 0 && t.Result == Back, result: t.Result, cause: t.Cause}
		if byHolder {
			l.holder = t.Holder
		}
		if i > 0 && t.Result == Back {
			others = append(others, l.holder+"\n")
		}
		lines = append(lines, l)
	}
	slices.Sort(others)
	return groupKey{lines[0], strings.Join(slices.Compact(others), "")}, lines
}

func (g *group) add(l line, t Trial) {
	i := slices.IndexFunc(*g, func(s summedLine) bool { return s.line == l })
	if i < 0 {
		i, *g = len(*g), append(*g, summedLine{line: l, sum: Trial{Holder: l.holder, Result: l.result, Cause: l.cause}})
	}
	(*g)[i].sum.add(t)
	(*g)[i].copies++
}
