package routine

import (
	"crypto/ed25519"
	"path"
	"strconv"

	"dengbei/node/console/internal/unitkeys"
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
	// A first key may wait for an approval, after which the unit has one: the repeated form must not replace it.
	replace := f.Hidden("first", strconv.FormatBool(!e.GetRegistrant())) != "true" && e.GetRegistrant()
	if replace {
		f.Confirm("replace_credential")
	}
	if !f.Accepted() {
		return nil
	}
	seed, forget := r.Seed(r.id())
	key, signing, err := unitkeys.FromSeed(seed)
	if err != nil {
		return err
	}
	req := &nodepb.AddRegistrantRequest{Id: r.id(), PublicKey: signing.Public().(ed25519.PublicKey), Replace: replace}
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
	archive, err := unitkeys.Archive(name, credential, key, signing)
	if err != nil {
		return err
	}
	forget()
	r.result(good, r.Text("credential.made", unitName(e), day(credential.NotAfter().UnixMilli())), r.Text("credential.secret")).Files = []File{{Name: name + ".zip", Content: archive}}
	return nil
}
