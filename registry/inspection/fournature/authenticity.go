package fournature

import (
	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
)

// digests is 1-1a: every file has the digests that the description gives, and those that came with the delivery.
func (in *inspection) digests(i *ItemResult) {
	i.Files, i.Bytes = in.here, in.bytes
	compared := false
	for n := range in.seen {
		e := &in.seen[n]
		if e.missing {
			continue
		}
		differs := func(algorithm, declared, actual string) {
			i.find("digest_differs", Fail, e.record, e.file.Path, map[string]string{"algorithm": algorithm, "declared": declared, "actual": actual})
		}
		for _, d := range [][2]digest.Digest{{e.file.SHA256, e.sha256}, {e.file.SM3, e.sm3}} {
			if compared = compared || !d[0].IsZero(); !d[0].IsZero() && d[0] != d[1] {
				differs(d[1].Algorithm().String(), d[0].Hex(), d[1].Hex())
			}
		}
		for _, d := range in.declared.of(e) {
			compared = true
			if stated, actual := in.stated(d), e.sum(d.algorithm()); stated != actual {
				differs(d.algorithm(), clip.Bytes(stated), actual)
			}
		}
	}
	if !compared {
		i.leave(Skip, "no_digests")
	}
}

// signatures is 1-1b, 1-1c and 1-1d: the signatures, seals and time-stamps inside files hold over what they cover. Who vouches for a signer
// is for a person to say unless the centre has named the roots that it believes.
func (in *inspection) signatures(i *ItemResult) {
	i.leave(Skip, "no_signatures")
	in.contents(i)
}

// identity is 1-14: the description still has the ID under which it was filed.
func (in *inspection) identity(i *ItemResult) {
	i.Files = len(in.seen)
	if in.p.ID.IsZero() {
		i.leave(Skip, "not_filed")
		return
	}
	got, err := intake.ID(in.p.Submission)
	switch {
	case err != nil:
		i.find("description_invalid", Fail, -1, "", map[string]string{"problem": err.Error()})
	case got != in.p.ID:
		i.find("identity_differs", Fail, -1, "", map[string]string{"declared": in.p.ID.String(), "actual": got.String()})
	}
}
