// Package bolt stands in for the abandoned github.com/boltdb/bolt, which does not build for loong64. raft-boltdb imports that for a migration which
// no node runs; bbolt reads the same files.
package bolt

import "go.etcd.io/bbolt"

// Options is bbolt's.
type Options = bbolt.Options

// Open is bbolt's.
var Open = bbolt.Open
