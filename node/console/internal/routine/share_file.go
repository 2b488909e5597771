package routine

import (
	"slices"

	"dengbei/node/console/internal/sharefile"
	"dengbei/node/nodepb"
)

// shareUpload adds the fields for a share file to a form.
func shareUpload(f *Form, withEnvelope bool) sharefile.Upload {
	u := sharefile.Upload{File: f.File("share", required).Content, Passphrase: f.Password("passphrase"), Key: f.File("share_key", optional).Content}
	if withEnvelope {
		f.Heading("escrow.with_envelope")
		u.Slip1, u.Slip2 = f.Password("first_slip"), f.Password("second_slip")
	}
	return u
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
