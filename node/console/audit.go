package console

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/sheet"
)

type auditPage struct {
	Books      []*nodepb.Logbook
	Book       *nodepb.Logbook
	Rows       []auditRow // the newest first
	From, Last uint64     // what was looked through
	Earlier    uint64     // the last entry of the next page; 0 if there is none
	Loads      int        // page loads that match a search, and are not shown
	Unreadable int
	Incomplete bool            // the node may not know all that belongs to a number
	BadDay     map[string]bool // by field
	Verdict    *auditVerdict
	Alarms     []lowerAlarms
}

type auditVerdict struct {
	Entries, Vouched uint64 // Vouched are covered by a head in the registry
	Findings         []logbook.Finding
}

func (c *console) audit(v *visit) error {
	g, p, s := c.gather(v), auditPage{Alarms: c.lowerAlarms(v)}, newAuditSearch(c, v)
	list := func(call method[nodepb.ListLogbooksRequest, nodepb.ListLogbooksReply]) {
		reply := need(g, call, &nodepb.ListLogbooksRequest{About: s.number})
		p.Books, p.Incomplete = append(p.Books, reply.GetLogbooks()...), p.Incomplete || reply.GetTrail().GetIncomplete()
		s.follow(reply.GetTrail())
	}
	if c.hasDuty("audit") {
		list(c.LowerLogbooks.List)
	}
	if !c.hasDuty("audit") || c.may("Logbooks/List") {
		list(c.Logbooks.List)
	}
	for _, b := range p.Books {
		if id := b.GetServerId(); b.GetEntries() > 0 && id == cmp.Or(v.value("book"), id) && strings.HasPrefix(id, v.value("centre")) {
			p.Book = b
		}
	}
	since, badSince := v.startOfDay("since")
	until, badUntil := v.endOfDay("until")
	p.BadDay = map[string]bool{"since": badSince != nil, "until": badUntil != nil}
	if p.Book == nil || g.err != nil || badSince != nil || badUntil != nil {
		return c.show(v, "audit", p, g.err)
	}
	s.book = p.Book
	first, last, err := s.within(since, until)
	if err != nil {
		return err
	}
	switch v.value("do") {
	case "export":
		return c.exportAudit(v, s, first, last)
	case "verify":
		if p.Verdict, err = c.verifyAudit(v, p.Book); err != nil {
			return err
		}
	}
	return c.show(v, "audit", &p, p.fill(s, first, last))
}

// fill reads backwards from the entry last, until the page is full or [searchedBlocks] were read.
func (p *auditPage) fill(s *auditSearch, first, last uint64) error {
	p.From, p.Last = last+1, last
	ended := map[uint64]bool{}
	for blocks := 0; blocks < searchedBlocks && p.From > first && len(p.Rows) < shownRows; blocks++ {
		from := max(first, p.From-min(p.From, s.blockSize()))
		rows, err := s.block(from, p.From-1)
		if err != nil {
			return err
		}
		p.From = from
		for _, r := range slices.Backward(rows) {
			if ended[r.Begun] = true; ended[r.Number] && !s.loads { // its end stands for both
				continue
			}
			if r.hidden {
				p.Loads++
			} else if p.Rows = append(p.Rows, r); len(p.Rows) == shownRows {
				p.From = r.Number
				break
			}
		}
	}
	if p.Unreadable = s.unreadable; p.From > first {
		p.Earlier = p.From - 1
	}
	return nil
}

func (c *console) auditLines(v *visit, req *nodepb.ReadLogbookRequest, take func(line []byte) error) error {
	from := c.Client
	if !strings.HasPrefix(req.GetServerId(), c.me.GetCode()) {
		from = c.ForLowerLogbooks()
	}
	next, stop, err := from.LogbookLines(v.ctx, req)
	if err != nil {
		return err
	}
	defer stop()
	for err == nil {
		var line []byte
		if line, err = next(); err == nil {
			err = take(line)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// exportAudit breaks off at a line that cannot be read, so that no file hides it.
func (c *console) exportAudit(v *visit, s *auditSearch, first, last uint64) error {
	v.attach("audit-"+s.book.GetServerId()+".csv", "text/csv")
	err := sheet.WriteAuditLog(v, func(write func(logbook.Entry, []byte) error) error {
		for ; first <= last; first += s.blockSize() {
			rows, err := s.block(first, min(last, first+s.blockSize()-1))
			if err == nil && s.unreadable > 0 {
				err = logbook.ErrMalformed
			}
			for i := 0; err == nil && i < len(rows); i++ {
				if !rows[i].hidden {
					err = write(rows[i].translated(v.l), nil)
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// verifyAudit checks a log's chain against the heads in the registry.
func (c *console) verifyAudit(v *visit, book *nodepb.Logbook) (*auditVerdict, error) {
	verifier := logbook.NewVerifier(book.GetServerId(), rpc.LogbookHeads(book)...)
	if err := c.auditLines(v, &nodepb.ReadLogbookRequest{ServerId: book.GetServerId()}, verifier.Line); err != nil {
		return nil, err
	}
	entries, findings, err := verifier.End()
	return &auditVerdict{entries, book.GetHead().GetEntries(), findings}, err
}
