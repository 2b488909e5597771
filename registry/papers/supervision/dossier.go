package supervision

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/tlog"
)

// ErrDossier is returned for a file that is not a dossier as its centre signed it.
var ErrDossier = errors.New("not a signed dossier")

// MaxDossierBytes bounds a dossier's file.
const MaxDossierBytes = 1 << 20

const (
	dossierFormat  = "dengbei/dossier/v1"
	trailerOpening = "<!-- " + dossierFormat + "\n"
	trailerClosing = "\n-->\n"
)

// Signer says whose signature a dossier has. See docs/formats/dossier.md.
type Signer struct {
	Origin   string // name of the log
	Centre   string
	Position uint64 // of the log, which decides the keys that count
	VKey     string
}

func (s Signer) statement(page []byte) []byte {
	return fmt.Appendf(nil, "%s\n%s\n%s\n%d\n%x\n", dossierFormat, s.Origin, s.Centre, s.Position, sha256.Sum256(page))
}

func (s Signer) file(page []byte, signature string) []byte {
	return fmt.Appendf(slices.Clip(page), "%s%s\n%s\n%d\n%s\n%s%s", trailerOpening, s.Origin, s.Centre, s.Position, s.VKey, signature, trailerClosing)
}

// Sign returns a page with the signature that sign makes for it.
func (s Signer) Sign(page []byte, sign func(statement []byte) (string, error)) ([]byte, error) {
	signature, err := sign(s.statement(page))
	if err != nil {
		return nil, fmt.Errorf("sign dossier: %w", err)
	}
	return s.file(page, signature), nil
}

// VerifyDossier returns who signed a dossier, by the keys of a policy. Every error matches [ErrDossier].
func VerifyDossier(file []byte, policy *tlog.Policy) (Signer, error) {
	at := bytes.LastIndex(file, []byte(trailerOpening))
	if at < 0 || len(file) > MaxDossierBytes {
		return Signer{}, fmt.Errorf("%w: it has no signature; use the file as it was downloaded, not a copy saved from a browser", ErrDossier)
	}
	page, trailer := file[:at], strings.TrimSuffix(string(file[at+len(trailerOpening):]), trailerClosing)
	lines := strings.Split(trailer, "\n")
	if len(lines) != 5 || strings.ContainsAny(trailer, "<>") { // nothing unsigned may show on the page
		return Signer{}, fmt.Errorf("%w: its end was changed", ErrDossier)
	}
	position, _ := strconv.ParseUint(lines[2], 10, 64) // another spelling fails the comparison below
	s, signature := Signer{Origin: lines[0], Centre: lines[1], Position: position, VKey: lines[3]}, lines[4]
	if !bytes.Equal(s.file(page, signature), file) {
		return Signer{}, fmt.Errorf("%w: its end was changed", ErrDossier)
	}
	if s.Origin != policy.Origin() {
		return Signer{}, fmt.Errorf("%w: it is about log %.80q, the policy about %s", ErrDossier, s.Origin, policy.Origin())
	}
	keys := policy.AuthorityKeys(s.Centre, s.Position)
	i := slices.IndexFunc(keys, func(k tlog.AuthorityKey) bool { return k.VKey == s.VKey })
	if i < 0 {
		return Signer{}, fmt.Errorf("%w: the policy knows no key %.80q of %.20q; get the network's current policy file", ErrDossier, s.VKey, s.Centre)
	}
	if err := keys[i].Verify(s.Position, s.statement(page), signature); err != nil {
		return Signer{}, fmt.Errorf("%w: it was changed after it was signed: %w", ErrDossier, err)
	}
	return s, nil
}
