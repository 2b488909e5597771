// Package counter has what the console's pages for readers work out: the pages of a printout, and a page of the list of requests.
package counter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/width"
	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

// ErrPages is returned for a choice of pages that cannot be read, or that names a page which the item does not have.
var ErrPages = errors.New("no pages of this item")

const (
	mostPrinted    = 50 // pages of one printout, which is made in memory
	maxChoiceBytes = 1000
	toTheEnd       = math.MaxUint32
)

type span struct{ first, last uint32 }

var dash = regexp.MustCompile(`\s*[-~–—至到]+\s*`)

// parse reads a choice such as "1-3, 5, 8-", as it is typed in Chinese too. An empty one is all pages.
func parse(choice string) (spans []span, _ error) {
	if len(choice) > maxChoiceBytes {
		return nil, ErrPages
	}
	if choice == "" {
		return []span{{1, toTheEnd}}, nil
	}

	choice = dash.ReplaceAllString(width.Fold.String(choice), "-")
	for _, part := range strings.FieldsFunc(choice, func(r rune) bool { return strings.ContainsRune(" ,;、", r) }) {
		from, to, several := strings.Cut(part, "-")
		s := span{pageNumber(from), pageNumber(to)}
		if !several {
			s.last = s.first
		} else if to == "" {
			s.last = toTheEnd
		}
		if s.first == 0 || s.last < s.first {
			return nil, ErrPages
		}
		spans = append(spans, s)
	}
	if len(spans) == 0 {
		return nil, ErrPages
	}
	return spans, nil
}

// pageNumber is 0 for a text that is none.
func pageNumber(text string) uint32 {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0
	}
	return uint32(n)
}

// Printout is chosen pages of an item's document.
type Printout struct {
	Pages []*nodepb.FilePageReply
	Total uint32 // of the document
	Rest  string // the choice of the pages that did not fit
	Next  *Place // in the place of Rest, from [PrintFrom]

	ByFile bool // pages are counted within their files
}

// Place is a page of one of an item's registered files.
type Place struct {
	File uint32 // from 0
	Page uint32 // from 1
}

// Print draws the chosen pages of the item that req names. With [ErrPages], Total is set and none was drawn.
func Print(ctx context.Context, viewer nodepb.ViewerClient, req *nodepb.RecordPageRequest, choice string) (p Printout, _ error) {
	req = proto.CloneOf(req)
	req.Page = math.MaxInt32 // which only counts, so that the audit log has no page that nobody saw
	counted, err := viewer.RecordPage(ctx, req)
	if err != nil {
		return p, err
	}
	p.Total = counted.GetPages()

	spans, err := parse(choice)
	if err != nil {
		return p, err
	}
	for _, s := range spans {
		if s.first > p.Total || s.last > p.Total && s.last != toTheEnd {
			return p, ErrPages
		}
	}

	var rest []string
	for _, s := range spans {
		last := min(s.last, p.Total)
		for req.Page = s.first; req.GetPage() <= last && len(p.Pages) < mostPrinted; req.Page++ {
			page, err := viewer.RecordPage(ctx, req)
			if err != nil {
				return p, err
			}
			p.Pages = append(p.Pages, page)
		}
		if req.GetPage() == last {
			rest = append(rest, fmt.Sprint(last))
		} else if req.GetPage() < last {
			rest = append(rest, fmt.Sprint(req.GetPage(), "-", last))
		}
	}
	p.Rest = strings.Join(rest, ",")
	return p, nil
}

// PrintFrom draws the registered files of the item that req names, from a place on.
func PrintFrom(ctx context.Context, viewer nodepb.ViewerClient, req *nodepb.RecordPageRequest, files []*nodepb.ItemFile, at Place) (p Printout, _ error) {
	req, p.ByFile = proto.CloneOf(req), true
	for at.File < uint32(len(files)) {
		if len(p.Pages) == mostPrinted {
			p.Next = &at
			break
		}

		req.Path, req.Page = files[at.File].GetPath(), at.Page
		if at.Page == 1 { // in a shared file the item may begin later
			req.Page = 0
		}
		page, err := viewer.RecordPage(ctx, req)
		if err != nil {
			return p, err
		}
		page.Path = req.GetPath()
		p.Pages = append(p.Pages, page)

		at.Page = max(at.Page, page.GetPage(), 1) + 1
		if at.Page > cmp.Or(page.GetLastPage(), page.GetPages()) {
			at = Place{File: at.File + 1, Page: 1}
		}
	}
	return p, nil
}
