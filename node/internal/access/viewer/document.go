package viewer

import (
	"context"
	"slices"
	"sync"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// document is the files of an item as one caller reads them, with their pages numbered through.
type document struct {
	*Server
	*retrieval.Document
	req *nodepb.RecordPageRequest

	parts    []*part
	sections []section
	repeated []section // the same pages in other formats, where a search may find words too
	pages    int
}

// part is the item itself or a new scan of it, each in a record of its own.
type part struct {
	*itemlist.Entry
	hidden keyring.Hidden
	files  *payload.Files
	check  *retrieval.ViewCheck
}

// section is the item's pages in one file. A file that cannot be shown has one page, which says why.
type section struct {
	*part
	file   item.File
	before int // pages of the document
	first  int // page of the file
	pages  int
	closed bool // as a whole, because of another item that has it too
}

// documentPage draws a page of the item that a request names.
func (s *Server) documentPage(ctx context.Context, req *nodepb.RecordPageRequest) (_ *nodepb.FilePageReply, err error) {
	d := &document{Server: s, req: req}
	if d.Document, err = s.c.Retrieval.Document(ctx, req); err != nil {
		return nil, err
	}
	defer d.close()
	for _, e := range d.Parts {
		if err := d.add(ctx, e); err != nil {
			return nil, err
		}
	}
	if d.Order != nil {
		d.rearrange()
	}
	if d.pages == 0 {
		return nil, message.New("use.no_files", "item", req.GetItem()).Wrap(rpc.ErrState)
	}

	page, found := max(1, int(req.GetPage())), ""
	if req.GetFind() != "" && req.GetPage() == 0 {
		if page, found, err = d.find(ctx, req.GetFind()); err != nil {
			return nil, err
		}
	}
	reply, err := d.page(ctx, page)
	if err != nil {
		return nil, err
	}
	reply.Page, reply.Pages, reply.FirstPage, reply.LastPage = uint32(page), uint32(d.pages), 0, 0
	reply.Found, reply.Copy = found, d.Copy
	if d.ScanOmitted {
		reply.Notes = append(reply.Notes, "scan-omitted")
	}
	return reply, nil
}

func (d *document) close() {
	for _, p := range d.parts {
		_ = p.files.Close() // they were only read
	}
}

// add numbers the pages of a part. It fails if the caller may not see one of its files.
func (d *document) add(ctx context.Context, e *itemlist.Entry) error {
	rec, hidden, err := d.record(ctx, e.ID.Record)
	if err != nil {
		return err
	}
	files, err := d.filesOfRecord(ctx, rec)
	if err != nil {
		return err
	}
	p := &part{Entry: e, hidden: hidden, files: files, check: d.c.Retrieval.Viewing(ctx, rec, d.req.GetUse(), nodepb.ReadLevel_LINEARIZABLE)}
	d.parts = append(d.parts, p)

	var sections []section
	pages := map[itemlist.PageFormat]int{}
	for _, f := range item.InReadingOrder(e.Item.Files, item.File.FullPath) {
		sec := section{part: p, file: f, first: 1}
		sight, err := d.sight(ctx, sec, 0)
		if err != nil {
			return err
		}

		switch {
		case sight.First > 0:
			sec.first, sec.pages = sight.First, sight.Last-sight.First+1
		case sight.Closed != nil:
			sec.closed = true
		default:
			if sec.pages, err = d.count(ctx, sec); err != nil {
				return err
			}
		}
		pages[itemlist.PageFormatOf(f)] += sec.pages
		sec.pages = max(1, sec.pages)
		sections = append(sections, sec)
	}

	var same []itemlist.PageFormat
	if d.Order == nil { // otherwise staff's change may be in the format that would be hidden
		same = e.SamePages(pages)
	}
	d.number(sections, same)
	d.c.Search.ReadFirst(rec.GetSeq(), e.ID.Ordinal)
	return nil
}

// number appends the sections of a part. Of the formats that have the same pages, only the first is shown.
func (d *document) number(sections []section, same []itemlist.PageFormat) {
	var shown []int // the document's index of each page in that format
	for _, sec := range sections {
		rank := slices.Index(same, itemlist.PageFormatOf(sec.file))
		if rank > 0 {
			continue
		}
		for i := 0; rank == 0 && i < sec.pages; i++ {
			shown = append(shown, d.pages+i)
		}
		sec.before = d.pages
		d.sections, d.pages = append(d.sections, sec), d.pages+sec.pages
	}

	passed := map[itemlist.PageFormat]int{}
	for _, sec := range sections {
		if format := itemlist.PageFormatOf(sec.file); slices.Index(same, format) > 0 {
			sec.before = shown[min(passed[format], len(shown)-1)]
			d.repeated, passed[format] = append(d.repeated, sec), passed[format]+sec.pages
		}
	}
}

// rearrange numbers the pages anew, where those of a scan stand between the others.
func (d *document) rearrange() {
	type partFile struct {
		part item.ID
		file item.File
	}
	positions := map[partFile]int{}
	for _, p := range d.Order {
		positions[partFile{p.Part.ID, p.File}] = p.Position
	}

	sections := slices.SortedFunc(slices.Values(d.sections), func(a, b section) int {
		return positions[partFile{a.ID, a.file}] - positions[partFile{b.ID, b.file}]
	})
	d.sections, d.pages = nil, 0
	d.number(sections, nil)
}

func (d *document) sight(ctx context.Context, sec section, page int) (retrieval.Sight, error) {
	path := sec.file.FullPath()
	return d.ForReader(sec.check, path).Page(path, sec.ID.Ordinal, page, func() (int, error) { return d.count(ctx, sec) })
}

func (d *document) count(ctx context.Context, sec section) (int, error) {
	if pages, ok := d.counts.get(sec.file); ok {
		return pages, nil
	}
	pages, final, err := d.countPages(ctx, sec.files, sec.file.FullPath())
	if final {
		d.counts.put(sec.file, pages)
	}
	return pages, err
}

// countPages returns 0 for a file that cannot be drawn. That is not final if a limit was the cause, as it may be on a busy machine.
func (s *Server) countPages(ctx context.Context, files *payload.Files, path string) (pages int, final bool, _ error) {
	none, err := s.draw(ctx, files, path, render.View{Page: -1})
	if problem := problemOf(err); problem != "" {
		return none.Pages, problem != "limit", nil
	}
	return none.Pages, false, err
}

// find returns the page with some words, and the API's word for how exact that is.
func (d *document) find(ctx context.Context, words string) (page int, found string, _ error) {
	open := slices.DeleteFunc(slices.Concat(d.sections, d.repeated), func(sec section) bool { return sec.closed })
	files := make([]search.ItemFile, len(open))
	for i, sec := range open {
		files[i] = search.ItemFile{Record: sec.Record.GetSeq(), Ordinal: sec.ID.Ordinal, File: sec.file}
	}
	place, err := d.c.Search.Locate(ctx, files, words)
	if err != nil || place.Words == 0 {
		return 1, "nothing", err
	}

	sec, found := open[place.File], "page"
	if place.Page == 0 && sec.pages > 1 {
		found = "file"
	}
	offset := min(max(0, place.Page-sec.first), sec.pages-1)
	if sight, err := d.sight(ctx, sec, sec.first+offset); err != nil || sight.Closed != nil {
		return 1, "nothing", err
	}
	return sec.before + offset + 1, found, nil
}

func (d *document) page(ctx context.Context, page int) (*nodepb.FilePageReply, error) {
	i := slices.IndexFunc(d.sections, func(sec section) bool { return page <= sec.before+sec.pages })
	if i < 0 {
		return &nodepb.FilePageReply{Problem: problemOf(render.ErrNoPage), Detail: render.ErrNoPage.Error()}, nil
	}
	sec, path := d.sections[i], d.sections[i].file.FullPath()
	sight, err := d.sight(ctx, sec, sec.first+page-sec.before-1)
	if err != nil {
		return nil, err
	}
	if sight.Item = d.req.GetItem(); d.Copy != nil {
		sight.Use = d.req.GetUse()
	}

	inFile := &nodepb.RecordPageRequest{Path: path, Page: uint32(sight.Page), Large: d.req.GetLarge()}
	reply, err := d.show(ctx, sec.files, inFile, subject{
		owner: sec.ID.Record, reference: recordReference(sec.hidden, path), sight: sight,
		itemPage: page, rotation: int(d.req.GetRotation()), copy: d.Copy != nil,
	})
	if err != nil {
		return nil, err
	}
	if len(reply.GetJpeg()) > 0 {
		d.counts.put(sec.file, int(reply.GetPages())) // an Office file has other pages whenever its conversion fails
		d.c.Retrieval.NotePrinted(ctx, d.Document, sec.Entry)
	}
	reply.Path = path
	return reply, nil
}

// pageCounts keeps how many pages files have, so that turning a page opens only one.
type pageCounts struct {
	mu    sync.Mutex // guards known
	known map[item.File]int
}

// maxCountedFiles bounds it at some 20 MB.
const maxCountedFiles = 50_000

func (c *pageCounts) get(f item.File) (int, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pages, ok := c.known[f]
	return pages, ok
}

func (c *pageCounts) put(f item.File, pages int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) == maxCountedFiles {
		c.known = map[item.File]int{}
	}
	c.known[f] = pages
}
