// Package auditlog words the entries of an audit log for people, and searches them by those words.
package auditlog

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/descriptorpb"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// Console is what a search needs of the console that shows it. Texts are in the reader's language.
type Console interface {
	// Lines gives take the lines of a log, until it returns an error. [io.EOF] ends them without one.
	Lines(req *nodepb.ReadLogbookRequest, take func(line []byte) error) error
	// Name and LookUp answer from what is known, and note the rest for FetchNames, which reports whether it has learnt more.
	Name(id string, at time.Time) string
	LookUp(id string) string
	FetchNames() bool

	Text(key string, values ...any) string
	Word(family, code string) string
	Lang() string
}

// searchedBlocks bounds what one page reads.
const searchedBlocks = 5

// Search selects the entries of one audit log by what the page shows of them.
type Search struct {
	Book *nodepb.Logbook

	c Console

	words          []string // in lower case; an entry has all of them
	refused, loads bool
	unreadable     int

	number    string // of a record or a receipt, whose trail is searched for
	receipt   string // what the ID of that submission begins with
	objects   map[string]bool
	restores  []*nodepb.UnrequestedRestore
	downloads map[uint64]int64 // when those without an object began, by entry
}

// NewSearch returns a search for a text. refused keeps only refusals, and loads also the entries of page loads.
func NewSearch(c Console, text string, refused, loads bool) *Search {
	s := &Search{c: c, refused: refused, loads: loads}
	words := strings.Fields(text)
	if _, ok := intake.ReceiptPrefix(text); ok { // its groups may be typed with blanks
		words = []string{text}
	}
	for _, word := range words[:min(len(words), 16)] {
		number := recordOf(typed.CodeKey(word))
		_, notNumber := registry.ParseNumber(number)
		if prefix, isReceipt := intake.ReceiptPrefix(word); s.number == "" && isReceipt {
			s.number, s.receipt = word, prefix
		} else if s.number == "" && notNumber == nil {
			s.number = number
		} else {
			s.words = append(s.words, folded(word))
		}
	}
	s.objects, s.downloads = map[string]bool{s.number: true}, map[uint64]int64{}
	return s
}

func folded(text string) string { return strings.ToLower(typed.Narrow(text)) }

// recordOf returns the registration number in an item's ID. Other text stands for itself.
func recordOf(id string) string {
	if it, err := item.ParseID(id); err == nil {
		return it.Record
	}
	return id
}

// Number returns the registration or receipt number in the text, if there is one. Its trail goes to [Search.Follow].
func (s *Search) Number() string { return s.number }

// Follow adds the entries on a trail to what is found.
func (s *Search) Follow(t *nodepb.RecordTrail) {
	for _, id := range t.GetObjects() {
		s.objects[id] = true
	}
	s.restores = append(s.restores, t.GetRestores()...)
}

// blockSize is how many entries are read at once. A search for a number parses few of them.
func (s *Search) blockSize() uint64 {
	if s.number != "" {
		return 200_000
	}
	return 20_000
}

// Within returns the first and the last entry between two instants, and up to the entry upTo. 0 leaves each open.
func (s *Search) Within(since, until int64, upTo uint64) (first, last uint64, err error) {
	first, last = 1, min(cmp.Or(upTo, s.Book.GetEntries()), s.Book.GetEntries())
	if since != 0 {
		first, err = s.firstAt(since)
	}
	if until != 0 && err == nil {
		var later uint64
		later, err = s.firstAt(until + 1)
		last = min(last, later-1)
	}
	return first, last, err
}

// firstAt returns the number of the first entry from an instant on. The node begins with the file that has it.
func (s *Search) firstAt(millis int64) (uint64, error) {
	n := s.Book.GetEntries() + 1
	err := s.c.Lines(&nodepb.ReadLogbookRequest{ServerId: s.Book.GetServerId(), SinceMillis: millis}, func(line []byte) error {
		if e, err := logbook.Parse(bytes.TrimSpace(line)); err == nil && e.Time().UnixMilli() >= millis {
			n = e.Number
			return io.EOF
		}
		return nil
	})
	return n, err
}

// block returns the matching entries from first to last, oldest first.
func (s *Search) block(first, last uint64) (rows []Row, _ error) {
	searching := s.number != "" || len(s.words) > 0
	err := s.c.Lines(&nodepb.ReadLogbookRequest{ServerId: s.Book.GetServerId(), After: first - 1, Last: last}, func(line []byte) error {
		named := s.number == "" || s.names(line)
		if !named && !isDownload(line) {
			return nil
		}
		if e, err := logbook.Parse(bytes.TrimSpace(line)); err != nil {
			s.unreadable++
		} else if (named || s.restored(e)) && (!s.refused || e.Outcome == logbook.Refused) && (s.loads || searching || !isPageLoad(e)) {
			rows = append(rows, rowOf(s.c, e))
		}
		return nil
	})
	if s.c.FetchNames() {
		for i, r := range rows {
			rows[i] = rowOf(s.c, r.Entry)
		}
	}
	rows = slices.DeleteFunc(rows, func(r Row) bool {
		text := r.searchable()
		return slices.ContainsFunc(s.words, func(word string) bool { return !strings.Contains(text, word) })
	})
	for i, r := range rows { // page loads would bury what a person did, unless the search names their action
		asked := slices.ContainsFunc(s.words, func(word string) bool { return strings.Contains(actionNames(r.Entry), word) })
		rows[i].hidden = !s.loads && !asked && isPageLoad(r.Entry)
	}
	return rows, err
}

// names reports whether the object in a line is on the trail.
func (s *Search) names(line []byte) bool {
	_, object, _ := bytes.Cut(line, []byte(`"object":"`))
	id := string(object[:max(0, bytes.IndexAny(object, `" `))])
	return s.objects[recordOf(id)] || s.receipt != "" && strings.HasPrefix(id, s.receipt)
}

func isDownload(line []byte) bool {
	return bytes.Contains(line, []byte(`.Uses/Restore"`)) || bytes.Contains(line, []byte(`.Items/Get"`))
}

// restored reports whether an entry ends a download without a request, during which its caller began a restore on the trail.
func (s *Search) restored(e logbook.Entry) bool {
	if e.Object == "" && e.Outcome == logbook.Begun {
		s.downloads[e.Number] = e.Time().UnixMilli()
	}
	began, ok := s.downloads[e.Begun]
	return ok && slices.ContainsFunc(s.restores, func(r *nodepb.UnrequestedRestore) bool {
		return strings.HasPrefix(e.Actor, r.GetBy()) && began <= r.GetAtMillis() && r.GetAtMillis() <= e.Time().UnixMilli()
	})
}

// isPageLoad reports whether an entry is of a read that gave out no content, or of routine. A page that was shown has an entry "view".
func isPageLoad(e logbook.Entry) bool {
	if e.Outcome == logbook.Refused {
		return false
	}
	method := access.Descriptor("/" + e.Action)
	if method == nil {
		return e.Action == logbook.ActionHead || e.Action == "check" || actionKey(e) == "web"
	}
	options, _ := method.Options().(*descriptorpb.MethodOptions)
	return options.GetIdempotencyLevel() == descriptorpb.MethodOptions_NO_SIDE_EFFECTS || method.Parent().Name() == "Viewer" ||
		declaration.Has("/"+e.Action, nodepb.MethodRule_QUERY) || declaration.Of("/"+e.Action).GetAudit() == nodepb.MethodRule_COUNT
}
