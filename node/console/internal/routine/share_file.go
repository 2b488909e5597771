package routine

import (
	"bytes"
	"errors"
	"slices"

	"filippo.io/age"

	"dengbei/node/escrow"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/typed"
)

// ShareUpload is a share file of any release, with what opens it. Its methods return the key of a text as their problem.
type ShareUpload struct {
	File, Key    []byte
	Passphrase   string
	Slip1, Slip2 string // of the sealed envelope
}

// shareUpload adds the fields for a share file to a form.
func shareUpload(f *Form, withEnvelope bool) ShareUpload {
	u := ShareUpload{File: f.File("share", required).Content, Passphrase: f.Password("passphrase"), Key: f.File("share_key", optional).Content}
	if withEnvelope {
		f.Heading("escrow.with_envelope")
		u.Slip1, u.Slip2 = f.Password("first_slip"), f.Password("second_slip")
	}
	return u
}

// Open returns the holder's own file.
func (u ShareUpload) Open() (_ escrow.File, problem string) {
	key, _ := typed.Decode(u.Key)                              // an editor may have saved it in another encoding
	identities, _ := age.ParseIdentities(bytes.NewReader(key)) // most files need none
	file, err := escrow.OpenFile(u.File, u.Passphrase, identities...)
	switch {
	case err == nil:
		return file, ""
	case errors.Is(err, escrow.ErrPassphrase):
		return file, "escrow.wrong_passphrase"
	case len(u.Key) > 0:
		return file, "escrow.wrong_key"
	}
	return file, "escrow.unreadable"
}

// Shares returns the holder's share of the CA or of the centre's keys, and with the slips also the envelope's.
func (u ShareUpload) Shares(ca bool) (shares []identity.Share, problem string) {
	file, problem := u.Open()
	switch {
	case problem != "":
		return nil, problem
	case file.Share(ca) == nil && ca:
		return nil, "escrow.lacks_ca"
	case file.Share(ca) == nil:
		return nil, "escrow.lacks_centre"
	case u.Slip1+u.Slip2 == "":
		return []identity.Share{*file.Share(ca)}, ""
	case len(file.Envelope) == 0:
		return nil, "escrow.no_envelope"
	}
	envelope, err := file.OpenEnvelope(u.Slip1, u.Slip2)
	if err != nil || envelope.Share(ca) == nil {
		return nil, "escrow.wrong_slips"
	}
	return []identity.Share{*file.Share(ca), *envelope.Share(ca)}, ""
}

// PresentEach gives present each share as the node takes it, up to the first error.
func PresentEach(shares []identity.Share, present func(encoded []byte) error) error {
	for _, share := range shares {
		encoded, err := share.Encode()
		if err != nil {
			return err
		}
		if err := present(encoded); err != nil {
			return err
		}
	}
	return nil
}

func tryOwnShare(r *Request) error {
	return r.tryShares(r.form(), func(shares [][]byte) (*nodepb.TryShareReply, error) {
		return r.ShareFiles.Try(r.Ctx, &nodepb.TryShareRequest{Shares: shares})
	})
}

// tryShares asks for a holder's file, and gives try its shares.
func (r *Request) tryShares(f *Form, try func(shares [][]byte) (*nodepb.TryShareReply, error)) error {
	upload := shareUpload(f, false)
	if !f.Accepted() {
		return nil
	}
	file, problem := upload.Open()
	if problem != "" {
		return r.refuse(problem)
	}
	shares, err := file.Encode()
	if err != nil {
		return err
	}
	reply, err := try(shares)
	if err == nil {
		r.showTried(reply)
	}
	return err
}

// showTried says of each share of a file whether it is the newest.
func (r *Request) showTried(reply *nodepb.TryShareReply) {
	s := r.result(good, r.Text("escrow.file_opens"))
	if slices.ContainsFunc(reply.GetShares(), (*nodepb.TriedShare).GetOutdated) {
		s.Mood, s.Text = look, []string{r.Text("escrow.file_outdated")}
	}
	for _, share := range reply.GetShares() {
		of, state := "escrow.own", "escrow.newest"
		if share.GetCa() {
			of = "escrow.ca"
		}
		if share.GetOutdated() {
			state = "escrow.outdated"
		}
		r.fact(s, of, r.Text(state))
	}
}
