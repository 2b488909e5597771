// Package use is what a request to have records restored (利用申请) says: what can be asked for, how it reads, and what the unit signs. A
// node and whoever asks it share it.
package use

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// ErrInvalid is matched by errors for what cannot be asked for.
var ErrInvalid = errors.New("access request")

// Bounds of one request: it is sealed into one command.
const (
	MaxNumbers = 200
	MaxFiles   = 32
	MaxItems   = 200
	MaxText    = 2 << 10 // bytes of a recipient, a purpose, a basis, a name
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrInvalid}, args...)...)
}

// NewID draws the ID of a request.
func NewID(now time.Time) string {
	id := make([]byte, registry.UseIDBytes)
	_, _ = rand.Read(id[copy(id, registry.VerificationsSince(now.UnixMilli())):]) // never fails
	return hex.EncodeToString(id)
}

// Empty reports whether a selection says nothing at all.
func Empty(s *nodepb.Selection) bool {
	return !s.GetAll() && len(s.GetNumbers()) == 0 && len(s.GetFiles()) == 0 && len(s.GetItems()) == 0 && s.GetUnit()+s.GetFonds()+s.GetCase() == ""
}

// CheckSelection refuses what selects nothing, or contradicts itself.
func CheckSelection(s *nodepb.Selection) error {
	groups := s.GetFonds() + s.GetCase()
	switch {
	case Empty(s):
		return invalid("%w", message.New("use.nothing_selected"))
	case len(s.GetItems()) > 0:
		return checkItems(s)
	case len(s.GetNumbers()) > 0 && (groups != "" || s.GetAll()):
		return invalid("%w", message.New("use.mixed_selection"))
	case s.GetAll() && groups != "":
		return invalid("%w", message.New("use.all_and_some"))
	case len(s.GetNumbers()) > MaxNumbers:
		return invalid("%d registration numbers, at most %d: ask for their unit, fonds or case, or in several requests", len(s.GetNumbers()),
			MaxNumbers)
	case len(s.GetFiles()) > MaxFiles:
		return invalid("%d files, at most %d: ask for their records", len(s.GetFiles()), MaxFiles)
	case len(s.GetFiles()) > 0 && len(s.GetNumbers()) == 0:
		return invalid("files are selected in records: give the registration numbers of those")
	}
	seen := map[string]bool{}
	for _, number := range s.GetNumbers() {
		if _, err := registry.ParseNumber(number); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		if seen[number] {
			return invalid("%w", message.New("use.record_twice", "record", number))
		}
		seen[number] = true
	}
	for _, text := range append([]string{s.GetUnit(), s.GetFonds(), s.GetCase()}, s.GetFiles()...) {
		if err := checkText(text); err != nil {
			return err
		}
	}
	return nil
}

