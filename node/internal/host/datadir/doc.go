// Package datadir declares the stores of a node's data directory, and reads and writes its small files durably.
//
// Each store is declared once in [Declarations], with its kind and with what damage, a recovery, a merger and a purge do to it. The purge,
// the report of a recovery, the damage sweep and the manual's page follow from that, and tests fail for a file that no declaration covers.
package datadir
