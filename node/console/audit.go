package console

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/auditlog"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type auditPage struct {
	Books  []*nodepb.Logbook
	Book   *nodepb.Logbook
	Chosen string          // the server in whose log the search has begun
	Former *nodepb.Logbook // of the server that this one has replaced
	auditlog.Page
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
	g, p := c.gather(v), auditPage{Alarms: c.lowerAlarms(v)}
	s := auditlog.NewSearch(auditConsole{c, v}, v.value("text"), v.value("refused") != "", v.value("loads") != "")
	list := func(call method[nodepb.ListLogbooksRequest, nodepb.ListLogbooksReply]) {
		reply := need(g, call, &nodepb.ListLogbooksRequest{About: s.Number()})
		p.Books, p.Incomplete = append(p.Books, reply.GetLogbooks()...), p.Incomplete || reply.GetTrail().GetIncomplete()
		s.Follow(reply.GetTrail())
	}
	if c.hasDuty("audit") {
		list(c.LowerLogbooks.List)
	}
	if !c.hasDuty("audit") || c.may("Logbooks/List") {
		list(c.Logbooks.List)
	}
	for _, b := range p.Books {
		if id := b.GetServerId(); b.GetEntries() > 0 && id == cmp.Or(v.value("book"), id) && strings.HasPrefix(id, v.value("centre")) {
			p.Book, p.Chosen = b, id
		}
	}
	since, badSince := v.startOfDay("since")
	until, badUntil := v.endOfDay("until")
	p.BadDay = map[string]bool{"since": badSince != nil, "until": badUntil != nil}
	if p.Book == nil || g.err != nil || badSince != nil || badUntil != nil {
		return c.show(v, "audit", p, g.err)
	}
	upTo, err := v.number("last")
	if err != nil {
		return err
	}
	s.Book = p.Book
	first, last, err := s.Within(since, until, upTo)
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
	p.Page, err = s.Page(first, last, shownRows)

	// What a search does not find may have happened before a recovery.
	for p.Former = p.former(); err == nil && p.Former != nil && len(p.Rows) == 0 && p.Earlier == 0 && p.Verdict == nil; p.Former = p.former() {
		p.Book, s.Book = p.Former, p.Former
		if first, last, err = s.Within(since, until, 0); err == nil {
			p.Page, err = s.Page(first, last, shownRows)
		}
	}
	return c.show(v, "audit", p, err)
}

// Link returns the address of the same search in a log, up to an entry.
func (auditPage) Link(search url.Values, book *nodepb.Logbook, last uint64) string {
	q := url.Values{}
	maps.Copy(q, search)
	q.Set("book", book.GetServerId())
	q.Set("last", strconv.FormatUint(last, 10))
	return "?" + q.Encode()
}

// former returns the log of the same centre before the shown one, or nil.
func (p *auditPage) former() *nodepb.Logbook {
	centre, _, _ := strings.Cut(p.Book.GetServerId(), "-")
	for _, b := range slices.Backward(p.Books[:slices.Index(p.Books, p.Book)]) {
		if b.GetEntries() > 0 && strings.HasPrefix(b.GetServerId(), centre) {
			return b
		}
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

// verifyAudit checks a log's chain against the heads in the registry.
func (c *console) verifyAudit(v *visit, book *nodepb.Logbook) (*auditVerdict, error) {
	verifier := logbook.NewVerifier(book.GetServerId(), rpc.LogbookHeads(book)...)
	if err := c.auditLines(v, &nodepb.ReadLogbookRequest{ServerId: book.GetServerId()}, verifier.Line); err != nil {
		return nil, err
	}
	entries, findings, err := verifier.End()
	return &auditVerdict{entries, book.GetHead().GetEntries(), findings}, err
}

func (c *console) exportAudit(v *visit, s *auditlog.Search, first, last uint64) error {
	v.attach("audit-"+s.Book.GetServerId()+".csv", "text/csv")
	err := sheet.WriteAuditLog(v, func(write func(logbook.Entry, []byte) error) error {
		return s.Export(first, last, func(e logbook.Entry) error { return write(e, nil) })
	})
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// auditConsole implements [auditlog.Console].
type auditConsole struct {
	c *console
	v *visit
}

// Lines implements [auditlog.Console].
func (a auditConsole) Lines(req *nodepb.ReadLogbookRequest, take func([]byte) error) error {
	return a.c.auditLines(a.v, req, take)
}

// Name implements [auditlog.Console].
func (a auditConsole) Name(id string, at time.Time) string {
	return a.c.nameAt(a.v, id, at.UnixMilli())
}

// LookUp implements [auditlog.Console].
func (a auditConsole) LookUp(id string) string { return a.c.lookUp(a.v, id) }

// FetchNames implements [auditlog.Console].
func (a auditConsole) FetchNames() bool { return a.c.fetchNames(a.v) }

// Text implements [auditlog.Console].
func (a auditConsole) Text(key string, values ...any) string { return a.v.l.text(key, values...) }

// Word implements [auditlog.Console].
func (a auditConsole) Word(family, code string) string { return a.v.l.word(family, code) }

// Lang implements [auditlog.Console].
func (a auditConsole) Lang() string { return a.v.l.lang }
