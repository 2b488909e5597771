package registry

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// fondsLevel is the level from which on a centre can name its fonds.
const fondsLevel = 7

func (t *tx) nameFonds(c *registrypb.NameFonds) Result {
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "fonds of %q", c.GetAuthority())
	}
	if !validName(c.GetFonds()) || c.GetName() != "" && !validName(c.GetName()) {
		return refuse(RejectMalformed, "name of fonds %.80q", c.GetFonds())
	}

	k := key(keyFondsName, c.GetAuthority(), c.GetFonds())
	if known, ok := load(t, k, &registrypb.NameFonds{}); ok && proto.Equal(known, c) {
		return Result{Existing: true}
	}
	t.store(k, c) // also an empty name, which overrules that of a centre that was taken over
	return Result{}
}

// FondsNames returns by fonds number the names that a centre has set, or else a centre that it took over. An empty one was taken back.
func (r *Reader) FondsNames(centre string) (map[string]string, error) {
	names := map[string]string{}
	for _, authority := range r.Kept(centre) {
		err := r.reading(func() error {
			return scan(r.db, key(keyFondsName, authority), nil, func(_, value []byte) (bool, error) {
				var c registrypb.NameFonds
				err := proto.Unmarshal(value, &c)
				if _, set := names[c.GetFonds()]; !set {
					names[c.GetFonds()] = c.GetName()
				}
				return true, err
			})
		})
		if err != nil {
			return nil, fmt.Errorf("names of the fonds of %s: %w", authority, err)
		}
	}
	return names, nil
}
