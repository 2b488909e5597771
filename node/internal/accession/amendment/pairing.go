package amendment

import (
	"path"
	"slices"
	"strings"

	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// rule pairs the values that have the same key. The empty key pairs nothing.
type rule[T any] struct {
	key func(T) string
	// unique rules pair only what is alone with its key in each whole list, since the key does not tell such values apart.
	unique bool
}

// unpaired stands for the counterpart of a value that has none.
const unpaired = -1

// pair applies rules one after the other. It returns the place in after of each value of before, and the values of after that are left.
func pair[T any](before, after []T, rules []rule[T]) (counterparts []int, added []T) {
	counterparts, taken := slices.Repeat([]int{unpaired}, len(before)), make([]bool, len(after))
	for _, r := range rules {
		if !slices.Contains(counterparts, unpaired) {
			break
		}
		candidates := placesByKey(after, r.key)
		for key, places := range placesByKey(before, r.key) {
			if r.unique && (len(places) > 1 || len(candidates[key]) > 1) {
				continue
			}
			places = slices.DeleteFunc(places, func(i int) bool { return counterparts[i] != unpaired })
			free := slices.DeleteFunc(candidates[key], func(j int) bool { return taken[j] })
			for n := range min(len(places), len(free)) {
				counterparts[places[n]], taken[free[n]] = free[n], true
			}
		}
	}

	for j, value := range after {
		if !taken[j] {
			added = append(added, value)
		}
	}
	return counterparts, added
}

func placesByKey[T any](values []T, key func(T) string) map[string][]int {
	places := map[string][]int{}
	for i, value := range values {
		if k := key(value); k != "" {
			places[k] = append(places[k], i)
		}
	}
	return places
}

func join(parts ...string) string { return strings.Join(parts, "\x00") }

// itemRules go from the surest sign to the weakest. A wrong pair would hide an item, while a missed one only shows it twice.
func itemRules() []rule[*item.Item] {
	code := func(it *item.Item) string { return typed.CodeKey(it.Code) }
	paths := func(it *item.Item) string { return ofFiles(it, func(f item.File) string { return f.Path }) }
	content := func(it *item.Item) string { return ofFiles(it, contentOf) }

	return []rule[*item.Item]{
		{key: func(it *item.Item) string { return join(code(it), describedAs(it), paths(it), content(it)) }},
		{key: code, unique: true},
		{key: func(it *item.Item) string { // its code or its file names were corrected
			if slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == item.SharedPagesElement }) {
				return ""
			}
			return content(it)
		}, unique: true},
		{key: func(it *item.Item) string { // without a code, or with that of the whole record
			if len(it.Files) == 0 {
				return ""
			}
			return join(code(it), paths(it))
		}, unique: true},
		{key: func(it *item.Item) string { // it has other files, or none; a file's name alone is too weak a title
			if len(it.Metadata) == 0 {
				return ""
			}
			return join(code(it), it.Title, it.DocumentNumber, it.Date)
		}, unique: true},
	}
}

func describedAs(it *item.Item) string {
	parts := []string{it.Title}
	for _, e := range it.Metadata {
		parts = append(parts, e.Name, e.Value)
	}
	return join(parts...)
}

func ofFiles(it *item.Item, trait func(item.File) string) string {
	var traits []string
	for _, f := range it.Files {
		if t := trait(f); t != "" {
			traits = append(traits, t)
		}
	}
	slices.Sort(traits)
	return join(traits...)
}

// contentOf is empty for an empty file, which is like every other one.
func contentOf(f item.File) string {
	if f.SizeBytes == 0 {
		return ""
	}
	return f.SHA256
}

// fileRules pair the files of two items. Content comes before names, so that renumbering cannot conceal a missing page.
func fileRules() []rule[item.File] {
	return []rule[item.File]{
		{key: func(f item.File) string { return join(f.Path, f.SHA256) }},
		{key: contentOf},
		{key: func(f item.File) string { return f.Path }},
		{key: func(f item.File) string { return path.Base(f.Path) }, unique: true},
	}
}
