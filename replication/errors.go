package replication

import "errors"

var (
	// ErrFull is returned when the local store has no room for what is to be kept. Nothing half done counts; what was
	// received so far stays for resuming. Free or add space; the replicator tries again by itself.
	ErrFull = errors.New("no space left in the local store")

	// ErrQuota is what a repository's status shows while its owner has no room left here: see [Allot]. Nothing of what does not fit is fetched.
	ErrQuota = errors.New("what this centre keeps for the owner is full")

	// ErrPaused is for [Flow] and the Flow of a [ServerConfig]: nothing is copied over that line now. Parts stay for when it is open again.
	ErrPaused = errors.New("copying is paused")

	// ErrBusy is returned by [Store.Receive] while another transfer of the same file is open, and by [Gather] for a file
	// that stayed so.
	ErrBusy = errors.New("file is being received already")

	// ErrRefused is returned when a source does not let this centre read a repository, and by [Server] to a peer that may
	// not.
	ErrRefused = errors.New("access to the repository is refused")

	// ErrIncomplete is returned by [Gather] and [FetchDocument] when no source could deliver something in good order; see
	// [IncompleteError].
	ErrIncomplete = errors.New("no source delivered every file")

	// ErrLater is for Open and Document of a [ServerConfig] that cannot tell at the moment: the caller is sent away and
	// comes back. Nothing is said about the file.
	ErrLater = errors.New("cannot be answered now, try later")

	// ErrNoSource is returned when nobody is known to have, or could be asked for, what is to be fetched.
	ErrNoSource = errors.New("no source can be asked")

	// ErrInconsistent is returned when a manifest, the registry and a file that hashes to its name contradict each other.
	// No transfer can cure it: the owner registered a wrong manifest.
	ErrInconsistent = errors.New("registered manifest contradicts itself")

	// ErrConfig is returned by [New], [NewServer] and [Gather] for a configuration that lacks something.
	ErrConfig = errors.New("incomplete configuration")
)

// errAwaited ends an attempt after which only the files of awaited manifests are missing.
var errAwaited = errors.New("the rest comes on carriers")

// IncompleteError matches [ErrIncomplete] and tells what is lost from what may be had another time.
type IncompleteError struct {
	// Absent is what every source answered not to have in good order, sorted. Documents are "documents/<hex>" here.
	Absent []string

	// Unanswered are the server IDs of the sources that left open whether they have what else is missing, sorted: they were
	// not reached, refused, or broke off.
	Unanswered []string

	err error
}

// Error implements error.
func (e *IncompleteError) Error() string { return e.err.Error() }

// Unwrap returns [ErrIncomplete] beside what each source said.
func (e *IncompleteError) Unwrap() error { return e.err }
