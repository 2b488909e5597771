package routine

import (
	"archive/zip"
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// issueCredential makes the directory with which a unit's programs sign in, as a ZIP file. A second officer approves a replacement for
// particular keys, so they have to outlast the wait. They follow from a seed in the registrar's browser, and the node stores none.
func issueCredential(r *Request) error {
	e, err := r.unit()
	if err != nil {
		return err
	}
	f := r.form()
	if e.GetRegistrant() {
		f.Confirm("replace_credential")
	}
	if !f.Accepted() {
		return nil
	}
	seed, forget := r.Seed(r.id())
	key, signing, err := unitKeys(seed)
	if err != nil {
		return err
	}
	req := &nodepb.AddRegistrantRequest{Id: r.id(), PublicKey: signing.Public().(ed25519.PublicKey), Replace: e.GetRegistrant()}
	if req.Csr, err = identity.CSR(key); err != nil {
		return err
	}
	reply, err := r.Network.AddRegistrant(r.Repeat, req)
	if err != nil {
		return err
	}
	credential, err := identity.ParseCredential(key, reply.GetCertificate(), reply.GetCaCertificate())
	if err != nil {
		return err
	}
	name := path.Base(r.id())
	archive, err := credentialArchive(name, credential, key, signing)
	if err != nil {
		return err
	}
	forget()
	r.result(good, r.Text("credential.made", unitName(e), day(credential.NotAfter().UnixMilli())), r.Text("credential.secret")).Files = []File{{Name: name + ".zip", Content: archive}}
	return nil
}

func unitKeys(seed []byte) (*ecdsa.PrivateKey, ed25519.PrivateKey, error) {
	material, err := hkdf.Key(sha256.New, seed, nil, "dengbei unit credential v1", 64)
	if err != nil {
		return nil, nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), material[:32]) // fails for one seed in 2^32
	return key, ed25519.NewKeyFromSeed(material[32:]), err
}

func credentialArchive(dir string, c *identity.Credential, key, signing crypto.Signer) ([]byte, error) {
	certificates := func(chain ...*x509.Certificate) (text []byte) {
		for _, x := range chain {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: x.Raw})...)
		}
		return text
	}
	keyDER, err1 := x509.MarshalPKCS8PrivateKey(key)
	signingDER, err2 := x509.MarshalPKCS8PrivateKey(signing)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("credential: %w", err)
	}
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for _, file := range []File{
		{Name: "client.crt", Content: certificates(append([]*x509.Certificate{c.Leaf, c.CA}, c.Former...)...)},
		{Name: "client.key", Content: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})},
		{Name: "signing.key", Content: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: signingDER})},
		{Name: "ca.crt", Content: certificates(c.CA)},
	} {
		header := &zip.FileHeader{Name: dir + "/" + file.Name, Modified: time.Now()}
		header.SetMode(0o600)
		w, err := archive.CreateHeader(header)
		if err == nil {
			_, err = w.Write(file.Content)
		}
		if err != nil {
			return nil, fmt.Errorf("credential: %w", err)
		}
	}
	err := archive.Close()
	return b.Bytes(), err
}
