// Command apicheck prints the incompatible changes between some packages of two versions of a module, one a line.
//
//	apicheck OLD-DIR NEW-DIR PACKAGE...
//
// The verdicts are those of golang.org/x/exp/apidiff. Its own command compares one package at a time and knows types of other packages
// by name alone: it rejects a type that moved behind an alias, and misses a field removed from an exposed type of an internal package.
// So each version is first copied into a single package.
//
// Exit status: 0 compared, 1 could not compare, 2 wrong usage.
package main

import (
	"errors"
	"fmt"
	"go/types"
	"os"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: apicheck OLD-DIR NEW-DIR PACKAGE...")
		os.Exit(2)
	}
	changes, err := incompatible(os.Args[1], os.Args[2], os.Args[3:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
	for _, c := range changes {
		fmt.Println(c)
	}
}

func incompatible(oldDir, newDir string, patterns []string) ([]string, error) {
	before, err := load(oldDir, patterns)
	if err != nil {
		return nil, err
	}
	after, err := load(newDir, patterns)
	if err != nil {
		return nil, err
	}
	var changes []string
	for _, c := range apidiff.Changes(before, after).Changes {
		if !c.Compatible {
			changes = append(changes, strings.ReplaceAll(c.Message, exportMark, ""))
		}
	}
	return changes, nil
}

// load returns some packages of the module in dir as one package.
func load(dir string, patterns []string) (*types.Package, error) {
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", dir, err)
	}
	var all []*types.Package
	var errs []error
	for _, p := range loaded {
		for _, e := range p.Errors {
			errs = append(errs, e)
		}
		all = append(all, p.Types)
	}
	if len(all) == 0 {
		errs = append(errs, errors.New("no packages"))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("load %s: %w", dir, err)
	}
	return merge(loaded[0].Module.Path, all), nil
}
