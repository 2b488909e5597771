package intake

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestRefusalNamesThePlaceOfAMisspelling(t *testing.T) {
	raw, err := os.ReadFile("testdata/canonical.json")
	if err != nil {
		t.Fatal(err)
	}
	good := string(raw)

	for give, want := range map[string]string{
		strings.TrimSuffix(good, "\n"):                 fmt.Sprintf(`after %d bytes it has the end, want "\n"`, len(good)-1),
		good + "\n":                                    fmt.Sprintf(`after %d bytes it has "\n", want the end`, len(good)),
		strings.Replace(good, `"sm3:`, `"sm3:x`, 1):    `at "/records/0/files/0/sm3"`,
		strings.Replace(good, `"title"`, `"titel"`, 1): `at "/records/0/titel"`,
		"{ " + good[1:]:                                `after 1 bytes it has " \"format`,
	} {
		if _, err := Parse([]byte(give)); !errors.Is(err, ErrSyntax) || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse = %v; want %s", err, want)
		}
	}
}
