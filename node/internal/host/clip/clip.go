// Package clip shortens text to a size in bytes.
package clip

import "strings"

// Bytes returns at most maxBytes of text, as valid UTF-8.
func Bytes(text string, maxBytes int) string {
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "")
}
