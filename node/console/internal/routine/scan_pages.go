package routine

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// presentFiles returns those that an item consists of, in reading order.
func presentFiles(x *nodepb.Item) []*nodepb.ItemFile {
	if len(x.GetScans()) == 0 {
		return item.InReadingOrder(x.GetFiles(), (*nodepb.ItemFile).GetPath)
	}

	files := slices.Clone(x.GetFiles())
	for _, scan := range x.GetScans() {
		files = append(files, scan.GetFiles()...)
	}
	files = slices.DeleteFunc(files, func(f *nodepb.ItemFile) bool { return f.GetPosition() == 0 })
	slices.SortFunc(files, func(a, b *nodepb.ItemFile) int { return int(a.GetPosition()) - int(b.GetPosition()) })
	return files
}

// scanModes returns the choices of the form. That for one page is the action of a [nodepb.PageChange] and "_page".
func scanModes(x *nodepb.Item) []string {
	if len(presentFiles(x)) == 0 {
		return []string{"replace", "add"}
	}
	return []string{"replace_page", "insert_page", "remove_page", "replace", "add"}
}

// pageChange adds the field that chooses a page, and returns nil for a mode that is not about one.
func pageChange(r *Request, f *widget.Form, x *nodepb.Item, mode string) *nodepb.PageChange {
	// A value has the file's digest, so that the form of an item which has changed since is refused.
	var choices []widget.Choice
	for i, file := range presentFiles(x) {
		label := r.Text("rescan.page", i+1, path.Base(file.GetPath()))
		choices = append(choices, widget.Choice{Value: fmt.Sprint(i+1, ":", file.GetSha256()), Text: label})
	}
	if len(choices) == 0 {
		return nil
	}

	chosen := f.Select("scan_page", "", widget.Optional, choices)
	action, isForPage := strings.CutSuffix(mode, "_page")
	if !isForPage {
		f.Want(chosen == "", "rescan.page_unwanted") // or one file would replace all pages
		return nil
	}

	f.Want(chosen != "", "form.required")
	number, seen, _ := strings.Cut(chosen, ":")
	position, _ := strconv.ParseUint(number, 10, 32) // it is one of the choices, or the form is refused
	return &nodepb.PageChange{Action: action, Position: uint32(position), SeenSha256: seen}
}

// checkScanFiles marks the last field unless as many files were chosen as the mode takes.
func checkScanFiles(f *widget.Form, page *nodepb.PageChange, files int) {
	switch page.GetAction() {
	case "":
		f.Want(files > 0, "form.file")
	case "remove":
		f.Want(files == 0, "rescan.no_file")
	default:
		f.Want(files == 1, "rescan.one_file")
	}
}
