package routine

import (
	"dengbei/node/console/internal/sharefile"
	"dengbei/node/nodepb"
)

// lowerShareJobs are for an officer who holds a share of a lower centre, whose code is their ID.
func lowerShareJobs() []Job {
	return []Job{
		form("escrow/lower-collect", "Duties/CollectShare", "", collectLowerShare),
		form("escrow/lower-try", "Duties/TryShare", "escrow try SHARE --lower CODE", tryLowerShare),
		form("escrow/lower-present", "Duties/PresentShare", "escrow present SHARE --lower CODE", presentLowerShare),
	}
}

func (r *Request) lowerShareForm() *Form {
	r.page.Back = "share"
	r.fact(r.section(""), "column.centre", r.Centre(r.id()))
	return r.form()
}

func collectLowerShare(r *Request) error {
	if !r.lowerShareForm().Accepted() {
		return nil
	}
	file, err := r.Duties.CollectShare(r.Ctx, &nodepb.DutyRequest{Centre: r.id()})
	if err == nil {
		s := r.result(good, r.Text("superior.keep_share", r.Centre(r.id())))
		s.Secret, s.Files = file.GetPassphrase(), []File{{Name: file.GetName(), Content: file.GetContent()}}
		s.Actions = r.links(r.id(), "escrow/lower-try")
	}
	return err
}

func tryLowerShare(r *Request) error {
	f := r.lowerShareForm()
	return r.tryShares(f, shareUpload(f, false), func(shares [][]byte) (*nodepb.TryShareReply, error) {
		return r.Duties.TryShare(r.Ctx, &nodepb.TryLowerShareRequest{Centre: r.id(), Shares: shares})
	})
}

func presentLowerShare(r *Request) error {
	f := r.lowerShareForm()
	upload := shareUpload(f, false)
	if !f.Accepted() {
		return nil
	}
	shares, problem := upload.Shares(false)
	if problem != "" {
		return r.refuse(problem)
	}
	return sharefile.PresentEach(shares, func(encoded []byte) error {
		reply, err := r.Duties.PresentShare(r.Ctx, &nodepb.PresentLowerShareRequest{Centre: r.id(), Share: encoded})
		if reply.GetOutdated() {
			r.result(bad, r.Text("escrow.outdated"), r.Text("escrow.outdated_why"))
		} else if err == nil {
			r.result(good, r.Text("superior.presented", r.Centre(r.id())))
		}
		return err
	})
}
