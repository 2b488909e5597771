package fournature

import (
	"bytes"
	"path"
	"regexp"
	"strings"
)

// plainTextFormat is what the recogniser calls a text without a signature.
var plainTextFormat = FileFormat{Registry: "pronom", ID: "x-fmt/111", Name: "Plain Text File", MIME: "text/plain", Basis: "extension match txt; no control character"}

// shortSignature matches the recogniser's basis if that is at most four bytes, as MZ is for a program.
var shortSignature = regexp.MustCompile(`^byte match at [0-9]+, [1-4](?: \(signature [0-9/]+\))?$`)

// isTextByChance reports a text file whose first letters happen to be the signature of a binary format. Such a format has control characters.
func isTextByChance(name string, format FileFormat, head []byte) bool {
	isControl := func(c rune) bool { return c < ' ' && !strings.ContainsRune("\t\n\f\r", c) }
	return strings.EqualFold(path.Ext(name), ".txt") && shortSignature.MatchString(format.Basis) && !bytes.ContainsFunc(head, isControl)
}
