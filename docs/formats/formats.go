// Package formats holds the pages on dengbei's formats, and a test that computes their examples again.
package formats

import "embed"

// Pages are the descriptions, which go onto offline sets.
//
//go:embed *.md *.json
var Pages embed.FS
