package delivery

import (
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
)

// MayHoldCatalogue reports by their names whether [Options.UnusedCatalogues] can find something among files.
func MayHoldCatalogue(files []intake.File) bool {
	return len(files) > 1 && slices.ContainsFunc(files, func(f intake.File) bool {
		return hasTableName(f.Path) || hasDataName(f.Path) || listNames.MatchString(path.Base(f.Path))
	})
}

// unusedCatalogues names the files that look like a catalogue in a package that was read without one. Beside a catalogue they are named as
// unlisted files.
func (r *reading) unusedCatalogues() error {
	if !r.opt.UnusedCatalogues || r.opt.Basic || !MayHoldCatalogue(r.files) {
		return nil
	}
	groups := r.tableFiles()
	for _, c := range slices.Concat(groups[0][:min(len(groups[0]), maxUnnamedTables)], groups[1]) {
		if c.naming == unnamed && !hasTableName(c.path) && !hasDataName(c.path) {
			continue
		}
		budget := table.Budget(table.MaxMemory)
		if err := r.openCatalogue(c, &budget); err != nil {
			return err
		}
		if r.labelsItems(c) {
			r.nameUnread(c.path)
		}

		name := path.Base(c.path)
		switch {
		case c.naming == unnamed && !hasTableName(c.path):
		case c.naming == ownName, c.naming != unnamed && table.IsSpecialName(name), slices.ContainsFunc(c.sheets, (*catalogueSheet).looksArchival):
			r.warn("table_unused", c.path)
		case c.naming != unnamed && (strings.Contains(name, "目录") || strings.Contains(name, "清册")):
			r.note("table_unused", c.path)
		}
	}
	for _, f := range r.files {
		name := path.Base(f.Path)
		if slices.Contains([]string{".doc", ".docx", ".wps", ".rtf", ".odt"}, strings.ToLower(path.Ext(name))) && !isSystemFile(f.Path) &&
			(ownNames.MatchString(name) || table.IsSpecialName(name)) {
			r.note("table_unused", f.Path)
		}
	}
	return nil
}

func (s *catalogueSheet) looksArchival() bool {
	h := s.Headings[0]
	return len(s.Entries) > 0 && (s.special != table.NotSpecial || isArchival(h) || h.Columns[max(h.Index(table.Title), 0)].Heading == table.Title)
}
