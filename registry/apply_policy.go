package registry

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// The log knows by which keys the network is believed. A policy is a leaf; it is in force once a checkpoint over it is published, which
// is still countersigned under the policy before. So whoever believes one policy can be shown the next.

// keyring is what the policies of a network are made of, at one moment of the state.
type keyring struct {
	net         *registrypb.Network
	members     []*registrypb.Member       // every one that ever was, by code and serial
	authorities []*registrypb.AuthorityKey // that are registered

	beside func(vkey string) tlog.AuthorityKey // adds the SM2 key to that of an authority, if there is one
}

// sm2 returns the SM2 keys of the registered authorities in the order in which they came.
func (k keyring) sm2() []tlog.AuthorityKey {
	var out []tlog.AuthorityKey
	for _, a := range k.authorities {
		if both := k.beside(a.GetVkey()); both.SM2 != "" {
			out = append(out, both)
		}
	}
	slices.SortStableFunc(out, func(a, b tlog.AuthorityKey) int { return cmp.Compare(a.From, b.From) })
	return out
}

func (k keyring) voters() []*registrypb.Member {
	return slices.DeleteFunc(slices.Clone(k.members), func(m *registrypb.Member) bool { return !Active(m) || !m.GetVoter() })
}

// logVKey returns the key that the log signs with from now on: the next one as soon as every voter has it.
func (k keyring) logVKey() string {
	next := k.net.GetNextLogVkey()
	lacks := func(m *registrypb.Member) bool { return m.GetLogVkey() != next }
	if next == "" || slices.ContainsFunc(k.voters(), lacks) {
		return k.net.GetLogVkey()
	}
	return next
}

// unknown returns the authority keys that members brought and that are not registered. From is the size of the log.
func (k keyring) unknown(size uint64) []*registrypb.AuthorityKey {
	codes, known := map[string]bool{}, map[string]bool{}
	for _, a := range k.authorities {
		codes[a.GetCode()], known[string(tlog.PublicKey(a.GetVkey()))] = true, true
	}
	var out []*registrypb.AuthorityKey
	for _, m := range k.members {
		public := string(tlog.PublicKey(m.GetAuthorityVkey()))
		if known[public] { // also under another name: a policy takes no public key twice
			continue
		}
		a := &registrypb.AuthorityKey{Code: m.GetCode(), Vkey: m.GetAuthorityVkey()}
		if codes[a.Code] {
			a.From = size
		}
		codes[a.Code], known[public] = true, true
		out = append(out, a)
	}
	return out
}

// policy returns the policy that the voters make, without its place in the log. It is an error if the network's quorum is larger
// than they are.
func (k keyring) policy() (*registrypb.PolicyNote, error) {
	spec := tlog.PolicySpec{Logs: []tlog.PolicyLog{{VKey: k.logVKey()}}}
	group := tlog.PolicyGroup{Name: "voters", K: int(k.net.GetQuorum())}
	note := &registrypb.PolicyNote{Authorities: uint64(len(k.authorities)), Sm2Keys: uint64(len(k.sm2()))}
	for _, m := range k.voters() {
		spec.Witnesses = append(spec.Witnesses, tlog.PolicyWitness{Name: m.GetCode(), VKey: m.GetCosignerVkey()})
		group.Members = append(group.Members, m.GetCode())
		note.Voters = append(note.Voters, MemberID(m))
	}
	if group.K == 0 {
		group.K = len(group.Members)/2 + 1
	}
	spec.Groups, spec.Quorum = []tlog.PolicyGroup{group}, group.Name
	p, err := tlog.NewPolicy(spec)
	if err != nil {
		return nil, err
	}
	note.Keys, note.Quorum = string(p.Format()), uint32(group.K)
	return note, nil
}

// file returns the whole policy of a note.
func (k keyring) file(note *registrypb.PolicyNote) (*tlog.Policy, error) {
	sm2 := k.sm2()
	if note.GetAuthorities() > uint64(len(k.authorities)) || note.GetSm2Keys() > uint64(len(sm2)) {
		return nil, fmt.Errorf("policy with %d authority keys and %d SM2 keys, there are %d and %d: %w", note.GetAuthorities(), note.GetSm2Keys(), len(k.authorities), len(sm2), ErrCorrupt)
	}
	p, err := tlog.ParsePolicy([]byte(note.GetKeys()))
	if err != nil {
		return nil, err
	}
	spec := p.Spec()
	spec.Authorities, spec.SM2 = policyAuthorities(k.authorities[:note.GetAuthorities()]), sm2[:note.GetSm2Keys()]
	return tlog.NewPolicy(spec)
}

func policyAuthorities(keys []*registrypb.AuthorityKey) []tlog.PolicyAuthority {
	out := make([]tlog.PolicyAuthority, len(keys))
	for i, a := range keys {
		out[i] = tlog.PolicyAuthority{Code: a.GetCode(), VKey: a.GetVkey(), From: a.GetFrom()}
	}
	return out
}

