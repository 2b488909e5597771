package suspect

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

// table is rows as mysqldump writes them. Those that isChanged selects have another value.
func table(rows int, isChanged func(row int) bool) []byte {
	var b []byte
	for row := range rows {
		if row%1000 == 0 {
			b = append(b, ";\nINSERT INTO insured VALUES "...)
		}
		b = fmt.Appendf(b, "(%d,'参保人',%t),", row, isChanged(row))
	}
	return b
}

func every(n int) func(int) bool { return func(row int) bool { return row%n == n-1 } }

func compressed(content []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(content)
	w.Close()
	return b.Bytes()
}

func zipped(content []byte) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, _ := z.Create("dump.sql") // a buffer cannot fail
	w.Write(content)
	z.Close()
	return b.Bytes()
}

func noise(sizeBytes int, seed byte) []byte {
	b := make([]byte, sizeBytes)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// judged returns the verdicts on some contents, through their sealed profiles.
func judged(t *testing.T, contents ...[]byte) (h History) {
	for i, content := range contents {
		files := []intake.File{{Path: "dump", SizeBytes: int64(len(content))}}
		p, err := Measure(t.Context(), files, func(string) (File, error) { return memoryFile{bytes.NewReader(content)}, nil })
		if err != nil {
			t.Fatal(err)
		}

		hidden := keyring.Hidden{Fields: map[string]string{}}
		p.Seal(hidden)
		h = append(h, Version{Record: &registrypb.Record{Version: uint64(i + 1)}, measured: true, sizeBytes: 1, profile: profileIn(hidden)})
	}
	h.judge()
	return h
}

func TestWhichLastVersionIsSuspect(t *testing.T) {
	const rows = 50_000
	usual, scrambled := table(rows, every(rows)), table(rows, every(1))
	headless := append(noise(headBytes, 1), usual[headBytes:]...)
	striped := bytes.Clone(usual)
	for at := 40 << 10; at < len(striped); at += 64 << 10 {
		copy(striped[at:], noise(8<<10, byte(at>>16)))
	}
	cutOff := compressed(usual)

	for name, tt := range map[string]struct {
		versions [][]byte
		want     Reason
	}{
		"a busy night":                  {[][]byte{usual, usual, table(rows, every(100))}, ""},
		"a table that has doubled":      {[][]byte{usual, usual, table(2*rows, every(rows))}, ""},
		"the same, compressed":          {[][]byte{usual, usual, compressed(usual)}, ""},
		"always other random bytes":     {[][]byte{noise(1<<20, 1), noise(1<<20, 2), noise(1<<20, 3)}, ""},
		"a few rows":                    {[][]byte{[]byte("a\nb\n"), []byte("a\nb\n"), []byte("c\nd\n")}, ""},
		"the database after its repair": {[][]byte{usual, usual, scrambled, usual}, ""},
		"a scrambled column":            {[][]byte{usual, usual, scrambled}, Rewritten},
		"one in the second version":     {[][]byte{usual, scrambled}, Rewritten},
		"one in half of the rows":       {[][]byte{usual, usual, table(rows, every(2))}, Rewritten},
		"the night after":               {[][]byte{usual, usual, scrambled, scrambled}, Rewritten},
		"one inside gzip":               {[][]byte{compressed(usual), compressed(usual), compressed(scrambled)}, Rewritten},
		"random bytes":                  {[][]byte{usual, noise(1<<20, 1)}, OtherKind},
		"an encrypted beginning":        {[][]byte{usual, headless}, OtherKind},
		"every eighth block encrypted":  {[][]byte{usual, usual, striped}, OtherKind},
		"a new picture":                 {[][]byte{usual, usual, slices.Concat(usual, []byte("\n"), noise(300<<10, 1))}, ""},
		"one inside ZIP":                {[][]byte{zipped(usual), zipped(usual), zipped(scrambled)}, Rewritten},
		"gzip that breaks off":          {[][]byte{cutOff, cutOff[:len(cutOff)/2]}, OtherKind},
	} {
		h := judged(t, tt.versions...)
		if last := h[len(h)-1]; last.Reason != tt.want {
			t.Errorf("%s: %q, with %+v; want %q", name, last.Reason, last.change, tt.want)
		}
	}
}

func TestShareOfNewRowsIsEstimated(t *testing.T) {
	const rows = 50_000
	for n, want := range map[int][2]uint32{rows: {0, 0}, 100: {0, 4}, 4: {17, 33}, 1: {99, 100}} {
		h := judged(t, table(rows, every(rows)), table(rows, every(n)))
		if got := h[1].change.addedPercent(); got < want[0] || got > want[1] {
			t.Errorf("with every %dth row changed, %d%% are new; want %d", n, got, want)
		}
	}
}
