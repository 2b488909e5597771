package escrow

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"unicode"

	"filippo.io/age"
	"filippo.io/age/armor"

	"dengbei/node/identity"
	"dengbei/registry/text/typed"
)

// Envelope is the holder of the third share of two people: a sealed envelope with a slip from each. No account can have this name, and it
// reads as it is in a list of holders' names.
const Envelope = "密封信封"

// ErrPassphrase is returned when a passphrase does not open a share file.
var ErrPassphrase = errors.New("the passphrase does not open the share file")

// File is what one holder keeps. A file of an earlier release does not say what its one share is of, so that is both Centre and CA.
type File struct {
	Centre, CA *identity.Share // nil if it has none
	Envelope   []byte          // the sealed File of the [Envelope], if that is a holder
}

const (
	// alphabet has no two characters that look alike in handwriting. 24 of them make 105 bits.
	alphabet      = "ACDEFHJKMNPRTWXY34679"
	passphraseLen = 24
	groupLen      = 4

	// fileWorkFactor is low, 4 MiB of scrypt, because the passphrase is random. A file that asks for more is refused.
	fileWorkFactor = 12
	maxFileBytes   = 64 << 10

	centrePrefix, caPrefix = "centre ", "ca "
)

// NewPassphrase returns a random passphrase to be written on paper.
func NewPassphrase() string {
	var text []byte
	for range passphraseLen {
		i, _ := rand.Int(rand.Reader, big.NewInt(int64(len(alphabet)))) // never fails
		text = append(text, alphabet[i.Int64()])
	}
	return canonical(string(text))
}

// canonical returns a passphrase as it was shown, whatever its case, width and separators.
func canonical(passphrase string) string {
	var b strings.Builder
	for _, c := range strings.ToUpper(typed.Compact(passphrase)) {
		if c > unicode.MaxASCII || !unicode.IsLetter(c) && !unicode.IsDigit(c) {
			continue
		}
		if b.Len()%(groupLen+1) == groupLen {
			b.WriteByte('-')
		}
		b.WriteRune(c)
	}
	return b.String()
}

// SlipDigest lets a node recognise a slip of the envelope that it no longer has, however it is typed. A slip is too long to be guessed from it.
func SlipDigest(slip string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte("dengbei slip digest v1 "+canonical(slip))))
}

// Seal returns f as an armored age file. The passphrase is one of [NewPassphrase], or two in a row for the envelope.
func (f File) Seal(passphrase string) ([]byte, error) {
	var plain []byte
	for i, share := range []*identity.Share{f.Centre, f.CA} {
		if share == nil {
			continue
		}
		text, err := share.Encode()
		if err != nil {
			return nil, err
		}
		plain = fmt.Appendf(plain, "%s%s\n", []string{centrePrefix, caPrefix}[i], text)
	}
	recipient, err := age.NewScryptRecipient(canonical(passphrase))
	if err != nil {
		return nil, err
	}
	recipient.SetWorkFactor(fileWorkFactor)
	sealed, err := identity.Seal(append(plain, f.Envelope...), recipient)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	w := armor.NewWriter(&out)
	if _, err := w.Write(sealed); err != nil {
		return nil, err
	}
	err = w.Close()
	return out.Bytes(), err
}

// textOf undoes what an editor may have done to a file. What is no text is no share.
func textOf(data []byte) []byte {
	text, _ := typed.Decode(data[:min(len(data), maxFileBytes)])
	lines := bytes.FieldsFunc(bytes.TrimPrefix(text, []byte("\ufeff")), func(r rune) bool { return r == '\r' || r == '\n' })
	for i, line := range lines {
		lines[i] = bytes.TrimSpace(line)
	}
	return bytes.TrimSpace(bytes.Join(lines, []byte("\n")))
}

// NeedsPassphrase reports whether data is an age file that a passphrase opens.
func NeedsPassphrase(data []byte) bool {
	header, _ := io.ReadAll(io.LimitReader(armor.NewReader(bytes.NewReader(textOf(data))), 48)) // one line of armor
	return bytes.Contains(header, []byte("\n-> scrypt "))
}

// OpenFile opens a share file of any release: with the passphrase, with one of the identities, or in the clear. Errors match [ErrPassphrase],
// [identity.ErrSealed] or [identity.ErrShare].
func OpenFile(data []byte, passphrase string, identities ...age.Identity) (File, error) {
	if !NeedsPassphrase(data) {
		share, err := identity.OpenShare(textOf(data), identities...)
		return File{Centre: &share, CA: &share}, err
	}
	key, err := age.NewScryptIdentity(canonical(passphrase))
	if err != nil { // it is empty
		return File{}, ErrPassphrase
	}
	key.SetMaxWorkFactor(fileWorkFactor)
	r, err := age.Decrypt(armor.NewReader(bytes.NewReader(textOf(data))), key)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return File{}, ErrPassphrase
	}
	var plain []byte
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	if err != nil {
		return File{}, fmt.Errorf("%w: %w", identity.ErrSealed, err)
	}
	return parseFile(plain)
}

func parseFile(plain []byte) (f File, err error) {
	for line := range bytes.Lines(plain) {
		var share identity.Share
		if text, ok := bytes.CutPrefix(line, []byte(centrePrefix)); ok {
			share, err = identity.ParseShare(text)
			f.Centre = &share
		} else if text, ok := bytes.CutPrefix(line, []byte(caPrefix)); ok {
			share, err = identity.ParseShare(text)
			f.CA = &share
		} else {
			f.Envelope = append(f.Envelope, line...)
		}
		if err != nil {
			return File{}, err
		}
	}
	if f.Centre == nil && f.CA == nil {
		return File{}, fmt.Errorf("%w: the file has none", identity.ErrShare)
	}
	return f, nil
}

// OpenEnvelope opens the envelope's file with its two slips, in either order. Errors are those of [OpenFile].
func (f File) OpenEnvelope(slip, other string) (File, error) {
	envelope, err := OpenFile(f.Envelope, slip+other)
	if errors.Is(err, ErrPassphrase) {
		return OpenFile(f.Envelope, other+slip)
	}
	return envelope, err
}

// Share returns that of the CA or of the centre's keys, or nil.
func (f File) Share(ca bool) *identity.Share {
	if ca {
		return f.CA
	}
	return f.Centre
}

// Encode returns each different share of f, as the node takes it.
func (f File) Encode() (shares [][]byte, err error) {
	for i, share := range []*identity.Share{f.Centre, f.CA} {
		if share == nil || i > 0 && share == f.Centre {
			continue
		}
		text, err := share.Encode()
		if err != nil {
			return nil, err
		}
		shares = append(shares, text)
	}
	return shares, nil
}
