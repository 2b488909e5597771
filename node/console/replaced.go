package console

import (
	"cmp"

	"dengbei/node/nodepb"
)

type replacedPage struct {
	*nodepb.OfficerReplacement
	ByName, SuccessorName string
}

// replaced takes the place of every page for an officer whom a successor has replaced.
func (c *console) replaced(v *visit) error {
	at := "@" + c.me.GetCode()
	c.me = nil // the node would refuse what the menu asks for

	if name := v.r.PostForm.Get("object_to"); name != "" {
		_, err := c.Successors.Object(v.ctx, &nodepb.ObjectToSuccessorRequest{Successor: name})
		return c.then(v, err, "people")
	}

	state, err := c.Successors.Show(v.ctx, &nodepb.ShowSuccessorsRequest{})
	if err != nil {
		return err
	}
	if len(state.GetOpen()) == 0 { // it has just ended
		c.to(v)
		return nil
	}

	r := state.GetOpen()[0]
	me, err := c.Accounts.Me(v.ctx, &nodepb.MeRequest{NameOf: []string{r.GetBy() + at, r.GetSuccessor() + at}})
	name := func(account string) string { return cmp.Or(me.GetNames()[account+at], account) }
	return c.show(v, "replaced", replacedPage{r, name(r.GetBy()), name(r.GetSuccessor())}, err)
}