func checkItems(s *nodepb.Selection) error {
	if s.GetAll() || len(s.GetNumbers())+len(s.GetFiles()) > 0 || s.GetFonds()+s.GetCase() != "" {
		return invalid("%w", message.New("use.items_and_records"))
	}
	if len(s.GetItems()) > MaxItems {
		return invalid("%d items, at most %d: ask for their records, or in several requests", len(s.GetItems()), MaxItems)
	}
	for i, text := range s.GetItems() {
		id, err := item.ParseID(text)
		if err == nil {
			_, err = registry.ParseNumber(id.Record)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		if slices.Contains(s.GetItems()[:i], text) {
			return invalid("%w", message.New("use.item_twice", "item", text))
		}
	}
	return checkText(s.GetUnit())
}

// Named returns the selection of registration numbers and IDs of items, as people give them in one list.
func Named(names []string) *nodepb.Selection {
	s := &nodepb.Selection{}
	for _, name := range names {
		if _, err := item.ParseID(name); err == nil {
			s.Items = append(s.Items, name)
		} else {
			s.Numbers = append(s.Numbers, name)
		}
	}
	return s
}

// Numbers returns the records that a selection names, by themselves or by their items.
func Numbers(s *nodepb.Selection) []string {
	numbers := slices.Clone(s.GetNumbers())
	for _, text := range s.GetItems() {
		if id, err := item.ParseID(text); err == nil && !slices.Contains(numbers, id.Record) {
			numbers = append(numbers, id.Record)
		}
	}
	return numbers
}

func checkText(s string) error {
	if len(s) > MaxText {
		return invalid("a text of %d bytes, at most %d", len(s), MaxText)
	}
	if strings.ContainsFunc(s, unicode.IsControl) || !utf8.ValidString(s) {
		return invalid("%.60q has characters that nobody sees", s)
	}
	return nil
}

// Check refuses a request that cannot be meant. A unit signs its own and needs no other basis; who asks in its place has to name one.
func Check(r *nodepb.UseRequest, byUnit bool) error {
	if id, err := hex.DecodeString(r.GetId()); err != nil || len(id) != registry.UseIDBytes {
		return invalid("ID %.60q: want %d hex digits", r.GetId(), 2*registry.UseIDBytes)
	}
	if err := CheckSelection(r.GetSelection()); err != nil {
		return err
	}
	for _, text := range []string{r.GetRecipient(), r.GetPurpose(), r.GetBasis()} {
		if err := checkText(text); err != nil {
			return err
		}
	}
	switch {
	case strings.TrimSpace(r.GetPurpose()) == "":
		return invalid("%w", message.New("use.no_purpose"))
	case byUnit && r.GetBasis() != "":
		return invalid("a unit's signature is the basis of its request: leave the other one out")
	case !byUnit && strings.TrimSpace(r.GetBasis()) == "":
		return invalid("%w", message.New("use.no_basis"))
	case !byUnit && strings.TrimSpace(r.GetRecipient()) == "":
		return invalid("%w", message.New("use.no_recipient"))
	}
	return nil
}

// Statement is what a unit signs when it asks for records of a centre:
//
//	dengbei/use/v1
//	centre <code>
//	id <32 hex digits>
//	unit <registrant ID>
//	recipient <text>
//	purpose <text>
//
// and what is selected: a line "number", "file" and "item" for each, in the order given, then "fonds", "case" and "all".
func Statement(centre, unit string, r *nodepb.UseRequest) []byte {
	lines := [][2]string{{"centre", centre}, {"id", r.GetId()}, {"unit", unit}, {"recipient", r.GetRecipient()}, {"purpose", r.GetPurpose()}}
	s := r.GetSelection()
	for _, number := range s.GetNumbers() {
		lines = append(lines, [2]string{"number", number})
	}
	for _, file := range s.GetFiles() {
		lines = append(lines, [2]string{"file", file})
	}
	for _, id := range s.GetItems() {
		lines = append(lines, [2]string{"item", id})
	}
	return registry.Lines("dengbei/use/v1", append(lines, [2]string{"fonds", s.GetFonds()}, [2]string{"case", s.GetCase()}, [2]string{"all",
		strconv.FormatBool(s.GetAll())})...)
}

// SignedBy reports whether a request has the signature of a unit with this key.
func SignedBy(key []byte, centre, unit string, r *nodepb.UseRequest) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, Statement(centre, unit, r), r.GetSignature())
}

// Words says what is selected, for people.
func Words(s *nodepb.Selection) string {
	var out []string
	for _, x := range []struct{ what, which string }{{"fonds", s.GetFonds()}, {"case", s.GetCase()}, {"unit", s.GetUnit()}} {
		if x.which != "" {
			out = append(out, x.what+" "+x.which)
		}
	}
	if len(s.GetNumbers()) > 0 {
		out = append(out, strings.Join(s.GetNumbers(), " "))
	}
	if len(s.GetFiles()) > 0 {
		out = append(out, "only "+strings.Join(s.GetFiles(), ", "))
	}
	if len(s.GetItems()) > 0 {
		out = append(out, "items "+strings.Join(s.GetItems(), " "))
	}
	if s.GetAll() {
		out = append([]string{"all records"}, out...)
	}
	return strings.Join(out, ", ")
}

// Wanted reports whether a selection means a file of its records, by its path as it was handed in, or by a digest. One of items means
// none: only their record's item list says which files are theirs.
func Wanted(s *nodepb.Selection, path string, sums ...digest.Digest) bool {
	if len(s.GetFiles()) == 0 {
		return len(s.GetItems()) == 0
	}
	for _, f := range s.GetFiles() {
		if f == path {
			return true
		}
		if d, err := digest.Parse(f); err == nil {
			for _, sum := range sums {
				if sum == d {
					return true
				}
			}
		}
	}
	return false
}
