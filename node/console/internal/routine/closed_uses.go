package routine

import "dengbei/node/nodepb"

// showClosedUses lists the requests that were approved for items which a form has closed, each with the way to its page.
func (r *Request) showClosedUses(uses *nodepb.UsesOfClosed) {
	list := func(mood Mood, key string, ids []string) {
		if len(ids) == 0 {
			return
		}
		s := r.section("")
		s.Mood, s.Text = mood, []string{r.Text(key, len(ids))}
		for i, id := range ids {
			s.Actions = append(s.Actions, Link{Text: r.Text("openings.use", i+1), Href: "uses/" + id, Plain: true})
		}
	}

	list(look, "openings.uses_ended", uses.GetEnded())
	list(bad, "openings.uses_remain", uses.GetRemaining())
}

func hasClosedUses(uses *nodepb.UsesOfClosed) bool {
	return len(uses.GetEnded())+len(uses.GetRemaining()) > 0
}