// canSign reports whether enough voters of a policy are left to countersign under it.
func (k keyring) canSign(note *registrypb.PolicyNote) bool {
	left := 0
	for _, m := range k.voters() {
		if slices.Contains(note.GetVoters(), MemberID(m)) {
			left++
		}
	}
	return left > 0 && left >= int(note.GetQuorum())
}

func samePolicy(a, b *registrypb.PolicyNote) bool {
	return a.GetKeys() == b.GetKeys() && a.GetAuthorities() == b.GetAuthorities() && a.GetSm2Keys() == b.GetSm2Keys() && slices.Equal(a.GetVoters(), b.GetVoters())
}

// members returns what [Reader.AllMembers] will.
func (t *tx) members() []*registrypb.Member {
	var all []*registrypb.Member
	err := t.scan([]byte{keyMember}, nil, func(_, v []byte) (bool, error) {
		m, err := decode("member", v, &registrypb.Member{})
		all = append(all, m)
		return true, err
	})
	if err != nil {
		halt("read the state", err)
	}
	return all
}

func (t *tx) keyring() keyring {
	k := keyring{net: t.net, members: t.members(), beside: t.authorityKey}
	for i := range t.net.GetAuthorityKeys() {
		a, ok := load(t, seqKey(keyAuthority, i), &registrypb.AuthorityKey{})
		if !ok {
			halt("read the state", ErrCorrupt)
		}
		k.authorities = append(k.authorities, a)
	}
	return k
}

// policyNote returns the policy at a position plus one, as [registrypb.Network] names it.
func (t *tx) policyNote(at uint64) *registrypb.PolicyNote {
	p, ok := load(t, seqKey(keyPolicy, at-1), &registrypb.PolicyNote{})
	if !ok {
		halt("read the state", ErrCorrupt)
	}
	return p
}

// noteKeys registers authority keys that are not yet, puts the log's next key in the place of the present one if every voter has it, and
// appends the policy that follows from all that. It reports whether there was anything to do.
func (t *tx) noteKeys() bool {
	k := t.keyring()
	net := proto.CloneOf(t.net)
	k.net = net
	if net.LogVkey = k.logVKey(); net.LogVkey == net.NextLogVkey {
		net.NextLogVkey = ""
	}
	for _, a := range k.unknown(t.meta.size) {
		t.store(seqKey(keyAuthority, net.AuthorityKeys), a)
		net.AuthorityKeys++
		k.authorities = append(k.authorities, a)
	}
	t.notePolicy(k)
	if proto.Equal(t.net, net) {
		return false
	}
	t.net = net
	t.store(key(keyNetwork), net)
	return true
}

// notePolicy appends the policy that k makes, unless it is the newest one. k.net belongs to the caller.
func (t *tx) notePolicy(k keyring) {
	note, err := k.policy()
	if err != nil {
		return // fewer voters than the quorum: the policy stays until there are enough
	}
	if at := k.net.GetNewestPolicy(); at != 0 && samePolicy(note, t.policyNote(at)) {
		return
	}
	file, err := k.file(note)
	if err != nil {
		return // its keys have been checked one by one
	}
	note.Seq = t.meta.size
	t.addLeaf(file.Leaf())
	t.store(seqKey(keyPolicy, note.Seq), note)
	k.net.NewestPolicy = note.Seq + 1
	// Nobody can countersign under the one before: the history has a gap here, but the log goes on.
	if at := k.net.GetPolicy(); at == 0 || !k.canSign(t.policyNote(at)) {
		k.net.Policy = k.net.NewestPolicy
	}
}

// countersigned checks a checkpoint under the policy in force. Before the log has one, the leader's word counts.
func (t *tx) countersigned(c *registrypb.PublishCheckpoint) error {
	at := t.net.GetPolicy()
	if at == 0 {
		return nil
	}
	policy, err := tlog.ParsePolicy([]byte(t.policyNote(at).GetKeys()))
	if err != nil {
		halt("read the state", err)
	}
	cp, err := policy.Check(c.GetNote())
	if err == nil && (cp.Size != c.GetSize() || string(cp.Root[:]) != string(c.GetRoot())) {
		err = ErrCheckpointRoot
	}
	return err
}

// enforcePolicy puts the newest policy in force if a checkpoint of this size covers it.
func (t *tx) enforcePolicy(size uint64) {
	newest := t.net.GetNewestPolicy()
	if newest == 0 || newest > size || t.policyNote(newest).GetCheckpoint() != 0 {
		return
	}
	p := proto.CloneOf(t.policyNote(newest))
	p.Checkpoint = size
	t.store(seqKey(keyPolicy, p.GetSeq()), p)
	t.changeNetwork(func(n *registrypb.Network) { n.Policy = newest })
}
