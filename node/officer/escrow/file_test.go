package escrow

import (
	"bytes"
	"errors"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"filippo.io/age/armor"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/width"

	"dengbei/node/identity"
)

// sealedFile returns a holder's file with an envelope, and the passphrases of both.
func sealedFile(t testing.TB) (f File, sealed []byte, passphrase string, slips [2]string) {
	_, centre, errCentre := identity.Split("test", "430121", 3, 2)
	_, ca, errCA := identity.Split("test", "430121", 3, 2)
	passphrase, slips = NewPassphrase(), [2]string{NewPassphrase(), NewPassphrase()}
	envelope, errEnvelope := File{Centre: &centre[2], CA: &ca[2]}.Seal(slips[0] + slips[1])
	f = File{&centre[0], &ca[0], envelope}
	sealed, err := f.Seal(passphrase)
	if err := errors.Join(errCentre, errCA, errEnvelope, err); err != nil {
		t.Fatal(err)
	}
	return f, sealed, passphrase, slips
}

func TestAPassphraseHasAHundredBits(t *testing.T) {
	p := NewPassphrase()
	if bits := passphraseLen * math.Log2(float64(len(alphabet))); bits < 100 || p == NewPassphrase() || !regexp.MustCompile(`^(\w{4}-){5}\w{4}$`).MatchString(p) {
		t.Errorf("%s has %.0f bits", p, bits)
	}
}

func TestOpenFile(t *testing.T) {
	want, sealed, passphrase, _ := sealedFile(t)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(bytes.ReplaceAll(sealed, []byte("\n"), []byte("\r\n")))
	if err != nil {
		t.Fatal(err)
	}
	var raw, costly bytes.Buffer
	_, errRead := raw.ReadFrom(armor.NewReader(bytes.NewReader(sealed)))
	w := armor.NewWriter(&costly)
	_, errWrite := w.Write(bytes.Replace(raw.Bytes(), []byte(" 12\n"), []byte(" 30\n"), 1))
	if err := errors.Join(errRead, errWrite, w.Close()); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, passphrase string
		file             []byte
		want             error
	}{
		{"as shown", passphrase, sealed, nil},
		{"in lower case with spaces", " " + strings.ToLower(strings.ReplaceAll(passphrase, "-", " ")) + "\r\n", sealed, nil},
		{"in full width with dashes", strings.ReplaceAll(width.Widen.String(passphrase), "－", "——"), sealed, nil},
		{"saved again by an editor", passphrase, utf16, nil},
		{"with a byte order mark", passphrase, append([]byte("\ufeff"), sealed...), nil},
		{"with blanks around its lines", passphrase, bytes.ReplaceAll(sealed, []byte("\n"), []byte("  \n\t")), nil},
		{"with CR alone", passphrase, bytes.ReplaceAll(sealed, []byte("\n"), []byte("\r")), nil},
		{"no passphrase", "", sealed, ErrPassphrase},
		{"another passphrase", NewPassphrase(), sealed, ErrPassphrase},
		{"cut off", passphrase, sealed[:len(sealed)/2], identity.ErrSealed},
		{"a huge work factor", passphrase, costly.Bytes(), identity.ErrSealed},
	} {
		got, err := OpenFile(tt.file, tt.passphrase)
		if !errors.Is(err, tt.want) || err == nil && (*got.Centre != *want.Centre || *got.CA != *want.CA || !bytes.Equal(got.Envelope, want.Envelope)) {
			t.Errorf("%s: %v; want %v, or the file's content", tt.name, err, tt.want)
		}
	}
	plain, _ := want.CA.Encode()
	if got, err := OpenFile(plain, "ignored"); err != nil || *got.Share(true) != *want.CA || *got.Share(false) != *want.CA {
		t.Errorf("a share in the clear: %v", err)
	}
}

func TestStockAgeOpensFileAndEnvelope(t *testing.T) {
	for _, program := range []string{"age", "script"} { // age asks a terminal
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("NOT CHECKED: %v", err)
		}
	}
	f, sealed, passphrase, slips := sealedFile(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "own.age"), sealed, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{
		{`age -d own.age | sed -n 's/^centre //p' >>shares.txt`, passphrase},
		{`age -d own.age | sed -n '/^--/,$p' >envelope.age`, passphrase},
		{`age -d envelope.age | sed -n 's/^centre //p' >>shares.txt`, slips[0] + "-" + slips[1]},
	} {
		cmd := exec.CommandContext(t.Context(), "script", "-qec", step[0], os.DevNull)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(step[1]+"\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", step[0], err, out)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, "shares.txt"))
	if err != nil {
		t.Fatal(err)
	}
	var shares []identity.Share
	for line := range bytes.Lines(text) {
		share, err := identity.ParseShare(line)
		if err != nil {
			t.Fatal(err)
		}
		shares = append(shares, share)
	}
	if secret, err := identity.Combine(shares); err != nil || secret.SplitID() != f.Centre.SplitID() {
		t.Errorf("the shares do not give the centre's secret: %v", err)
	}
}

func FuzzOpenFile(f *testing.F) {
	file, sealed, passphrase, _ := sealedFile(f)
	plain, _ := file.Centre.Encode()
	f.Add(sealed, passphrase)
	f.Add(append([]byte(centrePrefix), plain...), "")
	f.Fuzz(func(t *testing.T, data []byte, passphrase string) {
		if got, err := OpenFile(data, passphrase); err == nil && got.Centre == nil && got.CA == nil {
			t.Error("a file without a share was opened")
		}
		if got, err := parseFile(data); err == nil && got.Centre == nil && got.CA == nil {
			t.Error("a text without a share was parsed")
		}
	})
}
