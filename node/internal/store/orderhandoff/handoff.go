// Package orderhandoff lets a disposal or purge finish although the node that has issued its order is lost a moment later.
//
// Two things exist only on that node's disk when an order is registered: the document that lists the files to delete, and the note that
// this node has issued the order. So the document goes to a holder first, and the order gets a signature that stands for the note.
package orderhandoff

import (
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
)

// Service is both the owner's and the holder's side. It is safe for concurrent use.
type Service struct {
	Centre    string
	Serial    uint64 // of this node's enrolment
	Keys      *keyring.Keys
	Ledger    *ledger.Ledger
	Documents *filestore.Documents

	mu   sync.Mutex               // guards last; held while a document is stored
	last map[string]digest.Digest // by repository, the newest document that came before its order

	joining    sync.Mutex            // guards beginnings, for an instant
	beginnings map[string]*beginning // by the centre that sends it
}
