package notify

import (
	"fmt"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"dengbei/node/identity"
)

// readSecret reads a file of mode 0600 with one line, also as Windows saves it: with a byte order mark, or as UTF-16.
func readSecret(file string) (string, error) {
	b, err := identity.ReadPrivate(file)
	if err != nil {
		return "", err
	}
	if b, _, err = transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), b); err != nil {
		return "", fmt.Errorf("read %s: %w", file, err)
	}
	return strings.TrimRight(string(b), "\r\n"), nil
}
