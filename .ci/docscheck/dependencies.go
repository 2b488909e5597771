package main

import (
	"os"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

const dependenciesPage = "docs/reference/dependencies.md"

// unlistedModules finds the direct requirements of go.mod that have no row. The first cell of a row names a module, one of its packages,
// or with "/…" all modules below a path.
func unlistedModules() (findings []string, err error) {
	text, err := os.ReadFile("go.mod")
	if err != nil {
		return nil, err
	}
	mod, err := modfile.ParseLax("go.mod", text, nil)
	if err != nil {
		return nil, err
	}
	page, err := os.ReadFile(dependenciesPage)
	if err != nil {
		return nil, err
	}
	var listed []string
	for line := range strings.Lines(string(page)) {
		if row, ok := strings.CutPrefix(line, "|"); ok {
			cell, _, _ := strings.Cut(row, "|")
			for _, m := range quoted.FindAllStringSubmatch(cell, -1) {
				listed = append(listed, m[1])
			}
		}
	}
	for _, r := range mod.Require {
		covers := func(name string) bool {
			prefix, wildcard := strings.CutSuffix(name, "…")
			return strings.HasPrefix(name+"/", r.Mod.Path+"/") || wildcard && strings.HasPrefix(r.Mod.Path, prefix)
		}
		if !r.Indirect && !slices.ContainsFunc(listed, covers) {
			findings = append(findings, dependenciesPage+": no row for "+r.Mod.Path)
		}
	}
	return findings, nil
}
