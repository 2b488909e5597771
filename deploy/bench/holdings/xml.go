package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"dengbei/deploy/internal/synthetic"
)

// convertToXML replaces the catalogue by a 文件目录.XML with the same rows. Their values need no escapes.
func convertToXML(s *synthetic.Holdings) error {
	table, err := os.ReadFile(s.Catalogue)
	if err != nil {
		return err
	}
	if err := os.Remove(s.Catalogue); err != nil {
		return err
	}
	s.Catalogue = filepath.Join(s.Folder, "文件目录.XML")
	file, err := os.Create(s.Catalogue)
	if err != nil {
		return err
	}

	first, rows, _ := strings.Cut(string(table), "\n")
	headings, w := strings.Split(first, ","), bufio.NewWriter(file)
	fmt.Fprintln(w, "<文件目录>")
	for row := range strings.Lines(rows) {
		fmt.Fprint(w, "<文件>")
		for i, cell := range strings.Split(strings.TrimSpace(row), ",") {
			fmt.Fprintf(w, "<%s>%s</%[1]s>", headings[i], cell)
		}
		fmt.Fprintln(w, "</文件>")
	}
	fmt.Fprintln(w, "</文件目录>")
	return errors.Join(w.Flush(), file.Close())
}
