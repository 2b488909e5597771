package console

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"dengbei/node/access"
	"dengbei/node/internal/declaration"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/sheet"
)

type auditPage struct {
	Books      []*nodepb.Logbook
	Book       *nodepb.Logbook
	Entries    []logbook.Entry // the newest first
	From, Last uint64          // what was looked through
	Earlier    uint64          // the last entry of the next page; 0 if there is none
	Unreadable int
	Verdict    *auditVerdict
	Alarms     []lowerAlarms
}

type auditVerdict struct {
	Entries, Vouched uint64 // Vouched are covered by a head in the registry
	Findings         []logbook.Finding
}

// auditFilter selects entries.
type auditFilter struct {
	text           string
	refused, loads bool
	since, until   int64 // 0: open
}

// searchedEntries is how many entries one page looks through, unless days are given.
const searchedEntries = 20000

func (c *console) audit(v *visit) error {
	g, p := c.gather(v), auditPage{Alarms: c.lowerAlarms(v)}
	if c.hasDuty("audit") {
		p.Books = need(g, c.LowerLogbooks.List, nil).GetLogbooks()
	}
	if !c.hasDuty("audit") || c.may("Logbooks/List") {
		p.Books = append(p.Books, need(g, c.Logbooks.List, nil).GetLogbooks()...)
	}
	for _, b := range p.Books {
		if id := b.GetServerId(); b.GetEntries() > 0 && id == cmp.Or(v.value("book"), id) && strings.HasPrefix(id, v.value("centre")) {
			p.Book = b
		}
	}
	err := g.err
	if p.Book == nil || err != nil {
		return c.show(v, "audit", p, err)
	}
	last, err1 := v.number("last")
	since, err2 := v.startOfDay("since")
	until, err3 := v.endOfDay("until")
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	f := auditFilter{v.value("text"), v.value("refused") != "", v.value("loads") != "", since, until}
	req := &nodepb.ReadLogbookRequest{ServerId: p.Book.GetServerId(), SinceMillis: since, Last: min(cmp.Or(last, p.Book.GetEntries()), p.Book.GetEntries())}
	switch v.value("do") {
	case "export":
		return c.exportAudit(v, req, f)
	case "verify":
		if p.Verdict, err = c.verifyAudit(v, p.Book); err != nil {
			return err
		}
	}
	if since == 0 && until == 0 {
		req.After = max(req.GetLast(), searchedEntries) - searchedEntries
	}
	p.Earlier = req.GetAfter()
	err = c.auditLines(v, req, func(line []byte) error { p.take(line, f); return nil })
	slices.Reverse(p.Entries)
	return c.show(v, "audit", p, err)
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
		if line, err = next(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = take(line)
		}
	}
	return err
}

// take keeps the newest entries that match.
func (p *auditPage) take(line []byte, f auditFilter) {
	e, err := logbook.Parse(bytes.TrimSpace(line))
	if err != nil {
		p.Unreadable++
		return
	}
	if p.From, p.Last = cmp.Or(p.From, e.Number), e.Number; !f.matches(e) {
		return
	}
	e.Action = strings.TrimPrefix(e.Action, "dengbei.node.v1.")
	if p.Entries = append(p.Entries, e); len(p.Entries) > shownRows {
		p.Earlier, p.From, p.Entries = p.Entries[0].Number, p.Entries[0].Number+1, p.Entries[1:]
	}
}

func (f auditFilter) matches(e logbook.Entry) bool {
	at := e.Time().UnixMilli()
	return at >= f.since && (f.until == 0 || at <= f.until) && (!f.refused || e.Outcome == logbook.Refused) && (f.loads || f.text != "" || !isPageLoad(e)) &&
		strings.Contains(e.Actor+" "+e.Action+" "+e.Object+" "+e.Address+" "+e.Via, f.text)
}

// isPageLoad reports whether an entry is of a read that gave out no content, or a count of routine calls.
func isPageLoad(e logbook.Entry) bool {
	if e.Outcome == logbook.Refused {
		return false
	}
	method := access.Descriptor("/" + e.Action)
	if method == nil {
		return strings.HasPrefix(e.Action, "web") && !strings.HasPrefix(e.Action, "web POST /verify")
	}
	options, _ := method.Options().(*descriptorpb.MethodOptions)
	return options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS || declaration.Of("/"+e.Action).GetAudit() == nodepb.MethodRule_COUNT
}

// exportAudit breaks off at a line that cannot be read, so that no file hides it.
func (c *console) exportAudit(v *visit, req *nodepb.ReadLogbookRequest, f auditFilter) error {
	v.attach("audit-"+req.GetServerId()+".csv", "text/csv")
	err := sheet.WriteAuditLog(v, func(row func(logbook.Entry, []byte) error) error {
		return c.auditLines(v, req, func(line []byte) error {
			e, err := logbook.Parse(bytes.TrimSpace(line))
			if err != nil || !f.matches(e) {
				return err
			}
			return row(e, line)
		})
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
