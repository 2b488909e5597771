package account

import "errors"

var (
	// ErrSignIn is returned for a sign-in that failed. It says the same whatever was wrong.
	ErrSignIn = errors.New("account, password or second factor is wrong, or the account is locked: try again, or ask the security administrator")

	// ErrLocked is returned to the holder of an account's credential while the account is locked or suspended.
	ErrLocked = errors.New("the account is locked: wait, or have the security administrator run `dengbei account unlock`")

	// ErrNewPassword is returned for a sign-in that was right, with a password that has to be changed.
	ErrNewPassword = errors.New("this password is a one-time password or too old: choose a new one")

	// ErrWeak is returned for a new password that the policy does not take.
	ErrWeak = errors.New("choose another password")

	// ErrThrottled is returned when sign-ins come too fast.
	ErrThrottled = errors.New("too many sign-ins: try again later")

	// ErrSession is returned when a call has no session or API token that counts.
	ErrSession = errors.New("not signed in, or the session has ended: run `dengbei account sign-in`")

	// ErrRevoked is returned for a credential that is not that of an active account.
	ErrRevoked = errors.New("this credential was replaced, or its account is suspended or closed: ask the security administrator")

	// ErrUnknown is returned for an account or a session that is not there.
	ErrUnknown = errors.New("there is none: see `dengbei account list` and `dengbei account sessions`")

	// ErrConflict is returned for what would bring duties together that must be apart, or leave one undone.
	ErrConflict = errors.New("conflict of duties")

	// ErrFull is returned for a change that found no room on the disk.
	ErrFull = errors.New("the node's disk is full, so nothing was changed: free space there, and try again")

	// ErrRule is returned for a request that cannot be meant.
	ErrRule = errors.New("against the rules for accounts")
)
