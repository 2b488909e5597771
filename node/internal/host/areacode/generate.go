//go:build ignore

// Generate writes divisions.txt from the CSV table of the repository yescallop/areacodes:
//
//	go run generate.go TABLE.csv
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"

	"dengbei/registry"
	"dengbei/registry/text/divisionlist"
)

const heading = `# The divisions of China that are in use: code, name and parent. Written by generate.go; do not edit.
# Source: the repository yescallop/areacodes (CC0), compiled from the codes of the Ministry of Civil Affairs. Newest change: %s.
`

func main() {
	source, err := os.ReadFile(os.Args[len(os.Args)-1])
	if err != nil {
		log.Fatal(err)
	}
	changes, err := divisionlist.Compare(context.Background(), registry.BuiltinDivisions(), source, "")
	if err != nil {
		log.Fatal(err)
	}
	table, err := registry.BuiltinDivisions().With(changes.Rows())
	if err != nil {
		log.Fatal(err)
	}
	years := regexp.MustCompile(`\b20\d\d\b`).FindAllString(string(source), -1)
	list := fmt.Appendf(nil, heading, slices.Max(years))
	for _, d := range table.All() {
		if d.InUse() && !slices.Contains(changes.Absent, d.Code) {
			list = append(bytes.TrimSpace(fmt.Appendln(list, d.Code, d.Name, d.Parent)), '\n')
		}
	}
	if err := os.WriteFile("divisions.txt", list, 0o644); err != nil {
		log.Fatal(err)
	}
}
