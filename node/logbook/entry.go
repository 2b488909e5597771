// Package logbook is the security log of one node (审计日志): a line for everything that somebody did there or was refused.
//
// Each line carries a hash over itself and all before it, so that nothing can be changed, cut out or put elsewhere without a trace. Whoever
// has the machine could write all of it anew; against that there are copies at other centres and heads in the registry, and [Verifier]
// holds a logbook against both. What is written, and who may read it, is decided elsewhere.
//
// The format is described in docs/formats/logbook.md.
package logbook

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/node/internal/host/clip"
)

// Outcome is how something ended.
type Outcome string

// The outcomes.
const (
	Begun   Outcome = "begun"   // it is under way: another entry names this one and says how it ended, unless the node died
	Done    Outcome = "done"    //
	Refused Outcome = "refused" // the one who asked may not
	Failed  Outcome = "failed"  // it was allowed and did not work
)

// Outcomes lists all outcomes.
func Outcomes() []Outcome { return []Outcome{Begun, Done, Refused, Failed} }

// ActionHead is the action of an entry that announces a head: the registry is told of everything up to it.
const ActionHead = "head"

// Entry is one line (审计记录). Texts hold identifiers and codes: no titles, no names of persons, no secrets.
type Entry struct {
	Number     uint64   `json:"n"`                    // from 1, without a gap; set by the logbook
	At         string   `json:"at"`                   // RFC 3339 with milliseconds in +08:00, by the node's clock; set by the logbook
	Node       string   `json:"node"`                 // server ID; set by the logbook
	Action     string   `json:"action"`               // "dengbei.node.v1.Records/Show", "start"
	Outcome    Outcome  `json:"outcome"`              //
	Reason     string   `json:"reason,omitempty"`     // public code of an error, "DENIED"
	Actor      string   `json:"actor,omitempty"`      // "<account>@<server ID>", or a centre's server ID; empty: showed no credential
	Roles      []string `json:"roles,omitempty"`      // that the credential gives
	Credential string   `json:"credential,omitempty"` // serial number of its certificate, hex
	Session    string   `json:"session,omitempty"`    // ID of an officer's session or API token
	Address    string   `json:"address,omitempty"`    // from where, host:port
	Object     string   `json:"object,omitempty"`     // what it was about: a registration number, an ID, a code
	Before     string   `json:"before,omitempty"`     // SHA-256 of the object before and after a change, hex
	After      string   `json:"after,omitempty"`      //
	Begun      uint64   `json:"begun,omitempty"`      // number of the entry with which this began
	Times      uint64   `json:"times,omitempty"`      // how often it happened, if this stands for several; 0 = once
	Via        string   `json:"via,omitempty"`        // IP address of the trusted proxy that has reported Address
}

const (
	maxLineBytes = 8 << 10
	maxTextBytes = 200
	timeLayout   = "2006-01-02T15:04:05.000-07:00"
	chainKey     = `,"chain":"`
	chainBytes   = len(chainKey) + 2*sha256.Size + len(`"}`)
)

// Position is an end that a logbook had.
type Position struct {
	Entries uint64
	Chain   [sha256.Size]byte // over all of them
}

// origin is where the logbook of a node begins: no two have the same chain.
func origin(serverID string) Position {
	return Position{Chain: sha256.Sum256([]byte("dengbei/logbook/v1\n" + serverID + "\n"))}
}

// next returns the position behind an entry whose line, up to its chain, is body.
func (p Position) next(body []byte) Position {
	b := append(make([]byte, 0, 1<<10), p.Chain[:]...)
	return Position{p.Entries + 1, sha256.Sum256(append(b, body...))}
}

// encode returns the entry's line behind p, and the position after it.
func (p Position) encode(e Entry) ([]byte, Position, error) {
	e.Number = p.Entries + 1
	for _, text := range []*string{&e.Action, &e.Reason, &e.Actor, &e.Credential, &e.Session, &e.Address, &e.Object, &e.Before, &e.After} {
		*text = plain(*text)
	}
	b, err := json.Marshal(e)
	if err != nil {
		return nil, p, fmt.Errorf("entry %d: %w", e.Number, err)
	}
	body := b[:len(b)-1] // the brace comes behind the chain
	end := p.next(body)
	line := append(body, chainKey...)
	line = hex.AppendEncode(line, end.Chain[:])
	return append(line, "\"}\n"...), end, nil
}

// plain shortens text that may come from outside, and leaves no control characters in it.
func plain(s string) string {
	if len(s) > maxTextBytes {
		s = clip.Bytes(s, maxTextBytes)
	}
	if strings.IndexFunc(s, unicode.IsControl) < 0 && utf8.ValidString(s) {
		return s
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return '?'
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
}

// split takes a line apart, which ends without a line feed: what its chain is over, and the chain that it claims.
func split(line []byte) (body []byte, chain [sha256.Size]byte, err error) {
	at := len(line) - chainBytes
	if at <= 0 || len(line) > maxLineBytes || !bytes.HasPrefix(line[at:], []byte(chainKey)) || !bytes.HasSuffix(line, []byte(`"}`)) {
		return nil, chain, fmt.Errorf("line of %d bytes without a chain: %w", len(line), ErrMalformed)
	}
	digits := line[at+len(chainKey) : len(line)-2]
	if _, err := hex.Decode(chain[:], digits); err != nil || !bytes.Equal(hex.AppendEncode(nil, chain[:]), digits) {
		return nil, chain, fmt.Errorf("chain %.70q: %w", digits, ErrMalformed)
	}
	return line[:at], chain, nil
}

// Parse reads a line, without its line feed. Fields that this build does not know are passed over. The error matches [ErrMalformed]; whether
// the chain holds is for [Verifier] to say.
func Parse(line []byte) (Entry, error) {
	e, _, _, err := parse(line)
	return e, err
}

// End reads from a line, without its line feed, the position that it claims to be the end of.
func End(line []byte) (Position, error) {
	_, _, end, err := parse(line)
	return end, err
}

func parse(line []byte) (e Entry, body []byte, end Position, err error) {
	body, end.Chain, err = split(line)
	if err != nil {
		return e, nil, end, err
	}
	if err := json.Unmarshal(line, &e); err != nil {
		return e, nil, end, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if e.Number == 0 {
		return e, nil, end, fmt.Errorf("entry without a number: %w", ErrMalformed)
	}
	end.Entries = e.Number
	return e, body, end, nil
}

// Time returns when an entry was made; the zero time if it says nothing that is one.
func (e Entry) Time() time.Time {
	at, err := time.Parse(timeLayout, e.At)
	if err != nil {
		return time.Time{}
	}
	return at
}
