package routine

import (
	"slices"
	"strings"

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
	all, err := r.Shares.Show(r.Ctx, &nodepb.ShowSharesRequest{})
	if err != nil {
		return err
	}
	slipDue := slices.ContainsFunc(allHolders(all), func(h *nodepb.ShareHolder) bool { return h.GetAccount() == r.Me.GetAccount() && h.GetSlipUntried() })

	f := r.form()
	var upload sharefile.Upload
	var slip string
	if slipDue { // such a file needs no key file
		upload = sharefile.Upload{File: f.File("share", required).Content, Passphrase: f.Password("passphrase")}
		slip, r.page.Back = strings.TrimSpace(f.Password("slip")), "share"
	} else {
		upload = shareUpload(f, false)
	}
	err = r.tryShares(f, upload, func(shares [][]byte) (*nodepb.TryShareReply, error) {
		return r.ShareFiles.Try(r.Ctx, &nodepb.TryShareRequest{Shares: shares, Slip: slip})
	})
	passed := first(r.page.Sections, func(s *Section) bool { return s.Mood == good })
	if passed == nil || !slipDue {
		return err
	}

	if slip == "" {
		passed.Mood, passed.Text, passed.Actions = look, append(passed.Text, r.Text("escrow.slip_left")), r.links("", "escrow/try-mine")
	} else {
		passed.Text = append(passed.Text, r.Text("escrow.slip_right"))
	}
	return nil
}

// tryShares opens the file of a submitted form, and gives try its shares.
func (r *Request) tryShares(f *Form, upload sharefile.Upload, try func(shares [][]byte) (*nodepb.TryShareReply, error)) error {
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
