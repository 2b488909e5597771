package delivery

import (
	"bytes"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/internal/table"
)

// A catalogue that no reader has used leaves its items without their labels and terms, so no policy accepts its submission.

// listHeadBytes is how much of a file shows whether it lists items. An export may begin with a long schema.
const listHeadBytes = 1 << 20

// hasDataName reports an extension under which programs export lists, other than that of a table.
func hasDataName(file string) bool {
	return slices.Contains([]string{".xml", ".json", ".jsonl", ".ndjson", ".txt", ".dat", ".htm", ".html"}, strings.ToLower(path.Ext(file)))
}

// isXMLCatalogue reports the name of a catalogue that a records program has exported, such as 卷内目录.xml. Much other software has a catalog.xml.
func isXMLCatalogue(file string) bool {
	return strings.EqualFold(path.Ext(file), ".xml") && namingOf(file) == ownName && chinese.MatchString(path.Base(file))
}

// nameUnreadLists warns of each catalogue in XML or JSON that no table accounts for. The other forms read their metadata themselves, so
// there only a name counts.
func (r *reading) nameUnreadLists(form string) error {
	if !r.opt.UnusedCatalogues || r.opt.Basic || len(r.files) < 2 || form == FormCases {
		return nil
	}
	byContent := form == FormFolder || form == FormBag || form == FormTable

	nearTop := map[int]bool{} // the texts that the search for a table opens too
	for _, group := range r.tableFiles() {
		for _, c := range group {
			nearTop[c.file] = true
		}
	}

	for i, f := range r.files {
		if isSystemFile(f.Path) || r.accounted[f.Path] || !hasDataName(f.Path) {
			continue
		}
		ext := strings.ToLower(path.Ext(f.Path))
		structured := ext == ".xml" || strings.Contains(ext, "json")

		unread := isXMLCatalogue(f.Path)
		if worthOpening := structured || nearTop[i]; !unread && byContent && worthOpening {
			var err error
			if unread, err = r.listsLabelledItems(i); err != nil {
				return err
			}
		}
		if unread {
			r.nameUnread(f.Path)
		}
	}
	return nil
}

// listsLabelledItems judges a file by its beginning. Damage is left to the items that report it.
func (r *reading) listsLabelledItems(i int) (bool, error) {
	if err := r.ctx.Err(); err != nil {
		return false, err
	}
	head, err := r.listHead(i)
	if err != nil && !isDamage(err) {
		return false, err
	}

	text, _ := xmlText(head) // it may end within a character
	if table.Names(r.opt.Columns).ListsLabelledItems(r.ctx, text) {
		return !r.isEEP(i), r.ctx.Err()
	}
	if !bytes.Contains(text, []byte("urn:schemas-microsoft-com:office:spreadsheet")) {
		return false, r.ctx.Err()
	}

	c, budget := &catalogue{file: i, path: r.files[i].Path}, table.Budget(table.MaxMemory)
	err = r.openCatalogue(c, &budget)
	return r.labelsItems(c), err
}

func (r *reading) listHead(i int) ([]byte, error) {
	f, err := r.open(i)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, listHeadBytes))
}

// labelsItems reports whether an opened table gives items their labels or terms.
func (r *reading) labelsItems(c *catalogue) bool {
	return slices.ContainsFunc(c.sheets, func(s *catalogueSheet) bool {
		return table.Names(r.opt.Columns).LabelsItems(s.Entries)
	})
}

// nameUnread warns of a file once.
func (r *reading) nameUnread(file string) {
	r.account(file)
	r.look("1-12", 0, 0)
	r.warn("catalogue_unread", file)
}

// account notes that a file needs no further look for an unread catalogue.
func (r *reading) account(file string) {
	if r.accounted == nil {
		r.accounted = map[string]bool{}
	}
	r.accounted[file] = true
}
