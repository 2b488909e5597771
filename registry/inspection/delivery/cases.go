package delivery

import (
	"strings"

	"dengbei/registry/intake"
)

// In [FormCases] each case is a folder, with its description beside it under the same name. Nothing names two cases, so every finding
// belongs to one.

// CaseDescriptionSuffix makes the name of a case's description from that of its folder.
const CaseDescriptionSuffix = ".xml"

// A centre that splits such a package returns it with a reason of one of these items for each case that has to leave. The reason's path is
// the case's folder.
const (
	SplitAlone = "SPLIT_ALONE" // it is to come by itself
	SplitApart = "SPLIT_APART" // it may come with the others that have this reason
)

// CaseFolder returns the folder of the case that a path of such a package belongs to.
func CaseFolder(path string) string {
	if folder, _, isInside := strings.Cut(path, "/"); isInside {
		return folder
	}
	return strings.TrimSuffix(path, CaseDescriptionSuffix)
}

// cases reads the items in the order of their descriptions' names.
func (r *reading) cases() error {
	r.look("1-12", 1, 0)
	files := map[string][]string{} // by folder
	for i := range r.files {
		if name := r.name(i); strings.Contains(name, "/") {
			files[CaseFolder(name)] = append(files[CaseFolder(name)], r.files[i].Path)
		}
	}

	for i := range r.files {
		name := r.name(i)
		folder := CaseFolder(name)
		_, isDescribed := r.find(r.base + folder + CaseDescriptionSuffix)
		switch {
		case !isDescribed || len(files[folder]) == 0 || name == folder:
			r.fail("case_incomplete", r.files[i].Path)
		case name == folder+CaseDescriptionSuffix:
			if err := r.oneCase(i, files[folder]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *reading) oneCase(description int, files []string) error {
	it := Item{Path: r.files[description].Path, Files: files}
	r.look("3-1", 1, r.files[description].SizeBytes)
	_, err := r.xml(description, maxMetadataBytes, visitor{leaf: func(_ []string, name, v string) {
		if e, ok := r.element(it.Path, name, v); ok {
			it.Metadata = hold(it.Metadata, e, intake.MaxElements)
		}
	}})
	if err != nil {
		return err
	}

	if value(it.Metadata, intake.CaseKeyElement) == "" {
		r.fail("case_incomplete", it.Path)
	}
	return r.item(&it)
}
