package typed

import (
	"bytes"
	"encoding/asn1"
	"encoding/pem"
	"strings"
)

// PEM returns a file of certificates or keys in the form that [pem.Decode] reads. That function silently skips a block after a byte-order
// mark, an indented one, and one that was appended without a line end. UTF-16 is read too, and one certificate in DER, which Windows exports
// by default.
func PEM(b []byte) []byte {
	var certificate struct {
		Body, Algorithm asn1.RawValue
		Signature       asn1.BitString
	}
	if rest, err := asn1.Unmarshal(b, &certificate); err == nil && len(rest) == 0 {
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: b})
	}
	if bytes.IndexByte(b, 0) >= 0 { // in every other encoding the blocks are ASCII already
		b, _ = Decode(b)
	}
	lines := Lines(strings.ReplaceAll(strings.ReplaceAll(string(b), "\uFEFF", ""), "----------BEGIN ", "-----\n-----BEGIN "))
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return []byte(strings.Join(lines, "\n"))
}
