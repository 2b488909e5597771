// Package ledger is a node's way to the registry: it proposes commands, on the leader or through it, and reads the local replica. Its
// outbox keeps events on disk until the registry has them.
package ledger
