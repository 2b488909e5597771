// Package envelope writes and reads the reports that an authority signs as four lines: a header, JSON, its verifier key, and its signature
// over the first two lines.
package envelope

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/tlog"
)

// Format is one kind of report, whose JSON is that of an R.
type Format[R any] struct {
	Header                string // the first line, with its end
	MaxSize               int    // in bytes
	ErrForm, ErrSignature error
	// Check returns an error matching ErrForm for a report that contradicts itself.
	Check func(*R) error
	// Signer returns the log and the centre that a report names, and the size of the log that it knows of.
	Signer func(*R) (origin, centre string, logSize uint64)
}

// statement is what is signed.
func (f Format[R]) statement(r *R) ([]byte, error) {
	if err := f.Check(r); err != nil {
		return nil, err
	}
	b, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", f.ErrForm, err)
	}
	return append(append([]byte(f.Header), b...), '\n'), nil
}

// position is the last position of the log that a report knows of: it is what the signature is about.
func (f Format[R]) position(r *R) uint64 {
	_, _, logSize := f.Signer(r)
	return max(logSize, 1) - 1
}

// Sign returns a report as a file.
func (f Format[R]) Sign(r *R, vkey string, sign func(position uint64, statement []byte) (signature string, err error)) ([]byte, error) {
	statement, err := f.statement(r)
	if err != nil {
		return nil, err
	}
	signature, err := sign(f.position(r), statement)
	if err != nil {
		return nil, fmt.Errorf("sign report: %w", err)
	}
	raw := append(statement, vkey+"\n"+signature+"\n"...)
	if _, err := f.Parse(raw); err != nil {
		return nil, err
	}
	return raw, nil
}

// Parse reads what Sign writes and nothing else. It does not look at the signature.
func (f Format[R]) Parse(raw []byte) (*R, error) {
	r, _, err := f.parse(raw)
	return r, err
}

func (f Format[R]) parse(raw []byte) (r *R, lines []string, err error) {
	if len(raw) > f.MaxSize {
		return nil, nil, fmt.Errorf("%w: more than %d bytes", f.ErrForm, f.MaxSize)
	}
	lines = strings.SplitN(string(raw), "\n", 5)
	if lines[0]+"\n" != f.Header || len(lines) != 5 || lines[4] != "" {
		return nil, nil, fmt.Errorf("%w: want four lines, the first %q", f.ErrForm, strings.TrimSpace(f.Header))
	}
	r = new(R)
	if err := json.Unmarshal([]byte(lines[1]), r); err != nil {
		return nil, nil, fmt.Errorf("%w: %w", f.ErrForm, err)
	}
	statement, err := f.statement(r)
	if err != nil {
		return nil, nil, err
	}
	if !bytes.HasPrefix(raw, statement) {
		return nil, nil, fmt.Errorf("%w: not in its only spelling; it was changed, get the original", f.ErrForm)
	}
	return r, lines, nil
}

// Verify is Parse, and wants the signature of the centre that the report names, by the keys of a policy.
func (f Format[R]) Verify(raw []byte, policy *tlog.Policy) (*R, error) {
	r, lines, err := f.parse(raw)
	if err != nil {
		return nil, err
	}
	statement, vkey, signature := f.Header+lines[1]+"\n", lines[2], lines[3]
	origin, centre, _ := f.Signer(r)
	if origin != policy.Origin() {
		return nil, fmt.Errorf("%w: it is about log %s, the policy about %s", f.ErrSignature, origin, policy.Origin())
	}
	keys := policy.AuthorityKeys(centre, f.position(r))
	at := slices.IndexFunc(keys, func(k tlog.AuthorityKey) bool { return k.VKey == vkey })
	if at < 0 {
		return nil, fmt.Errorf("%w: the policy knows no key %.80q of %s; get the network's current policy file", f.ErrSignature, vkey, centre)
	}
	if err := keys[at].Verify(f.position(r), []byte(statement), signature); err != nil {
		return nil, fmt.Errorf("%w: %w", f.ErrSignature, err)
	}
	return r, nil
}
