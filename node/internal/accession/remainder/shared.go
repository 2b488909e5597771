package remainder

import (
	"context"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/render"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// An item that shares a file with a classified one moves with a new file, in which its own pages are drawn. This file decides which
// items can, from their rows alone.

// redrawnElement tells readers that an item's file is not the one that its source gave.
const redrawnElement = "页面重绘说明"

// cut is an item's pages in a shared file.
type cut struct {
	file   int    // the place of the new file among the item's
	source string // the shared file's path in the blocked record
	pages  render.Range
	total  int // pages that the shared file must have for the ranges to apply
}

// sharedFiles is what a record's rows say of its shared files.
type sharedFiles struct {
	number     string
	sharing    itemlist.Sharing
	stated     map[int]itemlist.StatedPages
	unchecked  []int
	suspect    suspectFiles
	undrawable []int
}

// suspectFiles has by digest the files of classified and marked items.
type suspectFiles map[string]suspectFile

type suspectFile struct {
	path       string // "" if they have it under several, so that no one set of ranges says whose its pages are
	classified bool   // a mark alone may be cleared, and then the file can move as it is
}

func (all suspectFiles) add(f item.File, classified bool) {
	x, known := all[f.SHA256]
	if !known {
		x.path = f.FullPath()
	} else if x.path != f.FullPath() {
		x.path = ""
	}
	x.classified = x.classified || classified
	all[f.SHA256] = x
}

func (all suspectFiles) has(f item.File) bool {
	_, known := all[f.SHA256]
	return known
}

func (s *Service) sharedFilesOf(ctx context.Context, rec *registrypb.Record, suspect suspectFiles) (*sharedFiles, error) {
	sharing, err := s.c.Lists.Sharing(ctx, rec)
	if err != nil {
		return nil, err
	}
	stated, err := s.c.Lists.StatedPages(ctx, rec)
	if err != nil {
		return nil, err
	}
	unchecked, err := s.c.Lists.UncheckedVolumes(ctx, rec)
	return &sharedFiles{rec.GetNumber(), sharing, stated, slices.Concat(unchecked...), suspect, s.undrawableOf(rec)}, err
}

// cutOut returns an item as it will be once its pages are drawn, or false if it cannot be parted from a file that it shares.
func (s *sharedFiles) cutOut(x neighbour) (neighbour, bool) {
	if slices.Contains(s.unchecked, x.ordinal) || slices.Contains(s.undrawable, x.ordinal) {
		return x, false
	}

	it := *x.Item
	it.Files = slices.Clone(item.InReadingOrder(it.Files, item.File.FullPath))
	for i, f := range it.Files {
		if !s.suspect.has(f) && s.sharing[f.FullPath()] == nil {
			continue
		}
		c, known := s.pagesOf(x.ordinal, f)
		if !known {
			return x, false
		}
		c.file = i
		x.cuts = append(x.cuts, c)

		// The shared file's name may tell of the classified item.
		it.Files[i] = standIn(fmt.Sprintf("重绘/%s-%d/%d.pdf", s.number, x.ordinal, i+1))
	}

	pages := x.cuts[0].pages
	it.Metadata = append(itemlist.WithoutSharedFile(it.Metadata), item.Element{
		Name: redrawnElement, Value: fmt.Sprintf("本件页面由原登记 %s 中共用文件的第 %d-%d 页重新绘制，不是原文件", s.number, pages.First, pages.Last),
	})
	x.Item = &it
	return x, slices.Equal(item.InReadingOrder(it.Files, item.File.FullPath), it.Files)
}

// standIn is a file that is still to be drawn, which is enough for a plan.
func standIn(path string) item.File {
	return item.File{Path: path, SizeBytes: 1, SHA256: digest.Of([]byte(path)).Hex(), SM3: digest.OfSM3([]byte(path)).Hex()}
}

// pagesOf reports false unless the file has pages that are surely the item's, and nobody else's. A page in common with any other item
// would escape that item's label, and its purge if it is named later.
func (s *sharedFiles) pagesOf(ordinal int, f item.File) (cut, bool) {
	suspect, holders, format := s.suspect[f.SHA256], s.sharing[f.FullPath()], itemlist.PageFormatOf(f)
	own, isHolder := holders.Find(ordinal)
	hasPages := format == itemlist.FormatPDF || format == itemlist.FormatTIFF
	if !suspect.classified || suspect.path != f.FullPath() || !isHolder || !hasPages {
		return cut{}, false
	}

	overlaps := func(h itemlist.Holder) bool {
		return h.Ordinal != ordinal && h.First <= own.Last && own.First <= h.Last
	}
	if holders.Pages() == 0 || !itemlist.RangesChecked(holders, s.stated) || slices.ContainsFunc(holders, overlaps) {
		return cut{}, false
	}
	return cut{source: f.FullPath(), pages: render.Range{First: own.First, Last: own.Last}, total: holders.Pages()}, true
}
