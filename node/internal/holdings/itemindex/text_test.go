package itemindex

import (
	"encoding/base64"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestOnlyRandomTextIsCutShort(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	noise := make([]byte, MaxTextBytes*3/4)
	_, _ = random.Read(noise)
	if got := indexedLength(base64.StdEncoding.EncodeToString(noise)); got < maxTextTerms/2 || got > 2*maxTextTerms {
		t.Errorf("%d bytes of Base64 are indexed; want about %d", got, maxTextTerms)
	}
	// Characters as frequent as in a language, but in any order, give more pairs than real text has.
	var chinese strings.Builder
	for frequent := rand.NewZipf(rand.New(random), 1.1, 10, 6000); chinese.Len() < MaxTextBytes; {
		chinese.WriteRune(0x4e00 + rune(frequent.Uint64()))
	}
	if got := indexedLength(chinese.String()); got != chinese.Len() {
		t.Errorf("%d of %d bytes of Chinese are indexed", got, chinese.Len())
	}
}
