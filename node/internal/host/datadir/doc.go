// Package datadir names the files in a node's data directory that several packages use, and writes them durably.
package datadir
