package itemlist

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/registry/item"
)

func valuesOf(metadata []item.Element, name string) (values []string) {
	for _, e := range metadata {
		if e.Name == name {
			values = append(values, e.Value)
		}
	}
	return values
}

// JoinedValue joins the values of an element, which may come several times.
func JoinedValue(metadata []item.Element, name string) string {
	return strings.Join(valuesOf(metadata, name), "；")
}

// Differences returns the elements of an item whose values change with other metadata.
func Differences(it *item.Item, metadata []item.Element) (changes []item.Change) {
	if slices.Equal(it.Metadata, metadata) {
		return nil
	}

	seen := map[string]bool{}
	for _, e := range slices.Concat(it.Metadata, metadata) {
		if seen[e.Name] {
			continue
		}
		seen[e.Name] = true
		if from, to := JoinedValue(it.Metadata, e.Name), JoinedValue(metadata, e.Name); from != to {
			changes = append(changes, item.Change{Name: e.Name, From: cmp.Or(from, LastKnown(it).Field(e.Name)), To: to})
		}
	}
	return changes
}

// WithElement returns other metadata in which an element has some values, or is removed without any. It keeps its place.
func WithElement(metadata []item.Element, name string, values ...string) []item.Element {
	named := func(e item.Element) bool { return e.Name == name }
	at := slices.IndexFunc(metadata, named)
	if at < 0 {
		at = len(metadata)
	}

	var elements []item.Element
	for _, value := range values {
		if value != "" {
			elements = append(elements, item.Element{Name: name, Value: value})
		}
	}
	return slices.Insert(slices.DeleteFunc(slices.Clone(metadata), named), at, elements...)
}
