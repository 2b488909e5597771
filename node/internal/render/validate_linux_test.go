package render

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// fakeValidator does what the first word of each file says. It reports the files in reverse, and gives their number as its version.
const fakeValidator = `#!/bin/sh
[ "$1" = --version ] && exit 0
shift 8
status=0
echo "<report><buildInformation><releaseDetails version='$#'/></buildInformation><jobs>"
for name in $(echo "$@" | tr ' ' '\n' | tac); do
	verdict="<validationReport isCompliant='true'/>"
	case $(head -c 7 "$name") in
	invalid) verdict="<validationReport isCompliant='false'><details><rule clause='6.1'/></details></validationReport>" status=1 ;;
	gave-up) verdict="<taskException>OutOfMemory</taskException>" status=3 ;;
	crashes) kill -SEGV $$ ;;
	skipped) continue ;;
	renamed) name=9.pdf ;;
	exit-70) status=70 ;;
	esac
	echo "<job><item><name>$PWD/$name</name></item>$verdict</job>"
done
echo "</jobs></report>"
exit $status`

// validateAll writes files, and returns for each the validator's version or the cause of its failure.
func validateAll(t *testing.T, c Converter, contents ...string) (outcomes []string) {
	t.Helper()
	dir := t.TempDir()
	var paths []string
	for i, content := range contents {
		paths = append(paths, filepath.Join(dir, strconv.Itoa(i)))
		if err := os.WriteFile(paths[i], []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	found, err := c.Validate(t.Context(), paths, filepath.Join(dir, "work"))
	if err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != len(paths) {
		t.Errorf("the directory has %v, %v; want no working copies", left, err)
	}

	for _, v := range found {
		outcomes = append(outcomes, v.Version+string(causeOf(v.Err)))
	}
	return outcomes
}

func TestEachFileGetsItsOwnVerdict(t *testing.T) {
	c := Converter{VeraPDF: filepath.Join(t.TempDir(), "verapdf"), Timeout: time.Minute, MemoryBytes: 512 << 20}
	if err := os.WriteFile(c.VeraPDF, []byte(fakeValidator), 0o700); err != nil {
		t.Fatal(err)
	}

	for files, want := range map[string]string{
		"a bb ccc":        "3 3 3",
		"invalid bb ccc":  "pdfa 3 3",
		"a crashes ccc":   "1 validator 1",
		"gave-up invalid": "memory pdfa",
		"skipped bb":      "validator 1",
		"a renamed":       "1 validator",
		"a exit-70":       "1 validator",
	} {
		if got := strings.Join(validateAll(t, c, strings.Fields(files)...), " "); got != want {
			t.Errorf("Validate(%s) = %s; want %s", files, got, want)
		}
	}

	many := append(slices.Repeat([]string{"a"}, MaxValidatedTogether+1), "invalid")
	if got := validateAll(t, c, many...)[MaxValidatedTogether-1:]; !slices.Equal(got, []string{"64", "2", "pdfa"}) {
		t.Errorf("the last of %d files = %q; want two of them in a second run", len(many), got)
	}
}

func TestALargeFileIsValidatedAlone(t *testing.T) {
	for _, tt := range []struct {
		sizes []int64
		want  int
	}{
		{[]int64{1, 1, maxTogetherBytes}, 2},
		{[]int64{2 * maxTogetherBytes, 1}, 1},
	} {
		if got := groupLength(tt.sizes); got != tt.want {
			t.Errorf("groupLength(%v) = %d; want %d", tt.sizes, got, tt.want)
		}
	}
}
