package console

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
)

type auditPage struct {
	Books      []*nodepb.Logbook
	Book       *nodepb.Logbook
	Entries    []logbook.Entry // the newest first
	From, Last uint64          // what was looked through
	Unreadable int
}

// Earlier is the last entry of the next page; 0 if there is none.
func (p auditPage) Earlier() uint64 { return p.From - 1 }

// searchedEntries is how many entries one page looks through.
const searchedEntries = 2000

func (c *console) audit(v *visit) error {
	all, err := c.Logbooks.List(v.ctx, &nodepb.ListLogbooksRequest{})
	p := auditPage{Books: all.GetLogbooks()}
	for _, b := range p.Books {
		if b.GetEntries() > 0 && (v.value("book") == "" || v.value("book") == b.GetServerId()) {
			p.Book = b
		}
	}
	if p.Book == nil {
		return c.show(v, "audit", p, err)
	}
	if p.Last, err = v.number("last"); err != nil {
		return err
	}
	p.Last = min(cmp.Or(p.Last, p.Book.GetEntries()), p.Book.GetEntries())
	p.From = max(p.Last, searchedEntries) - searchedEntries + 1
	var text []byte
	stream, err := c.Logbooks.Read(v.ctx, &nodepb.ReadLogbookRequest{ServerId: p.Book.GetServerId(), After: p.From - 1, Last: p.Last})
	err = each(stream, err, func(r *nodepb.ReadLogbookReply) error {
		text = append(text, r.GetLines()...)
		return nil
	})
	p.pick(text, v.value("text"), v.value("refused") != "")
	return c.show(v, "audit", p, err)
}

func (p *auditPage) pick(lines []byte, text string, refused bool) {
	for _, line := range slices.Backward(slices.Collect(bytes.Lines(lines))) {
		e, err := logbook.Parse(bytes.TrimSpace(line))
		if err != nil {
			p.Unreadable++
		} else if strings.Contains(e.Actor+" "+e.Action+" "+e.Object+" "+e.Address, text) && (!refused || e.Outcome == logbook.Refused) {
			e.Action = strings.TrimPrefix(e.Action, "dengbei.node.v1.")
			if p.Entries = append(p.Entries, e); len(p.Entries) == shownRows {
				p.From = e.Number
				return
			}
		}
	}
}
