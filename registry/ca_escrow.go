package registry

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// A bundle of the network's CA is stored among those of the centre that made it, after a line that names the CA.
const caEscrowPrefix = "dengbei/ca-escrow/v1 "

// CAEscrow is one escrow bundle of the network's CA.
type CAEscrow struct {
	Fingerprint string // of the CA, in hex, as its sender states it
	Sealed      []byte
	Entry       *registrypb.Escrow // that holds it; nil before it is registered
}

// Bundle returns e as the bundle of a PutEscrow command.
func (e CAEscrow) Bundle() []byte {
	return fmt.Appendf(nil, "%s%s\n%s", caEscrowPrefix, e.Fingerprint, e.Sealed)
}

func parseCAEscrow(e *registrypb.Escrow) (CAEscrow, bool) {
	rest, ok := bytes.CutPrefix(e.GetBundle(), []byte(caEscrowPrefix))
	fingerprint, sealed, _ := bytes.Cut(rest, []byte("\n"))
	return CAEscrow{string(fingerprint), sealed, e}, ok
}

// CAEscrows returns the bundles of the present CA and of earlier ones.
func (r *Reader) CAEscrows() ([]CAEscrow, error) {
	members, err := r.AllMembers()
	if err != nil {
		return nil, err
	}
	var codes []string
	for _, m := range members {
		codes = append(codes, m.GetCode())
	}
	slices.Sort(codes)
	var all []CAEscrow
	for _, code := range slices.Compact(codes) {
		for number := uint64(1); ; number++ {
			e, err := r.Escrow(code, number)
			if errors.Is(err, ErrNotFound) {
				break
			}
			if err != nil {
				return nil, err
			}
			if ca, ok := parseCAEscrow(e); ok {
				all = append(all, ca)
			}
		}
	}
	return all, nil
}

// centreEscrow returns the newest bundle up to a number that holds a centre's own keys.
func (r *Reader) centreEscrow(code string, last uint64) (*registrypb.Escrow, error) {
	for number := last; number > 0; number-- {
		e, err := r.Escrow(code, number)
		if _, ofCA := parseCAEscrow(e); err != nil || !ofCA {
			return e, err
		}
	}
	return nil, fmt.Errorf("escrow of %q: %w", code, ErrNotFound)
}

// admitHolders bounds what an escrow says about its split.
func admitHolders(c *registrypb.PutEscrow) error {
	const maxBytes = 256
	long := func(text string) bool { return len(text) > maxBytes }
	if n := len(c.GetHolders()); n > 0 && n != int(c.GetShares()) || long(c.GetSplit()) || slices.ContainsFunc(c.GetHolders(), long) {
		return fmt.Errorf("escrow: want one holder for each share, and texts of at most %d bytes: %w", maxBytes, ErrMalformed)
	}
	return nil
}
