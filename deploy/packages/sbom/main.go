// Command sbom prints a CycloneDX 1.5 list of the Go modules that are linked into some programs. The same programs give the same bytes.
//
//	sbom VERSION PROGRAM…
package main

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
)

type component struct {
	Type        string `json:"type"`
	Name        string `json:"name"`
	Version     string `json:"version"`
	PURL        string `json:"purl,omitempty"`
	Description string `json:"description,omitempty"`
}

type document struct {
	Format      string `json:"bomFormat"`
	SpecVersion string `json:"specVersion"`
	Version     int    `json:"version"`
	Metadata    struct {
		Component component `json:"component"`
	} `json:"metadata"`
	Components []component `json:"components"`
}

func library(path, version string) component {
	return component{Type: "library", Name: path, Version: version, PURL: "pkg:golang/" + path + "@" + url.QueryEscape(version)}
}

func write(version string, programs []string) error {
	d := document{Format: "CycloneDX", SpecVersion: "1.5", Version: 1}
	d.Metadata.Component = component{Type: "application", Name: "dengbei", Version: version}
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return err
		}
		d.Components = append(d.Components, library("stdlib", strings.TrimPrefix(info.GoVersion, "go")))
		for _, m := range info.Deps {
			c := library(m.Path, m.Version)
			if m.Replace != nil {
				c.Description = "replaced by " + m.Replace.Path + " " + m.Replace.Version
			}
			d.Components = append(d.Components, c)
		}
	}
	slices.SortFunc(d.Components, func(a, b component) int { return strings.Compare(a.PURL, b.PURL) })
	d.Components = slices.Compact(d.Components)
	out := json.NewEncoder(os.Stdout)
	out.SetIndent("", " ")
	return out.Encode(d)
}

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: sbom VERSION PROGRAM…")
		os.Exit(2)
	}
	if err := write(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
