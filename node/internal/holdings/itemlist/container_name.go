package itemlist

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// containerNames are what a container, and the folders around all its members, are called. They describe all items, and can name other people.
type containerNames struct {
	file    string
	folders string   // with a slash at the end, or ""
	names   []string // without extensions, the longest first
}

var (
	copySuffix = regexp.MustCompile(`(?i)(?:\.tar|\s*[(（][0-9]+[)）]|[\s_-]*副本)+$`)
	// A name without a word, as 2024 or Z109-WS, names nobody, and is part of many codes and dates.
	hasWord = regexp.MustCompile(`\p{Han}{2}|\pL{4}`)
)

func namesOf(container string, members []intake.File) containerNames {
	c := containerNames{file: path.Base(container)}
	first := true
	for _, f := range members {
		if intake.IsSystemFile(f.Path) {
			continue
		}
		if first {
			c.folders, _ = path.Split(f.Path)
		}
		for first = false; !strings.HasPrefix(f.Path, c.folders); {
			c.folders, _ = path.Split(c.folders[:len(c.folders)-1])
		}
	}
	stem := titleOf(container)
	c.names = append(strings.Split(c.folders, "/"), stem, copySuffix.ReplaceAllString(stem, ""))
	c.names = slices.DeleteFunc(c.names, func(name string) bool { return !hasWord.MatchString(name) })
	slices.SortFunc(c.names, func(a, b string) int { return len(b) - len(a) })
	return c
}

func (c containerNames) in(text string) bool { return c.blank(text) != text }

func (c containerNames) blank(text string) string {
	text = strings.ReplaceAll(text, c.file, "…")
	for _, name := range c.names {
		text = strings.ReplaceAll(text, name, "…")
	}
	return text
}

// shown returns an item as its proof shows it. Its own title and the names of its files stay, since they are what is proved.
func (c containerNames) shown(it *item.Item, ownTitle bool) *item.Item {
	out := *it
	out.Files, out.Metadata = slices.Clone(it.Files), slices.Clone(it.Metadata)
	paths := map[string]bool{}
	for i, f := range it.Files {
		folders, name := path.Split(strings.TrimPrefix(f.Path, c.folders))
		if it.Accompanying || intake.IsSystemFile(f.Path) {
			name, ownTitle = c.blank(name), ownTitle && len(it.Files) > 1
		}
		out.Files[i].Container, out.Files[i].Path = "", path.Join(append(slices.DeleteFunc(strings.Split(folders, "/"), c.in), name)...)
		paths[out.Files[i].Path] = true
	}
	if len(paths) < len(it.Files) { // a verifier must be able to tell them apart
		for i, f := range it.Files {
			out.Files[i].Path = strings.TrimPrefix(f.Path, c.folders)
		}
	}
	if !ownTitle && (c.in(it.Title) || it.Title == titleOf(c.file)) {
		if out.Title = c.blank(it.Title); len(out.Files) > 0 {
			out.Title = titleOf(out.Files[0].Path)
		}
	}
	for i, e := range out.Metadata {
		if !slices.Contains([]string{out.Title, it.Code, it.Author, it.DocumentNumber}, e.Value) {
			out.Metadata[i].Value = c.blank(e.Value)
		}
	}
	return &out
}

// ProofNamesContainer reports whether the proof of the item shows the name of its container: release 0.2 made its list, or the item's own
// description has the name and there are other items.
func (e *Entry) ProofNamesContainer() bool {
	if len(e.Item.Files) == 0 || e.Item.Files[0].Container == "" {
		return false
	}
	shown, err := item.Parse(item.Proved(e.line))
	if err != nil {
		return true
	}
	texts, container := []string{shown.Title, shown.Code, shown.Author, shown.DocumentNumber, shown.Volume}, ""
	for _, f := range shown.Files {
		texts, container = append(texts, f.Path), cmp.Or(container, f.Container)
	}
	return container != "" || e.tree.Count() > 1 && slices.ContainsFunc(texts, namesOf(e.Item.Files[0].Container, nil).in)
}
