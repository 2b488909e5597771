package registry

import (
	"crypto/sha256"
	"fmt"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const chainLevel = 5

// MaxChainBytes bounds the certificates of one [registrypb.AuthorityChain].
const MaxChainBytes = 16 << 10

// ChainStatement is what an authority signs to register a CA's certificate for its SM2 key.
func ChainStatement(origin string, c *registrypb.AuthorityChain) []byte {
	return fmt.Appendf(nil, "dengbei/authority-chain/v1\n%s\n%s\n%s\n%x\n", origin, c.GetAuthority(), c.GetSm2Vkey(), sha256.Sum256(c.GetCertificates()))
}

func (t *tx) putAuthorityChain(c *registrypb.AuthorityChain) Result {
	m, ok := t.member(c.GetAuthority())
	if !ok {
		return refuse(RejectNotMember, "chain of %.80q", c.GetAuthority())
	}
	sum := sha256.Sum256(c.GetCertificates())
	k := key(keyChain, c.GetAuthority(), sum[:])
	switch {
	case len(c.GetCertificates()) == 0 || len(c.GetCertificates()) > MaxChainBytes:
		return refuse(RejectMalformed, "chain of %s", c.GetAuthority())
	case t.has(k):
		return Result{Existing: true}
	case c.GetSm2Vkey() == "" || c.GetSm2Vkey() != t.authorityKey(m.GetAuthorityVkey()).SM2:
		return refuse(RejectUnknownKey, "chain of %s", c.GetAuthority())
	case !t.signed(c.GetAuthority(), t.meta.size, ChainStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "chain of %s", c.GetAuthority())
	}
	t.set(k, marshal(c))
	return Result{}
}

// AuthorityChains returns all that an authority has registered, also for keys that it has replaced.
func (r *Reader) AuthorityChains(code string) ([]*registrypb.AuthorityChain, error) {
	return list(r, "chains of "+code, key(keyChain, code), func() *registrypb.AuthorityChain { return &registrypb.AuthorityChain{} }, nil)
}

// ChainFile joins the certificates of an authority's chains. With vkey, it takes only those for the SM2 key beside that key.
func (r *Reader) ChainFile(code, vkey string) (file []byte, err error) {
	chains, err := r.AuthorityChains(code)
	var signer tlog.AuthorityKey
	if err == nil && len(chains) > 0 && vkey != "" {
		signer, err = r.AuthorityKey(vkey)
	}
	for _, c := range chains {
		if vkey == "" || c.GetSm2Vkey() == signer.SM2 {
			file = append(file, c.GetCertificates()...)
		}
	}
	return file, err
}
