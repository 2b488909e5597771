package routine

import (
	"time"

	"dengbei/node/nodepb"
)

// confirmDate has the day typed and offers none, since the server's own is what is in question.
func confirmDate(r *Request) error {
	r.section("").Facts = []Fact{{Name: r.Text("date.clock"), Value: moment(time.Now().UnixMilli())}}

	f := r.form()
	today := f.Day("today")
	f.Want(today != 0, "form.day")
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Network.ConfirmDate(r.Ctx, &nodepb.ConfirmDateRequest{Day: day(today)})))
}
