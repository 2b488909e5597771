package retrieval

import (
	"context"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
)

// A restore gives a record as it was certified, also with the files that new scans have replaced. Each of those is marked.

// maxReplacements keeps the message about one container small.
const maxReplacements = 5000

// replacements are those in the files of one record.
type replacements struct {
	byPath  map[string][]*nodepb.ReplacedFile // in the bag
	unknown bool                              // it has scans, and its items cannot be read
}

// of returns the marks of a payload file.
func (r *replacements) of(path string) []*nodepb.ReplacedFile {
	if r.unknown || len(r.byPath[path]) > maxReplacements {
		return []*nodepb.ReplacedFile{{}}
	}
	return r.byPath[path]
}

// replacementsIn never fails, since the files are needed most when something else is lost.
func (s *Service) replacementsIn(ctx context.Context, number string) *replacements {
	rec, err := s.ledger.State().RecordByNumber(number)
	if err != nil {
		return &replacements{unknown: true}
	}
	if !s.lists.MayHaveReplacedFiles(rec) {
		return &replacements{}
	}

	found := &replacements{byPath: map[string][]*nodepb.ReplacedFile{}}
	err = s.lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		found.add(c)
		return nil
	})
	found.unknown = err != nil
	return found
}

func (r *replacements) add(c *itemlist.Current) {
	replaced, unread := c.HasReplaced()
	files := c.ReplacedFiles()
	if unread != nil {
		files = c.Item.Files
	}

	id, by := c.ID, ""
	if c.Of != nil && c.Of.Ordinal != 0 { // it is a scan or a conversion
		id = c.Of.ID()
	}
	if replaced {
		by = c.Replacement().String()
	}

	for _, f := range files {
		x := &nodepb.ReplacedFile{Item: id.String(), By: by}
		if f.Container != "" {
			x.Member = f.Path
		}
		r.byPath[pathInBag(f)] = append(r.byPath[pathInBag(f)], x)
	}
}
