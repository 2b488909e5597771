package fournature

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/structure"
)

// Codes of the notes in which X-2 says how far scans were searched. They are no questions, so they hold up no officer.
const (
	pagesRead       = "pages_read"
	pagesNotRead    = "pages_not_read"
	scansUnsearched = "scans_unsearched"
)

// mayBeScan reports whether a file that was looked into may show text in a picture.
func (e *examined) mayBeScan() bool {
	isPaged := slices.Contains([]string{".pdf", ".ofd"}, strings.ToLower(path.Ext(e.file.Path)))
	return e.pictures || strings.HasPrefix(e.format.MIME, "image/") || e.textless && isPaged
}

// noteUnsearched counts a file if it may be a scan, and OCR has not read the head of each page.
func (in *inspection) noteUnsearched(e *examined) {
	if !e.mayBeScan() {
		return
	}

	// Decoders pass over damaged data without a word, so what OCR has read may not be what the page said.
	isDamaged := slices.ContainsFunc(e.problems, func(p problem) bool { return p.code == string(structure.Damaged) })
	if !isDamaged && in.p.ScanSearched != nil && in.p.ScanSearched(e.record, e.file.Path) {
		return
	}
	if in.p.Unsearched != nil {
		in.p.Unsearched(e.file.Path)
	}
	if in.unsearchedScans++; in.unsearchedScans == 1 {
		in.firstUnsearched = fileOf{e.record, e.file.Path}
	}
}

// noteScanPages says how much of the scans was read.
func (in *inspection) noteScanPages(i *ItemResult) {
	pages := in.p.ScanPages
	if pages.Total > 0 {
		i.note(pagesRead, -1, "", map[string]string{"read": strconv.Itoa(pages.Read), "pages": strconv.Itoa(pages.Total)})
	}

	switch first := in.firstUnsearched; {
	case in.unsearchedScans == 0, !in.opt.NameUnread:
	case !in.p.OCR:
		i.note(pagesNotRead, -1, "", nil)
	case pages.Read >= pages.Total: // otherwise the count of pages says it
		i.note(scansUnsearched, first.record, first.path, map[string]string{"count": strconv.Itoa(in.unsearchedScans)})
	}
}

// UnsearchedScans reports whether there may be a scanned page on which neither OCR nor an officer has looked for a secrecy mark.
// No auto-approval policy accepts that.
func (r *Report) UnsearchedScans() bool {
	// Releases up to 0.6 did not notice all scans, so any text that they could not read counts.
	isOlder := !slices.Contains(r.Tools, Tool{Name: toolName, Version: toolVersion})
	return slices.ContainsFunc(r.Items, func(i ItemResult) bool {
		if i.ID != "X-2" || i.Settled() == Pass {
			return false
		}
		return i.leavesScans() || isOlder && i.Code == textUnread
	})
}

func (i *ItemResult) leavesScans() bool {
	return slices.ContainsFunc(i.Findings, func(f Finding) bool {
		return f.Code == pagesNotRead || f.Code == scansUnsearched || f.Code == pagesRead && f.Params["read"] != f.Params["pages"]
	})
}
