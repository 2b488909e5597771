package routine

import (
	"dengbei/node/nodepb"
)

// rotation is one kind of key that can be replaced while the node runs.
type rotation struct {
	path, method, command string
	possible              func(me *nodepb.MemberStatus, hasCA bool) bool
	rotate                func(*Request) error
}

func rotations() []rotation {
	anywhere := func(*nodepb.MemberStatus, bool) bool { return true }
	atVoter := func(me *nodepb.MemberStatus, _ bool) bool { return me.GetMember().GetVoter() }
	withCA := func(_ *nodepb.MemberStatus, hasCA bool) bool { return hasCA }
	return []rotation{
		{"keys/signing", "Network/RotateKeys", "key rotate", anywhere, func(r *Request) error {
			return failure(r.Network.RotateKeys(r.Ctx, &nodepb.RotateKeysRequest{}))
		}},
		{"keys/credential", "Network/RotateCredential", "key rotate-credential", anywhere, func(r *Request) error {
			return failure(r.Network.RotateCredential(r.Ctx, &nodepb.RotateRequest{}))
		}},
		{"keys/log", "Network/RotateLogKey", "key rotate-log", atVoter, func(r *Request) error {
			return failure(r.Network.RotateLogKey(r.Ctx, &nodepb.RotateLogKeyRequest{}))
		}},
		{"keys/gossip", "Network/RotateGossipKey", "key rotate-gossip", withCA, func(r *Request) error {
			return failure(r.Network.RotateGossipKey(r.Ctx, &nodepb.RotateRequest{}))
		}},
	}
}

// failure drops the reply of a call.
func failure[T any](_ T, err error) error { return err }

func keyJobs() []Job {
	jobs := []Job{view("keys", "Network/RotateKeys", "key", keys)}
	for _, k := range rotations() {
		jobs = append(jobs, form(k.path, k.method, k.command, func(r *Request) error {
			f := r.form()
			if f.Confirm("rotate"); !f.Accepted() {
				return nil
			}
			return r.done(k.rotate(r))
		}))
	}
	return jobs
}

func keys(r *Request) error {
	all, err := r.members()
	me := first(all.GetMembers(), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == r.Me.GetCode() })
	if me == nil {
		return r.failOrRefuse(err, "form.gone")
	}
	r.page.Actions = append(r.links("", "escrow/retire"), Link{Text: r.Text("menu.escrow"), Href: "escrow", Plain: true})
	if err := showAuthority(r); err != nil {
		return err
	}
	for _, k := range rotations() {
		if k.possible(me, me.GetServerId() == all.GetCaHolder()) {
			s := r.section("act." + k.method)
			s.Text, s.Actions = []string{r.Text("lead." + k.path)}, r.links("", k.path)
		}
	}
	return nil
}
