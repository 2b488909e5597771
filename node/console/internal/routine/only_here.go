package routine

// OnlyHere is in the query of the page after a restriction that no other centre knows of yet.
const OnlyHere = "only_here"

// restriction is the reply of a method that restricts.
type restriction interface{ GetOnlyHere() bool }

// tellIfOnlyHere adds that to the outcome which a job has just set, whether that is another page or a result on this one.
func (r *Request) tellIfOnlyHere(reply restriction) {
	switch {
	case !reply.GetOnlyHere():
	case r.page.Redirect != "":
		r.page.Redirect += "&" + OnlyHere + "=1"
	default:
		s := r.section("")
		s.Mood, s.Text = look, []string{r.Text("notice.only_here")}
	}
}

// restricted is [Request.done] for a restriction.
func (r *Request) restricted(reply restriction, err error) error {
	defer r.tellIfOnlyHere(reply)
	return r.done(err)
}
