package intake

import (
	"bytes"
	"encoding/json"
	"testing"
)

func TestStateChecksum(t *testing.T) {
	content := []byte(`{"numbers":["330000-2026-000001-1"]}` + "\n")
	file := append(bytes.Clone(content), checksumLine(content)...)
	if !matchesChecksum(file) || !matchesChecksum(content) || !json.Valid(file) {
		t.Fatalf("%q is refused with or without its checksum, or is no JSON", file)
	}
	for bit := range 8 * len(content) {
		flipped := bytes.Clone(file)
		if flipped[bit/8] ^= 1 << (bit % 8); matchesChecksum(flipped) {
			t.Errorf("%q passes", flipped)
		}
	}
}
