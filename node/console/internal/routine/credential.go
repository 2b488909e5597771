package routine

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"path"
	"strings"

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
	seed, forget := r.Seed(r.id())
	key, signing, err := unitkeys.FromSeed(seed)
	if err != nil {
		return err
	}

	f := r.form()
	replace := e.GetRegistrant() && !r.wasFirstKey(signing.Public().(ed25519.PublicKey))
	if replace {
		f.Confirm("replace_credential")
	}
	if !f.Accepted() {
		return nil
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

// wasFirstKey reports whether a second officer has approved a key as its unit's first. The unit then has it, and the form only fetches it.
func (r *Request) wasFirstKey(public ed25519.PublicKey) bool {
	sum := fmt.Sprintf("%x", sha256.Sum256(public))
	for req := (&nodepb.ListReviewsRequest{All: true}); ; {
		page, _ := r.Reviews.List(r.Ctx, req) // without an answer the form replaces the key, which is reviewed again
		for _, x := range page.GetReviews() {
			if x.GetState() == "done" && strings.Contains(x.GetRequest(), sum) {
				return !strings.Contains(x.GetRequest(), "\nreplace")
			}
		}
		if req.After = page.GetNextAfter(); req.GetAfter() == "" {
			return false
		}
	}
}
