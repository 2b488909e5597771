package papercheck

import (
	"errors"
	"io"
	"net/http"

	"dengbei/registry/certificate"
	"dengbei/registry/timestamp"
)

// ErrTrust is returned for roots or revocation lists that cannot be used.
var ErrTrust = errors.New("roots or revocation list cannot be used")

// Trust is what the asker has supplied to check a CA's certificate for the authority.
type Trust struct {
	certificate.Trust
	stamps *timestamp.Roots // may be nil
}

// TrustOf reads the uploads of the page's form. It returns nil if there are none.
func TrustOf(r *http.Request) (*Trust, error) {
	if r.MultipartForm == nil {
		return nil, nil
	}
	var t Trust
	given := false
	for name, parse := range map[string]func([]byte) error{
		"ca_roots":  func(b []byte) (err error) { t.Roots, err = certificate.ParseX509(b); return err },
		"crl":       t.addLists,
		"tsa_roots": func(b []byte) (err error) { t.stamps, err = timestamp.ParseRoots(b); return err },
	} {
		for _, upload := range r.MultipartForm.File[name] {
			file, err := upload.Open()
			if err != nil {
				return nil, ErrTrust
			}
			content, err := io.ReadAll(file)
			if given = true; errors.Join(err, file.Close(), parse(content)) != nil {
				return nil, ErrTrust
			}
		}
	}
	const maxLists = 16 // each costs a signature check
	if !given {
		return nil, nil
	}
	if len(t.Roots) == 0 || len(t.CRLs) > maxLists || r.PostForm.Get("answer") != "page" {
		return nil, ErrTrust
	}
	return &t, nil
}

func (t *Trust) addLists(file []byte) error {
	lists, err := certificate.ParseCRLs(file)
	t.CRLs = append(t.CRLs, lists...)
	return err
}

// certify checks the registered chain under the asker's roots.
func (k *Checker) certify(p paper, v *certificate.Verified, a *Answer) error {
	if p.Trust == nil {
		return nil
	}
	if p.Trust.stamps != nil && v.CheckTimes(p.Trust.stamps) != nil {
		a.chain = Part{p.t.Text("rule.time"), bad}
		return nil
	}
	file, err := k.c.Ledger.State().ChainFile(v.Authority, v.AuthorityKey)
	if err != nil {
		return err
	}
	chain, _ := certificate.ParseX509(file) // there may be none
	certified, err := v.CheckChain(chain, p.Trust.Trust)
	if a.chain = (Part{p.t.ChainText(certified, err), good}); err != nil {
		a.chain.Tone = bad
	}
	return nil
}
