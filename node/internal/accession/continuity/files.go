package continuity

import (
	"path"
	"slices"

	"dengbei/registry/item"
)

// Unpaired stands for the counterpart of a file that has none.
const Unpaired = -1

// fileRule pairs the files that have the same key. The empty key pairs nothing.
type fileRule struct {
	key func(item.File) string
	// unique rules pair only what is alone with its key in each whole list, since the key does not tell such files apart.
	unique bool
}

// fileRules put content before names, so that renumbering cannot conceal a missing page.
func fileRules() []fileRule {
	content := func(f item.File) string {
		if f.SizeBytes == 0 { // it is like every other empty file
			return ""
		}
		return f.SHA256
	}
	return []fileRule{
		{key: func(f item.File) string { return f.Path + "\x00" + f.SHA256 }},
		{key: content},
		{key: func(f item.File) string { return f.Path }},
		{key: func(f item.File) string { return path.Base(f.Path) }, unique: true},
	}
}

// PairFiles returns the place in after of each file of before, and the files of after that are left.
func PairFiles(before, after []item.File) (counterparts []int, added []item.File) {
	counterparts, taken := slices.Repeat([]int{Unpaired}, len(before)), make([]bool, len(after))
	for _, r := range fileRules() {
		if !slices.Contains(counterparts, Unpaired) {
			break
		}

		candidates := placesByKey(after, r.key)
		for key, places := range placesByKey(before, r.key) {
			if r.unique && (len(places) > 1 || len(candidates[key]) > 1) {
				continue
			}
			places = slices.DeleteFunc(places, func(i int) bool { return counterparts[i] != Unpaired })
			free := slices.DeleteFunc(candidates[key], func(j int) bool { return taken[j] })
			for n := range min(len(places), len(free)) {
				counterparts[places[n]], taken[free[n]] = free[n], true
			}
		}
	}

	for j, f := range after {
		if !taken[j] {
			added = append(added, f)
		}
	}
	return counterparts, added
}

func placesByKey(files []item.File, key func(item.File) string) map[string][]int {
	places := map[string][]int{}
	for i, f := range files {
		if k := key(f); k != "" {
			places[k] = append(places[k], i)
		}
	}
	return places
}

// LeftOutFiles returns those of before that have no counterpart in after.
func LeftOutFiles(before, after []item.File) (leftOut []item.File) {
	counterparts, _ := PairFiles(before, after)
	for i, f := range before {
		if counterparts[i] == Unpaired {
			leftOut = append(leftOut, f)
		}
	}
	return leftOut
}
