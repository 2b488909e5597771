package review

import (
	"fmt"
	"regexp"
	"strings"
)

// Pending is the error for an act that waits for its approval. It matches [ErrWaits].
type Pending struct {
	ID       string
	Roles    []string // that may approve
	Accounts []string // that may approve now
	Collect  bool     // approving does not carry it out
}

const (
	thenRepeat  = "then do the same again"
	thenNothing = "which carries it out; do the same again to see the result"
)

// Error implements error. Scripts read the roles and the ID from it.
func (p Pending) Error() string {
	then := thenNothing
	if p.Collect {
		then = thenRepeat
	}
	text := fmt.Sprintf("%v: have the role %s run `%s`, %s", ErrWaits, strings.Join(p.Roles, " or "), p.Command(), then)
	if len(p.Accounts) > 0 {
		text += "; accounts that may approve: " + strings.Join(p.Accounts, ", ")
	}
	return text
}

// Unwrap returns [ErrWaits].
func (Pending) Unwrap() error { return ErrWaits }

// Command returns the command that approves, without the flags that name the node and the account.
func (p Pending) Command() string { return "dengbei review approve " + p.ID }

var pendingText = regexp.MustCompile("have the role ([a-z ]+) run `dengbei review approve ([0-9a-f]+)[^`]*`, (" + thenRepeat + "|" + thenNothing +
	`)(?:; accounts that may approve: ([a-z0-9._-]+(?:, [a-z0-9._-]+)*))?`)

// PendingOf reads a [Pending] from the error that a node has answered, be it of an earlier build.
func PendingOf(err error) (Pending, bool) {
	m := pendingText.FindStringSubmatch(fmt.Sprint(err))
	if m == nil {
		return Pending{}, false
	}
	return Pending{ID: m[2], Roles: strings.Split(m[1], " or "), Collect: m[3] == thenRepeat, Accounts: strings.Fields(strings.ReplaceAll(m[4], ",", ""))}, true
}
